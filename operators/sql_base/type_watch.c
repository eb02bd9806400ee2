/* SPDX-License-Identifier: Apache-2.0 */
#include "type_watch.h"

#include "record/extensions/sightings.h"
#include "record/time_text.h"
#include "record/utf8.h"

#include <stdlib.h>
#include <string.h>

bool type_watch_want(struct type_watch **watch, leat_bytes name, unsigned wanted)
{
    if (*watch == NULL) {
        *watch = calloc(1, sizeof **watch + name.size + 1);
        if (*watch == NULL) {
            return false;
        }
        memcpy((*watch)->name, name.data, name.size);
    }
    (*watch)->wanted |= wanted;
    return true;
}

/* Each task reports each of the two types once. */
__attribute__((cold, noinline)) static void note_number(struct type_watch *watch, leat_context *ctx,
                                                        enum holds holds)
{
    const struct leat_sightings *sightings = leat_extension(ctx, LEAT_SIGHTINGS);
    char id[256];
    (void)snprintf(id, sizeof id, "divided:%.200s", watch->name);
    watch->wanted &= ~(unsigned)holds;
    unsigned seen = sightings == NULL ? ~watch->wanted : sightings->add(ctx, id, holds);
    if ((seen & HOLDS_NUMBER) == HOLDS_NUMBER) {
        leat_warn_once(ctx, id,
                       "the field %.200s stands in a division, and was INTEGER in one record and "
                       "REAL in another: whole numbers divide without a fraction, and 41.0 may "
                       "come as 41; write 1.0 * a / b to keep the fraction, or CAST(a / b AS "
                       "INTEGER) to drop it",
                       watch->name);
    }
}

__attribute__((cold, noinline)) static void
warn_of_string(struct type_watch *watch, leat_context *ctx, leat_bytes text, bool is_date)
{
    char id[256];
    (void)snprintf(id, sizeof id, "string:%.200s", watch->name);
    watch->wanted &= ~(unsigned)HOLDS_STRING;
    leat_warn_once(ctx, id,
                   is_date ? "the field %.200s is the string \"%s\", which SQL does not take as a "
                             "time beside arithmetic or a number; write unixepoch(%.200s), which "
                             "gives seconds"
                           : "the field %.200s is the string \"%s\", which SQL compares as a text "
                             "and not as a number; write CAST(%.200s AS REAL)",
                   watch->name, leat_utf8_excerpt(text.data, text.size).text, watch->name);
}

/* Whether the text begins with YYYY-MM-DD, as those do that SQLite's date functions read. */
static bool is_date(leat_bytes text)
{
    struct time_text date = {text.data, (const char *)text.data + text.size};
    int number;
    return text_take_digits(&date, 4, 4, &number) && text_take(&date, '-') &&
           text_take_digits(&date, 2, 2, &number) && text_take(&date, '-') &&
           text_take_digits(&date, 2, 2, &number) &&
           (date.at == date.end || *date.at == 'T' || *date.at == ' ');
}

static bool is_number(leat_bytes text)
{
    int order;
    size_t plus = *(const char *)text.data == '+';
    text = (leat_bytes){(const char *)text.data + plus, text.size - plus};
    return leat_json_compare(text, text, &order); /* It also takes "007". */
}

/* Dates that are compared with dates come in every record, so two bytes rule them out. */
void type_watch_examine(struct type_watch *watch, leat_context *ctx, enum holds holds,
                        leat_bytes text)
{
    const char *bytes = text.data;
    if (holds != HOLDS_STRING) {
        note_number(watch, ctx, holds);
    } else if (text.size >= strlen("2024-05-01") && bytes[4] == '-' && bytes[7] == '-') {
        if ((watch->wanted & HOLDS_DATE_IN_STRING) != 0 && is_date(text)) {
            warn_of_string(watch, ctx, text, true);
        }
    } else if (text_is_digit(bytes[text.size - 1]) &&
               (watch->wanted & HOLDS_NUMBER_IN_STRING) != 0 && is_number(text)) {
        warn_of_string(watch, ctx, text, false);
    }
}
