/* SPDX-License-Identifier: Apache-2.0 */
/* leat_outlet_prove: an outlet that is right passes, and each that is wrong on purpose does not. */
#include "leat/testing.h"
#include "tests/unit/outlet/memory_outlet.h"

#include <criterion/criterion.h>
#include <string.h>

static leat_bytes text(const char *text)
{
    return (leat_bytes){*text == 0 ? NULL : text, strlen(text)};
}

static void read_rows(void *opaque, leat_rows *rows)
{
    (void)opaque;
    for (size_t i = 0; i < memory.row_count; i++) {
        leat_rows_add(rows, text(memory.rows[i].key), text(memory.rows[i].value));
    }
}

/* The same as a table with the last value of each key. */
static void read_latest(void *opaque, leat_rows *rows)
{
    (void)opaque;
    for (char key = 'a'; key <= 'z'; key++) {
        const struct memory_row *last = NULL;
        for (size_t i = 0; i < memory.row_count; i++) {
            last = *memory.rows[i].key == key ? &memory.rows[i] : last;
        }
        if (last != NULL && *last->value != 0) {
            leat_rows_add(rows, text(last->key), text(last->value));
        }
    }
}

static void cut(void *opaque)
{
    (void)opaque;
    atomic_store(&memory.cut, true);
}

static const leat_record bad = {.key = {"a", 1}, .value = {"bad", 3}};
static const leat_outlet_trial trial = {
    .outlet = &memory_outlet, .read = read_rows, .cut = cut, .bad = &bad, .in_memory = true};
static const leat_outlet_trial plain_trial = {
    .outlet = &memory_plain_outlet, .read = read_rows, .bad = &bad};

static void expect_kept(const leat_outlet_trial *given)
{
    char why[600];
    cr_assert(leat_outlet_prove(given, why, sizeof why), "%s", why);
    cr_assert_str_empty(why);
    cr_assert_gt(memory.row_count, 0);
}

static void expect_broken(const leat_outlet_trial *given, enum memory_flaw flaw, const char *part)
{
    char why[600];
    memory_clear();
    memory.flaw = flaw;
    cr_assert_not(leat_outlet_prove(given, why, sizeof why), "flaw %d: not found", flaw);
    cr_assert_neq(strstr(why, part), NULL, "flaw %d: \"%s\" lacks \"%s\"", flaw, why, part);
}

Test(outlet_prove, lets_an_outlet_pass_that_keeps_its_promises)
{
    expect_kept(&trial);
    memory_clear();
    memory.no_number = true;
    expect_kept(&trial);
    memory_clear();
    leat_outlet_trial latest = trial;
    latest.read = read_latest;
    latest.keyed = true;
    expect_kept(&latest);
}

Test(outlet_prove, lets_an_outlet_pass_that_keeps_no_positions)
{
    expect_kept(&plain_trial);
}

Test(outlet_prove, says_which_promise_is_broken_and_how)
{
    static const struct {
        enum memory_flaw flaw;
        const char *part;
    } wrong[] = {
        {MEMORY_COMPARES_NOTHING, "the first position is stored once: write answered LEAT_OK, "
                                  "expected LEAT_MOVED"},
        {MEMORY_COMPARES_NO_HASH, "a batch from another position is refused: "},
        {MEMORY_COMPARES_BEFORE, "several writers of one partition double and lose nothing: "},
        {MEMORY_MOVES_AFTER_BAD, "the failed record has offset 5000000004, but position tells "},
        {MEMORY_KEEPS_AFTER_BAD,
         "nothing is written from a failed record on: the destination holds "},
        {MEMORY_NAMES_ANOTHER_BAD, "the failed record is number 2 of 4, but \"bad\" is 3"},
        {MEMORY_SHARES_POSITIONS, "each application, sink, topic and partition has a position"},
        {MEMORY_IGNORES_CASE, "each application, sink, topic and partition has a position"},
        {MEMORY_FORGETS_POSITIONS, "the position is there after close and open: position tells "},
        {MEMORY_CUTS_OFFSETS, "the first position is stored once: position tells offset 705032704"},
        {MEMORY_SKIPS_EMPTY, "a batch without records moves the position alone: position tells"},
        {MEMORY_MERGES_KEYS, "in order, also several of one key: the destination holds 7 rows, "
                             "expected 9; row 7 is \"a\" = \"3\", expected \"a\" = \"1\""},
        {MEMORY_SENDS_AGAIN, "a cut connection doubles and loses nothing: the destination holds "},
        {MEMORY_KEEPS_NOT_KEPT, "with LEAT_NOT_KEPT records are written and no position: "},
        {MEMORY_WRITES_NOTHING, "a batch writes its records and moves the position: the "
                                "destination holds 0 rows, expected 1; row 1 is missing, expected "
                                "\"a\" = \"1\""},
    };
    for (size_t i = 0; i < sizeof wrong / sizeof *wrong; i++) {
        expect_broken(&trial, wrong[i].flaw, wrong[i].part);
    }
    expect_broken(&plain_trial, MEMORY_PASSES_BAD, "as much is written before a failed record as ");
    expect_broken(&plain_trial, MEMORY_KEEPS_AFTER_BAD,
                  "as much is written before a failed record as ");
}

Test(outlet_prove, names_parameters_that_the_outlet_does_not_have)
{
    char why[600];
    const char *const params[] = {"tabel", "t", NULL};
    leat_outlet_trial given = trial;
    given.params = params;
    cr_assert_not(leat_outlet_prove(&given, why, sizeof why));
    cr_assert_not_null(strstr(why, "tabel"), "%s", why);
}
