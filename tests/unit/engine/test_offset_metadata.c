/* SPDX-License-Identifier: Apache-2.0 */
/* The metadata of committed offsets: what is written is read back, of versions before too. */
#include "engine/offset_metadata.h"

#include <criterion/criterion.h>

static struct offset_metadata owner;

static bool read_of(const char *text)
{
    metadata_read(&owner, text, "app");
    return owner.known;
}

Test(owner, is_written_as_other_versions_read_it)
{
    char text[BROKER_METADATA_SIZE];
    metadata_write(text, "app/a/0", 12, METADATA_NO_TIME, METADATA_NO_TIME);
    cr_assert_str_eq(text, "app/a/0 12 - -");
    cr_assert(read_of(text));
    cr_assert_str_eq(owner.id, "app/a/0");
    cr_assert_eq(owner.sequence, 12);
    cr_assert_eq(owner.published, METADATA_NO_TIME);
    metadata_write(text, "app/a/0", METADATA_NO_SEQUENCE, METADATA_NO_TIME, METADATA_NO_TIME);
    cr_assert_str_eq(text, "app/a/0 - - -");
    cr_assert(read_of(text));
    cr_assert_eq(owner.sequence, METADATA_NO_SEQUENCE);
}

Test(owner, says_how_far_event_time_is)
{
    char text[BROKER_METADATA_SIZE];
    metadata_write(text, "app/a/0", 12, 1781250000000, 1781250000999);
    cr_assert_str_eq(text, "app/a/0 12 1781250000000 1781250000999");
    cr_assert(read_of(text));
    cr_assert_eq(owner.published, 1781250000000);
    cr_assert_eq(owner.record_time, 1781250000999);
}

Test(owner, knows_what_an_older_and_a_newer_version_wrote)
{
    cr_assert(read_of("app/a/1"));
    cr_assert_str_eq(owner.id, "app/a/1");
    cr_assert_eq(owner.sequence, METADATA_NO_SEQUENCE);
    cr_assert(read_of("app/a/1 0 1781250000000 1781250000000"));
    cr_assert_eq(owner.sequence, METADATA_EMPTY_STATE);
}

Test(owner, tells_a_reset_from_others)
{
    cr_assert_not(read_of(METADATA_RESET));
    cr_assert(owner.reset);
    cr_assert_eq(owner.sequence, METADATA_NO_SEQUENCE);
    cr_assert_eq(owner.shape.version, 0);
    char mark[BROKER_METADATA_SIZE];
    metadata_write_reset(mark, (struct job_shape){0xabc, 7});
    cr_assert_str_eq(mark, "=reset f00000abc=7");
    cr_assert_not(read_of(mark));
    cr_assert(owner.reset && owner.shape.hash == 0xabc && owner.shape.version == 7);
    cr_assert_not(read_of("=reset 1"));
    cr_assert_not(owner.reset);
    cr_assert(read_of("app/a/1"));
    cr_assert_not(owner.reset);
}

Test(owner, does_not_know_what_others_wrote)
{
    static const char *const others[] = {
        "",          "app",          "application/a/0 1 - -",
        "other/a/0", "a tool's",     "app/a/0 x - -",
        "app/a/0 ",  "app/a/0 -1 -", "app/a/0 99999999999999999999"};
    for (size_t i = 0; i < sizeof others / sizeof *others; i++) {
        cr_assert_not(read_of(others[i]), "%s", others[i]);
        cr_assert_str_eq(owner.id, "");
        cr_assert_eq(owner.sequence, METADATA_NO_SEQUENCE, "%s", others[i]);
    }
}

Test(owner, tells_instances_apart)
{
    char name[BROKER_METADATA_SIZE];
    cr_assert(read_of("app/a-1/0 5 - -"));
    metadata_instance(&owner, name);
    cr_assert_str_eq(name, "a-1");
    cr_assert(is_same_instance("app/a/0", "app/a/1"));
    cr_assert_not(is_same_instance("app/a/0", "app/b/0"));
    cr_assert_not(is_same_instance("app/a/0", "app/a0/0"));
}

Test(owner, names_the_shape_and_the_task)
{
    cr_assert(read_of("app/a/0 3 - - p0000000f=7 f0000002a=2 t000000ff=1 partitioner=crc32"));
    cr_assert(owner.shape.hash == 42 && owner.shape.version == 2 && !owner.stateless);
    cr_assert(owner.has_task && owner.task_hash == 255 && owner.has_all_nodes);
    cr_assert(read_of("app/a/0 - - - f0000002a=2 t000000ff=0"));
    cr_assert(owner.stateless && owner.has_task && !owner.has_all_nodes);
    cr_assert(read_of("app/a/0")); /* The first release wrote this with state too. */
    cr_assert(owner.shape.version == 0 && !owner.has_task && !owner.stateless);
}
