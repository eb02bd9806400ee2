// SPDX-License-Identifier: Apache-2.0
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Scanner;
import java.util.concurrent.Future;
import java.util.function.BooleanSupplier;
import org.apache.flink.api.common.JobStatus;
import org.apache.flink.configuration.Configuration;
import org.apache.flink.core.execution.JobClient;
import org.apache.flink.table.api.TableEnvironment;
import org.apache.flink.table.api.TableResult;

/**
 * Runs Flink SQL jobs one after the other in one JVM, which thus stays warm. Each line of the input
 * has the path of a script whose last statement is an INSERT, and then settings as KEY=VALUE, with
 * tabs between them. Each line of the output is a JSON list of [seconds, CPU seconds, records read,
 * CPU seconds of the JIT compilers, checkpoints], sampled from the start of that job to its last record.
 */
public class Jobs {
    public static void main(String[] arguments) {
        try (Scanner scripts = new Scanner(System.in)) {
            Compilers compilers = new Compilers();
            while (scripts.hasNextLine()) {
                List<String> line = List.of(scripts.nextLine().split("\t"));
                String script = Files.readString(Path.of(line.get(0)));
                JobClient job = submit(script, arguments[0], line.subList(1, line.size()));
                System.out.println(run(job, Long.parseLong(arguments[1]), compilers));
            }
        } catch (Exception failure) {
            failure.printStackTrace();
            Runtime.getRuntime().halt(1);
        }
        Runtime.getRuntime().halt(0);
    }

    private static JobClient submit(String script, String directory, List<String> more) {
        Configuration settings = Configuration.fromMap(Map.of(
                "parallelism.default", "2",
                "pipeline.object-reuse", "true",
                "state.backend.type", "hashmap",
                "execution.checkpointing.interval", "1s",
                "execution.checkpointing.dir", Path.of(directory).toUri().toString(),
                "restart-strategy.type", "none",
                "table.local-time-zone", "UTC",
                "taskmanager.memory.managed.size", "256m",
                "metrics.reporter.progress.factory.class", "Progress"));
        for (String key : List.of("rest.address", "rest.bind-address", "jobmanager.rpc.address",
                "jobmanager.bind-host", "taskmanager.host", "taskmanager.bind-host")) {
            settings.setString(key, "127.0.0.1");
        }
        for (String setting : more) {
            String[] pair = setting.split("=", 2);
            settings.setString(pair[0], pair[1]);
        }
        Progress.reset();
        TableEnvironment tables = TableEnvironment.create(settings);
        TableResult last = null;
        for (String statement : script.strip().split(";\\s*")) {
            last = tables.executeSql(statement);
        }
        return last.getJobClient().orElseThrow();
    }

    private static void await(Future<?> end, BooleanSupplier reached) throws Exception {
        while (!reached.getAsBoolean()) {
            if (end.isDone()) {
                throw new IllegalStateException("the job has ended: " + end.get());
            }
            Thread.sleep(50);
        }
    }

    private static List<List<Number>> run(JobClient job, long records, Compilers compilers) throws Exception {
        var end = job.getJobExecutionResult();
        List<List<Number>> samples = new ArrayList<>();
        await(end, () -> job.getJobStatus().join() == JobStatus.RUNNING);
        await(end, () -> {
            long read = Progress.records();
            double cpu = ProcessHandle.current().info().totalCpuDuration().orElseThrow().toNanos() / 1e9;
            samples.add(List.of(System.nanoTime() / 1e9, cpu, read, compilers.cpuSeconds(), Progress.checkpoints()));
            return read >= records;
        });
        // One checkpoint may be under way, the second has the last results, and by the third they are committed.
        long enough = Progress.checkpoints() + 3;
        await(end, () -> Progress.checkpoints() >= enough);
        job.cancel().get();
        end.exceptionally(cancelled -> null).get();
        Thread.sleep(1000); // The job's cluster stops in the background.
        System.gc(); // The next job's peak memory starts from what is still alive.
        return samples;
    }
}
