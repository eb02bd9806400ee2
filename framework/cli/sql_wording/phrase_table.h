/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The phrases of messages that are written for a topology file, each with its form in SQL.
 *
 * In a pattern, % matches a word without blanks and quotes, and * the shortest text. At the end of
 * a pattern, * matches all the rest. A replacement has these signs, where N counts the matches:
 *
 *   $N   that match                        $o   the declarations of the subject's stream
 *   #N   that duration as an INTERVAL      $s   the path that SET has for the subject
 *   @N   the path that SET has for that key, on the node of the last match or else on the subject
 */
#ifndef LEAT_CLI_PHRASE_TABLE_H
#define LEAT_CLI_PHRASE_TABLE_H

/** The subjects for which a phrase counts. The query decides most keys of a generated node. */
enum phrase_scope { OF_ANY, OF_NODE, OF_GENERATED, OF_AGGREGATE };

struct phrase {
    enum phrase_scope scope;
    const char *pattern, *replacement;
};

/** It ends with a NULL pattern. At each place of a message, the first match counts. */
extern const struct phrase phrase_table[];

#endif
