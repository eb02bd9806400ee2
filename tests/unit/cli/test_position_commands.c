/* SPDX-License-Identifier: Apache-2.0 */
/* The commands lag and reset from outside, on an embedded broker, with instances that run, have
 * stopped or were killed. */
#include "base/bytes.h"
#include "base/clock.h"
#include "tests/unit/support/config_case.h"
#include "tests/unit/support/test_folder.h"

#include <criterion/criterion.h>
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ptrace.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

enum { WORDS_MOST = 16, PATIENCE_MS = 60000 };

static struct {
    char *folder;
    char *out, *err;
    bool traced; /* the next command */
} here;

/* A stateless part, a repartition, a stateful part. */
static const char *const topology =
    "{ \"application\": \"app\", \"instance\": \"one\",\n"
    "  \"broker\": { \"kind\": \"local\", \"directory\": \"log\", \"session_timeout\": \"1s\" },\n"
    "  \"state\": { \"directory\": \"state\" },\n"
    "  \"sources\": { \"lines\": { \"topic\": \"lines\" } },\n"
    "  \"operators\": {\n"
    "    \"words\": { \"use\": \"split\", \"from\": \"lines\" },\n"
    "    \"count\": { \"use\": \"aggregate\", \"from\": \"by_word\",\n"
    "                 \"params\": { \"function\": \"count\" } } },\n"
    "  \"repartitions\": { \"by_word\": { \"from\": \"words\", \"partitions\": 1 } },\n"
    "  \"sinks\": { \"counts\": { \"topic\": \"counts\", \"from\": \"count\" } } }\n";

static pid_t start(const char *const *words)
{
    pid_t child = test_fork();
    if (child == 0) {
        char program[] = "topology";
        char *argv[WORDS_MOST + 2] = {program};
        for (size_t i = 0; words[i] != NULL && i < WORDS_MOST; i++) {
            argv[i + 1] = (char *)(uintptr_t)words[i];
        }
        int from = open("stdin", O_RDONLY);
        int to = open("stdout", O_WRONLY | O_CREAT | O_TRUNC, 0600);
        int errors = open("stderr", O_WRONLY | O_CREAT | O_TRUNC, 0600);
        if (dup2(from, STDIN_FILENO) < 0 || dup2(to, STDOUT_FILENO) < 0 ||
            dup2(errors, STDERR_FILENO) < 0 ||
            (here.traced && ptrace(PTRACE_TRACEME, 0, NULL, NULL) != 0)) {
            _exit(99);
        }
        (void)execv(LEAT_BINARY_DIR "/topology", argv);
        _exit(98);
    }
    return child;
}

static int ended(pid_t child)
{
    int status = 0;
    while (waitpid(child, &status, 0) < 0) {
        cr_assert_eq(errno, EINTR);
    }
    return WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
}

static int run(const char *const *words)
{
    int code = ended(start(words));
    free(here.out);
    free(here.err);
    here.out = config_slurp("stdout");
    here.err = config_slurp("stderr");
    return code;
}

#define RUN(...) run((const char *const[]){__VA_ARGS__, NULL})

static void set_up(void)
{
    here.folder = test_folder_make();
    cr_assert_eq(chdir(here.folder), 0);
    config_write("t.json", topology, 0600);
    config_write("stdin", "a b a\nb a\n", 0600);
    (void)setenv("LEAT_OPERATOR_PATH", LEAT_BINARY_DIR "/operators", 1);
    cr_assert_eq(RUN("topics", "t.json", "create", "lines", "--partitions", "1"), 0, "%s",
                 here.err);
    cr_assert_eq(RUN("topics", "t.json", "create", "counts", "--partitions", "1"), 0);
    cr_assert_eq(RUN("produce", "t.json", "lines"), 0);
}

static void tear_down(void)
{
    cr_assert_eq(chdir("/"), 0);
    free(here.out);
    free(here.err);
    test_folder_remove(here.folder);
}

TestSuite(position_commands, .init = set_up, .fini = tear_down);

static void must_run_to_end(void)
{
    cr_assert_eq(RUN("run", "t.json", "--until-end"), 0, "%s", here.err);
}

static void must_say(const char *wanted)
{
    cr_assert_not_null(strstr(here.out, wanted), "%s\n%s", here.out, here.err);
}

/* The words have bypassed their topic. */
static bool says_words_are_read(void)
{
    return strstr(here.out,
                  "\nby_word     0          0           0           0       -       one\n") != NULL;
}

Test(position_commands, lag_tells_what_was_never_committed_from_what_is_read)
{
    cr_assert_eq(RUN("lag", "t.json"), 0, "%s", here.err);
    cr_assert_str_eq(here.out,
                     "NODE        PARTITION  COMMITTED   END         LAG     OLDEST  INSTANCE\n"
                     "lines       0          -           2           -       -       -\n"
                     "by_word     -          -           -           -       -       -\n");
    must_run_to_end();
    cr_assert_eq(RUN("lag", "t.json"), 0);
    must_say("\nlines       0          2           2           0       -       ");
    cr_assert(says_words_are_read(), "%s", here.out);
    cr_assert_eq(RUN("produce", "t.json", "lines"), 0);
    cr_assert_eq(RUN("lag", "t.json", "--json"), 0);
    must_say("{\"node\":\"lines\",\"partition\":0,\"committed\":2,\"end\":4,\"lag\":2,"
             "\"oldest_ms\":");
    cr_assert_null(strstr(here.out, "\"oldest_ms\":null,\"instance\":\"one\",\"topic\":\"lines\""));
}

Test(position_commands, lag_fails_without_a_source)
{
    cr_assert_eq(RUN("topics", "t.json", "delete", "lines"), 0);
    cr_assert_eq(RUN("lag", "t.json"), 1);
    cr_assert_str_eq(here.err, "topology: topic lines does not exist; create it with: topology "
                               "topics t.json create lines --partitions N\n");
    cr_assert_eq(RUN("lag", "t.json", "--set", "broker.directory=absent"), 1);
    cr_assert_eq(RUN("topics", "t.json", "create", "x", "--partitions", "1", "--broker", "local:b"),
                 0);
    cr_assert_eq(RUN("lag", "t.json", "--set", "broker.directory=b"), 1);
    cr_assert_not_null(strstr(here.err, "create lines --partitions N --broker local:b\n"), "%s",
                       here.err);
    cr_assert_eq(RUN("run", "t.json", "--broker", "local:b"), 1);
    cr_assert_not_null(strstr(here.err, "create lines --partitions N --broker local:b"), "%s",
                       here.err);
}

Test(position_commands, reset_tells_first_and_changes_nothing)
{
    must_run_to_end();
    cr_assert_eq(RUN("reset", "t.json", "--to", "beginning"), 0, "%s", here.err);
    must_say("app would start over. Nothing was changed; --execute does it.\n"
             "  lines        1 partition, to the beginning: 2 records will be read again\n"
             "  state        1 sub-topology is emptied; ");
    must_say(" of stores on this machine\n"
             "  by_word      0 records between sub-topologies are dropped\n"
             "  outputs      counts keeps what it holds and gets all results once more\n");
    must_run_to_end();
    cr_assert_eq(RUN("state", "t.json", "get", "count/state", "a"), 0);
    cr_assert_str_eq(here.out, "a\t3\n");
    cr_assert_eq(RUN("reset", "t.json"), 2);
    cr_assert_eq(RUN("reset", "t.json", "--to", "2026-12-17"), 2);
    cr_assert_eq(RUN("reset", "t.json", "--to", "17"), 2);
    cr_assert_eq(RUN("reset", "t.json", "--to", "2026-02-31T00:00:00Z"), 2);
}

Test(position_commands, after_a_reset_all_is_counted_anew)
{
    must_run_to_end();
    cr_assert_eq(RUN("reset", "t.json", "--to", "beginning", "--execute"), 0, "%s", here.err);
    must_say("app starts over with its next run.\n");
    cr_assert_eq(RUN("lag", "t.json"), 0);
    must_say("\nlines       0          0           2           2       ");
    must_run_to_end();
    cr_assert_eq(RUN("state", "t.json", "scan", "count/state"), 0);
    cr_assert_str_eq(here.out, "a\t3\nb\t2\n");
    cr_assert_eq(RUN("consume", "t.json", "counts", "--until-end"), 0);
    cr_assert_str_eq(here.out, "1\n1\n2\n2\n3\n1\n1\n2\n2\n3\n");
    cr_assert_eq(RUN("reset", "t.json", "--to", "end", "--execute"), 0, "%s", here.err);
    cr_assert_eq(RUN("produce", "t.json", "lines"), 0);
    cr_assert_eq(RUN("reset", "t.json", "--to", "1h"), 0);
    must_say("2 records will be read again\n");
    must_run_to_end();
    cr_assert_eq(RUN("state", "t.json", "scan", "count/state"), 0);
    cr_assert_str_eq(here.out, "a\t3\nb\t2\n");
    cr_assert_eq(RUN("reset", "t.json", "--to", "1000000h"), 0); /* longer than there is time */
    must_say("to 1970-01-01T00:00:00Z: 4 records will be read again\n");
}

/* Kills a reset before its write or sync of that number. False: it came as far as its answer. */
static bool kill_reset_at(int point)
{
    int status = 0;
    bool answers = false;
    here.traced = true;
    pid_t child =
        start((const char *const[]){"reset", "t.json", "--to", "beginning", "--execute", NULL});
    here.traced = false;
    cr_assert(waitpid(child, &status, 0) == child && WIFSTOPPED(status));
    cr_assert_eq(ptrace(PTRACE_SETOPTIONS, child, NULL, (long)PTRACE_O_TRACESYSGOOD), 0);
    while (point > 0 && !answers) {
        struct __ptrace_syscall_info call = {0};
        cr_assert_eq(ptrace(PTRACE_SYSCALL, child, NULL, NULL), 0);
        cr_assert(waitpid(child, &status, 0) == child && WIFSTOPPED(status));
        cr_assert_gt(ptrace(PTRACE_GET_SYSCALL_INFO, child, sizeof call, &call), 0);
        if (call.op == PTRACE_SYSCALL_INFO_ENTRY) {
            answers = call.entry.nr == SYS_write && call.entry.args[0] == STDOUT_FILENO;
            point -= call.entry.nr == SYS_pwrite64 || call.entry.nr == SYS_writev ||
                     call.entry.nr == SYS_fdatasync;
        }
    }
    cr_assert_eq(kill(child, SIGKILL), 0);
    cr_assert_eq(ended(child), 128 + SIGKILL);
    return !answers;
}

/* The source alone would count each word twice, the repartition alone none. */
Test(position_commands, a_reset_that_is_killed_is_done_or_not_but_never_half)
{
    static const char *const to_end[] = {
        "run", "t.json", "--until-end", "--set", "broker.membership=dynamic", NULL};
    int outcomes[2] = {0};
    bool more = true;
    cr_assert_eq(run(to_end), 0, "%s", here.err);
    for (int point = 1; more; point++) {
        more = kill_reset_at(point);
        cr_assert_eq(run(to_end), 0, "%s", here.err);
        outcomes[strstr(here.err, "the application was reset") != NULL] += 1;
        cr_assert_eq(RUN("state", "t.json", "scan", "count/state"), 0);
        cr_assert_str_eq(here.out, "a\t3\nb\t2\n", "killed at %d: %s", point, here.out);
    }
    cr_assert(outcomes[0] > 0 && outcomes[1] > 0, "%d old, %d new", outcomes[0], outcomes[1]);
}

Test(position_commands, reset_is_refused_while_an_instance_runs)
{
    pid_t runs = start((const char *const[]){"run", "t.json", NULL});
    int64_t until_ms = clock_monotonic_ms(clock_system()) + PATIENCE_MS;
    do {
        cr_assert_lt(clock_monotonic_ms(clock_system()), until_ms, "%s", here.out);
        cr_assert_eq(RUN("lag", "t.json"), 0, "%s", here.err);
    } while (!says_words_are_read());
    cr_assert_eq(RUN("reset", "t.json", "--to", "beginning", "--execute"), 1, "%s", here.out);
    cr_assert_not_null(
        strstr(here.err, "app runs as instance one: stop it first; nothing was changed"), "%s",
        here.err);
    cr_assert_not_null(strstr(here.err, "waiting up to 6 s for instance one"), "%s", here.err);
    cr_assert_eq(RUN("lag", "t.json"), 0);
    must_say("\nlines       0          2           2           0       -       one\n");
    cr_assert_eq(kill(runs, SIGKILL), 0);
    cr_assert_eq(ended(runs), 128 + SIGKILL);
    cr_assert_eq(RUN("reset", "t.json", "--to", "beginning", "--execute"), 0, "%s", here.err);
}
