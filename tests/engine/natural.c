/* SPDX-License-Identifier: Apache-2.0 */
/* An operator for natural.py. The first word of a record's value names what it does. */
#include <leat/json.h>

#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

struct natural {
    leat_store *kept;
    const char *token, *path;
    int64_t number; /* a cache of the store */
    const int *made;
};

static const leat_bytes none = {0};
static const leat_bytes number_key = {"number", 6};

static leat_bytes text_of(const char *text)
{
    return (leat_bytes){text, strlen(text)};
}

static leat_status say(leat_context *ctx, const leat_record *record, leat_bytes value)
{
    leat_record out = *record;
    out.value = value;
    return leat_forward(ctx, 0, &out);
}

/* ---- Views ---- */

static leat_status keep(struct natural *self, leat_context *ctx, const leat_record *record)
{
    (void)ctx;
    return leat_put(self->kept, record->key, record->value);
}

static leat_status take(struct natural *self, leat_context *ctx, const leat_record *record)
{
    leat_bytes value = none;
    (void)leat_get(self->kept, record->key, &value);
    (void)leat_remove(self->kept, record->key);
    return say(ctx, record, value);
}

static leat_status drain(struct natural *self, leat_context *ctx, const leat_record *record)
{
    leat_cursor *cursor = NULL;
    leat_record out = *record;
    (void)leat_scan(self->kept, none, none, 0, &cursor);
    while (leat_next(cursor, &out.key, &out.value) == LEAT_OK) {
        (void)leat_remove(self->kept, out.key);
        (void)leat_forward(ctx, 0, &out);
    }
    return LEAT_OK;
}

static leat_bytes first_key(leat_store *store, uint32_t flags)
{
    leat_cursor *cursor = NULL;
    leat_bytes key = none, value = none;
    (void)leat_scan(store, none, none, flags, &cursor);
    (void)leat_next(cursor, &key, &value);
    leat_cursor_close(cursor);
    return key;
}

static leat_status ends(struct natural *self, leat_context *ctx, const leat_record *record)
{
    leat_record out = *record;
    out.key = first_key(self->kept, 0);
    (void)first_key(self->kept, LEAT_REVERSE);
    out.value = first_key(self->kept, LEAT_REVERSE);
    return leat_forward(ctx, 0, &out);
}

/* Reads 65 MiB in one callback. */
static leat_status gorge(struct natural *self, leat_context *ctx, const leat_record *record)
{
    enum { SIZE = 1 << 20 };
    leat_bytes value = {memset(leat_scratch(ctx, SIZE), 'x', SIZE), SIZE};
    (void)leat_put(self->kept, record->key, value);
    for (int i = 0; i < 65; i++) {
        (void)leat_get(self->kept, record->key, &value);
    }
    return say(ctx, record, (leat_bytes){value.data, 3});
}

/* ---- Memory ---- */

static leat_status count(struct natural *self, leat_context *ctx, const leat_record *record)
{
    self->number += 1;
    leat_save(self->kept, number_key, &self->number, sizeof self->number);
    if (record->value.size > strlen("count")) {
        leat_reject(ctx, "too late, for it has counted");
    }
    leat_json_writer *json = leat_json_begin(ctx);
    leat_json_put_integer(json, "number", self->number, 0);
    leat_json_put_integer(json, "made", *self->made, 0);
    return say(ctx, record, leat_json_end(json));
}

/* ---- Mistakes that end the run ---- */

static void *remove_from_thread(void *store)
{
    (void)leat_remove(store, number_key);
    return NULL;
}

static leat_status thread(struct natural *self, leat_context *ctx, const leat_record *record)
{
    pthread_t helper;
    if (pthread_create(&helper, NULL, remove_from_thread, self->kept) == 0) {
        (void)pthread_join(helper, NULL);
    }
    return leat_forward(ctx, 0, record);
}

static void *exit_from_thread(void *unused)
{
    (void)unused;
    exit(0);
}

static leat_status quit(struct natural *self, leat_context *ctx, const leat_record *record)
{
    (void)self, (void)ctx;
    pthread_t helper;
    if (record->value.size > strlen("quit") &&
        pthread_create(&helper, NULL, exit_from_thread, NULL) == 0) {
        (void)pthread_join(helper, NULL);
    }
    exit(0);
}

/* ---- Timers and parameters ---- */

static leat_status alarms(struct natural *self, leat_context *ctx, const leat_record *record)
{
    (void)self;
    (void)leat_timer_set(ctx, LEAT_WALL_TIME, 0, leat_wall_time(ctx) + 3600000, record->key);
    return leat_timer_set(ctx, LEAT_STREAM_TIME, 0, INT64_MAX / 2, none);
}

static leat_status tell(struct natural *self, leat_context *ctx, const leat_record *record)
{
    leat_log(ctx, LEAT_LOG_WARN, "the token is %s", self->token);
    if (record->value.size > strlen("tell")) {
        return leat_fail(ctx, LEAT_ERR_RECORD, "the service refuses %s", self->token);
    }
    (void)say(ctx, record, text_of(self->token));
    return say(ctx, record, text_of(self->path));
}

/* Says how many files of LMDB a child process has open. */
static leat_status child(struct natural *self, leat_context *ctx, const leat_record *record)
{
    char line[16] = "";
    (void)self;
    FILE *list = popen("ls -l /proc/self/fd | grep -c mdb", "r"); /* NOLINT(cert-env33-c) */
    if (list == NULL) {
        return LEAT_ERR_FATAL;
    }
    size_t size = fread(line, 1, sizeof line, list);
    (void)pclose(list);
    return say(ctx, record, (leat_bytes){line, size});
}

static leat_status process(void *self, leat_context *ctx, const leat_record *record)
{
    static const struct {
        const char *word;
        leat_status (*run)(struct natural *, leat_context *, const leat_record *);
    } verbs[] = {{"keep", keep},     {"take", take},   {"drain", drain}, {"ends", ends},
                 {"gorge", gorge},   {"count", count}, {"quit", quit},   {"thread", thread},
                 {"alarms", alarms}, {"tell", tell},   {"child", child}};
    for (size_t i = 0; i < sizeof verbs / sizeof *verbs; i++) {
        size_t size = strlen(verbs[i].word);
        if (record->value.size >= size && memcmp(record->value.data, verbs[i].word, size) == 0) {
            return verbs[i].run(self, ctx, record);
        }
    }
    return leat_fail(ctx, LEAT_ERR_RECORD, "unknown word");
}

static leat_status timer(void *self, leat_context *ctx, const leat_timer *due)
{
    (void)self, (void)due;
    return leat_forward(ctx, 0, &(leat_record){.value = text_of("tick")});
}

static void *make(leat_context *ctx)
{
    static int made;
    made += 1;
    leat_log(ctx, LEAT_LOG_INFO, "the model is made");
    return &made;
}

static void end(void *made)
{
    (void)fprintf(stderr, "model %d has ended\n", *(int *)made);
}

/* The first init of the process finds its service down. */
static bool reach_service(leat_context *ctx, bool declares_first)
{
    static int tries;
    bool reached = tries++ > 0;
    if (reached || declares_first) {
        leat_declare_input(ctx, 0, LEAT_PORT_NEEDS_ORDER, -1);
    }
    return reached;
}

static leat_status init(leat_context *ctx, void **made)
{
    const char *declares = leat_param_string(ctx, "declares");
    if (*declares != 0 && !reach_service(ctx, strcmp(declares, "first") == 0)) {
        return leat_fail(ctx, LEAT_ERR_RETRY, "the service is down");
    }
    int64_t tick_ms = leat_param_int(ctx, "tick");
    leat_declare_flags(ctx, (uint32_t)leat_param_int(ctx, "flags"));
    if (leat_param_int(ctx, "time") >= 0) {
        leat_declare_time(ctx, (leat_time_use)leat_param_int(ctx, "time"), 0);
    }
    if (tick_ms > 0) {
        (void)leat_schedule(ctx, LEAT_WALL_TIME, tick_ms, 0);
    }
    struct natural *self = calloc(1, sizeof *self);
    if (self == NULL) {
        return LEAT_ERR_FATAL;
    }
    (void)leat_store_open(ctx, "kept", &self->kept);
    (void)leat_load(self->kept, number_key, &self->number, sizeof self->number);
    self->token = leat_param_string(ctx, "token");
    self->path = leat_param_path(ctx, "path");
    self->made = leat_shared(ctx, make, end);
    leat_log(ctx, LEAT_LOG_INFO, "init has run");
    (void)usleep((useconds_t)(self->number > 0 ? leat_param_int(ctx, "slow") * 1000 : 0));
    *made = self;
    return LEAT_OK;
}

static const leat_param params[] = {
    {"flags", LEAT_PARAM_INT, "0", "of leat_declare_flags"},
    {"time", LEAT_PARAM_INT, "-1", "of leat_declare_time, or -1"},
    {"tick", LEAT_PARAM_DURATION, "0s", "the interval of a periodic timer"},
    {"slow", LEAT_PARAM_DURATION, "0s", "how long init takes once it has counted"},
    {"token", LEAT_PARAM_SECRET, "", "a secret"},
    {"declares", LEAT_PARAM_STRING, "", "first or last: before or after a step that fails once"},
    {"path", LEAT_PARAM_STRING, "", "a file"},
    {0},
};

static const leat_store_spec stores[] = {{"kept", "all that it keeps", 0}, {0}};

static const leat_operator description = {
    LEAT_OPERATOR_HEAD, .name = "natural",
    .version = "1.0.0", .summary = "does what comes naturally",
    .params = params,   .stores = stores,
    .init = init,       .process = process,
    .timer = timer,     .close = free,
};

const leat_operator *leat_operator_entry(void)
{
    return &description;
}
