/* SPDX-License-Identifier: Apache-2.0 */
/*
 * task/stores/transfer.h with single entries, as docs/internals/stored-formats.md lays them out.
 * That covers what a test of results seldom meets: old layouts, work that is half done, and
 * refusals. In the texts of topologies, ' stands for ".
 */
#include "base/hash.h"
#include "base/try.h"
#include "task/continuation.h"
#include "task/stores/transfer.h"
#include "task/time/sort_queue.h"
#include "testing/driver.h"

#include <criterion/criterion.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* With so many heirs, a wrong key hardly ever has the right one. */
enum { HEIRS = 61 };

#define B(text) ((struct bytes){text, sizeof(text) - 1})
#define TIME "\0\0\0\0\0\0\0\7"
#define EMPTY "\0\xffleat.empty"
#define BY_KEY "'from':'in','by':'key',"
#define PAIR "'from':{'left':'keyed','right':'keyed'},"
#define WITH_BROADCAST "'from':{'left':'keyed','right':'all'},"

static const struct bytes all_heirs = {"all", 3}, null_key = {0};

static struct {
    leat_driver *driver;
    struct transfer_options options;
    struct error error;
    int counts[HEIRS];
    struct buffer keys[HEIRS], values[HEIRS]; /* of the last entry of each heir */
} test;

static enum status take(void *self, int32_t partition, const char *table, struct bytes key,
                        struct bytes value, struct error *error)
{
    (void)self, (void)table, (void)error;
    test.counts[partition] += 1;
    test.keys[partition].size = test.values[partition].size = 0;
    buffer_append(&test.keys[partition], key.data, key.size);
    buffer_append(&test.values[partition], value.data, value.size);
    return STATUS_OK;
}

static void finish(void)
{
    leat_driver_destroy(test.driver);
    for (int i = 0; i < HEIRS; i++) {
        buffer_finish(&test.keys[i]);
        buffer_finish(&test.values[i]);
    }
    memset(&test, 0, sizeof test);
}

TestSuite(transfer, .fini = finish);

/* Loads a job with the node "n". It may read the repartitions "keyed", "other" and "all". */
static void load(const char *node)
{
    static const char *const feeds[][2] = {
        {"'keyed'", "'keyed':{'from':'in'}"},
        {"'other'", "'other':{'from':'in','partitioner':'crc32'}"},
        {"'all'", "'all':{'from':'in','partition':'all'}"}};
    AUTO(buffer_finish) struct buffer text = {0};
    buffer_format(&text, "{'application':'job','sources':{'in':{'topic':'in'}},'repartitions':{");
    for (size_t i = 0, count = 0; i < sizeof feeds / sizeof *feeds; i++) {
        if (strstr(node, feeds[i][0]) != NULL) {
            buffer_format(&text, "%s%s", count++ > 0 ? "," : "", feeds[i][1]);
        }
    }
    buffer_format(&text, "},'operators':{'n':{%s}},'sinks':{'out':{'topic':'out','from':'n'}}}",
                  node);
    for (size_t i = 0; i < text.size; i++) {
        text.data[i] = text.data[i] == '\'' ? '"' : text.data[i];
    }
    const char *directory = getenv("TMPDIR");
    AUTO_FREE char *path = memory_format("%s/leat-job.XXXXXX", directory ? directory : "/tmp");
    int file = mkstemp(path);
    cr_assert(file >= 0 && write(file, text.data, text.size) == (ssize_t)text.size);
    cr_assert_eq(close(file), 0);
    finish();
    test.driver = leat_driver_load(path);
    cr_assert_eq(unlink(path), 0);
    cr_assert_str_empty(leat_driver_error(test.driver));
    const struct graph *graph = test.driver->program->graph;
    test.options =
        (struct transfer_options){.program = test.driver->program,
                                  .sub_topology = graph->nodes[graph_find(graph, "n")].sub_topology,
                                  .exported_count = 1,
                                  .imported_count = HEIRS,
                                  .put = take};
}

static enum status add(const char *table, struct bytes key, struct bytes value)
{
    struct transfer *transfer = NULL;
    memset(test.counts, 0, sizeof test.counts);
    enum status status = transfer_create(&test.options, &transfer, &test.error);
    status = status == STATUS_OK ? transfer_add(transfer, table, key, value, &test.error) : status;
    status = status == STATUS_OK ? transfer_flush(transfer, &test.error) : status;
    transfer_destroy(transfer);
    return status;
}

static int32_t heir_of(struct bytes key)
{
    return key.data == NULL ? 0
                            : leat_key_partition(LEAT_PARTITIONER_MURMUR2,
                                                 (leat_bytes){key.data, key.size}, HEIRS);
}

static void expect_heirs(enum status status, struct bytes record_key, int line)
{
    cr_assert_eq(status, STATUS_OK, "line %d: %s", line, test.error.text);
    for (int32_t i = 0; i < HEIRS; i++) {
        cr_assert_eq(test.counts[i], record_key.data == all_heirs.data || i == heir_of(record_key),
                     "line %d: heir %d has %d entries", line, i, test.counts[i]);
    }
}

static enum status add_timer(const char *node, uint32_t id, struct bytes key)
{
    AUTO(buffer_finish) struct buffer stored = {0};
    buffer_append(&stored, "\0\x80\0\0\0\0\0\0\7", 9);
    buffer_append(&stored, node, strlen(node) + 1);
    put_u32(buffer_extend(&stored, 4), id);
    *buffer_extend(&stored, 1) = key.data != NULL;
    buffer_append(&stored, key.data, key.size);
    return add(".timers", (struct bytes){stored.data, stored.size}, B(""));
}

#define ENTRY(store, key, record_key)                                                              \
    expect_heirs(add("n/" store, key, B("")), record_key, __LINE__)
#define TIMER(id, key, record_key) expect_heirs(add_timer("n", id, key), record_key, __LINE__)

/* ---- The keys of the shipped operators ---- */

enum { PANE_STEP = 0x7fff7d00, PANE_SKIP, PANE_WINDOW, PANE_SWEEP };
enum { TTL_CHECK = 0x7fff7e00, TTL_ADOPT };

Test(transfer, running_aggregate)
{
    load("'use':'aggregate'," BY_KEY "'params':{'ttl':'1h'}");
    ENTRY("state", B("k\0"), B("k\0"));
    ENTRY("state", B(EMPTY), B(""));
    ENTRY("touched", B(EMPTY), B(""));
    ENTRY("entries", B("k\0\0" TIME "\xff\xff\xff\xff"), B("k"));
    ENTRY("settings", B("start"), all_heirs);
    TIMER(TTL_CHECK, B(EMPTY), B(""));
    TIMER(TTL_ADOPT, B("k"), all_heirs);
    TIMER(2, B("k"), B("k"));
    TIMER(0, B(TIME "k"), all_heirs);
}

Test(transfer, aggregate_of_columns_and_of_a_table)
{
    load("'use':'aggregate'," BY_KEY "'params':{'ttl':'1h','columns':['count(*) AS c']}");
    ENTRY("windows", B("k\0\1\0\0" TIME), B("k\0"));
    ENTRY("touched", B("k\0\0" TIME), B("k"));
    TIMER(TTL_CHECK, B("k\0\0" TIME), B("k"));
    load("'use':'aggregate','from':'keyed','table':true");
    ENTRY("rows", B(EMPTY), B(""));
    ENTRY("windows", B("k\0\0\xff\xff\xff\xff\xff\xff\xff\xff"), B("k"));
}

Test(transfer, panes_of_today_and_of_old_releases)
{
    load("'use':'aggregate'," BY_KEY "'params':{'window':'tumbling','size':'1s'}");
    ENTRY("panes", B(TIME "k"), B("k"));
    ENTRY("panes", B(TIME), B(""));
    ENTRY("panes", B("\xff\xff\xff\xff\xff\xff\xff\xffk"), B("k"));
    ENTRY("windows", B("\0\0\0\0\0\0\0\0"), all_heirs);
    ENTRY("windows", B("\0\0\0\0\0\0\0\0\0\0"), B(""));
    ENTRY("windows", B("k\0\0" TIME), B("k"));
    TIMER(PANE_WINDOW, B(TIME), all_heirs);
    TIMER(PANE_STEP, B(TIME "k"), all_heirs);
    TIMER(PANE_SKIP, B(TIME "k"), all_heirs);
    TIMER(PANE_SWEEP, null_key, all_heirs);
    TIMER(0, B(TIME "k"), B("k"));
    TIMER(1, B(TIME "k"), B("k"));
}

Test(transfer, sessions_and_sliding_windows)
{
    load("'use':'aggregate'," BY_KEY "'params':{'window':'session','gap':'1s'}");
    TIMER(0, B("k\0\0" TIME), B("k"));
    load("'use':'aggregate'," BY_KEY "'params':{'window':'sliding','size':'1s'}");
    TIMER(0, B("k\0\0"), B("k\0\0"));
}

Test(transfer, distinct_and_sql_keyed)
{
    load("'use':'distinct'," BY_KEY "'params':{'ttl':'1h'}");
    ENTRY("seen", B(EMPTY), B(""));
    ENTRY("recent", B(TIME "k"), B("k"));
    ENTRY("settings", B("ttl"), all_heirs);
    TIMER(0, B(TIME), all_heirs);
    load("'use':'distinct'," BY_KEY "'params':{'field':'id'}");
    ENTRY("seen", B("17"), all_heirs);
    load("'use':'sql_keyed'," BY_KEY "'params':{'state':'1','select':'SELECT state FROM record'}");
    ENTRY("state", B(EMPTY), B(""));
    TIMER(0, B(""), B(""));
}

Test(transfer, keyed_operator)
{
    load("'use':'over'," BY_KEY "'params':{'columns':['lag(v) AS before']}");
    ENTRY("keyed_state", B("k"), B(""));
    ENTRY("keyed_state", B("kab"), B("ab"));
    ENTRY("keyed_items", B("\0\0\0\2ab" TIME "\0name"), B("ab"));
    TIMER(7, B("ab"), B("ab"));
}

Test(transfer, join_table)
{
    load("'use':'join_table'," PAIR "'params':{'wait':'1s','history':'1h'}");
    ENTRY("table", B("k"), B("k"));
    ENTRY("versions", B("k\0\0" TIME), B("k"));
    ENTRY("waiting", B("\0\0" TIME "\0\0\0\0"), B(""));
    ENTRY("waiting", B("\0\0" TIME "\0\0\0\0\0"), null_key);
    TIMER(0, B("\0\0" TIME "\0\0\0\0\0"), null_key);
    TIMER(1, B("k\0\0" TIME), B("k"));
    load("'use':'join_table'," WITH_BROADCAST "'params':{'wait':'1s','ttl':'1h','key':'id'}");
    ENTRY("table", B("k"), all_heirs);
    ENTRY("touched", B("k"), all_heirs);
    ENTRY("waiting", B("k\0\0" TIME "\0\0\0\0"), B("k"));
    TIMER(0, B("k\0\0" TIME "\0\0\0\0"), B("k"));
    TIMER(TTL_CHECK, B("k"), all_heirs);
}

Test(transfer, join_tables)
{
    load("'use':'join_tables'," PAIR "'params':{}");
    ENTRY("right", B(EMPTY), B(""));
    load("'use':'join_tables'," WITH_BROADCAST "'params':{'key':'id'}");
    ENTRY("left", B("k"), B("k"));
    ENTRY("right", B("f"), all_heirs);
    ENTRY("by_key", B("f\0\0k"), B("k"));
    TIMER(0, B(TIME "\1f\0\0k"), B("k"));
    TIMER(1, B(TIME "\1f\0\0k"), all_heirs);
}

#define BLOCK_KEY B("\0\2" TIME)
#define BLOCK_ITEM(joined, key) TIME joined "\0\1\0\6" key "\0\0\0\0{}"

Test(transfer, join_streams)
{
    load("'use':'join_streams'," PAIR "'params':{'after':0}");
    ENTRY("left", B("k\0\0" TIME "\0\0\0\0"), B("k"));
    TIMER(0, B("\1k\0\0" TIME "\0\0\0\0"), B("k"));
    TIMER(0, B("\2k\0\0" TIME "\0\0\4\0"), B("k"));
    TIMER(0, B("\4" TIME), all_heirs);
    TIMER(0, B("\7"), all_heirs);
    expect_heirs(add("n/left", BLOCK_KEY, B(BLOCK_ITEM("\0", "a") BLOCK_ITEM("\1", "b"))),
                 all_heirs, __LINE__);
    for (int32_t i = 0; i < HEIRS; i++) {
        struct bytes expected =
            i == heir_of(B("a"))   ? B(BLOCK_ITEM("\0", "a") BLOCK_ITEM("\2", "b"))
            : i == heir_of(B("b")) ? B(BLOCK_ITEM("\2", "a") BLOCK_ITEM("\1", "b"))
                                   : B(BLOCK_ITEM("\2", "a") BLOCK_ITEM("\2", "b"));
        cr_assert(bytes_equal((struct bytes){test.values[i].data, test.values[i].size}, expected));
    }
}

/* ---- Leat's own entries ---- */

static uint32_t hash_of(const char *topic)
{
    return hash_crc32c(0, topic, strlen(topic));
}

static void append_item(struct buffer *value, struct bytes key, const char *topic)
{
    struct arena arena;
    arena_init(&arena, 0);
    const struct sort_item item = {.topic_hash = hash_of(topic),
                                   .record.key = {key.data, key.size}};
    const struct bytes encoded = sort_item_encode(&item, &arena);
    buffer_append(value, encoded.data, encoded.size);
    arena_finish(&arena);
}

static enum status add_continuation(const char *node, struct bytes position, struct bytes key)
{
    const struct graph *graph = test.driver->program->graph;
    AUTO(buffer_finish) struct buffer value = {0};
    put_u32(buffer_extend(&value, 4),
            continuation_node_hash(graph, test.options.sub_topology, graph_find(graph, node)));
    put_u32(buffer_extend(&value, 4), (uint32_t)position.size);
    buffer_append(&value, position.data, position.size);
    append_item(&value, key, "old-n_by-repartition");
    return add(".order",
               B("\xff"
                 "ffffffff.00000000"),
               (struct bytes){value.data, value.size});
}

Test(transfer, continuations)
{
    load("'use':'aggregate'," BY_KEY "'params':{'window':'session','gap':'1s'}");
    expect_heirs(add_continuation("n", B("r"), B("k\0\0")), B("k\0\0"), __LINE__);
    expect_heirs(add_continuation("n", B("e"), B("k\0\0" TIME)), B("k"), __LINE__);
    expect_heirs(add_continuation("out", B(""), B("k")), B("k"), __LINE__);
    load("'use':'aggregate'," BY_KEY "'params':{'window':'session','gap':'1s','window_key':true}");
    cr_assert_eq(add_continuation("out", B(""), B("k")), STATUS_BAD_CONFIG);
    cr_assert_not_null(strstr(test.error.text, "run the exported job with --until-end"));
}

Test(transfer, renames_topics)
{
    static const struct transfer_rename rename = {"old-n_by-repartition", "job-n_by-repartition"};
    load("'use':'aggregate'," BY_KEY "'params':{}");
    test.options.imported_count = 1;
    test.options.renames = &rename;
    test.options.rename_count = 1;
    cr_assert_eq(add(".formats", B("=first/old-n_by-repartition"), B(TIME)), STATUS_OK);
    cr_assert_str_eq(buffer_text(test.keys), "=first/job-n_by-repartition");
    cr_assert_eq(get_u64(test.values->data), 0);
    cr_assert_eq(add(".formats", B("=first/in"), B(TIME)), STATUS_OK);
    cr_assert_eq(get_u64(test.values->data), 7);

    cr_assert_eq(add_continuation("n", B("r"), B("k")), STATUS_OK);
    cr_assert_eq(sort_item_topic(test.values->data + 4 + 4 + 1), hash_of(rename.imported));
    AUTO(buffer_finish) struct buffer block = {0};
    append_item(&block, B("a"), "in");
    size_t second = block.size;
    append_item(&block, B("b"), rename.exported);
    cr_assert_eq(add(".order", B("n\0" TIME), (struct bytes){block.data, block.size}), STATUS_OK);
    cr_assert_eq(sort_item_topic(test.values->data), hash_of("in"));
    cr_assert_eq(sort_item_topic(test.values->data + second), hash_of(rename.imported));
}

Test(transfer, copies_ticks_and_formats)
{
    load("'use':'aggregate'," BY_KEY "'params':{}");
    expect_heirs(add(".order", B("\1gone\0\0"), B("tick")), all_heirs, __LINE__);
    expect_heirs(add(".order", B("\0n"), B("last key")), all_heirs, __LINE__);
    expect_heirs(add(".formats", B("n/windows"), B("\0\0\0\1")), all_heirs, __LINE__);
}

/* ---- Refusals ---- */

static void expect_refusal(enum status status, const char *node, const char *reason)
{
    AUTO_FREE char *begin = memory_format(
        "the state of \"%s\" cannot be split; keep its partitions, or reset. %s", node, reason);
    cr_assert_eq(status, STATUS_BAD_CONFIG, "%s", begin);
    cr_assert(strncmp(test.error.text, begin, strlen(begin)) == 0, "%s", test.error.text);
}

Test(transfer, refuses_by_the_declarations)
{
    static const char *const cases[][2] = {
        {"'use':'aggregate'," BY_KEY "'per_partition':true", "It has \"per_partition\""},
        {"'use':'aggregate','from':'m'},'m':{'use':'extract','from':'keyed','params':{'value':'v'}",
         "Node \"m\" may change the key"},
        {"'use':'join_streams','from':{'left':'keyed','right':'other'},'params':{'after':0}",
         "Its repartitions have different"},
        {"'use':'aggregate','from':['keyed','all']", "Only some records of one input"},
        {"'use':'join_table'," PAIR "'params':{'key':'id'}", "It looks rows up by another key"},
        {"'use':'join_tables'," PAIR "'params':{'key':'id'}", "It looks rows up by another key"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        load(cases[i][0]);
        expect_refusal(
            transfer_check_split(test.options.program, test.options.sub_topology, &test.error), "n",
            cases[i][1]);
        test.options.imported_count = 1;
        cr_assert_eq(add("n/state", B("k"), B("1")), STATUS_OK);
    }
}

Test(transfer, refuses_entries)
{
    load("'use':'join_streams'," PAIR "'params':{'type':'left','after':0}");
    expect_refusal(add("n/left", BLOCK_KEY, B(BLOCK_ITEM("\0", "a"))), "n",
                   "Its operator says: `type` has changed");
    expect_refusal(add("n/right", B("k"), B("")), "n",
                   "Its operator says: a stored key ends too early");
    expect_refusal(add("n/state", B("k"), B("")), "n", "The file no longer has");
    expect_refusal(add("gone/left", B("k"), B("")), "gone", "The file no longer has");
    expect_refusal(add_timer("gone", 0, B("k")), "gone", "The file no longer has");
    test.options.exported_count = 2;
    test.options.imported_count = 4;
    test.options.partition =
        1 - leat_key_partition(LEAT_PARTITIONER_MURMUR2, (leat_bytes){"k", 1}, 2);
    expect_refusal(add("n/left", B("k\0\0" TIME "\0\0\0\0"), B("")), "n", "Partition ");
}

Test(transfer, takes_the_partitioner_of_the_repartition)
{
    load("'use':'aggregate','from':'other'");
    cr_assert_eq(add("n/state", B("k"), B("1")), STATUS_OK);
    cr_assert_eq(
        test.counts[leat_key_partition(LEAT_PARTITIONER_CRC32, (leat_bytes){"k", 1}, HEIRS)], 1);
}
