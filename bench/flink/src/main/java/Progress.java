// SPDX-License-Identifier: Apache-2.0
import java.util.Properties;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.apache.flink.metrics.Counter;
import org.apache.flink.metrics.Gauge;
import org.apache.flink.metrics.Metric;
import org.apache.flink.metrics.MetricConfig;
import org.apache.flink.metrics.MetricGroup;
import org.apache.flink.metrics.reporter.MetricReporter;
import org.apache.flink.metrics.reporter.MetricReporterFactory;

/** How far the running job is, from Flink's metrics. Its committed offsets lag by seconds. */
public class Progress implements MetricReporterFactory, MetricReporter {
    private static final Set<Counter> sources = ConcurrentHashMap.newKeySet();
    private static volatile Gauge<?> completed;

    static void reset() {
        sources.clear();
        completed = null;
    }

    static long records() {
        return sources.stream().mapToLong(Counter::getCount).sum();
    }

    static long checkpoints() {
        return completed == null ? 0 : ((Number) completed.getValue()).longValue();
    }

    @Override
    public void notifyOfAddedMetric(Metric metric, String name, MetricGroup group) {
        String operator = String.valueOf(group.getAllVariables().get("<operator_name>"));
        if (name.equals("numberOfCompletedCheckpoints")) {
            completed = (Gauge<?>) metric;
        } else if (name.equals("numRecordsIn") && operator.startsWith("Source: events")) {
            sources.add((Counter) metric);
        }
    }

    @Override
    public void notifyOfRemovedMetric(Metric metric, String name, MetricGroup group) {}

    @Override
    public MetricReporter createMetricReporter(Properties properties) {
        return this;
    }

    @Override
    public void open(MetricConfig config) {}

    @Override
    public void close() {}
}
