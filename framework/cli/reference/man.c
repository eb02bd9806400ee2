/* SPDX-License-Identifier: Apache-2.0 */
/* The man page, in the macros of man(7). */
#include "cli/command_line.h"
#include "cli/reference/reference.h"
#include "leat/version.h"

/* A dash is a minus, so that an option can be copied from the page and searched in it. */
static void append_roff(struct buffer *out, const char *text)
{
    buffer_append_text(out, *text == '.' || *text == '\'' ? "\\&" : "");
    for (; *text != 0; text++) {
        const char *escape = *text == '-' ? "\\-" : *text == '\\' ? "\\e" : NULL;
        buffer_append(out, escape == NULL ? text : escape, escape == NULL ? 1 : 2);
    }
}

static void append_options(struct buffer *out, const struct option_spec *option)
{
    for (; option != NULL && option->name != NULL; option++) {
        buffer_append_text(out, ".TP\n\\fB\\-\\-");
        append_roff(out, option->name);
        buffer_append_text(out, "\\fR");
        if (option->value != NULL) {
            buffer_format(out, " \\fI%s\\fR", option->value);
        }
        buffer_append_text(out, "\n");
        append_roff(out, option->summary);
        if (option->values != NULL) {
            buffer_append_text(out, ": ");
            append_roff(out, option->values);
        }
        buffer_append_text(out, "\n");
    }
}

void reference_man(struct buffer *out)
{
    buffer_append_text(out,
                       ".TH TOPOLOGY 1 \"\" \"Leat " LEAT_VERSION "\" \"User Commands\"\n"
                       ".SH NAME\ntopology \\- transactional exactly\\-once stream processing\n"
                       ".SH SYNOPSIS\n\\fBtopology\\fR \\fICOMMAND\\fR [\\fIFILE\\fR] [options]\n"
                       ".SH DESCRIPTION\n"
                       "\\fIFILE\\fR is a topology file: it names the topics, the operators and "
                       "how records go through them.\nResults go to stdout, logs to stderr.\n"
                       ".SH COMMANDS\n");
    for (const struct command *const *at = command_table; *at != NULL; at++) {
        const struct command *command = *at;
        buffer_format(out, ".SS \"%s%s", command->name, *command->arguments == 0 ? "" : " ");
        append_roff(out, command->arguments);
        buffer_append_text(out, "\"\n");
        append_roff(out, command->summary);
        buffer_append_text(out, "\n");
        append_options(out, command->options);
    }
    buffer_append_text(out, ".SH COMMON OPTIONS\n");
    append_options(out, common_options);
    buffer_append_text(out, ".SH EXIT STATUS\n");
    for (int code = EXIT_DONE; code <= EXIT_DIFFERENT; code++) {
        buffer_format(out, ".TP\n\\fB%d\\fR\n", code);
        append_roff(out, exit_code_texts[code]);
        buffer_append_text(out, "\n");
    }
    buffer_append_text(out, ".SH FILES\n.TP\n\\fI/etc/leat/NAME.json\\fR\n"
                            "the topology that \\fBsystemctl start leat@NAME\\fR runs\n"
                            ".SH SEE ALSO\nThe manual begins at "
                            "\\fI/usr/share/doc/leat/docs/README.md\\fR, in the package "
                            "\\fBleat\\-dev\\fR.\n");
}
