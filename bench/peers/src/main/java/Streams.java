// SPDX-License-Identifier: Apache-2.0
import java.util.Properties;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.StreamsConfig;

/** What raw_pass_through and raw_count do, in Kafka Streams, exactly once. */
public class Streams {
    /** The first six arguments are those of main. */
    static void configure(String[] arguments, Properties properties) {
        properties.put(StreamsConfig.BOOTSTRAP_SERVERS_CONFIG, arguments[0]);
        properties.put(StreamsConfig.APPLICATION_ID_CONFIG, arguments[3]);
        properties.put(StreamsConfig.STATE_DIR_CONFIG, arguments[4]);
        properties.put(StreamsConfig.COMMIT_INTERVAL_MS_CONFIG, arguments[5]);
        properties.put(StreamsConfig.PROCESSING_GUARANTEE_CONFIG, StreamsConfig.EXACTLY_ONCE_V2);
        properties.put(StreamsConfig.REPLICATION_FACTOR_CONFIG, 1);
        properties.put(StreamsConfig.DEFAULT_KEY_SERDE_CLASS_CONFIG, Serdes.ByteArraySerde.class);
        properties.put(StreamsConfig.DEFAULT_VALUE_SERDE_CLASS_CONFIG, Serdes.ByteArraySerde.class);
    }

    static KafkaStreams create(String[] arguments, boolean count, Properties properties) {
        configure(arguments, properties);
        StreamsBuilder builder = new StreamsBuilder();
        if (count) {
            // Without the cache each record gives a result, as in Leat and in the loop.
            properties.put(StreamsConfig.STATESTORE_CACHE_MAX_BYTES_CONFIG, 0);
            builder.stream(arguments[1]).groupByKey().count().toStream()
                    .mapValues(number -> number.toString().getBytes()).to(arguments[2]);
        } else {
            builder.stream(arguments[1]).to(arguments[2]);
        }
        return new KafkaStreams(builder.build(), properties);
    }

    public static void main(String[] arguments) {
        if (arguments.length != 7) {
            System.err.println("usage: Streams BROKERS INPUT OUTPUT APPLICATION STATE_DIRECTORY COMMIT_MS pass_through|count");
            System.exit(2);
        }
        KafkaStreams streams = create(arguments, arguments[6].equals("count"), new Properties());
        Runtime.getRuntime().addShutdownHook(new Thread(streams::close));
        streams.start();
    }
}
