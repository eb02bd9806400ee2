/* SPDX-License-Identifier: Apache-2.0 */
#include "messages.h"

/* Returns the name of the last statement that has one, and begins at or before the place. */
static const char *statement_at(const struct job *job, const char *at)
{
    const char *name = job->host->stem;
    for (int i = 0; i < job->definitions.count; i++) {
        const struct job_statement *statement = job->definitions.items[i].statement;
        name = statement->name != NULL && statement->at <= at ? statement->name : name;
    }
    return name;
}

LEAT_FORMAT(4, 0)
static void tell(struct job *job, const char *at, bool is_warning, const char *format,
                 va_list arguments)
{
    char text[800];
    (void)vsnprintf(text, sizeof text, format, arguments);
    job->host->tell(job->host, (size_t)(at - job->tree->begin), is_warning, statement_at(job, at),
                    text);
}

void job_warn(struct job *job, const char *at, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    tell(job, at, true, format, arguments);
    va_end(arguments);
}

void job_note(struct job *job, const char *at, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    tell(job, at, false, format, arguments);
    va_end(arguments);
}
