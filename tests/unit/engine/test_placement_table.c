/* SPDX-License-Identifier: Apache-2.0 */
/* The placement table as offsets. tests/fuzz/fuzz_placement_table.c gives the decoder any bytes. */
#include "engine/placement/table.h"

#include <criterion/criterion.h>

static const char stored[] = "placement 1 AAIAAwAAAANhLTAAAQACAAExAAEAAAADYi0wAAAAAQAAAAJp"
                             "bgABAAIAAAAGb3JkZXJzAAIABgADLWV1AAEAAQABAAIAA4KCB6w=";

static struct placement_table table, decoded;
static struct broker_offset *offsets;

static void set_up(void)
{
    offsets = placement_offsets_create("app-placement");
    table = (struct placement_table){.generation = 7, .kind = PLACEMENT_OWNERS};
    placement_table_set_members(&table, (const char *[]){"a-1", "a-0", "a-1"}, 3);
    placement_table_add_sub_topology(
        &table, "in", true, (struct placement_topic[]){{"orders", 2}, {"orders-eu", 1}}, 2);
    table.sub_topologies[0].tasks[0] = (struct placement_task){0, 0};
    table.sub_topologies[0].tasks[1] =
        (struct placement_task){1, placement_table_add_home(&table, "b-0")};
}

static void tear_down(void)
{
    placement_table_finish(&table);
    placement_table_finish(&decoded);
    free(offsets);
}

TestSuite(placement_table, .init = set_up, .fini = tear_down);

static enum placement_decoded round_trip(void)
{
    cr_assert(placement_table_encode(&table, offsets));
    return placement_table_decode(&decoded, offsets);
}

Test(placement_table, format_1_stays_as_it_is)
{
    cr_assert_eq(round_trip(), PLACEMENT_DECODED);
    cr_expect_str_eq(offsets[0].metadata, stored);
    cr_assert(placement_table_encode(&decoded, offsets));
    for (int32_t p = 0; p < PLACEMENT_PARTITIONS; p++) {
        cr_expect_eq(offsets[p].offset, 7);
        cr_expect_str_eq(offsets[p].metadata, p == 0 ? stored : "");
    }
    cr_expect_str_eq(decoded.members[placement_table_task(&decoded, "orders", 1)->owner].name,
                     "a-1");
    cr_expect_null(placement_table_task(&decoded, "orders-eu", 1));
}

Test(placement_table, absent_torn_and_later_tables_are_told_apart)
{
    cr_expect_eq(placement_table_decode(&decoded, offsets), PLACEMENT_ABSENT);
    for (int32_t p = 0; p < PLACEMENT_PARTITIONS; p++) {
        cr_assert_eq(round_trip(), PLACEMENT_DECODED);
        offsets[p].offset = 6;
        cr_expect_eq(placement_table_decode(&decoded, offsets), PLACEMENT_TORN);
        cr_expect_eq(decoded.generation, BROKER_NO_OFFSET);
    }
    cr_assert_eq(round_trip(), PLACEMENT_DECODED);
    offsets[0].metadata[strlen("placement ")] = '2';
    cr_expect_eq(placement_table_decode(&decoded, offsets), PLACEMENT_UNKNOWN_FORMAT);
    offsets[0].metadata[0] = '\0';
    cr_expect_eq(placement_table_decode(&decoded, offsets), PLACEMENT_ABSENT);
}

Test(placement_table, a_cut_or_changed_text_assigns_nothing)
{
    for (size_t at = 1; at < strlen(stored); at++) {
        for (int cut = 0; cut < 2; cut++) {
            cr_assert(placement_table_encode(&table, offsets));
            offsets[0].metadata[at] = "/"[cut];
            bool same = strcmp(offsets[0].metadata, stored) == 0;
            cr_expect_eq(placement_table_decode(&decoded, offsets),
                         same ? PLACEMENT_DECODED : PLACEMENT_DAMAGED, "%s", offsets[0].metadata);
            cr_expect_eq(decoded.kind, same ? PLACEMENT_OWNERS : PLACEMENT_NOTHING);
        }
    }
}

Test(placement_table, an_owner_must_be_a_present_member)
{
    for (int32_t owner = PLACEMENT_NOBODY; owner < 4; owner++) {
        table.sub_topologies[0].tasks[0].owner = owner;
        cr_expect_eq(round_trip(),
                     owner == 0 || owner == 1 ? PLACEMENT_DECODED : PLACEMENT_DAMAGED);
    }
}

Test(placement_table, a_member_or_topic_that_is_listed_twice_is_refused)
{
    table.kind = PLACEMENT_RANGES;
    placement_table_add_sub_topology(&table, "more", false, &(struct placement_topic){"x", 1}, 1);
    table.members[1].name = "a-0";
    cr_expect_eq(round_trip(), PLACEMENT_DAMAGED);
    table.members[1].name = "\xc3\xa4 \xff";
    cr_assert_eq(round_trip(), PLACEMENT_DECODED);
    cr_expect_str_eq(decoded.members[1].name, table.members[1].name);
    table.sub_topologies[1].topics = &table.sub_topologies[0].topics[1];
    cr_expect_eq(round_trip(), PLACEMENT_DAMAGED);
}

Test(placement_table, it_fills_all_offsets_and_is_then_too_large)
{
    table.kind = PLACEMENT_RANGES;
    placement_table_add_sub_topology(&table, "x", false, &(struct placement_topic){"x", 11900}, 1);
    cr_assert_eq(round_trip(), PLACEMENT_DECODED);
    cr_expect_str_not_empty(offsets[PLACEMENT_PARTITIONS - 1].metadata);
    placement_table_add_sub_topology(&table, "y", false, &(struct placement_topic){"y", 100}, 1);
    cr_expect_not(placement_table_encode(&table, offsets));
}
