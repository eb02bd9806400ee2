/* SPDX-License-Identifier: Apache-2.0 */
/*
 * redis: writes records into Redis. A script compares the position, runs the user's Lua for each
 * record and stores the new position, which is one step for Redis: all of it, or nothing.
 *
 * A script holds up all other clients, so it gets 1,000 records at most. A larger batch is several
 * scripts, each of which begins where the one before it ended. When one of them does not end well,
 * the position lies between two of them or behind a record. The host asks for it then, and goes on
 * from there.
 */
#include "wire.h"

#include "outlets/network.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { RECORDS = 1000, RECORD_PARTS = 4, NUMBER_SIZE = 24, SHA_SIZE = 40 };

/* The user's Lua stands between these two, from the first line on, so that its lines are counted
   right. KEYS: the place of the position. ARGV: the old one or -1 or -2, the new one, the number of
   records, and one array in MessagePack with key, value, timestamp, offset of each: that costs the
   server less than an argument for each. Returns 0, or -1 = moved, or the number of the record
   that failed, and why. */
static const char script_begin[] = "local redis, cjson, pcall = redis, cjson, pcall " /* faster */
                                   "local function write(key, value, timestamp, offset) ";
static const char script_end[] =
    "\nend\n"
    "local place, from = KEYS[1], ARGV[1]\n"
    "if from ~= '-2' then\n"
    "  local found = redis.call('HMGET', place, 'next_offset', 'last_hash')\n"
    "  if (found[1] or '-1') ~= from or (found[1] and found[2] ~= ARGV[2]) then return {-1} end\n"
    "end\n"
    "local parts, at = cmsgpack.unpack(ARGV[6]), 0\n"
    "for i = 1, tonumber(ARGV[5]) do\n"
    "  local good, why = pcall(write, parts[at + 1], parts[at + 2], parts[at + 3], parts[at + 4])\n"
    "  if not good then\n"
    "    if i > 1 and from ~= '-2' then\n"
    "      local behind = string.format('%.0f', parts[at] + 1)\n"
    "      redis.call('HSET', place, 'next_offset', behind, 'last_hash', 0)\n"
    "    end\n"
    "    return {i, type(why) == 'table' and why.err or tostring(why)}\n"
    "  end\n"
    "  at = at + 4\n"
    "end\n"
    "if from ~= '-2' then redis.call('HSET', place, 'next_offset', ARGV[3], 'last_hash', ARGV[4]) "
    "end\n"
    "return {0}\n";

struct outlet {
    struct wire wire;
    struct wire_address address;
    const char *application, *sink, *password;
    int64_t timeout_ms;
    char *script;
    char sha[SHA_SIZE + 1]; /* by which the server knows the script */
};

static struct wire_part part(const char *text)
{
    return (struct wire_part){text, strlen(text)};
}

/* ---- Errors ---- */

static bool begins_with(const char *text, const char *const *words)
{
    while (*words != NULL && strncmp(text, *words, strlen(*words)) != 0) {
        words++;
    }
    return *words != NULL;
}

/* `usual` is what an error means that is none of the moment and none of the script. */
static leat_status failed(leat_context *ctx, const char *text, leat_status usual)
{
    static const char *const moments[] = {"OOM",        "READONLY",   "LOADING",
                                          "BUSY",       "MISCONF",    "NOREPLICAS",
                                          "MASTERDOWN", "UNKILLABLE", "ERR max number of clients",
                                          NULL};
    static const char *const mistakes[] = {"ERR Unknown Redis command",
                                           "ERR unknown command",
                                           "ERR Wrong number of args",
                                           "ERR wrong number of args",
                                           "NOPERM",
                                           "ERR The user executing the script",
                                           "Script attempted to access nonexistent global",
                                           "Script attempted to create global",
                                           "Attempt to modify a readonly table",
                                           NULL};
    /* Lua puts a place before its own errors, older servers before all: "@user_script: 3: -OOM" */
    static const char place[] = "user_script:";
    const char *rest = text + (*text == '@');
    if (strncmp(rest, place, sizeof place - 1) == 0) {
        rest += sizeof place - 1;
        rest += strspn(rest, " 0123456789");
        rest += strspn(rest, ": -");
    }
    leat_status status = begins_with(rest, moments)    ? LEAT_ERR_RETRY
                         : begins_with(rest, mistakes) ? LEAT_ERR_FATAL
                                                       : usual;
    return leat_fail(ctx, status, "%s", text);
}

/* ---- Commands ---- */

/* An error of the server is a failure, too; after one the reply is NULL. Free it. */
static leat_status ask(struct outlet *outlet, leat_context *ctx, const struct wire_part *parts,
                       size_t count, redisReply **reply)
{
    leat_status status = wire_ask(&outlet->wire, ctx, parts, count, reply);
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
    const struct wire_part load[] = {part("SCRIPT"), part("LOAD"), part(outlet->script)};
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
    if (reply != NULL && strstr(reply->str, "cluster_enabled:1") != NULL) {
        status =
            leat_fail(ctx, LEAT_ERR_FATAL,
                      "the server is part of a cluster, where one script cannot write what lies "
                      "on several nodes; use a Redis without cluster_enabled");
    }
    if (reply != NULL && strstr(reply->str, "maxmemory_policy:allkeys-") != NULL) {
        status = leat_fail(ctx, LEAT_ERR_FATAL,
                           "maxmemory-policy of the server is allkeys-..., which could drop the "
                           "position, so records would come twice; set it to noeviction or "
                           "volatile-...");
    }
    freeReplyObject(reply);
    return status;
}

static leat_status log_in(struct outlet *outlet, leat_context *ctx)
{
    const struct wire_address *address = &outlet->address;
    bool named = *address->user != 0;
    const struct wire_part login[] = {part("AUTH"), part(named ? address->user : outlet->password),
                                      part(outlet->password)};
    const struct wire_part choice[] = {part("SELECT"), part(address->database)};
    leat_status status = LEAT_OK;
    if (named || *outlet->password != 0) {
        status = tell(outlet, ctx, login, named ? 3 : 2);
    }
    return status == LEAT_OK && *address->database != 0 ? tell(outlet, ctx, choice, 2) : status;
}

/* What each call begins with. */
static leat_status connect_again(struct outlet *outlet, leat_context *ctx)
{
    outlet->wire.deadline_ms = network_now_ms() + outlet->timeout_ms;
    if (outlet->wire.socket >= 0) {
        return LEAT_OK;
    }
    leat_status status = wire_connect(&outlet->wire, ctx, &outlet->address);
    status = status == LEAT_OK ? log_in(outlet, ctx) : status;
    status = status == LEAT_OK ? check_server(outlet, ctx) : status;
    status = status == LEAT_OK ? load_script(outlet, ctx) : status;
    if (status != LEAT_OK) {
        wire_disconnect(&outlet->wire);
    }
    return status;
}

/* What each call ends with. Another server may stand behind the same name by now. */
static leat_status end(struct outlet *outlet, leat_status status)
{
    if (status == LEAT_ERR_RETRY) {
        wire_disconnect(&outlet->wire);
    }
    return status;
}

/* ---- Open and close ---- */

static void close_outlet(void *self)
{
    struct outlet *outlet = self;
    wire_disconnect(&outlet->wire);
    wire_address_finish(&outlet->address);
    free(outlet->script);
    free(outlet);
}

static leat_status read_script(struct outlet *outlet, leat_context *ctx)
{
    const char *text = leat_param_string(ctx, "write");
    size_t size = sizeof script_begin + strlen(text) + sizeof script_end;
    if (text[strspn(text, " \t\r\n")] == 0) {
        return leat_fail(ctx, LEAT_ERR_FATAL, "\"write\" is empty");
    }
    outlet->script = malloc(size);
    if (outlet->script == NULL) {
        return leat_fail(ctx, LEAT_ERR_RETRY, "out of memory");
    }
    (void)snprintf(outlet->script, size, "%s%s%s", script_begin, text, script_end);
    return LEAT_OK;
}

static leat_status open_outlet(leat_context *ctx, void **self)
{
    struct outlet *outlet = calloc(1, sizeof *outlet);
    if (outlet == NULL) {
        return leat_fail(ctx, LEAT_ERR_RETRY, "out of memory");
    }
    wire_init(&outlet->wire);
    outlet->application = leat_param_string(ctx, "application");
    outlet->sink = leat_node(ctx);
    outlet->password = leat_param_string(ctx, "password");
    outlet->timeout_ms = leat_param_int(ctx, "timeout");
    leat_status status = wire_address_read(&outlet->address, ctx);
    status = status == LEAT_OK ? read_script(outlet, ctx) : status;
    status = status == LEAT_OK ? connect_again(outlet, ctx) : status;
    if (status != LEAT_OK) {
        close_outlet(outlet);
        return status;
    }
    *self = outlet;
    return LEAT_OK;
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
    size_t bad; /* out, with LEAT_ERR_RECORD */
};

/* MessagePack: a kind, then a number or a size, highest byte first. */
enum { PACK_NIL = 0xc0, PACK_INT64 = 0xd3, PACK_TEXT32 = 0xdb, PACK_ARRAY32 = 0xdd, HEAD_SIZE = 9 };

static uint8_t *pack(uint8_t *at, uint8_t kind, uint64_t value)
{
    *at++ = kind;
    for (int size = kind == PACK_NIL ? 0 : kind == PACK_INT64 ? 8 : 4; size > 0; size--) {
        *at++ = (uint8_t)(value >> (8 * (size - 1)));
    }
    return at;
}

static uint8_t *pack_bytes(uint8_t *at, leat_bytes bytes)
{
    if (bytes.data == NULL) {
        return pack(at, PACK_NIL, 0);
    }
    at = pack(at, PACK_TEXT32, bytes.size);
    memcpy(at, bytes.data, bytes.size);
    return at + bytes.size;
}

static struct wire_part pack_records(leat_context *ctx, const struct run *run)
{
    size_t size = (1 + run->count * RECORD_PARTS) * HEAD_SIZE;
    for (size_t i = 0; i < run->count; i++) {
        size += run->records[i].key.size + run->records[i].value.size;
    }
    uint8_t *packed = leat_scratch(ctx, size);
    uint8_t *at = pack(packed, PACK_ARRAY32, run->count * RECORD_PARTS);
    for (size_t i = 0; i < run->count; i++) {
        const leat_record *record = &run->records[i];
        at = pack_bytes(at, record->key);
        at = pack_bytes(at, record->value);
        at = pack(at, record->timestamp_ms < 0 ? PACK_NIL : PACK_INT64,
                  (uint64_t)record->timestamp_ms);
        at = pack(at, PACK_INT64, (uint64_t)record->offset);
    }
    return (struct wire_part){(const char *)packed, (size_t)(at - packed)};
}

static leat_status read_answer(leat_context *ctx, const redisReply *reply, struct run *run)
{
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
    return failed(ctx,
                  reply->elements > 1 && reply->element[1]->str != NULL ? reply->element[1]->str
                                                                        : "refused",
                  LEAT_ERR_RECORD);
}

static leat_status write_run(struct outlet *outlet, leat_context *ctx, struct run *run)
{
    const struct wire_part parts[] = {
        part("EVALSHA"),
        part(outlet->sha),
        part("1"),
        place_of(outlet, ctx, &run->to),
        number(ctx, run->from.offset),
        number(ctx, run->from.hash),
        number(ctx, run->to.offset),
        number(ctx, run->to.hash),
        number(ctx, (int64_t)run->count),
        pack_records(ctx, run),
    };
    size_t count = sizeof parts / sizeof *parts;
    redisReply *reply = NULL;
    leat_status status = wire_ask(&outlet->wire, ctx, parts, count, &reply);
    if (status == LEAT_OK && reply->type == REDIS_REPLY_ERROR &&
        strncmp(reply->str, "NOSCRIPT", strlen("NOSCRIPT")) == 0) {
        freeReplyObject(
            reply); /* somebody has emptied the server's memory of them; nothing was run */
        reply = NULL;
        status = load_script(outlet, ctx);
        status = status == LEAT_OK ? wire_ask(&outlet->wire, ctx, parts, count, &reply) : status;
    }
    if (status == LEAT_OK) {
        status = reply->type == REDIS_REPLY_ERROR ? failed(ctx, reply->str, LEAT_ERR_FATAL)
                                                  : read_answer(ctx, reply, run);
    }
    freeReplyObject(reply);
    return status;
}

static leat_status write_batch(void *self, leat_context *ctx, leat_batch *batch)
{
    struct outlet *outlet = self;
    struct run run = {.from = batch->from};
    size_t done = 0;
    leat_status status = connect_again(outlet, ctx);
    while (status == LEAT_OK) {
        size_t left = batch->count - done;
        run.records = left == 0 ? NULL : &batch->records[done];
        run.count = left < RECORDS ? left : RECORDS;
        run.to = batch->to;
        if (run.count < left) { /* the host alone knows the hash of a record */
            run.to.offset = run.records[run.count - 1].offset + 1;
            run.to.hash = 0;
        }
        status = write_run(outlet, ctx, &run);
        if (status == LEAT_ERR_RECORD) {
            batch->bad = batch->written = done + run.bad;
        } else if (status == LEAT_MOVED && done > 0) {
            status = leat_fail(ctx, LEAT_ERR_RETRY, "another writer has moved the position");
        }
        done += run.count;
        batch->written = status == LEAT_OK ? done : batch->written;
        if (done == batch->count) {
            break;
        }
        run.from = batch->from.offset == LEAT_NOT_KEPT ? batch->from : run.to;
    }
    return end(outlet, status);
}

static const leat_param params[] = {
    {"connection", LEAT_PARAM_STRING, NULL,
     "where: redis://user@host:6379/0, rediss:// for TLS, redis:///path for a Unix socket"},
    {"password", LEAT_PARAM_SECRET, "", "of the user, like {\"file\": \"secrets/shop\"}"},
    {"write", LEAT_PARAM_STRING, NULL,
     "Lua for each record, with key, value (nil = null), timestamp, offset: a text or a list of "
     "lines"},
    {0}};

static const leat_outlet descriptor = {
    LEAT_OUTLET_SIZES,
    .flags = LEAT_OUTLET_POSITIONS,
    .name = "redis",
    .version = "1.0",
    .summary = "Writes records into Redis, each exactly once",
    .params = params,
    .open = open_outlet,
    .position = read_position,
    .write = write_batch,
    .close = close_outlet,
};

const leat_outlet *leat_outlet_entry(void)
{
    return &descriptor;
}
