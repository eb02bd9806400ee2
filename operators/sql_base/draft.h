/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Draft: a user's statement on its way to one that SQLite runs. There is no parser. The draft is
 * prepared again and again, and each name that SQLite reports as unknown becomes a hidden column of
 * `record`. draft.c writes the text, names.c finds the fields, columns.c the result columns,
 * mistakes.c words the refusals, and watches.c asks for the warnings.
 */
#ifndef LEAT_OPERATORS_DRAFT_H
#define LEAT_OPERATORS_DRAFT_H

#include "database.h"
#include "tokens.h"

/** What the user's text is. */
enum draft_kind { DRAFT_SELECT, DRAFT_COLUMNS, DRAFT_EXPRESSION, DRAFT_CONDITION };

/** What is written in place of a token. */
struct mark {
    int field;     /* -1 if the token is no field */
    bool as_bytes; /* The field is all of a key, value or header. */
    bool as_null;  /* for a probe */
    bool divided;  /* It stands in a division that may drop a fraction. */
    int offset;    /* of the token in the text that was written last */
};

struct draft {
    struct database *database;
    leat_context *ctx;
    const char *label;
    char *text;              /* a whole SELECT */
    const char *begin, *end; /* the user's part of it */
    struct token *tokens;
    struct mark *marks;   /* one for each token */
    bool renames_row_ids; /* `oid` and `rowid` get a blank behind them, so SQLite knows neither. */
    bool has_fields;
    bool has_members; /* Result columns at the top level are called by their token's index. */
    bool final;       /* All names are known, so the text may be tuned. */
};

/** How a result column is called once the draft has members; the index of its name follows. */
#define MEMBER_COLUMN "leat column "
/** The columns of json_each and json_tree that `record` lacks. */
#define EACH_COLUMNS "type atom id parent fullkey path json root"

/* ---- draft.c ---- */

/** draft_close is due after a failure too. */
leat_status draft_open(struct draft *draft, struct database *database, leat_context *ctx,
                       const char *label, const char *text, enum draft_kind kind);
void draft_close(struct draft *draft);
struct mark *draft_mark(const struct draft *draft, const struct token *token);
/** Prepares the draft as it is now, and returns a code of SQLite. `compiled` may be NULL. */
int draft_prepare(struct draft *draft, sqlite3_stmt **compiled);
/** Prepares the tokens before `end` as the condition of a WHERE, where no aggregate may stand. */
int draft_prepare_condition(struct draft *draft, const struct token *start,
                            const struct token *end);
/** The token at which the last of these two failed, or NULL if SQLite does not say. */
const struct token *draft_failed_token(const struct draft *draft);
/** Whether the token is a field and, but for AS and a name, all of a result column. */
bool draft_is_field_alone(const struct draft *draft, const struct token *token);

/* ---- names.c ---- */

/** Marks the fields, until SQLite knows all names. */
leat_status names_resolve(struct draft *draft);
/** Whether the step is the name of a table in some FROM. */
bool names_is_table(const struct draft *draft, struct step step);

/* ---- mistakes.c. These functions return LEAT_ERR_FATAL. ---- */

/** Refuses the draft with `what`, in which "%s" stands for the token, then the place of the token,
 *  which may be NULL, and the cure, which sqlite3_mprintf makes of the format. */
LEAT_FORMAT(4, 5)
leat_status mistake_at(const struct draft *draft, const struct token *token, const char *what,
                       const char *format, ...);
/** Refuses it with the error of the last draft_prepare, in the user's words. */
leat_status mistake_of_sqlite(const struct draft *draft, const struct token *token);
/** Refuses a path that begins with the name of a table and is no column of it. */
leat_status mistake_table_before_field(const struct draft *draft, const struct token *path);

/* ---- watches.c ---- */

/** Asks for the warnings about a valid draft's `->`, bare columns and types of fields. False if
 *  memory is short. */
bool watches_add(struct draft *draft);

#endif
