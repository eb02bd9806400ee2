/* SPDX-License-Identifier: Apache-2.0 */
/* Reads a topic of payments to its end, in batches of one partition. See raw_outlet.h. */
#include "raw_outlet.h"

#include <librdkafka/rdkafka.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { PARTITIONS_MAX = 64 };

struct partition {
    rd_kafka_message_t *held[BATCH_MAX];
    int count;
};

void need(bool good, const char *why)
{
    if (!good) {
        fprintf(stderr, "%s\n", why);
        exit(1);
    }
}

static int64_t field(const rd_kafka_message_t *record, const char *name)
{
    const char *found = memmem(record->payload, record->len, name, strlen(name));
    need(found != NULL, "a payment lacks a field");
    return strtoll(found + strlen(name), NULL, 10); /* a comma or a brace ends it */
}

static void write_held(struct partition *partition, bool sum, bool whole)
{
    static struct batch batch;
    batch.partition = partition->held[0]->partition;
    batch.count = partition->count;
    batch.from = partition->held[0]->offset;
    batch.to = partition->held[batch.count - 1]->offset + 1;
    for (int i = 0; i < batch.count; i++) {
        const rd_kafka_message_t *record = partition->held[i];
        batch.keys[i] = record->key;
        batch.key_sizes[i] = record->key_len;
        batch.values[i] = record->payload;
        batch.value_sizes[i] = record->len;
        batch.ids[i] = sum || whole ? 0 : field(record, "\"id\":");
        batch.amounts[i] = whole ? 0 : field(record, "\"amount\":");
    }
    database_write(&batch);
    for (int i = 0; i < batch.count; i++) {
        rd_kafka_message_destroy(partition->held[i]);
    }
    partition->count = 0;
}

static rd_kafka_t *open_topic(const char *address, const char *topic, int partitions)
{
    static const char *const settings[][2] = {{"group.id", "raw_outlet"},
                                              {"enable.auto.commit", "false"},
                                              {"enable.partition.eof", "true"},
                                              {"queued.min.messages", "1000000"},
                                              {"fetch.wait.max.ms", "20"}};
    char why[512];
    rd_kafka_conf_t *conf = rd_kafka_conf_new();
    (void)rd_kafka_conf_set(conf, "bootstrap.servers", address, why, sizeof why);
    for (size_t i = 0; i < sizeof settings / sizeof *settings; i++) {
        need(rd_kafka_conf_set(conf, settings[i][0], settings[i][1], why, sizeof why) ==
                 RD_KAFKA_CONF_OK,
             why);
    }
    rd_kafka_t *consumer = rd_kafka_new(RD_KAFKA_CONSUMER, conf, why, sizeof why);
    need(consumer != NULL, why);
    (void)rd_kafka_poll_set_consumer(consumer);
    rd_kafka_topic_partition_list_t *list = rd_kafka_topic_partition_list_new(partitions);
    for (int i = 0; i < partitions; i++) {
        rd_kafka_topic_partition_list_add(list, topic, i)->offset = 0;
    }
    (void)rd_kafka_assign(consumer, list);
    rd_kafka_topic_partition_list_destroy(list);
    return consumer;
}

int main(int argc, char **argv)
{
    static struct partition all[PARTITIONS_MAX];
    need(argc == 7, "arguments: ADDRESS TOPIC PARTITIONS BATCH row|sum|value WHERE");
    long partitions = strtol(argv[3], NULL, 10);
    long size = strtol(argv[4], NULL, 10);
    bool sum = strcmp(argv[5], "sum") == 0;
    bool whole = strcmp(argv[5], "value") == 0; /* No field is needed. */
    need(partitions >= 1 && partitions <= PARTITIONS_MAX, "PARTITIONS is not in 1..64");
    need(size >= 1 && size <= BATCH_MAX, "BATCH is not in 1..100000");
    database_open(argv[6], sum);
    rd_kafka_t *consumer = open_topic(argv[1], argv[2], (int)partitions);
    for (int ended = 0; ended < partitions;) {
        rd_kafka_message_t *record = rd_kafka_consumer_poll(consumer, 100);
        if (record == NULL) {
            continue;
        }
        bool end = record->err == RD_KAFKA_RESP_ERR__PARTITION_EOF;
        need(end || record->err == RD_KAFKA_RESP_ERR_NO_ERROR, rd_kafka_message_errstr(record));
        struct partition *partition = &all[record->partition];
        if (end) {
            rd_kafka_message_destroy(record);
            ended++;
        } else {
            partition->held[partition->count++] = record;
        }
        if (partition->count == size || (end && partition->count > 0)) {
            write_held(partition, sum, whole);
        }
    }
    (void)rd_kafka_consumer_close(consumer);
    rd_kafka_destroy(consumer);
    database_close();
    return 0;
}
