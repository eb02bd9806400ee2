/* SPDX-License-Identifier: Apache-2.0 */
/* Version: own version and commit, that of the ABI, and those of the libraries. */
#include "leat/version.h"
#include "cli/cli.h"
#include "leat/operator.h"

#include <librdkafka/rdkafka.h>
#include <lmdb.h>
#include <stdio.h>

/* cmake/LeatCommit.cmake defines these. The commit is "unknown" in a plain copy of the sources. */
extern const char leat_build_commit[];
extern const bool leat_build_modified;

static int run_version(const struct command_line *line)
{
    char kafka_built[16];
    char lmdb_built[16];
    char lmdb_running[40];
    int major = 0;
    int minor = 0;
    int patch = 0;
    (void)mdb_version(&major, &minor, &patch);
    (void)snprintf(lmdb_running, sizeof lmdb_running, "%d.%d.%d", major, minor, patch);
    (void)snprintf(lmdb_built, sizeof lmdb_built, "%d.%d.%d", MDB_VERSION_MAJOR, MDB_VERSION_MINOR,
                   MDB_VERSION_PATCH);
    const unsigned number = RD_KAFKA_VERSION; /* 0xMMmmrrxx; xx is 0xff for a release */
    (void)snprintf(kafka_built, sizeof kafka_built, "%u.%u.%u", number >> 24, number >> 16 & 0xff,
                   number >> 8 & 0xff);
    const struct {
        const char *name, *built, *running;
    } libraries[] = {{"librdkafka", kafka_built, rd_kafka_version_str()},
                     {"lmdb", lmdb_built, lmdb_running},
                     {"jansson", JANSSON_VERSION, jansson_version_str()}};
    const size_t count = sizeof libraries / sizeof *libraries;
    if (!command_json(line)) {
        (void)printf("topology %s (operator ABI %d.%d)\n", LEAT_VERSION, LEAT_ABI_MAJOR,
                     LEAT_ABI_MINOR);
        for (size_t i = 0; i < count; i++) {
            (void)printf("%s %s (built with %s)\n", libraries[i].name, libraries[i].running,
                         libraries[i].built);
        }
        (void)printf("commit %s%s\n", leat_build_commit, leat_build_modified ? " (modified)" : "");
        return EXIT_DONE;
    }
    json_t *all = json_pack("{s:s, s:s, s:b, s:{s:i, s:i}}", "version", LEAT_VERSION, "commit",
                            leat_build_commit, "modified", leat_build_modified, "abi", "major",
                            LEAT_ABI_MAJOR, "minor", LEAT_ABI_MINOR);
    for (size_t i = 0; i < count; i++) {
        (void)json_object_set_new(
            all, libraries[i].name,
            json_pack("{s:s, s:s}", "built", libraries[i].built, "running", libraries[i].running));
    }
    command_print_json(all);
    return EXIT_DONE;
}

const struct command command_version = {
    .name = "version",
    .arguments = "",
    .summary = "Prints the version and commit of topology, its plugin ABI and its libraries.",
    .run = run_version,
};
