// SPDX-License-Identifier: Apache-2.0
import java.util.List;
import java.util.Properties;
import org.apache.kafka.clients.consumer.ConsumerConfig;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.streams.CloseOptions;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsConfig;
import org.apache.kafka.streams.errors.StreamsException;
import org.apache.kafka.streams.processor.StateRestoreListener;

/** One instance of the count, with standby replicas. It prints its tasks and its restores for failover.py and moves.py. */
public class Failover implements StateRestoreListener {
    private static final long CAUGHT_UP_RECORDS = 10000; // the default of acceptable.recovery.lag

    @Override
    public void onRestoreStart(TopicPartition partition, String store, long start, long end) {}

    @Override
    public void onBatchRestored(TopicPartition partition, String store, long end, long count) {}

    @Override
    public void onRestoreEnd(TopicPartition partition, String store, long count) {
        System.out.println("restored records=" + count);
    }

    /** An event that came while a standby replica is still being built would be unfair. */
    private static boolean isReady(KafkaStreams streams) {
        try {
            return streams.state() == KafkaStreams.State.RUNNING && streams.allLocalStorePartitionLags().values().stream()
                    .flatMap(partitions -> partitions.values().stream()).allMatch(lag -> lag.offsetLag() <= CAUGHT_UP_RECORDS);
        } catch (StreamsException unanswered) {
            return false;
        }
    }

    public static void main(String[] arguments) throws InterruptedException {
        if (arguments.length != 8) {
            System.err.println("usage: Failover BROKERS INPUT OUTPUT APPLICATION STATE_DIRECTORY COMMIT_MS INSTANCE STANDBYS");
            System.exit(2);
        }
        Properties properties = new Properties();
        properties.put(StreamsConfig.NUM_STANDBY_REPLICAS_CONFIG, arguments[7]);
        properties.put(StreamsConfig.PROBING_REBALANCE_INTERVAL_MS_CONFIG, 60000);
        properties.put(StreamsConfig.mainConsumerPrefix(ConsumerConfig.GROUP_INSTANCE_ID_CONFIG), arguments[6]);
        properties.put(StreamsConfig.mainConsumerPrefix(ConsumerConfig.SESSION_TIMEOUT_MS_CONFIG), 10000);
        properties.put(StreamsConfig.mainConsumerPrefix(ConsumerConfig.HEARTBEAT_INTERVAL_MS_CONFIG), 300);
        KafkaStreams streams = Streams.create(arguments, true, properties);
        streams.setGlobalStateRestoreListener(new Failover());
        Runtime.getRuntime().addShutdownHook(new Thread(() ->
                streams.close(CloseOptions.groupMembershipOperation(CloseOptions.GroupMembershipOperation.LEAVE_GROUP))));
        streams.start();
        List<String> printed = List.of();
        while (streams.state().isRunningOrRebalancing()) {
            List<String> tasks = !isReady(streams) ? List.of() : streams.metadataForLocalThreads().stream()
                    .flatMap(thread -> thread.activeTasks().stream()).map(task -> task.taskId().toString()).sorted().toList();
            if (!tasks.equals(printed)) {
                System.out.println("group assigned, running tasks=" + tasks.size());
                tasks.forEach(task -> System.out.println("task running task=" + task));
                printed = tasks;
            }
            Thread.sleep(200);
        }
    }
}
