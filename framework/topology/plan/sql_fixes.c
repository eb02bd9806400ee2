/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Gives the findings on nodes that were compiled from SQL a fix in SQL. The query decides most keys
 * of such a node, so its author cannot set them.
 */
#include "base/bytes.h"
#include "topology/plan/findings.h"

#include <stdlib.h>
#include <string.h>

/* The first row counts whose key the finding's fix names. Its text may end with the node's name,
 * and then goes on with `after_name`. */
static const struct {
    const char *key, *text, *after_name;
} fixes[] = {
    {"\"grace\"", "put one window on a UNION ALL of the sources, or join windows by equal bounds "
                  "and let nothing else read them"},
    {"\"history\"",
     "if rows change, declare WATERMARK FOR in both inputs, and write FOR SYSTEM_TIME "
     "AS OF the stream's time column to join the row of that time"},
    {"\"wait\"",
     "the interval in the table's WATERMARK sets it, so leave that out unless rows come "
     "late"},
    {"\"time_zone\"", "the windows of a query always are, so for local ones write CREATE OPERATOR "
                      "with aggregate and params.time_zone"},
    {"\"idle_advance\"", "write SET idle_advance = '1m' to limit that wait"},
    {"\"order\": \"time\"", "write SET operators.", ".order = 'time'"},
    {"the other inputs \"by\"", "declare the table as a source of its own for this join, and give "
                                "the join's results a sink of their own"},
};

static void replace_fix(struct plan_finding *finding, const char *name)
{
    const char *fix = strstr(finding->text, "; ");
    for (size_t i = 0; fix != NULL && i < sizeof fixes / sizeof *fixes; i++) {
        if (strstr(fix, fixes[i].key) != NULL) {
            bool names_node = fixes[i].after_name != NULL;
            char *text = memory_format("%.*s; %s%s%s", (int)(fix - finding->text), finding->text,
                                       fixes[i].text, names_node ? name : "",
                                       names_node ? fixes[i].after_name : "");
            free(finding->text);
            finding->text = text;
            return;
        }
    }
}

void findings_fix_in_sql(struct planning *planning)
{
    for (size_t i = 0; i < planning->plan->finding_count; i++) {
        struct plan_finding *finding = &planning->plan->findings[i];
        if (finding->node != GRAPH_NONE &&
            planning->graph->nodes[finding->node].place->view != NULL) {
            replace_fix(finding, findings_name(planning, finding->node));
        }
    }
}
