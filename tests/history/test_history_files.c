/* SPDX-License-Identifier: Apache-2.0 */
/* The histories by hand of histories.txt: each says what is to be found in it. */
#include "examine.h"
#include "tests/unit/support/case_file.h"

#include <criterion/criterion.h>
#include <stdlib.h>
#include <string.h>

/* "finds: " and the classes found in the order of enum anomaly. */
static void judge(const char *name, const char *text, struct buffer *found)
{
    struct history history;
    struct findings findings = {0};
    struct error error;
    history_init(&history);
    if (history_read_text(&history, "line", bytes_of(text), &error) != STATUS_OK ||
        examine(&history, &findings, &error) != STATUS_OK) {
        buffer_append_text(found, "refused");
        cr_expect(strstr(error.text, "line:") != NULL || strstr(error.text, "\"end\"") != NULL ||
                      strstr(error.text, "topology") != NULL,
                  "%s: \"%s\" names no line", name, error.text);
    } else {
        for (size_t i = 0; i < ANOMALY_CLASSES; i++) {
            if (findings.counts[i] > 0) {
                buffer_format(found, "%s%s", found->size > 0 ? ", " : "",
                              anomaly_name((enum anomaly)i));
                cr_expect_not_null(findings.witnesses[i][0]);
            }
        }
        if (found->size == 0) {
            buffer_append_text(found, "nothing");
        }
    }
    findings_finish(&findings);
    history_finish(&history);
}

/* The words of `list`, each found in `other`. */
static bool covers(const char *list, const char *other)
{
    char *copy = memory_text(list);
    char *rest = NULL;
    bool all = true;
    for (char *word = strtok_r(copy, ", ", &rest); word != NULL;
         word = strtok_r(NULL, ", ", &rest)) {
        all = all && strstr(other, word) != NULL;
    }
    free(copy);
    return all;
}

/* What the first line says is to be found. */
static char *expectation(const char *name, const char *text)
{
    const char *begin = strstr(text, "finds: ");
    cr_assert(begin != NULL && begin < strchr(text, '\n'), "%s: its first line does not say", name);
    begin += strlen("finds: ");
    return memory_format("%.*s", (int)strcspn(begin, "\""), begin);
}

/* Judges all histories of a kind: "good", a class, "refused". */
static int judge_all(const char *kind)
{
    char *rest;
    char *file = case_file_read(LEAT_SOURCE_DIR "/tests/history/histories.txt", &rest);
    size_t size = strlen(kind);
    int count = 0;
    const char *name;
    for (const char *text; (text = case_next(&rest, &name)) != NULL;) {
        if (strncmp(name, kind, size) != 0 || name[size] != '/') {
            continue;
        }
        struct buffer found = {0};
        char *expected = expectation(name, text);
        judge(name, text, &found);
        const char *all = buffer_text(&found);
        cr_expect(covers(expected, all) && covers(all, expected), "%s: %s instead of %s", name, all,
                  expected);
        free(expected);
        buffer_finish(&found);
        count++;
    }
    free(file);
    return count;
}

Test(history_files, nothing_is_found_in_good_histories)
{
    cr_expect_geq(judge_all("good"), 20);
}

Test(history_files, every_class_is_found_in_at_least_two_histories)
{
    for (size_t i = 0; i < ANOMALY_CLASSES; i++) {
        const char *name = anomaly_name((enum anomaly)i);
        cr_expect_geq(judge_all(name), 2, "%s", name);
    }
}

Test(history_files, what_is_no_history_is_refused)
{
    cr_expect_geq(judge_all("refused"), 20);
}
