/* SPDX-License-Identifier: Apache-2.0 */
/* The compiler of jobs on any text. It gives errors or lines, never both, with places in the
 * text. */
#include "base/status.h"
#include "record/extensions/sql_job.h"

#include <stdlib.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

struct host {
    struct leat_sql_job job;
    size_t size;
    bool has_error, has_line;
};

static void add_directory(struct leat_sql_job *job, const char *directory)
{
    ensure(job != NULL && directory != NULL);
}

static const char *load_functions(struct leat_sql_job *job, const char *use)
{
    ensure(job != NULL && use != NULL);
    return "there are no plugins here";
}

static const char *expand(struct leat_sql_job *job, const char **text)
{
    ensure(job != NULL);
    return strstr(*text, "${") == NULL ? NULL : "there are no variables here";
}

static void refuse(struct leat_sql_job *job, size_t offset, const char *text)
{
    struct host *host = (struct host *)job;
    ensure(offset <= host->size && text[0] != 0);
    host->has_error = true;
}

static void spell(struct leat_sql_job *job, const char *view, const char *generated,
                  const char *written)
{
    (void)job;
    ensure(view != NULL && generated != NULL && written != NULL);
}

static void spell_former(struct leat_sql_job *job, const char *generated, const char *former)
{
    spell(job, "", generated, former);
}

static void tell(struct leat_sql_job *job, size_t offset, bool is_warning, const char *statement,
                 const char *text)
{
    (void)is_warning;
    ensure(offset <= ((struct host *)job)->size && statement != NULL && text[0] != 0);
}

static void tell_changed_meaning(struct leat_sql_job *job, size_t offset, const char *text)
{
    tell(job, offset, false, "", text);
}

static void add_dependencies(struct leat_sql_job *job, const char *node,
                             const struct leat_sql_dependency *items, size_t count)
{
    ensure(job != NULL && node[0] != 0 && count > 0);
    for (size_t i = 0; i < count; i++) {
        ensure(items[i].value >= 0 && items[i].subject[0] != 0);
    }
}

static void add_line(struct leat_sql_job *job, size_t offset, const char *view, const char *line)
{
    struct host *host = (struct host *)job;
    ensure(offset <= host->size && strchr(line, '\n') == NULL && (view == NULL || view[0] != 0));
    host->has_line = true;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    char *text = strndup(size == 0 ? "" : (const char *)data, size);
    ensure(text != NULL);
    struct host host = {
        {text, "job", add_directory, load_functions, .refuse = refuse, .add_line = add_line,
         .expand = expand, .add_dependencies = add_dependencies, .spell = spell, .tell = tell,
         .tell_changed_meaning = tell_changed_meaning, .spell_former = spell_former},
        strlen(text)};
    leat_sql_job_compile_1(&host.job);
    ensure(host.has_error != host.has_line);
    free(text);
    return 0;
}
