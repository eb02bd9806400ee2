/* SPDX-License-Identifier: Apache-2.0 */
#include "marks.h"

#include "base/status.h"

#include <string.h>

/* A line counts for the first that it contains. */
static const struct {
    const char *name, *text;
} known[] = {
    {"dead letter for a record", "dead letter for topic"},
    {"dead letter for a timer", "dead letter for a timer"},
    {"outlet: not now", "nothing is written for now"},
    {"outlet: went back", "the database went back"},
    {"outlet: joined again", "joining the group again"},
    {"standby: caught up", "caught up records="},
    {"standby: joined warm", "all copies are warm"},
    {"standby: joined cold", "the standby cannot keep up"},
    {"standby: left the group", "left, since other instances"},
    {"standby: task left out", "no copy is kept of this task"},
    {"standby: tried again", "the copy is tried again"},
    {"A2: table written", "wrote the placement table"},
    {"A4: topic found later", "subscribing to the placement"},
    {"A4: vote out of date", "the group has not noticed that"},
    {"A5: no table", "no placement table has come"},
    {"A5: no writer", "no member was chosen to write"},
    {"A5: worker missing", "table lacks this worker"},
    {"A5: other inputs", "table and this file differ"},
    {"A5: table too large", "placement table is too large"},
    {"A7: generation resumed", "the tasks go on meanwhile"},
    {"A9: range after all", "the tasks are assigned by"},
    {"A9: topic given up", "placement topic cannot be used"},
    {"A10: table may be lost", "first placement table needs"},
    {"O4: hand-over spilled", "records go through their"},
    {"blocked for long", "waits for the end of a transaction"},
    {"takeover in R4", "state=fetching"},
    {"takeover in R7", "state=restoring"},
    {"resumed after a suspension", "resumed ms="},
    {"restore resumed", "the restore goes on"},
    {"aside: another boot", "the machine went down while"},
    {"aside: failed under way", "rebuild it: it cannot be trusted"},
    {"aside: does not open", "rebuild it: "},
    {"R6: position outside the log", "its position lies outside"},
    {"R6: another record at the stamp", "has another record where its commit marker was"},
    {"R6: another stamp", "its last commit marker is not the one"},
    {"R6: stamp no longer there", "no longer holds its commit marker"},
    {"R6: position no longer there", "no longer holds its position"},
    {"R6: tombstones may be gone", "away for longer than deletions"},
    {"R8: stopped", "nothing was processed. To go on"},
    {"R8: continuing from state", "continuing from state"},
    {"R8: continuing from offsets", "continuing from offsets"},
    {"R8: continuing from empty", "continuing from empty"},
    {"R8: reset", "the application was reset"},
    {"offset lost", "is not in the log"},
    {"offset lost, gone on", "is lost, going on"},
    {"producer retired", "new producer id="},
    {"assignment lost in a commit", "the assignment was lost while a transaction was open"},
    {"assignment lost", "the assignment was lost"},
    {"map full at a commit", "map full at the commit"},
    {"map full at a put", "map full"},
    {"disk full", "no space left"},
    {"fenced", "a newer producer of"},
    {"fenced instance", "another member took instance"},
    {"stale group metadata", "the generation of the group is another"},
    {"a batch was lost", "a batch was lost"},
    {"output refused by the broker", "the broker refuses a batch"},
    {"bad record skipped", "skipped topic"},
    {"bad timer skipped", "skipped a timer"},
    {"slow callback", "a callback took"},
    {"restored", "restored records="},
    {"half-built store", "left half built"},
    {"last transaction dropped at a stop", "the last transaction is dropped"},
    {"another recovery", "recovering: "},
};
_Static_assert(sizeof known / sizeof *known == MARK_COUNT, "one count a mark");

void marks_note(struct marks *marks, const char *line)
{
    for (size_t i = 0; i < MARK_COUNT; i++) {
        if (strstr(line, known[i].text) != NULL) {
            marks->counts[i]++;
            return;
        }
    }
}

void marks_add(struct marks *marks, struct marks *seeds, const struct marks *more)
{
    for (size_t i = 0; i < MARK_COUNT; i++) {
        marks->counts[i] += more->counts[i];
        seeds->counts[i] += more->counts[i] > 0 ? 1 : 0;
    }
}

const char *mark_name(size_t index)
{
    return known[index].name;
}

int64_t marks_count(const struct marks *marks, const char *name)
{
    size_t at = 0;
    while (at < MARK_COUNT && strcmp(known[at].name, name) != 0) {
        at++;
    }
    ensure(at < MARK_COUNT);
    return marks->counts[at];
}
