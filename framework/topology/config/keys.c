/* SPDX-License-Identifier: Apache-2.0 */
#include "topology/config/keys.h"

#include "base/status.h"
#include "leat/json.h"
#include "topology/config.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define MEMBER(type, member)                                                                       \
    .offset = offsetof(type, member), .width = sizeof(((type *)NULL)->member)
#define COUNTED(type, member, count) MEMBER(type, member), .count_offset = offsetof(type, count)
#define SIZED(type) .entry_size = sizeof(struct type), .place_offset = offsetof(struct type, place)
#define ENTRIES(member, count, type) COUNTED(struct config, member, count), SIZED(type)

#define HOUR_MS (INT64_C(60) * 60 * 1000)
#define DAY_MS (24 * HOUR_MS)
#define GIB (INT64_C(1) << 30)

static const struct config_choice broker_kinds[] = {
    {"local", CONFIG_BROKER_LOCAL}, {"kafka", CONFIG_BROKER_KAFKA}, {0}};
static const struct config_choice memberships[] = {{"static", true}, {"dynamic", false}, {0}};
static const struct config_choice assignments[] = {{"sticky", true}, {"range", false}, {0}};
static const struct config_choice durabilities[] = {{"durable", false}, {"fast", true}, {0}};
static const struct config_choice standbys[] = {{"none", 0}, {"all", CONFIG_STANDBY_ALL}, {0}};
static const struct config_choice row_orders[] = {
    {"partition", CONFIG_ROWS_BY_PARTITION}, {"time", CONFIG_ROWS_BY_TIME}, {0}};
static const struct config_choice starts[] = {{"earliest", CONFIG_START_EARLIEST},
                                              {"latest", CONFIG_START_LATEST},
                                              {"stop", CONFIG_START_STOP},
                                              {0}};
static const struct config_choice losses[] = {{"stop", CONFIG_LOST_STOP},
                                              {"earliest", CONFIG_LOST_EARLIEST},
                                              {"latest", CONFIG_LOST_LATEST},
                                              {0}};
static const struct config_choice policies[] = {{"fail", CONFIG_ON_ERROR_FAIL},
                                                {"skip", CONFIG_ON_ERROR_SKIP},
                                                {"dead_letter", CONFIG_ON_ERROR_DEAD_LETTER},
                                                {0}};
static const struct config_choice deliveries[] = {{"exactly_once", CONFIG_EXACTLY_ONCE},
                                                  {"at_least_once", CONFIG_AT_LEAST_ONCE},
                                                  {"at_most_once", CONFIG_AT_MOST_ONCE},
                                                  {0}};
static const struct config_choice sink_partitions[] = {
    {"key", CONFIG_PARTITION_KEY}, {"source", CONFIG_PARTITION_SOURCE}, {0}};
static const struct config_choice repartition_partitions[] = {
    {"key", CONFIG_PARTITION_KEY}, {"all", CONFIG_PARTITION_ALL}, {0}};
static const struct config_choice partitioners[] = {{"murmur2", LEAT_PARTITIONER_MURMUR2},
                                                    {"crc32", LEAT_PARTITIONER_CRC32},
                                                    {"fnv1a", LEAT_PARTITIONER_FNV1A},
                                                    {0}};
static const struct config_choice time_units[] = {
    {"s", LEAT_TIME_S}, {"ms", LEAT_TIME_MS}, {"us", LEAT_TIME_US}, {"ns", LEAT_TIME_NS}, {0}};

static const struct config_key broker_keys[] = {
    {.name = "kind",
     .type = KEY_CHOICE,
     .choices = broker_kinds,
     .default_text = "local",
     MEMBER(struct config, broker.kind),
     .summary = "the embedded broker in `broker.directory`, or Apache Kafka"},
    {.name = "directory",
     .type = KEY_PATH,
     MEMBER(struct config, broker.directory),
     .summary = "folder of the embedded broker; `<application>.data` when absent"},
    {.name = "session_timeout",
     .type = KEY_DURATION,
     .default_text = "10s",
     .minimum = 10,
     .maximum = HOUR_MS,
     MEMBER(struct config, broker.session_timeout_ms),
     .summary = "when a silent member is given up; at most `callback_timeout`"},
    {.name = "transaction_timeout",
     .type = KEY_DURATION,
     .default_text = "10s",
     .minimum = 10,
     .maximum = DAY_MS,
     MEMBER(struct config, broker.transaction_timeout_ms),
     .summary = "when an unfinished transaction is aborted; at least twice `commit.interval`"},
    {.name = "connect_timeout",
     .type = KEY_DURATION,
     .default_text = "60s",
     .minimum = 1,
     .maximum = DAY_MS,
     MEMBER(struct config, broker.connect_timeout_ms),
     .summary = "how long `run` waits for a broker at the start; other commands wait 10s, unless "
                "this key is set"},
    {.name = "membership",
     .type = KEY_CHOICE,
     .choices = memberships,
     .default_text = "static",
     MEMBER(struct config, broker.static_membership),
     .summary = "static: a restart takes its partitions back at once; dynamic: a stop hands them "
                "over at once"},
    {.name = "assignment",
     .type = KEY_CHOICE,
     .choices = assignments,
     .default_text = "sticky",
     MEMBER(struct config, broker.sticky),
     .summary = "sticky: all tasks are spread evenly, and a rebalance moves as few as possible; "
                "range: each topic is divided among the workers by itself"},
    {.name = "prefetch",
     .type = KEY_SIZE,
     .default_text = "16MiB",
     .minimum = 1024,
     .maximum = INT64_C(2097151) * 1024,
     MEMBER(struct config, broker.prefetch_size),
     .summary = "payload fetched ahead, per worker; at most a record for each 256 bytes of it"},
    {.name = "properties",
     .type = KEY_PROPERTIES,
     MEMBER(struct config, broker.common),
     .summary = "librdkafka properties of all clients, `bootstrap.servers` among them; a secret is "
                "`{\"env\": NAME}` or `{\"file\": PATH}`"},
    {.name = "consumer",
     .type = KEY_PROPERTIES,
     MEMBER(struct config, broker.consumer),
     .summary = "librdkafka properties of consumers alone"},
    {.name = "producer",
     .type = KEY_PROPERTIES,
     MEMBER(struct config, broker.producer),
     .summary = "librdkafka properties of producers alone"},
    {.name = "token_file",
     .type = KEY_PATH,
     MEMBER(struct config, broker.token_file),
     .summary = "file with the token for SASL/OAUTHBEARER; it is read again every second"},
    {.name = "token_command",
     .type = KEY_STRING,
     MEMBER(struct config, broker.token_command),
     .summary = "shell command that prints the token for SASL/OAUTHBEARER; it runs again before "
                "the token expires"},
    {0}};

static const struct config_key cluster_keys[] = {
    {.name = "kind",
     .type = KEY_CHOICE,
     .choices = broker_kinds,
     .default_text = "local",
     MEMBER(struct config_cluster, broker.kind),
     .summary = "an embedded broker in `directory`, or Apache Kafka"},
    {.name = "directory",
     .type = KEY_PATH,
     MEMBER(struct config_cluster, broker.directory),
     .summary = "folder of the embedded broker"},
    {.name = "prefetch",
     .type = KEY_SIZE,
     .default_text = "16MiB",
     .minimum = 1024,
     .maximum = INT64_C(2097151) * 1024,
     MEMBER(struct config_cluster, broker.prefetch_size),
     .summary = "payload fetched ahead from this cluster, per worker"},
    {.name = "properties",
     .type = KEY_PROPERTIES,
     MEMBER(struct config_cluster, broker.common),
     .summary = "as `broker.properties`, of which none is inherited"},
    {.name = "consumer",
     .type = KEY_PROPERTIES,
     MEMBER(struct config_cluster, broker.consumer),
     .summary = "as `broker.consumer`"},
    {.name = "token_file",
     .type = KEY_PATH,
     MEMBER(struct config_cluster, broker.token_file),
     .summary = "as `broker.token_file`"},
    {.name = "token_command",
     .type = KEY_STRING,
     MEMBER(struct config_cluster, broker.token_command),
     .summary = "as `broker.token_command`"},
    {0}};

static const struct config_key state_keys[] = {
    {.name = "directory",
     .type = KEY_PATH,
     MEMBER(struct config, state.directory),
     .summary = "folder of the stores, mode 0700; `<application>.state` when absent"},
    {.name = "durability",
     .type = KEY_CHOICE,
     .choices = durabilities,
     .default_text = "durable",
     MEMBER(struct config, state.fast),
     .summary = "what power loss may cost: nothing, or a restore from the changelog"},
    {.name = "flush_interval",
     .type = KEY_DURATION,
     .default_text = "0ms",
     .minimum = 0,
     .maximum = HOUR_MS,
     MEMBER(struct config, state.flush_interval_ms),
     .summary =
         "how far the stores may lag behind the last commit; a kill replays that much. Unless it "
         "is set, a durable store flushes once a second, or at once for a reader, and large stores "
         "after every fourth transaction while the input never pauses"},
    {.name = "standby",
     .type = KEY_CHOICE,
     .choices = standbys,
     .minimum = 0,
     .maximum = 100,
     .default_text = "none",
     MEMBER(struct config, state.standby),
     .summary = "copies of each task on other instances, so that tasks move without a restore. "
                "With all, each disk holds all state of the job. A number needs the sticky "
                "assignment and static membership"},
    {.name = "cleanup_delay",
     .type = KEY_DURATION,
     .default_text = "1h",
     .minimum = 100,
     .maximum = INT64_C(3650) * 24 * HOUR_MS,
     MEMBER(struct config, state.cleanup_delay_ms),
     .summary = "how long an instance keeps the store of a task that has moved to another one. A "
                "store that may be the only copy of its state is never removed"},
    {0}};

static const struct config_key http_tls_keys[] = {
    {.name = "certificate",
     .type = KEY_PATH,
     .required = true,
     MEMBER(struct config_tls, certificate),
     .summary =
         "PEM file of the port's certificate, followed by those of its intermediate authorities"},
    {.name = "key",
     .type = KEY_PATH,
     .required = true,
     MEMBER(struct config_tls, key),
     .summary = "PEM file of its unencrypted private key"},
    {0}};

static const struct config_key queries_keys[] = {
    {.name = "nodes",
     .type = KEY_FROM,
     .required = true,
     MEMBER(struct config, queries.nodes),
     .summary = "the nodes whose state may be read"},
    {.name = "token",
     .type = KEY_SECRET,
     MEMBER(struct config, queries.token),
     .summary =
         "a secret of at least 16 bytes that readers send as a bearer token; required unless "
         "`http` is on loopback"},
    {0}};

static const struct config_key commit_keys[] = {
    {.name = "interval",
     .type = KEY_DURATION,
     .default_text = "100ms",
     .minimum = 1,
     .maximum = HOUR_MS,
     MEMBER(struct config, commit.interval_ms),
     .summary = "commit at the latest after this time; at most half of "
                "`broker.transaction_timeout`. Up to five times as long while the input never "
                "pauses, unless `interval` or `records` is set"},
    {.name = "min_interval",
     .type = KEY_DURATION,
     .default_text = "0ms",
     .minimum = 0,
     .maximum = HOUR_MS,
     MEMBER(struct config, commit.min_interval_ms),
     .summary = "but not sooner than this after the last commit, even if the input pauses: fewer "
                "transactions, and later results; at most half of `broker.transaction_timeout`"},
    {.name = "records",
     .type = KEY_INTEGER,
     .default_text = "100000",
     .minimum = 1,
     .maximum = 1000000000,
     MEMBER(struct config, commit.records),
     .summary = "or after so many input records"},
    {.name = "size",
     .type = KEY_SIZE,
     .default_text = "64MiB",
     .minimum = 1,
     .maximum = 4 * GIB,
     MEMBER(struct config, commit.size),
     .summary = "or when the keys and values of input, output and changed state reach this size"},
    {0}};

static const struct config_key limit_keys[] = {
    {.name = "result_memory",
     .type = KEY_SIZE,
     .default_text = "128MiB",
     .minimum = 1 << 20,
     .maximum = 1024 * GIB,
     MEMBER(struct config, limits.result_memory),
     .summary = "memory for all results of one record or timer; unless it is set, a tick of a "
                "schedule may take 1GiB"},
    {.name = "pattern_steps",
     .type = KEY_INTEGER,
     .default_text = "200000000",
     .minimum = 1000000,
     .maximum = 1000000000000000,
     MEMBER(struct config, limits.pattern_steps),
     .summary = "steps of all regular expressions, `LIKE` and `GLOB` for one record or timer"},
    {0}};

static const struct config_key internal_keys[] = {
    {.name = "replication_factor",
     .type = KEY_INTEGER,
     .default_text = "-1",
     .minimum = -1,
     .maximum = INT16_MAX,
     MEMBER(struct config, internal_topics.replication_factor),
     .summary = "of changelogs and repartitions when they are created; -1 = the broker's default"},
    {.name = "properties",
     .type = KEY_SETTINGS,
     MEMBER(struct config, internal_topics.properties),
     .summary = "topic settings of changelogs and repartitions when they are created"},
    {.name = "bypass",
     .type = KEY_BOOLEAN,
     .default_text = "true",
     MEMBER(struct config, internal_topics.bypass),
     .summary = "a worker that runs all tasks passes records on in memory, and not through the "
                "repartition topics; `false` is for diagnosis"},
    {0}};

static const struct config_key row_keys[] = {
    {.name = "columns",
     .type = KEY_STRINGS,
     COUNTED(struct config_row, columns.texts, columns.count),
     .summary = "the fields of the value, each with a blank and its kind: `text`, `number`, "
                "`boolean`, `date`, `timestamp`, `instant` or `other`"},
    {.name = "primary_key",
     .type = KEY_STRINGS,
     COUNTED(struct config_row, key.texts, key.count),
     .summary = "the names of the columns that the record's key holds"},
    {.name = "times",
     .type = KEY_STRINGS,
     COUNTED(struct config_row, times.texts, times.count),
     .summary = "of a source: the times that are read as its `timestamp` is, each as a path with a "
                "blank and its kind, which may also be `time`; the step `*` means all items"},
    {.name = "zones",
     .type = KEY_STRINGS,
     COUNTED(struct config_row, zones.texts, zones.count),
     .summary = "of a source: `PATH=ZONE` for each of `times` that has its own `timestamp_zone`"},
    {.name = "units",
     .type = KEY_STRINGS,
     COUNTED(struct config_row, units.texts, units.count),
     .summary = "the same for `timestamp_unit`, which here may also be `days`"},
    {.name = "formats",
     .type = KEY_STRINGS,
     COUNTED(struct config_row, formats.texts, formats.count),
     .summary = "the same for `timestamp_format`"},
    {.name = "whole_ms",
     .type = KEY_BOOLEAN,
     .default_text = "false",
     MEMBER(struct config_row, whole_ms),
     .summary = "of a source: a record fails if its `timestamp` has microseconds"},
    {.name = "time",
     .type = KEY_STRING,
     MEMBER(struct config_row, time),
     .summary = "of a source: SQL that computes the column that `timestamp` names"},
    {.name = "not_null",
     .type = KEY_STRINGS,
     COUNTED(struct config_row, not_null.texts, not_null.count),
     .summary = "the names of the columns that each record must have, and not as null"},
    {.name = "objects",
     .type = KEY_STRINGS,
     COUNTED(struct config_row, objects, object_count),
     .summary = "the paths that must hold an object or null, as a `ROW` or `MAP` does; the step "
                "`*` means all items"},
    {.name = "places",
     .type = KEY_STRINGS,
     COUNTED(struct config_row, places.texts, places.count),
     .summary = "`PATH=N` for each number that fails its record if it has more than N places"},
    {.name = "except",
     .type = KEY_STRINGS,
     COUNTED(struct config_row, except, except_count),
     .summary = "the operators that get the records unchecked, as all sinks do"},
    {0}};

static const struct config_key source_keys[] = {
    {.name = "topic",
     .type = KEY_TOPIC,
     .extra = "._-",
     .maximum = CONFIG_TOPIC_SIZE,
     COUNTED(struct config_source, topics, topic_count),
     .summary = "the topic it reads; either this, `topics` or `pattern`"},
    {.name = "topics",
     .type = KEY_TOPICS,
     .extra = "._-",
     .maximum = CONFIG_TOPIC_SIZE,
     COUNTED(struct config_source, topics, topic_count),
     .summary = "the topics it reads"},
    {.name = "pattern",
     .type = KEY_STRING,
     MEMBER(struct config_source, pattern.text),
     .summary = "it reads all topics whose whole name matches this POSIX extended expression, also "
                "those that are created later"},
    {.name = "cluster",
     .type = KEY_STRING,
     MEMBER(struct config_source, cluster),
     .summary = "the entry of `clusters` that has its topics; the job's `broker` when absent"},
    {.name = "format",
     .type = KEY_OBJECT,
     .takes_text = true,
     .keys = config_format_keys,
     MEMBER(struct config_source, formats.value),
     .summary = "how values are decoded into JSON: an object, or its `type` alone"},
    {.name = "key_format",
     .type = KEY_OBJECT,
     .takes_text = true,
     .keys = config_format_keys,
     MEMBER(struct config_source, formats.key),
     .summary = "the same for keys"},
    {.name = "order",
     .type = KEY_CHOICE,
     .choices = row_orders,
     .default_text = "partition",
     MEMBER(struct config_source, order),
     .summary = "`time` says that a key of this table may lie in several partitions, so its rows "
                "are brought together by key, and sorted by time"},
    {.name = "start",
     .type = KEY_CHOICE,
     .choices = starts,
     .default_text = "earliest",
     MEMBER(struct config_source, start),
     .summary = "where a partition begins that this application never committed; stop = exit 1"},
    {.name = "initial",
     .type = KEY_BOOLEAN,
     .default_text = "false",
     MEMBER(struct config_source, initial),
     .summary = "`true` loads the records that it has at the job's first start before any other "
                "source is read; they move no event time"},
    {.name = "on_offset_lost",
     .type = KEY_CHOICE,
     .choices = losses,
     .default_text = "stop",
     MEMBER(struct config_source, on_offset_lost),
     .summary = "the committed offset is no longer retained, or its log was replaced or truncated"},
    {.name = "idle",
     .type = KEY_DURATION,
     .default_text = "0ms",
     .minimum = 0,
     .maximum = CONFIG_IDLE_LIMIT_MS,
     MEMBER(struct config_source, idle_ms),
     .summary = "when a partition has no more records: how long to wait for new ones before later "
                "records of other partitions are processed"},
    {.name = "fields",
     .type = KEY_STRINGS,
     COUNTED(struct config_source, fields, field_count),
     .summary =
         "the fields of the JSON value that the job needs, or paths such as `a.b`; all others "
         "are dropped as a record is read"},
    {.name = "timestamp",
     .type = KEY_FIELD,
     MEMBER(struct config_source, timestamp),
     .summary =
         "field of the JSON value, or a path such as `a.b`, that becomes the record's timestamp: a "
         "number since 1970 or a date; the record's own when absent"},
    {.name = "timestamp_unit",
     .type = KEY_CHOICE,
     .choices = time_units,
     MEMBER(struct config_source, timestamp_unit),
     .summary = "what a number in `timestamp` counts; milliseconds when absent"},
    {.name = "timestamp_zone",
     .type = KEY_STRING,
     MEMBER(struct config_source, timestamp_zone),
     .summary = "time zone of dates that carry none, if it is not the file's `time_zone`: `UTC`, "
                "an offset such as `+01:00`, or a name "
                "such as `Europe/Berlin`"},
    {.name = "timestamp_format",
     .type = KEY_STRING,
     MEMBER(struct config_source, timestamp_format),
     .summary = "pattern of `strptime` for the dates, with `%f` for a fraction of a second; ISO "
                "8601 and the dates of HTTP, mail and access logs when absent"},
    {.name = "max_ahead",
     .type = KEY_DURATION,
     .minimum = 0,
     .maximum = 365 * DAY_MS,
     MEMBER(struct config_source, max_ahead_ms),
     .summary = "a record whose timestamp is further ahead of the clock fails; 0ms = no limit; "
                "when absent, `15m` if the source moves event time, else `1h` with `timestamp` and "
                "no limit without it"},
    {.name = "row",
     .type = KEY_OBJECT,
     .keys = row_keys,
     MEMBER(struct config_source, row),
     .summary = "the columns that a job in SQL declares"},
    {0}};

static const struct config_key operator_keys[] = {
    {.name = "use",
     .type = KEY_USE,
     .required = true,
     MEMBER(struct config_operator, use),
     .summary = "the operator: a name, or with a slash the path of its file"},
    {.name = "from",
     .type = KEY_INPUTS,
     .required = true,
     COUNTED(struct config_operator, inputs, input_count),
     .summary = "its inputs: `\"a\"`, `[\"a\", \"b.port\"]` or `{\"input\": [...]}`"},
    {.name = "params",
     .type = KEY_PARAMS,
     COUNTED(struct config_operator, params, param_count),
     .summary = "parameters of the operator: strings, numbers, true, false, lists of strings; a "
                "secret is `{\"env\": NAME}` or `{\"file\": PATH}`"},
    {.name = "on_error",
     .type = KEY_CHOICE,
     .choices = policies,
     MEMBER(struct config_operator, on_error),
     .summary = "policy for a failed record here; the file's `on_error` when absent"},
    {.name = "retries",
     .type = KEY_INTEGER,
     .default_text = "0",
     .minimum = 0,
     .maximum = 1000000,
     MEMBER(struct config_operator, retries),
     .summary = "how often a failed record is tried again before the policy applies"},
    {.name = "backoff",
     .type = KEY_DURATION,
     .default_text = "100ms",
     .minimum = 0,
     .maximum = HOUR_MS,
     MEMBER(struct config_operator, backoff_ms),
     .summary = "pause before each of these retries"},
    {.name = "per_partition",
     .type = KEY_BOOLEAN,
     .default_text = "false",
     MEMBER(struct config_operator, per_partition),
     .summary = "`true` says that a key may have state in several partitions, and turns off the "
                "check for that"},
    {.name = "where",
     .type = KEY_CLAUSE,
     .takes_ports = true,
     MEMBER(struct config_operator, where),
     .summary = "an SQL expression; other records are left out before the node. With several "
                "inputs `{\"input\": ...}`"},
    {.name = "by",
     .type = KEY_CLAUSE,
     .takes_list = true,
     .takes_ports = true,
     MEMBER(struct config_operator, by),
     .summary = "an expression, or a list of them, that replaces the key before the node; then "
                "records are repartitioned. With several inputs `{\"input\": ...}`"},
    {.name = "carry",
     .type = KEY_CLAUSE,
     .takes_list = true,
     MEMBER(struct config_operator, carry),
     .summary = "result columns that replace the value of a stream after `by`, so that the "
                "repartition gets no other fields"},
    {.name = "having",
     .type = KEY_CLAUSE,
     MEMBER(struct config_operator, having),
     .summary = "an expression over the node's first output; other results are left out"},
    {.name = "select",
     .type = KEY_CLAUSE,
     .takes_list = true,
     MEMBER(struct config_operator, select),
     .summary = "result columns over the node's first output, or a list of them"},
    {.name = "partitions",
     .type = KEY_INTEGER,
     .minimum = 1,
     .maximum = 10000,
     MEMBER(struct config_operator, partitions),
     .summary = "of the repartitions of `by`; when absent, as many as the inputs without `by` "
                "have, or else the largest upstream source"},
    {.name = "table",
     .type = KEY_BOOLEAN,
     MEMBER(struct config_operator, table),
     .summary = "the same as the parameter `table` of `sql`, `aggregate` and `top_n`: the input is "
                "a table; true when absent if Leat knows that"},
    {.name = "order",
     .type = KEY_ORDER,
     .maximum = 3650 * DAY_MS,
     MEMBER(struct config_operator, order),
     .summary =
         "`time` sorts the node's records by time, a duration also repairs so much disorder within "
         "a partition, and `arrival` sorts nothing; `time` when absent if the node needs order"},
    {.name = "row",
     .type = KEY_OBJECT,
     .keys = row_keys,
     MEMBER(struct config_operator, row),
     .summary = "the columns that a job in SQL declares"},
    {.name = "order_field",
     .type = KEY_STRING,
     MEMBER(struct config_operator, order_field),
     .summary = "the field of the timestamp; the node's sorter orders the records of one "
                "millisecond by its microseconds, and an older row of a key is late"},
    {.name = "fails_late",
     .type = KEY_BOOLEAN,
     .default_text = "false",
     MEMBER(struct config_operator, fails_late),
     .summary = "`true` lets a late record fail although the node has `grace`, `history` or "
                "`order`, as a job in SQL does whose `WATERMARK` has no interval"},
    {.name = "ignores_zone",
     .type = KEY_BOOLEAN,
     .default_text = "false",
     MEMBER(struct config_operator, ignores_zone),
     .summary = "`true` keeps the file's `time_zone` from the node. A job in SQL sets it on the "
                "nodes of its views, which name the zone wherever they need it"},
    {.name = "same_key",
     .type = KEY_BOOLEAN,
     .default_text = "false",
     MEMBER(struct config_operator, same_key),
     .summary = "`true` says that `by` only writes the key of a table in another form, so the rows "
                "keep their order without a sorter"},
    {.name = "disjoint",
     .type = KEY_BOOLEAN,
     .default_text = "false",
     MEMBER(struct config_operator, disjoint),
     .summary = "`true` says that no key comes from two of the nodes in `from`, so the rows of "
                "their tables keep their order without a sorter"},
    {0}};

static const struct config_key repartition_keys[] = {
    {.name = "from",
     .type = KEY_FROM,
     .required = true,
     MEMBER(struct config_repartition, from),
     .summary = "its inputs"},
    {.name = "partitions",
     .type = KEY_INTEGER,
     .minimum = 1,
     .maximum = 10000,
     MEMBER(struct config_repartition, partitions),
     .summary = "of the internal topic; as many as the largest upstream source when absent, with "
                "`all` as many as the topics that are read together with it"},
    {.name = "partition",
     .type = KEY_CHOICE,
     .choices = repartition_partitions,
     .default_text = "key",
     MEMBER(struct config_repartition, partition),
     .summary =
         "each record goes to the partition of its key, or to all of them: so every task has "
         "all of a small table"},
    {.name = "partitioner",
     .type = KEY_CHOICE,
     .choices = partitioners,
     .default_text = "murmur2",
     MEMBER(struct config_repartition, partitioner),
     .summary = "hash that gives a key its partition: that of Java, of librdkafka or of Sarama"},
    {.name = "idle",
     .type = KEY_DURATION,
     .default_text = "0ms",
     .minimum = 0,
     .maximum = CONFIG_IDLE_LIMIT_MS,
     MEMBER(struct config_repartition, idle_ms),
     .summary = "as in sources"},
    {0}};

static const struct config_key batch_keys[] = {{.name = "interval",
                                                .type = KEY_DURATION,
                                                .default_text = "100ms",
                                                .minimum = 1,
                                                .maximum = HOUR_MS,
                                                MEMBER(struct config_sink, commit.interval_ms),
                                                .summary = "write at the latest after this time"},
                                               {.name = "records",
                                                .type = KEY_INTEGER,
                                                .default_text = "10000",
                                                .minimum = 1,
                                                .maximum = 1000000,
                                                MEMBER(struct config_sink, commit.records),
                                                .summary = "or when there are so many records"},
                                               {.name = "size",
                                                .type = KEY_SIZE,
                                                .default_text = "16MiB",
                                                .minimum = 1,
                                                .maximum = GIB,
                                                MEMBER(struct config_sink, commit.size),
                                                .summary = "or so much of them"},
                                               {0}};

static const struct config_key sink_keys[] = {
    {.name = "topic",
     .type = KEY_TEXT,
     .extra = "._-",
     .maximum = CONFIG_TOPIC_SIZE,
     MEMBER(struct config_sink, topic),
     .summary = "the topic it writes; either this, `pattern` or `use`"},
    {.name = "pattern",
     .type = KEY_STRING,
     MEMBER(struct config_sink, pattern.text),
     .summary = "a POSIX extended expression that each name from `topic_by` must match whole"},
    {.name = "topic_by",
     .type = KEY_STRING,
     MEMBER(struct config_sink, topic_by),
     .summary = "with `pattern`: an SQL expression that gives each record's topic"},
    {.name = "use",
     .type = KEY_USE,
     MEMBER(struct config_sink, use),
     .summary = "the sink plugin that writes it into a database or a service: a name, or with a "
                "slash the path of its file. The keys from `params` on are for sink plugins"},
    {.name = "from",
     .type = KEY_FROM,
     .required = true,
     MEMBER(struct config_sink, from),
     .summary = "its inputs"},
    {.name = "partition",
     .type = KEY_CHOICE,
     .choices = sink_partitions,
     .default_text = "key",
     MEMBER(struct config_sink, partition),
     .summary =
         "the partition of the record's key, or the number that it came from; not with `use`"},
    {.name = "partition_by",
     .type = KEY_STRING,
     MEMBER(struct config_sink, partition_by),
     .summary = "an SQL expression that gives the number of each record's partition; not with "
                "`use`, `partition` or `partitioner`"},
    {.name = "partitioner",
     .type = KEY_CHOICE,
     .choices = partitioners,
     .default_text = "murmur2",
     MEMBER(struct config_sink, partitioner),
     .summary = "as in repartitions; not with `use`"},
    {.name = "format",
     .type = KEY_OBJECT,
     .takes_text = true,
     .keys = config_format_keys,
     MEMBER(struct config_sink, formats.value),
     .summary = "how values are encoded: an object, or its `type` alone; not with `use`"},
    {.name = "key_format",
     .type = KEY_OBJECT,
     .takes_text = true,
     .keys = config_format_keys,
     MEMBER(struct config_sink, formats.key),
     .summary = "the same for keys, before their partition is chosen"},
    {.name = "ignore",
     .type = KEY_STRINGS,
     .takes_true = true,
     COUNTED(struct config_sink, ignored.items, ignored.count),
     .summary =
         "the fields that may be left out if the table, the schema or the columns lack them; "
         "`true` for all. Any other such field fails its record, unless it is null. The shipped "
         "sink plugins also take it in `params`"},
    {.name = "params",
     .type = KEY_PARAMS,
     COUNTED(struct config_sink, params, param_count),
     .summary =
         "parameters of the sink plugin; a secret is `{\"env\": NAME}` or `{\"file\": PATH}`"},
    {.name = "delivery",
     .type = KEY_CHOICE,
     .choices = deliveries,
     .default_text = "exactly_once",
     MEMBER(struct config_sink, delivery),
     .summary = "how often each record is written, whatever dies"},
    {.name = "workers",
     .type = KEY_INTEGER,
     .default_text = "1",
     .minimum = 1,
     .maximum = 64,
     MEMBER(struct config_sink, workers),
     .summary = "threads, each with a consumer and a connection"},
    {.name = "partitions",
     .type = KEY_INTEGER,
     .minimum = 1,
     .maximum = 10000,
     MEMBER(struct config_sink, partitions),
     .summary = "of the internal topic between operators and the sink plugin; as many as the "
                "largest upstream source when absent"},
    {.name = "commit",
     .type = KEY_OBJECT,
     .keys = batch_keys,
     .summary = "when a batch of one partition is written: whichever comes first"},
    {.name = "timeout",
     .type = KEY_DURATION,
     .default_text = "10s",
     .minimum = 100,
     .maximum = 5 * HOUR_MS / 60,
     MEMBER(struct config_sink, timeout_ms),
     .summary = "how long writing a batch may take; after it the batch is tried again with half as "
                "many records"},
    {.name = "keep",
     .type = KEY_DURATION,
     .default_text = "24h",
     .minimum = 0,
     .maximum = 30 * DAY_MS,
     MEMBER(struct config_sink, keep_ms),
     .summary =
         "how long records stay at least in the internal topic after they were written, so that a "
         "database restored from a backup of that age gets them again"},
    {.name = "on_error",
     .type = KEY_CHOICE,
     .choices = policies,
     MEMBER(struct config_sink, on_error),
     .summary = "policy for a record that the database refuses; the file's `on_error` when absent"},
    {.name = "same_key",
     .type = KEY_BOOLEAN,
     .default_text = "false",
     MEMBER(struct config_sink, same_key),
     .summary = "`true` says that no primary key of the table of `upsert` ever passes from one key "
                "of the input to another"},
    {.name = "row_key",
     .type = KEY_STRINGS,
     COUNTED(struct config_sink, row_key.items, row_key.count),
     .summary = "the columns of the input's key, which the primary key of `upsert` must contain. A "
                "job in SQL sets it, and otherwise Leat takes them from `by`"},
    {.name = "ranked_key",
     .type = KEY_STRINGS,
     COUNTED(struct config_sink, ranked_key.items, ranked_key.count),
     .summary = "the columns that it may contain instead, if the input is a ranking"},
    {0}};

const struct config_key config_keys[] = {
    {.name = "application",
     .type = KEY_TEXT,
     .required = true,
     .extra = "._-",
     .maximum = CONFIG_NAME_SIZE,
     MEMBER(struct config, application),
     .summary = "consumer group, prefix of transactional ids and of internal topics"},
    {.name = "instance",
     .type = KEY_TEXT,
     .extra = "._-",
     .maximum = CONFIG_NAME_SIZE,
     MEMBER(struct config, instance),
     .summary = "stable identity of this process; the host name when absent"},
    {.name = "broker", .type = KEY_OBJECT, .keys = broker_keys, .summary = "where the topics are"},
    {.name = "clusters",
     .type = KEY_ENTRIES,
     .keys = cluster_keys,
     ENTRIES(clusters, cluster_count, config_cluster),
     .summary = "other clusters, which sources only read"},
    {.name = "registry",
     .type = KEY_OBJECT,
     .keys = config_registry_keys,
     .summary = "the schema registry of Avro, Protobuf and JSON Schema"},
    {.name = "state", .type = KEY_OBJECT, .keys = state_keys, .summary = "the stores"},
    {.name = "operator_directories",
     .type = KEY_PATHS,
     COUNTED(struct config, operator_directories, operator_directory_count),
     .summary = "where operators are looked up first"},
    {.name = "time_zone",
     .type = KEY_STRING,
     MEMBER(struct config, time_zone),
     .summary = "[the zone](time-zones.md) of the job's calendar, windows and results, such as "
                "`Europe/Berlin`"},
    {.name = "functions",
     .type = KEY_USES,
     COUNTED(struct config, functions.uses, functions.count),
     .summary = "plugins with functions in C for SQL: each a name, or with a slash the path of its "
                "file"},
    {.name = "workers",
     .type = KEY_INTEGER,
     .default_text = "1",
     .minimum = 1,
     .maximum = 64,
     MEMBER(struct config, workers),
     .summary = "threads, each with its own consumer and transactional producer"},
    {.name = "commit",
     .type = KEY_OBJECT,
     .keys = commit_keys,
     .summary = "when a transaction is committed: whichever comes first"},
    {.name = "callback_timeout",
     .type = KEY_DURATION,
     .default_text = "5m",
     .minimum = 1,
     .maximum = DAY_MS,
     MEMBER(struct config, callback_timeout_ms),
     .summary = "time limit for one call of an operator; a longer one counts as a crash"},
    {.name = "limits",
     .type = KEY_OBJECT,
     .keys = limit_keys,
     .summary = "what one record may cost; a record that exceeds a limit fails"},
    {.name = "idle_advance",
     .type = KEY_DURATION,
     .default_text = "0ms",
     .minimum = 0,
     .maximum = DAY_MS,
     MEMBER(struct config, idle_advance_ms),
     .summary = "when the upstream sources of a node are idle for this time, its watermark goes "
                "on with the clock, so that windows close; 0ms = it stands still"},
    {.name = "on_error",
     .type = KEY_CHOICE,
     .choices = policies,
     .default_text = "fail",
     MEMBER(struct config, on_error),
     .summary = "policy for a failed record: stop, leave it out, or write it to `dead_letter`"},
    {.name = "dead_letter",
     .type = KEY_TEXT,
     .extra = "._-",
     .maximum = CONFIG_TOPIC_SIZE,
     MEMBER(struct config, dead_letter),
     .summary = "the topic for failed records of the policy `dead_letter`"},
    {.name = "internal_topics",
     .type = KEY_OBJECT,
     .keys = internal_keys,
     .summary = "changelogs and repartitions"},
    {.name = "http",
     .type = KEY_ADDRESS,
     .default_text = "off",
     MEMBER(struct config, http),
     .summary = "where `run` answers with metrics, health and a page: a port of 127.0.0.1, "
                "`HOST:PORT`, or `*:PORT` = every address"},
    {.name = "http_tls",
     .type = KEY_OBJECT,
     .takes_off = true,
     .keys = http_tls_keys,
     MEMBER(struct config, http_tls),
     .summary = "makes the port of `http` speak only HTTPS. `queries` on another address than "
                "loopback needs it, or the word `off`"},
    {.name = "queries",
     .type = KEY_OBJECT,
     .keys = queries_keys,
     .summary = "lets other programs read state under `/state` of `http`"},
    {.name = "sources",
     .type = KEY_ENTRIES,
     .required = true,
     .keys = source_keys,
     .minimum = 1,
     ENTRIES(sources, source_count, config_source),
     .summary = "nodes that read topics"},
    {.name = "operators",
     .type = KEY_ENTRIES,
     .keys = operator_keys,
     ENTRIES(operators, operator_count, config_operator),
     .summary = "nodes that run operators"},
    {.name = "repartitions",
     .type = KEY_ENTRIES,
     .keys = repartition_keys,
     ENTRIES(repartitions, repartition_count, config_repartition),
     .summary = "nodes that repartition by key through an internal topic "
                "`<application>-<name>-repartition`"},
    {.name = "sinks",
     .type = KEY_ENTRIES,
     .keys = sink_keys,
     ENTRIES(sinks, sink_count, config_sink),
     .summary = "nodes that write topics, databases and services"},
    {0}};

const struct config_key *config_key_find(const struct config_key *keys, const char *name)
{
    ensure(keys != NULL && name != NULL);
    for (; keys->name != NULL; keys++) {
        if (strcmp(keys->name, name) == 0) {
            return keys;
        }
    }
    return NULL;
}

size_t config_key_names(const struct config_key *keys, const char **names, size_t size)
{
    size_t count = 0;
    for (; keys->name != NULL; keys++) {
        ensure(count < size);
        names[count++] = keys->name;
    }
    return count;
}

void config_key_list(const struct config_key *keys, char *text, size_t size)
{
    ensure(size > 0 && keys->name != NULL);
    size_t used = 0;
    *text = 0;
    for (; keys->name != NULL && used < size; keys++) {
        const char *between = used == 0 ? "" : keys[1].name == NULL ? " or " : ", ";
        used += (size_t)snprintf(text + used, size - used, "%s%s", between, keys->name);
    }
}

void config_key_format(enum config_key_type type, int64_t number, char *text, size_t size)
{
    static const struct {
        int64_t factor;
        const char *name;
    } durations[] = {{3600000, "h"}, {60000, "m"}, {1000, "s"}, {1, "ms"}},
      sizes[] = {{1 << 30, "GiB"}, {1 << 20, "MiB"}, {1 << 10, "KiB"}, {1, "B"}};
    ensure(type == KEY_INTEGER || number >= 0);
    if (type == KEY_INTEGER) {
        (void)snprintf(text, size, "%" PRId64, number);
        return;
    }
    for (size_t i = 0; i < 4; i++) {
        int64_t factor = type == KEY_DURATION ? durations[i].factor : sizes[i].factor;
        const char *unit = type == KEY_DURATION ? durations[i].name : sizes[i].name;
        if (factor == 1 || (number > 0 && number % factor == 0)) {
            (void)snprintf(text, size, "%" PRId64 "%s", number / factor, unit);
            return;
        }
    }
}
