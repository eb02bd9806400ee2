/* SPDX-License-Identifier: Apache-2.0 */
/*
 * redis: writes records into Redis. A script compares the position, runs the user's Lua for each
 * record and stores the new position, which is one step for Redis: all of it, or nothing.
 *
 * A script holds up all other clients, so it gets 1,000 records at most. A larger batch is several
 * scripts, each of which begins where the one before it ended. When one of them does not end well,
 * the position lies between two of them or behind a record. The host asks for it then, and goes on
 * from there.
 *
 * In a cluster no position is kept, because it cannot lie on one node with all keys. Only the
 * script knows the keys of a record, so it runs on the node that was used last, and reports the
 * first key that belongs elsewhere. The same call with that key declared is then answered by MOVED.
 */
#include "outlets/plugin.h"
#include "script.h"
#include "wire.h"

#include "base/try.h"
#include "outlets/network.h"
#include "outlets/password.h"
#include "record/extensions/sink_settings.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { RECORDS = 1000, NUMBER_SIZE = 24, SHA_SIZE = 40, HOST_SIZE = 256, REDIRECTS = 5 };

/* The server of `connection`, or another node of its cluster. */
struct node {
    struct node *next;
    struct wire wire;
    struct wire_address address;
    char host[HOST_SIZE], port[NUMBER_SIZE];
};

struct outlet {
    struct node first;
    struct node *node; /* Commands go to this one. */
    const char *application, *sink;
    struct password password;
    bool exact, cluster;
    int64_t timeout_ms, deadline_ms;
    struct script *script;
    char sha[SHA_SIZE + 1]; /* by which the server knows the script */
};

static struct wire_part part(const char *text)
{
    return (struct wire_part){text, strlen(text)};
}

/* ---- Errors ---- */

static bool begins_with(const char *text, const char *const *words)
{
    while (*words != NULL && strncasecmp(text, *words, strlen(*words)) != 0) {
        words++;
    }
    return *words != NULL;
}

/* Whether the first word of the text is one of these error codes. BUSYKEY is not BUSY. */
static bool has_code(const char *text, const char *const *codes)
{
    size_t size = strspn(text, "ABCDEFGHIJKLMNOPQRSTUVWXYZ");
    while (*codes != NULL && (strlen(*codes) != size || strncmp(text, *codes, size) != 0)) {
        codes++;
    }
    return *codes != NULL;
}

/* Redis has one code, ERR, for most errors, so their words must tell them apart. These are those of
   Redis 6.2, 7 and 8 and of Valkey. */
static bool is_set_up_fault(const char *text)
{
    static const char *const faults[] = {"ACL failure",
                                         "The user executing the script",
                                         "Unknown command",
                                         "Unknown Redis command",
                                         "Unknown Valkey command",
                                         "Unknown subcommand",
                                         "Wrong number of arg",
                                         "Please specify at least one argument",
                                         "syntax error",
                                         "This Redis command is not allowed",
                                         "This Valkey command is not allowed",
                                         "Write commands not allowed",
                                         "DB index is out of range",
                                         "SELECT is not allowed",
                                         NULL};
    return begins_with(text, faults) || strstr(text, "same slot") != NULL;
}

static bool is_temporary(const char *text)
{
    return strstr(text, "max number of clients") != NULL ||
           strstr(text, "while the cluster is down") != NULL ||
           strstr(text, "slot not served") != NULL || strstr(text, "slot migration") != NULL ||
           strstr(text, "rehashing of slot") != NULL;
}

/* A method of nil is "attempt to index". One that strings have is missing only where a record has
   a table in place of a string. */
static bool is_unknown_method(const char *text)
{
    static const char call[] = "attempt to call method '";
    static const char *const methods[] = {"byte'", "find'",    "format'", "gfind'", "gmatch'",
                                          "gsub'", "len'",     "lower'",  "match'", "rep'",
                                          "sub'",  "reverse'", "upper'",  "char'",  NULL};
    return strncmp(text, call, sizeof call - 1) == 0 &&
           !begins_with(text + sizeof call - 1, methods);
}

/* A misspelled name in the Lua itself. With '?' the name came from a record. */
static bool is_lua_mistake(const char *text)
{
    static const char *const mistakes[] = {
        "Script attempted to access nonexistent global", "Script attempted to create global",
        "Attempt to modify a readonly table", "attempt to call field", NULL};
    return (begins_with(text, mistakes) && strstr(text, "field '?'") == NULL) ||
           is_unknown_method(text);
}

/* `usual` is what an error means that neither passes nor lies in the set-up. */
static leat_status failed(leat_context *ctx, const char *text, leat_status usual)
{
    static const char *const passing[] = {"OOM",        "READONLY",    "LOADING",  "BUSY",
                                          "MISCONF",    "NOREPLICAS",  "TRYAGAIN", "MASTERDOWN",
                                          "UNKILLABLE", "CLUSTERDOWN", "ASK",      NULL};
    static const char *const lasting[] = {"NOPERM", "NOAUTH", "CROSSSLOT", NULL};
    /* Lua puts "user_script:3: " before its errors and those of the user. The server puts "ERR "
       before its own, and Redis 6 "@user_script: 3: ", as in "@user_script: 3: -OOM". */
    static const char place[] = "user_script:";
    const char *rest = text + (*text == '@');
    if (strncmp(rest, place, sizeof place - 1) == 0) {
        rest += sizeof place - 1;
        rest += strspn(rest, " 0123456789");
        rest += strspn(rest, ": -");
    }
    bool generic = strncmp(rest, "ERR ", 4) == 0;
    bool from_server = generic || *text == '@';
    rest += generic ? 4 : 0;
    if (has_code(rest, passing) || (from_server && is_temporary(rest))) {
        return leat_fail(ctx, LEAT_ERR_RETRY, "%s", text);
    }
    if (has_code(rest, lasting) || is_lua_mistake(rest) || (from_server && is_set_up_fault(rest))) {
        return leat_fail(ctx, LEAT_ERR_FATAL, "%s", text);
    }
    return leat_fail(ctx, usual, "%s", text);
}

/* ---- Commands ---- */

/* An error of the server is a failure, too; after one the reply is NULL. Free it. */
static leat_status ask(struct outlet *outlet, leat_context *ctx, const struct wire_part *parts,
                       size_t count, redisReply **reply)
{
    leat_status status = wire_ask(&outlet->node->wire, ctx, parts, count, reply);
    if (status == LEAT_OK && (*reply)->type == REDIS_REPLY_ERROR) {
        status = failed(ctx, (*reply)->str, LEAT_ERR_FATAL);
        freeReplyObject(*reply);
        *reply = NULL;
    }
    return status;
}

/* For commands whose answer says nothing more. */
static leat_status tell(struct outlet *outlet, leat_context *ctx, const struct wire_part *parts,
                        size_t count)
{
    redisReply *reply = NULL;
    leat_status status = ask(outlet, ctx, parts, count, &reply);
    freeReplyObject(reply);
    return status;
}

static leat_status load_script(struct outlet *outlet, leat_context *ctx)
{
    const struct wire_part load[] = {part("SCRIPT"), part("LOAD"),
                                     part(script_text(outlet->script))};
    redisReply *reply = NULL;
    leat_status status = ask(outlet, ctx, load, 3, &reply);
    if (reply != NULL) {
        (void)snprintf(outlet->sha, sizeof outlet->sha, "%s", reply->str);
    }
    freeReplyObject(reply);
    return status;
}

/* What would lose or divide positions and rows. */
static leat_status check_server(struct outlet *outlet, leat_context *ctx)
{
    const struct wire_part info[] = {part("INFO")};
    redisReply *reply = NULL;
    leat_status status = ask(outlet, ctx, info, 1, &reply);
    if (reply == NULL) {
        return status;
    }
    outlet->cluster = strstr(reply->str, "cluster_enabled:1") != NULL;
    bool evicts = strstr(reply->str, "maxmemory_policy:allkeys-") != NULL;
    freeReplyObject(reply);
    if (outlet->exact && outlet->cluster) {
        return leat_fail(ctx, LEAT_ERR_FATAL,
                         "the server is part of a cluster, where a position and its records lie on "
                         "different nodes; use a Redis without cluster_enabled, or set "
                         "\"delivery\" to \"at_least_once\"");
    }
    if (outlet->exact && evicts) {
        return leat_fail(ctx, LEAT_ERR_FATAL,
                         "maxmemory-policy of the server is allkeys-..., which could drop the "
                         "position, so records would come twice; set it to noeviction or "
                         "volatile-..., or set \"delivery\" to \"at_least_once\"");
    }
    return LEAT_OK;
}

static leat_status authenticate(void *self, leat_context *ctx, const char *password, bool *refused)
{
    struct outlet *outlet = self;
    const char *user = outlet->node->address.user;
    bool named = *user != 0;
    if (!named && *password == 0) {
        return LEAT_OK;
    }
    const struct wire_part login[] = {part("AUTH"), part(named ? user : password), part(password)};
    leat_status status = tell(outlet, ctx, login, named ? 3 : 2);
    *refused = status == LEAT_ERR_FATAL;
    return status;
}

static leat_status log_in(struct outlet *outlet, leat_context *ctx)
{
    const struct wire_address *address = &outlet->node->address;
    const struct wire_part choice[] = {part("SELECT"), part(address->database)};
    TRY(password_log_in(&outlet->password, ctx, authenticate, outlet));
    return *address->database != 0 ? tell(outlet, ctx, choice, 2) : LEAT_OK;
}

/* Connects to the current node, unless its connection is still open. */
static leat_status connect_node(struct outlet *outlet, leat_context *ctx)
{
    struct wire *wire = &outlet->node->wire;
    wire->deadline_ms = outlet->deadline_ms;
    if (wire_is_open(wire)) {
        return LEAT_OK;
    }
    wire_disconnect(wire);
    leat_status status = wire_connect(wire, ctx, &outlet->node->address);
    status = status == LEAT_OK ? log_in(outlet, ctx) : status;
    status = status == LEAT_OK ? check_server(outlet, ctx) : status;
    status = status == LEAT_OK ? load_script(outlet, ctx) : status;
    if (status != LEAT_OK) {
        wire_disconnect(wire);
    }
    return status;
}

/* Goes to the node that "MOVED 3999 10.0.0.7:6379" names. Without a host it is the same host. */
static leat_status follow(struct outlet *outlet, leat_context *ctx, const char *moved)
{
    const char *host = strrchr(moved, ' ') + 1;
    const char *colon = strrchr(host, ':');
    if (colon == NULL) {
        return leat_fail(ctx, LEAT_ERR_FATAL, "%s", moved);
    }
    struct node wanted = {.next = outlet->first.next, .address = outlet->first.address};
    (void)snprintf(wanted.port, sizeof wanted.port, "%s", colon + 1);
    (void)snprintf(wanted.host, sizeof wanted.host, "%.*s", (int)(colon - host), host);
    if (colon == host && outlet->node->address.host != NULL) {
        (void)snprintf(wanted.host, sizeof wanted.host, "%s", outlet->node->address.host);
    }
    if (!wanted.address.tls && !network_is_local(wanted.host, strlen(wanted.host))) {
        return leat_fail(ctx, LEAT_ERR_FATAL,
                         "the cluster has a node at %s, so \"connection\" must begin with "
                         "rediss://, which is TLS",
                         host);
    }
    struct node *node = outlet->first.next;
    while (node != NULL &&
           (strcmp(node->host, wanted.host) != 0 || strcmp(node->port, wanted.port) != 0)) {
        node = node->next;
    }
    if (node == NULL) {
        if ((node = malloc(sizeof *node)) == NULL) {
            return leat_fail(ctx, LEAT_ERR_RETRY, "out of memory");
        }
        *node = wanted;
        node->address.host = node->host;
        node->address.port = node->port;
        node->address.path = NULL;
        wire_init(&node->wire);
        outlet->first.next = node;
    }
    outlet->node = node;
    return connect_node(outlet, ctx);
}

/* What each call begins with. */
static leat_status connect_again(struct outlet *outlet, leat_context *ctx)
{
    outlet->deadline_ms = network_now_ms() + outlet->timeout_ms;
    return connect_node(outlet, ctx);
}

/* What each call ends with. Another server may stand behind the same name by now, and in a cluster
   another node may know more. */
static leat_status end(struct outlet *outlet, leat_status status)
{
    if (status == LEAT_ERR_RETRY) {
        wire_disconnect(&outlet->node->wire);
        outlet->node = outlet->node->next != NULL ? outlet->node->next : &outlet->first;
    }
    return status;
}

/* ---- Open and close ---- */

static void close_outlet(void *self)
{
    struct outlet *outlet = self;
    while (outlet->first.next != NULL) {
        struct node *node = outlet->first.next;
        outlet->first.next = node->next;
        wire_disconnect(&node->wire);
        free(node);
    }
    wire_disconnect(&outlet->first.wire);
    wire_address_finish(&outlet->first.address);
    password_finish(&outlet->password);
    script_free(outlet->script);
    free(outlet);
}

static leat_status check_outlet(leat_context *ctx)
{
    struct script *script = NULL;
    leat_status status = script_read(ctx, &script);
    script_free(script);
    return status;
}

static void spell_move(const char *application, const char *sink, const leat_position *position,
                       char *text, size_t size)
{
    (void)snprintf(text, size, "HSET leat:%s:%s:%s:%" PRId32 " next_offset %" PRId64 " last_hash 0",
                   application, sink, position->topic, position->partition, position->offset);
}

static leat_status open_outlet(leat_context *ctx, void **self)
{
    static const leat_outlet_advice advice = {"delete your keys", spell_move};
    leat_outlet_declare_advice(ctx, &advice);
    if (self == NULL) {
        return check_outlet(ctx);
    }
    struct outlet *outlet = calloc(1, sizeof *outlet);
    if (outlet == NULL) {
        return leat_fail(ctx, LEAT_ERR_RETRY, "out of memory");
    }
    outlet->node = &outlet->first;
    wire_init(&outlet->node->wire);
    outlet->exact = strcmp(leat_param_string(ctx, "delivery"), "exactly_once") == 0;
    outlet->application = leat_param_string(ctx, "application");
    outlet->sink = leat_node(ctx);
    outlet->timeout_ms = leat_param_int(ctx, "timeout");
    leat_status status =
        leat_sink_setting_status(ctx, wire_address_read(&outlet->node->address, ctx));
    status = status == LEAT_OK ? script_read(ctx, &outlet->script) : status;
    status = status == LEAT_OK ? connect_again(outlet, ctx) : status;
    return sink_end_open(outlet, status, self, close_outlet);
}

/* ---- Positions ---- */

static struct wire_part number(leat_context *ctx, int64_t value)
{
    char *text = leat_scratch(ctx, NUMBER_SIZE);
    int size = snprintf(text, NUMBER_SIZE, "%" PRId64, value);
    return (struct wire_part){text, (size_t)size};
}

/* The key of the hash that holds it. */
static struct wire_part place_of(const struct outlet *outlet, leat_context *ctx,
                                 const leat_position *position)
{
    size_t size =
        strlen(outlet->application) + strlen(outlet->sink) + strlen(position->topic) + NUMBER_SIZE;
    char *text = leat_scratch(ctx, size);
    int used = snprintf(text, size, "leat:%s:%s:%s:%" PRId32, outlet->application, outlet->sink,
                        position->topic, position->partition);
    return (struct wire_part){text, (size_t)used};
}

static leat_status read_position(void *self, leat_context *ctx, leat_position *position)
{
    struct outlet *outlet = self;
    redisReply *reply = NULL;
    leat_status status = connect_again(outlet, ctx);
    if (status == LEAT_OK) {
        const struct wire_part question[] = {part("HMGET"), place_of(outlet, ctx, position),
                                             part("next_offset"), part("last_hash")};
        status = ask(outlet, ctx, question, 4, &reply);
    }
    if (reply != NULL && reply->elements == 2 && reply->element[0]->str != NULL &&
        reply->element[1]->str != NULL) {
        position->offset = strtoll(reply->element[0]->str, NULL, 10);
        position->hash = strtoll(reply->element[1]->str, NULL, 10);
    }
    freeReplyObject(reply);
    return end(outlet, status);
}

/* ---- Records ---- */

/* Some records of a batch, and where they move the position. */
struct run {
    leat_position from, to;
    const leat_record *records;
    size_t count;
    leat_bytes key; /* In a cluster, a key of the first record, if one is known. */
    /* The results. `bad` is `count` unless a record has failed. `elsewhere` is not null if the
       cause is that this key belongs to another node. */
    size_t bad;
    leat_bytes elsewhere;
};

/* The record has failed with `text` after the write `command`. Only a record that is at fault is
   kept from running again: after any other error it must still be completed. */
static leat_status failed_after_write(struct outlet *outlet, leat_context *ctx,
                                      const struct run *run, const char *text, const char *command)
{
    struct wire_part place = place_of(outlet, ctx, &run->to);
    if (failed(ctx, text, LEAT_ERR_RECORD) == LEAT_ERR_RECORD) {
        return leat_fail(
            ctx, LEAT_ERR_RECORD,
            "%.160s; the script had run %s for this record, which stays. The record is "
            "not run again until \"write\" changes, or after HDEL %s failed",
            text, command, (const char *)place.data);
    }
    const struct wire_part forget[] = {part("HSET"), place, part("failed"), part("")};
    (void)tell(outlet, ctx, forget, 4);
    return failed(ctx, text, LEAT_ERR_RECORD);
}

static leat_status read_answer(struct outlet *outlet, leat_context *ctx, const redisReply *reply,
                               struct run *run)
{
    if (reply->type == REDIS_REPLY_ERROR) {
        return failed(ctx, reply->str, LEAT_ERR_FATAL);
    }
    if (reply->type != REDIS_REPLY_ARRAY || reply->elements == 0) {
        return leat_fail(ctx, LEAT_ERR_FATAL,
                         "the script has an answer of its own: \"write\" must "
                         "not end the function that it stands in");
    }
    long long number = reply->element[0]->integer;
    if (number <= 0) {
        return number == 0 ? LEAT_OK : LEAT_MOVED;
    }
    run->bad = (size_t)number - 1;
    const char *text =
        reply->elements > 1 && reply->element[1]->str != NULL ? reply->element[1]->str : "refused";
    if (reply->elements > 3 && reply->element[3]->str != NULL) {
        return failed_after_write(outlet, ctx, run, text, reply->element[3]->str);
    }
    if (reply->elements < 3 || reply->element[2]->str == NULL) {
        return failed(ctx, text, LEAT_ERR_RECORD);
    }
    const redisReply *key = reply->element[2];
    if (run->bad == 0 && run->key.data != NULL) {
        return leat_fail(ctx, LEAT_ERR_FATAL,
                         "the keys of the record lie on several nodes of the cluster; give them "
                         "one hash tag, as in {ann}:balance and {ann}:payments");
    }
    run->elsewhere =
        (leat_bytes){memcpy(leat_scratch(ctx, key->len + 1), key->str, key->len), key->len};
    return LEAT_OK;
}

static bool is_error(const redisReply *reply, const char *code)
{
    return reply->type == REDIS_REPLY_ERROR && strncmp(reply->str, code, strlen(code)) == 0;
}

static leat_status write_run(struct outlet *outlet, leat_context *ctx, struct run *run,
                             leat_bytes packed)
{
    struct wire_part parts[12] = {part("EVALSHA"), part(outlet->sha), part("1")};
    size_t count = 3;
    if (!outlet->cluster) {
        parts[count++] = place_of(outlet, ctx, &run->to);
    } else if (run->key.data != NULL) {
        parts[count++] = (struct wire_part){run->key.data, run->key.size};
    } else {
        parts[2] = part("0");
    }
    parts[count++] = number(ctx, run->from.offset);
    parts[count++] = number(ctx, run->from.hash);
    parts[count++] = number(ctx, run->to.offset);
    parts[count++] = number(ctx, run->to.hash);
    parts[count++] = number(ctx, (int64_t)run->count);
    parts[count++] = (struct wire_part){packed.data, packed.size};
    parts[count++] = part(outlet->cluster ? "1" : "0");
    parts[count++] = part(outlet->sha);
    /* After NOSCRIPT and MOVED nothing has run. */
    for (int tries = 0; tries < REDIRECTS; tries++) {
        redisReply *reply = NULL;
        TRY(wire_ask(&outlet->node->wire, ctx, parts, count, &reply));
        bool forgotten = is_error(reply, "NOSCRIPT");
        bool moved = is_error(reply, "MOVED ");
        leat_status status = forgotten ? load_script(outlet, ctx)
                             : moved   ? follow(outlet, ctx, reply->str)
                                       : read_answer(outlet, ctx, reply, run);
        freeReplyObject(reply);
        if (status != LEAT_OK || (!forgotten && !moved)) {
            return status;
        }
    }
    return leat_fail(ctx, LEAT_ERR_RETRY, "no node of the cluster takes the script");
}

/* Writes up to `most` further records of the batch, and notes how far it came. */
static leat_status write_next(struct outlet *outlet, leat_context *ctx, leat_batch *batch,
                              struct run *run, size_t most)
{
    size_t left = batch->count - batch->written;
    *run = (struct run){.from = run->to,
                        .to = batch->to,
                        .records = left == 0 ? NULL : &batch->records[batch->written],
                        .count = left < most ? left : most,
                        .key = run->elsewhere};
    leat_bytes packed;
    leat_status status = script_pack(outlet->script, ctx, run->records, &run->count, &packed);
    if (status != LEAT_OK) {
        batch->bad = batch->written;
        return status;
    }
    if (run->count < left && batch->from.offset != LEAT_NOT_KEPT) {
        run->to.offset = run->records[run->count - 1].offset + 1;
        run->to.hash = 0; /* the host alone knows the hash of a record */
    }
    run->bad = run->count;
    status = write_run(outlet, ctx, run, packed);
    if (status == LEAT_MOVED && batch->written > 0) {
        return leat_fail(ctx, LEAT_ERR_RETRY, "another writer has moved the position");
    }
    if (status == LEAT_OK || run->bad < run->count) {
        batch->written += run->bad;
        batch->bad = status == LEAT_OK ? batch->bad : batch->written;
    }
    return status;
}

static leat_status write_batch(void *self, leat_context *ctx, leat_batch *batch)
{
    struct outlet *outlet = self;
    struct run run = {.to = batch->from};
    leat_status status = connect_again(outlet, ctx);
    /* In a cluster few records in a row belong to one node, so the runs begin short. */
    size_t most = outlet->cluster ? 1 : RECORDS;
    while (status == LEAT_OK) {
        status = write_next(outlet, ctx, batch, &run, most);
        bool late = batch->from.offset == LEAT_NOT_KEPT && batch->written > 0 &&
                    outlet->deadline_ms - network_now_ms() < outlet->timeout_ms / 2;
        if (batch->written == batch->count || (late && run.elsewhere.data == NULL)) {
            break;
        }
        most = run.elsewhere.data != NULL ? 1 : most * 2 < RECORDS ? most * 2 : RECORDS;
    }
    return end(outlet, status);
}

static const leat_param params[] = {
    {"connection", LEAT_PARAM_STRING, NULL,
     "where: redis://user@host:6379/0, rediss:// for TLS, redis:///path for a Unix socket"},
    {"password", LEAT_PARAM_SECRET, "", "of the user, like {\"file\": \"secrets/shop\"}"},
    {"write", LEAT_PARAM_STRING, NULL,
     "Lua for each record, with key, value (nil = null), timestamp, offset and :value.FIELD: a "
     "text or a list of lines"},
    {0}};

SINK_PLUGIN(.flags = LEAT_OUTLET_POSITIONS | LEAT_OUTLET_CHECKS, .name = "redis", .version = "1.1",
            .summary = "Writes records into Redis, each exactly once", .params = params,
            .open = open_outlet, .position = read_position, .write = write_batch,
            .close = close_outlet);
