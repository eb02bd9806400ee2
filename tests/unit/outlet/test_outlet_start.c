/* SPDX-License-Identifier: Apache-2.0 */
/* Where a sink with an outlet goes on: the table of starts, each row once. */
#include "tests/unit/broker/broker_steps.h"
#include "writer_case.h"

#include <criterion/criterion.h>
#include <stdio.h>
#include <string.h>

TestSuite(outlet_start, .fini = case_close);

static char firsts[64];

/* Keeps the partitions in the order in which they get their first positions. */
static leat_status note_first(leat_context *ctx, const leat_batch *batch)
{
    (void)ctx;
    if (batch->from.offset == -1) {
        size_t size = strlen(firsts);
        (void)snprintf(firsts + size, sizeof firsts - size, "%d ", batch->to.partition);
    }
    return LEAT_OK;
}

Test(outlet_start, stores_a_position_for_each_partition_that_of_partition_0_last)
{
    case_open((struct case_keys){0});
    memory.before = note_first;
    case_send(0, 3);
    case_send(2, 2);
    case_run_well();
    case_expect_all();
    cr_assert_str_eq(firsts, "2 1 0 ");
    cr_assert_eq(memory_position("in", 0).offset, 3);
    cr_assert_eq(memory_position("in", 1).offset, 0);
    cr_assert_eq(memory_position("in", 2).offset, 2);
}

Test(outlet_start, goes_on_where_it_was)
{
    case_open((struct case_keys){0});
    for (int i = 0; i < 3; i++) {
        case_send(i, 5);
        case_send(1, 1);
        case_run_well();
        case_expect_all();
    }
}

Test(outlet_start, begins_at_the_end_with_latest_but_a_new_partition_at_its_start)
{
    case_open((struct case_keys){.source = ",'start':'latest'"});
    case_send(0, 5);
    case_run_well();
    case_expect_rows(0);
    case_send(0, 2);
    memory_forget(2); /* as if it were added now */
    case_send(2, 4);
    case_run_well();
    case_expect_rows(6);
}

Test(outlet_start, stops_where_the_source_says_so)
{
    case_open((struct case_keys){.source = ",'start':'stop'"});
    case_expect_error("topic in has no position and \"start\" of source \"in\" is \"stop\"");
}

Test(outlet_start, stops_when_the_positions_are_gone_and_tells_both_ways_on)
{
    case_open((struct case_keys){0});
    case_send(0, 5);
    case_send(1, 1);
    case_run_well();
    memory_forget(-1);
    case_send(0, 2);
    case_expect_error("sink \"out\": the database has no position of topic in, but records of it "
                      "were written before. If the tables hold what they held, run "
                      "--continue-from offsets; if they are empty, run --continue-from empty");
    case_expect_rows(6);
    memory_save();
    writer_case.go_on = WRITER_FROM_OFFSETS;
    case_run_well();
    case_expect_all();
    memory_clear();
    writer_case.go_on = WRITER_FROM_START;
    case_run_well();
    case_expect_all();
}

Test(outlet_start, fills_again_a_database_that_went_back)
{
    case_open((struct case_keys){0});
    case_send(0, 5);
    case_send(1, 5);
    case_run_well();
    memory_save();
    case_send(0, 4);
    case_run_well();
    memory_restore();
    case_send(0, 1);
    case_run_well();
    case_expect_all();
    case_expect_log("the database went back: 4 records of topic in partition 0 are written again "
                    "sink=out");
}

/* Records are deleted that a restored database lacks. */
static void lose_records(void)
{
    struct error error = {0};
    case_send(0, 2);
    case_run_well();
    memory_save();
    case_send(0, 6);
    case_run_well();
    memory_restore();
    must(broker_delete_records(writer_case.broker, "in", 0, 5, &error));
}

Test(outlet_start, stops_when_records_were_deleted_that_it_did_not_write)
{
    case_open((struct case_keys){0});
    lose_records();
    case_expect_error("topic in partition 0: the next offset 2 is not in the log (5 to 8): records "
                      "were deleted before they were written. To go on without them set "
                      "\"on_offset_lost\" of source \"in\" to \"earliest\" or \"latest\"");
    case_change((struct case_keys){.source = ",'on_offset_lost':'earliest'"});
    case_run_well();
    case_expect_rows(2 + 3);
}

Test(outlet_start, goes_on_at_the_end_if_the_source_says_so)
{
    case_open((struct case_keys){.source = ",'on_offset_lost':'latest'"});
    lose_records();
    case_run_well();
    case_expect_rows(2);
    case_send(0, 1);
    case_run_well();
    case_expect_rows(3);
}

/* A topic was quiet for longer than it keeps records, and ended with the mark of a transaction.
   This broker has none: a record stands for it, and the group is told what a writer would tell. */
static void expect_no_loss_of_marks(const char *sink)
{
    struct error error = {0};
    const struct broker_offset behind = {"in", 0, 6, "position=5"};
    case_open((struct case_keys){.file = ",'broker':{'membership':'dynamic'}", .sink = sink});
    case_send(0, 5);
    case_run_well();
    case_send(0, 1);
    must(broker_set_offsets(writer_case.broker, "t/out", &behind, 1, &error));
    must(broker_delete_records(writer_case.broker, "in", 0, 6, &error));
    case_send(0, 2);
    case_run_well();
    case_expect_rows(7);
}

Test(outlet_start, goes_on_when_all_that_was_deleted_behind_its_position_were_marks)
{
    expect_no_loss_of_marks("");
}

Test(outlet_start, goes_on_behind_deleted_marks_with_at_least_once)
{
    expect_no_loss_of_marks(",'delivery':'at_least_once'");
}

Test(outlet_start, tells_how_to_go_on_without_records_of_its_own_topic)
{
    struct error error = {0};
    case_open(
        (struct case_keys){.source = "},'other':{'topic':'letters'", .from = "['in','other']"});
    case_run_well();
    case_send(0, 5);
    must(broker_delete_records(writer_case.broker, "t-out-repartition", 0, 3, &error));
    case_expect_error("the next offset 0 is not in the log (3 to 5): records were deleted before "
                      "they were written. To go on without them say in the database: UPDATE "
                      "leat_position SET next_offset = 3, last_hash = 0 WHERE topic = "
                      "'t-out-repartition' AND topic_partition = 0");
}

static void make_topic_anew(void)
{
    struct error error = {0};
    must(broker_topic_delete(writer_case.broker, "in", &error));
    step_topic(writer_case.broker, "in", CASE_PARTITIONS);
}

Test(outlet_start, finds_a_topic_that_was_made_anew_also_if_it_is_longer_than_before)
{
    case_open((struct case_keys){0});
    case_send(0, 5);
    case_run_well();
    make_topic_anew();
    case_send(0, 3);
    case_expect_error("the next offset 5 is not in the log (0 to 3): the log is shorter than it "
                      "was, as when a topic is recreated, so records may be missing");
    case_send(0, 20);
    case_expect_error("topic \"in\" was recreated: its partition 0 does not continue what \"out\" "
                      "holds. To write all of it again, empty the tables and say in the same "
                      "transaction: UPDATE leat_position SET next_offset = 0, last_hash = 0 WHERE "
                      "application = 't' AND sink = 'out'");
    case_expect_rows(5);
}

Test(outlet_start, does_not_end_well_on_a_topic_that_was_made_anew_and_is_as_long_as_before)
{
    case_open((struct case_keys){0});
    case_send(0, 5);
    case_run_well();
    make_topic_anew();
    case_send(0, 5);
    case_expect_error("topic \"in\" was recreated");
}
