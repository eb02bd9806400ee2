/* SPDX-License-Identifier: Apache-2.0 */
/* Decides which stored position each file of a call continues, or that a file must be refused. */
#ifndef LEAT_CLI_RESUME_SUCCESSION_H
#define LEAT_CLI_RESUME_SUCCESSION_H

#include "cli/resume/decimal_signs.h"

/** from_files.c reads the file, and succession.c sets the fields from `start` on. */
struct file {
    struct reader_options options;
    struct produce_input *passes; /* NULL if the command line has named the file before */
    char *key;
    char identity[IDENTITY_SIZE];
    const char *ending;      /* as in its position */
    struct position stored;  /* under this path; its count is 0 if there is none */
    struct prefix read;      /* in the current pass */
    uint32_t first_checksum; /* of the first record */
    uint64_t doubted;        /* the number of the last record that needs an option; 0 = none */
    struct error doubt;      /* It counts only if that record is not written yet. */
    struct decimal_signs signs;

    struct position start;       /* what the file continues; its count is 0 for a new file */
    bool has_moved;              /* `start` belongs to another path, which is to lose it. */
    bool is_left_out;            /* It has no records, and the position of its path stays. */
    bool replaces;               /* A rotation has dropped the file that had its path. */
    bool repeats;                /* An earlier argument is the same file. */
    struct position namesake;    /* the longest match that has the path, but not the identity */
    struct buffer rotated;       /* pointers to the matches from which a rotation could lead here */
    const struct position *twin; /* of another file with the same beginning; may be NULL */
};

struct succession {
    struct file *files;
    size_t file_count;
    struct position *positions; /* in the order of their prefixes */
    size_t position_count;
    json_t *stored;      /* This copy of the positions owns their strings. */
    json_t *by_identity; /* It maps an identity to the index of its longest position. */
    /* Sets `*begins` to whether the position's path, read as `like` is, begins with its prefix. */
    enum status (*probe)(void *self, const struct file *like, const struct position *position,
                         bool *begins, struct error *error);
    void *self;
};

/** Takes the positions of the topic's files out of all positions. */
void succession_load(struct succession *succession, json_t *positions, const char *topic);
/** Frees what succession_load and succession_match have made. */
void succession_finish(struct succession *succession);
/** Returns the ending by which a file is to be read. A renamed file keeps its format. */
const char *succession_ending(const struct succession *succession, const struct file *file);
/** Notes the positions that equal what has been read of the file. */
void succession_match(const struct succession *succession, struct file *file);
/** Sets the start of each file, after all have been read. `note` is added to a refusal. */
enum status succession_decide(const struct succession *succession, const char *note,
                              struct error *error);

#endif
