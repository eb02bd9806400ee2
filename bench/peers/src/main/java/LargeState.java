// SPDX-License-Identifier: Apache-2.0
import java.time.Duration;
import java.util.Properties;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.StreamsConfig;
import org.apache.kafka.streams.kstream.KStream;
import org.apache.kafka.streams.kstream.Materialized;
import org.apache.kafka.streams.processor.api.ContextualProcessor;
import org.apache.kafka.streams.processor.api.Record;
import org.apache.kafka.streams.state.Stores;
import org.apache.kafka.streams.state.WindowStore;

/** The jobs of large_state.py in Kafka Streams, with RocksDB. The arguments are those of Streams. */
public class LargeState {
    static final Duration TTL = Duration.ofDays(1);
    static final String STORE = "input"; // The changelog then has the same name as in Leat.

    /** Looks an id up in this day and the last. A scan of the range could not use the Bloom filters. */
    static class Distinct extends ContextualProcessor<byte[], byte[], byte[], byte[]> {
        @Override
        public void process(Record<byte[], byte[]> record) {
            WindowStore<byte[], Long> seen = context().getStateStore(STORE);
            String json = new String(record.value());
            long time = Long.parseLong(json, json.indexOf(':') + 1, json.length() - 1, 10);
            long day = time - time % TTL.toMillis();
            Long passed = seen.fetch(record.key(), day);
            if (passed == null) {
                passed = seen.fetch(record.key(), day - TTL.toMillis());
            }
            if (passed == null || time - passed >= TTL.toMillis()) {
                seen.put(record.key(), time, day);
                context().forward(record);
            }
        }
    }

    public static void main(String[] arguments) {
        StreamsBuilder builder = new StreamsBuilder();
        KStream<byte[], byte[]> input = builder.stream(arguments[1]);
        if (arguments[6].equals("distinct")) {
            builder.addStateStore(Stores.windowStoreBuilder(
                    Stores.persistentWindowStore(STORE, TTL.multipliedBy(2), TTL, false), Serdes.ByteArray(), Serdes.Long()));
            input.process(Distinct::new, STORE).to(arguments[2]);
        } else {
            input.groupByKey().count(Materialized.as(STORE)).toStream()
                    .mapValues(number -> number.toString().getBytes()).to(arguments[2]);
        }
        Properties properties = new Properties();
        Streams.configure(arguments, properties);
        properties.put(StreamsConfig.STATESTORE_CACHE_MAX_BYTES_CONFIG, 0);
        // A static member does not wait for the session of the last start.
        properties.put(StreamsConfig.mainConsumerPrefix("group.instance.id"), "bench");
        KafkaStreams streams = new KafkaStreams(builder.build(), properties);
        streams.setStateListener((state, before) -> {
            if (state == KafkaStreams.State.ERROR) {
                Runtime.getRuntime().halt(1);
            }
        });
        Runtime.getRuntime().addShutdownHook(new Thread(streams::close));
        streams.start();
    }
}
