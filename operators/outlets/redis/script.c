/* SPDX-License-Identifier: Apache-2.0 */
#include "script.h"

#include "base/try.h"

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* A record is key, value, timestamp, the parameters, and the offset. */
enum { FIXED_PARTS = 4 };

struct script {
    char *text;
    struct query query;
};

/* ---- The text ---- */

/* This stands in one line before the user's Lua, so that its lines are counted right. Locals are
   faster than globals. In a cluster `redis` notes the key of a command that went to the wrong node,
   even if the user's Lua catches the error. A replica is the wrong node for every write. With a
   position, `redis` lists the commands of the record that have run. */
static const char prologue[] =
    "local redis, cjson, pcall, leat_ran, leat_count, leat_elsewhere = redis, cjson, pcall, {}, 0 "
    "if ARGV[7] == '1' then "
    "local real = redis "
    "local function try(command, key, ...) "
    "local reply "
    "if key == nil and select('#', ...) == 0 then reply = real.pcall(command) "
    "else reply = real.pcall(command, key, ...) end "
    "local text = type(reply) == 'table' and reply.err "
    "if text and (text:find('non local key') or text:find('READONLY')) then "
    "leat_elsewhere = tostring(key) error(reply) end "
    "return reply end "
    "local function call(...) local reply = try(...) "
    "if type(reply) == 'table' and reply.err then error(reply) end return reply end "
    "redis = setmetatable({call = call, pcall = try}, {__index = real}) "
    "elseif ARGV[1] ~= '-2' then "
    "local function listed(run) return function(...) local reply = run(...) "
    "leat_count = leat_count + 1 leat_ran[leat_count] = ... return reply end end "
    "redis = setmetatable({call = listed(redis.call), pcall = listed(redis.pcall)}, "
    "{__index = redis}) end "
    "local function write(key, value, timestamp";

/* Redis undoes nothing. If a record fails after a write, the position's hash notes the script and
   the offset in `failed`. That script then repeats the error instead of running the record. */
static const char loop_begin[] =
    "\nend\n"
    "local place, from = KEYS[1], ARGV[1]\n"
    "local parts, at = cmsgpack.unpack(ARGV[6]), 0\n"
    "local function this() return string.format('%s %.0f', ARGV[8], parts[at + leat_width]) end\n"
    "local function first_write()\n"
    "  local reads = ' GET MGET EXISTS TYPE TTL PTTL TIME STRLEN GETBIT GETRANGE HGET HMGET'\n"
    "    .. ' HGETALL HEXISTS HKEYS HVALS HLEN SISMEMBER SMISMEMBER SMEMBERS SCARD LINDEX LLEN'\n"
    "    .. ' LRANGE ZSCORE ZCARD ZCOUNT ZRANK ZRANGE ZRANGEBYSCORE ZREVRANGE XLEN XRANGE '\n"
    "  for i = 1, leat_count do\n"
    "    local command = tostring(leat_ran[i]):upper()\n"
    "    if not reads:find(' ' .. command .. ' ', 1, true) then return command end\n"
    "  end\n"
    "end\n"
    "if from ~= '-2' then\n"
    "  local found = redis.call('HMGET', place, 'next_offset', 'last_hash', 'failed',\n"
    "                           'failed_text', 'failed_write')\n"
    "  if (found[1] or '-1') ~= from or (found[1] and found[2] ~= ARGV[2]) then return {-1} end\n"
    "  if found[3] and found[3] ~= '' then\n"
    "    if ARGV[5] ~= '0' and found[3] == this() then return {1, found[4], false, found[5]} end\n"
    "    redis.call('HSET', place, 'failed', '')\n"
    "  end\n"
    "end\n"
    "for i = 1, tonumber(ARGV[5]) do\n"
    "  leat_count = 0\n"
    "  local good, why = pcall(write";

static const char loop_end[] =
    "  if not good or leat_elsewhere then\n"
    "    local text, wrote = type(why) == 'table' and why.err or tostring(why), first_write()\n"
    "    if i > 1 and from ~= '-2' then\n"
    "      redis.call('HSET', place, 'next_offset', string.format('%.0f', parts[at] + 1),\n"
    "                 'last_hash', 0)\n"
    "    end\n"
    "    if wrote then\n"
    "      redis.call('HSET', place, 'failed', this(), 'failed_text', text, 'failed_write', "
    "wrote)\n"
    "    end\n"
    "    return {i, text, leat_elsewhere or false, wrote}\n"
    "  end\n"
    "  at = at + leat_width\n"
    "end\n"
    "if from ~= '-2' then redis.call('HSET', place, 'next_offset', ARGV[3], 'last_hash', ARGV[4]) "
    "end\n"
    "return {0}\n";

/* The size of [[text]] or [==[text]==] at `at`; 0 if none begins there. */
static size_t long_bracket_size(const char *at)
{
    size_t level = *at == '[' ? strspn(at + 1, "=") : 0;
    if (*at != '[' || at[1 + level] != '[') {
        return 0;
    }
    for (const char *end = strchr(at, ']'); end != NULL; end = strchr(end + 1, ']')) {
        if (strspn(end + 1, "=") == level && end[1 + level] == ']') {
            return (size_t)(end - at) + level + 2;
        }
    }
    return strlen(at);
}

/* The size of the comment or string at `at`, or else 1. */
static size_t token_size(const char *at)
{
    if (at[0] == '-' && at[1] == '-') {
        size_t size = long_bracket_size(at + 2);
        return size > 0 ? size + 2 : strcspn(at, "\n");
    }
    if (*at == '\'' || *at == '"') {
        size_t size = 1;
        while (at[size] != 0 && at[size] != *at) {
            size += at[size] == '\\' && at[size + 1] != 0 ? 2 : 1;
        }
        return at[size] == 0 ? size : size + 1;
    }
    size_t size = long_bracket_size(at);
    return size > 0 ? size : 1;
}

/* In Lua a colon and a name must be followed by the arguments of a method. So whatever else begins
   in this way is no Lua, and is free to be a parameter. */
static bool is_parameter(const char *at)
{
    if (*at != ':' || !isalpha((unsigned char)at[1])) {
        return false;
    }
    do {
        at++;
    } while (isalnum((unsigned char)*at) || *at == '_');
    while (isspace((unsigned char)*at) || strncmp(at, "--", 2) == 0) {
        at += token_size(at);
    }
    return *at == 0 || (strchr("({'\"", *at) == NULL && long_bracket_size(at) == 0);
}

/* Copies the user's Lua with a variable in place of each parameter. */
static leat_status translate(struct script *script, leat_context *ctx, const char *at, FILE *to)
{
    for (size_t size = 0; *at != 0; at += size) {
        if (!is_parameter(at)) {
            size = token_size(at);
            (void)fwrite(at, 1, size, to);
            continue;
        }
        TRY(query_add(&script->query, ctx, "write", at, &size));
        (void)fprintf(to, " leat_%zu ", script->query.count);
    }
    return LEAT_OK;
}

static bool assemble(struct script *script, const char *body)
{
    size_t size = 0;
    size_t width = FIXED_PARTS + script->query.count;
    FILE *to = open_memstream(&script->text, &size);
    if (to == NULL) {
        return false;
    }
    (void)fprintf(to, "local leat_width = %zu %s", width, prologue);
    for (size_t i = 1; i <= script->query.count; i++) {
        (void)fprintf(to, ", leat_%zu", i);
    }
    (void)fprintf(to, ", offset) %s%s", body, loop_begin);
    for (size_t i = 1; i <= width; i++) {
        (void)fprintf(to, ", parts[at + %zu]", i);
    }
    (void)fprintf(to, ")\n%s", loop_end);
    return fclose(to) == 0;
}

leat_status script_read(leat_context *ctx, struct script **out)
{
    const char *text = leat_param_string(ctx, "write");
    if (text[strspn(text, " \t\r\n")] == 0) {
        return leat_fail(ctx, LEAT_ERR_FATAL, "\"write\" is empty");
    }
    char *body = NULL;
    size_t size = 0;
    *out = calloc(1, sizeof **out);
    FILE *to = *out == NULL ? NULL : open_memstream(&body, &size);
    if (to == NULL) {
        return leat_fail(ctx, LEAT_ERR_RETRY, "out of memory");
    }
    leat_status status = translate(*out, ctx, text, to);
    if (fclose(to) != 0 || (status == LEAT_OK && !assemble(*out, body))) {
        status = leat_fail(ctx, LEAT_ERR_RETRY, "out of memory");
    }
    free(body);
    return status;
}

void script_free(struct script *script)
{
    if (script != NULL) {
        query_finish(&script->query);
        free(script->text);
        free(script);
    }
}

const char *script_text(const struct script *script)
{
    return script->text;
}

/* ---- The records ---- */

/* One array in MessagePack costs the server less than an argument for each part. An item is a kind,
   then a number or a size, highest byte first. */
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

leat_status script_pack(const struct script *script, leat_context *ctx, const leat_record *records,
                        size_t *count, leat_bytes *packed)
{
    size_t each = script->query.count;
    struct query_value *values = leat_scratch(ctx, (*count * each + 1) * sizeof *values);
    size_t size = (1 + *count * (FIXED_PARTS + each)) * HEAD_SIZE;
    for (size_t i = 0; i < *count; i++) {
        leat_status status =
            each == 0 ? LEAT_OK : query_bind(&script->query, ctx, &records[i], &values[i * each]);
        if (status != LEAT_OK && i == 0) {
            return status;
        }
        if (status != LEAT_OK) {
            *count = i;
            break;
        }
        size += records[i].key.size + records[i].value.size;
        for (size_t v = 0; v < each; v++) {
            size += values[i * each + v].bytes.size;
        }
    }
    uint8_t *begin = leat_scratch(ctx, size);
    uint8_t *at = pack(begin, PACK_ARRAY32, *count * (FIXED_PARTS + each));
    for (size_t i = 0; i < *count; i++) {
        const leat_record *record = &records[i];
        at = pack_bytes(at, record->key);
        at = pack_bytes(at, record->value);
        at = pack(at, record->timestamp_ms < 0 ? PACK_NIL : PACK_INT64,
                  (uint64_t)record->timestamp_ms);
        for (size_t v = 0; v < each; v++) {
            at = pack_bytes(at, values[i * each + v].bytes);
        }
        at = pack(at, PACK_INT64, (uint64_t)record->offset);
    }
    *packed = (leat_bytes){begin, (size_t)(at - begin)};
    return LEAT_OK;
}
