/* SPDX-License-Identifier: Apache-2.0 */
/* New: runs new-operator, which is installed beside the headers that its project needs. */
#include "base/bytes.h"
#include "base/try.h"
#include "cli/cli.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

/* An installation may have been moved as a whole, so the path begins at the program. */
static char *find_script(void)
{
    char prefix[PATH_MAX] = "";
    if (LEAT_DATADIR[0] != '/' && readlink("/proc/self/exe", prefix, sizeof prefix - 1) > 0) {
        for (int level = 0; level < 2 && strrchr(prefix, '/') != NULL; level++) {
            *strrchr(prefix, '/') = 0;
        }
    }
    return memory_format("%s/%s/leat/new-operator", prefix, LEAT_DATADIR);
}

static int run_new(const struct command_line *line)
{
    AUTO_FREE char *script = find_script();
    (void)execl(script, script, command_argument(line, 0), (char *)NULL);
    (void)fprintf(stderr,
                  "topology: cannot run %s: %s; install the package leat-dev, or Leat's build with "
                  "cmake --install\n",
                  script, strerror(errno));
    return EXIT_USAGE;
}

const struct command command_new = {
    .name = "new",
    .arguments = "NAME",
    .summary = "Makes the folder NAME, with an operator in C, a topology and their tests.",
    .argument_min = 1,
    .argument_max = 1,
    .run = run_new,
};
