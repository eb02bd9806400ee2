/* SPDX-License-Identifier: Apache-2.0 */
/* The functions for headers, hashes, encodings, masks and distances, and the rest of SQLite's. */
#include "cache.h"
#include "groups.h"
#include "maps.h"
#include "record/base64.h"
#include "record/partitioner.h"
#include "record/sql_lexer.h"
#include "record/utf8.h"
#include "results.h"
#include "texts.h"

#include <inttypes.h>
#include <math.h>
#include <openssl/evp.h>
#include <string.h>
#include <utf8proc.h>

static bool return_text_or_bytes(struct sql_call *call, leat_bytes bytes)
{
    bool is_text = leat_utf8_is_text(bytes.data, bytes.size);
    return sql_return(call, (struct sql_value){is_text ? KIND_TEXT : KIND_BYTES, .text = bytes});
}

static bool call_header(struct sql_call *call)
{
    const leat_record *record = call->context->row->record;
    leat_bytes name = call->arguments[0].text;
    for (uint32_t i = record == NULL ? 0 : record->header_count; i-- > 0;) {
        if (strlen(record->headers[i].name) == name.size &&
            memcmp(record->headers[i].name, name.data, name.size) == 0) {
            return record->headers[i].value.data == NULL ||
                   return_text_or_bytes(call, record->headers[i].value);
        }
    }
    return true;
}

/* ---- Hashes and encodings ---- */

static bool call_hash(struct sql_call *call)
{
    struct sql_value *x = call->arguments;
    return sql_make_text(call->context, x) &&
           sql_return(call, sql_integer(leat_murmur2(x->text.data, x->text.size) & 0x7fffffff));
}

static bool init_digest(struct sql_call *call, leat_bytes name, unsigned variant, void *object)
{
    EVP_MD **digest = object;
    (void)variant;
    *digest = EVP_MD_fetch(NULL, name.data, NULL);
    return *digest != NULL ||
           sql_call_fail(call, "this machine's libcrypto lacks that hash; check its providers");
}

static void finish_digest(void *object)
{
    EVP_MD_free(*(EVP_MD **)object);
}

static EVP_MD **digest_of(struct sql_call *call)
{
    static const struct sql_cache_type type = {sizeof(EVP_MD *), init_digest, finish_digest};
    return sql_cache_get(call, &type, (leat_bytes){call->site->name, strlen(call->site->name)}, 0);
}

static bool check_digest(struct sql_call *call)
{
    return digest_of(call) != NULL;
}

static bool call_digest(struct sql_call *call)
{
    EVP_MD **digest = digest_of(call);
    leat_bytes text = call->arguments[0].text;
    unsigned char hash[EVP_MAX_MD_SIZE];
    unsigned size = 0;
    if (digest == NULL || EVP_Digest(text.data, text.size, hash, &size, *digest, NULL) != 1) {
        return digest != NULL && sql_fail_for_memory(call->context);
    }
    char digits[2 * EVP_MAX_MD_SIZE];
    for (unsigned i = 0; i < 2 * size; i++) {
        digits[i] = "0123456789abcdef"[i % 2 == 0 ? hash[i / 2] >> 4 : hash[i / 2] & 15];
    }
    return sql_copy(call->context, KIND_TEXT, (leat_bytes){digits, 2 * size}, call->result);
}

static bool call_to_base64(struct sql_call *call)
{
    size_t size = leat_base64_size(call->arguments[0].text.size);
    char *text = sql_allocate(call->context, size + 1);
    if (text == NULL) {
        return false;
    }
    leat_base64_encode(call->arguments[0].text, text);
    return sql_return(call, sql_text(text, size));
}

static bool call_from_base64(struct sql_call *call)
{
    char *memory = sql_allocate(call->context, call->arguments[0].text.size + 1);
    if (memory == NULL) {
        return false;
    }
    leat_bytes bytes =
        leat_base64_decode(call->arguments[0].text, LEAT_BASE64_PADDED, (uint8_t *)memory);
    return bytes.data == NULL ? sql_call_mismatch(call, call->given, "is not base64 with padding")
                              : return_text_or_bytes(call, bytes);
}

static bool call_hex(struct sql_call *call)
{
    if (call->given[0].kind != KIND_INTEGER) {
        return sql_return_from_sqlite(call);
    }
    char digits[sizeof "FFFFFFFFFFFFFFFF"];
    int size = snprintf(digits, sizeof digits, "%" PRIX64, (uint64_t)call->given[0].integer);
    return sql_copy(call->context, KIND_TEXT, (leat_bytes){digits, (size_t)size}, call->result);
}

/* ---- Masks ---- */

/* The name says which characters are hidden: all, the first or last n, or all but those. */
static bool call_mask(struct sql_call *call)
{
    leat_bytes text = call->arguments[0].text;
    int64_t count = 0, n = call->count > 1 ? call->arguments[1].integer : 0;
    if (n < 0) {
        return sql_call_mismatch(call, &call->given[1], "is not a count of characters");
    }
    for (size_t at = 0; at < text.size; at += sql_character_size(text, at)) {
        count++;
    }
    bool hides_counted = call->count > 1 && strstr(call->site->name, "keep") == NULL;
    int64_t first = strstr(call->site->name, "right") != NULL ? count - n : 0;
    sql_build_begin(call);
    for (size_t at = 0, size = 0; at < text.size; at += size, first--) {
        const uint8_t *character = (const uint8_t *)text.data + at;
        utf8proc_int32_t code = 0;
        size = sql_character_size(text, at);
        (void)utf8proc_iterate(character, (utf8proc_ssize_t)size, &code);
        utf8proc_category_t category = utf8proc_category(code);
        if ((first <= 0 && -first < n) != hides_counted) {
            sql_build(call, character, size);
        } else {
            sql_build(call,
                      category == UTF8PROC_CATEGORY_LU   ? "X"
                      : category == UTF8PROC_CATEGORY_LL ? "x"
                      : category == UTF8PROC_CATEGORY_ND ? "n"
                                                         : "-",
                      1);
        }
    }
    return sql_return_built(call, KIND_TEXT);
}

/* ---- printf ---- */

/* Returns NULL, or why a conversion of printf misreads a value. */
static const char *find_misreading(struct sql_call *call, char letter, struct sql_value value)
{
    if (strchr("szqQwc", letter) != NULL) {
        return value.kind == KIND_BOOLEAN ? BOOLEAN_PROBLEM : NULL;
    }
    if (sql_is(&value, KINDS_TEXT | KINDS_JSON)) {
        value.kind = KIND_TEXT;
        (void)sql_parse_text(call->context, &value, KINDS_NUMBER);
    }
    if (!sql_is(&value, KINDS_NUMBER | KINDS_BOOLEAN)) {
        return "is not a number; use %s, or test for it with CASE";
    }
    if (strchr("feEgG", letter) != NULL || value.kind != KIND_REAL) {
        return NULL;
    }
    return fabs(value.real) >= 0x1p63 ? "does not fit 64 bits; use %s"
           : fmod(value.real, 1) != 0 ? "would lose its fraction; use %f, or round it"
                                      : NULL;
}

#define COUNT_PROBLEM "does not have one conversion for each value; write them like %s, %d or %.2f"

/* Fails the record unless each value has a conversion that takes it. */
static bool check_conversions(struct sql_call *call, const char *format)
{
    int next = 1;
    for (const char *at = format; (at = strchr(at, '%')) != NULL && at[1] != 0; at++) {
        for (at++; *at != 0 && strchr("-+ #!,.*l0123456789", *at) != NULL; at++) {
            next += *at == '*';
        }
        if (*at == '%') {
            continue;
        }
        if (*at == 0 || strchr("diuxXoprfeEgGszqQwc", *at) == NULL || next >= call->count) {
            return sql_call_mismatch(call, call->given, COUNT_PROBLEM);
        }
        struct sql_value *value = &call->arguments[next++];
        const char *problem = find_misreading(call, *at, *value);
        if (problem != NULL) {
            return sql_call_mismatch(call, value, problem);
        }
    }
    return next == call->count || sql_call_mismatch(call, call->given, COUNT_PROBLEM);
}

/* Adds a value if its conversion is a plain %s of a text, or a %d or %f of such a number. `flags`
 * stand between the percent sign and the letter. */
static bool add_usual(struct sql_call *call, leat_bytes flags, char letter,
                      const struct sql_value *value)
{
    enum { FLAGS_LIMIT = 4 };
    char form[FLAGS_LIMIT + sizeof "%lld"] = "%", text[64];
    if (letter == 's' && flags.size == 0 && value->kind == KIND_TEXT) {
        sql_build(call, value->text.data, strnlen(value->text.data, value->text.size));
        return true;
    }
    if (flags.size > FLAGS_LIMIT) {
        return false;
    }
    char *end = mempcpy(form + 1, flags.data, flags.size);
    if (letter == 'd' && value->kind == KIND_INTEGER) {
        memcpy(end, "lld", sizeof "lld");
        (void)sqlite3_snprintf(sizeof text, text, form, (sqlite3_int64)value->integer);
    } else if (letter == 'f' && sql_is(value, KINDS_NUMBER)) {
        *end = 'f';
        (void)sqlite3_snprintf(sizeof text, text, form, sql_double(value));
    } else {
        return false;
    }
    size_t size = strlen(text);
    sql_build(call, text, size);
    return size < sizeof text - 1;
}

/* Builds the text if each conversion is a usual one, which spares a statement of SQLite. */
static bool build_usual(struct sql_call *call, const char *format)
{
    int next = 1;
    sql_build_begin(call);
    for (const char *at; (at = strchr(format, '%')) != NULL;) {
        leat_bytes flags = {at + 1, strspn(at + 1, "-+.0123456789")};
        sql_build(call, format, (size_t)(at - format));
        format = at + flags.size + 2;
        if (next == call->count || !add_usual(call, flags, format[-1], &call->arguments[next++])) {
            return false;
        }
    }
    sql_build(call, format, strlen(format));
    return next == call->count && call->context->builder.size > 0;
}

static bool call_printf(struct sql_call *call)
{
    struct sql_value format;
    if (call->count == 0 || call->arguments[0].kind == KIND_NULL) {
        return true;
    }
    if (!sql_copy(call->context, KIND_TEXT, call->arguments[0].text, &format)) {
        return false;
    }
    if (build_usual(call, format.text.data)) {
        return sql_return_built(call, KIND_TEXT);
    }
    return check_conversions(call, format.text.data) && sql_return_from_sqlite(call);
}

/* ---- Distances ---- */

/* This is the haversine formula, with ksqlDB's radii of the earth. */
static bool call_geo_distance(struct sql_call *call)
{
    leat_bytes unit = call->count > 4 ? call->arguments[4].text : (leat_bytes){"km", 2};
    bool in_miles = leat_sql_is_one_of(unit.data, unit.size, "mi mile miles");
    if (!in_miles &&
        !leat_sql_is_one_of(unit.data, unit.size, "km kilometer kilometers kilometre kilometres")) {
        return sql_call_mismatch(call, &call->given[4], "is not a unit; write 'km' or 'miles'");
    }
    double angles[4];
    for (int i = 0; i < 4; i++) {
        double degrees = sql_double(&call->arguments[i]);
        if (fabs(degrees) > (i % 2 == 0 ? 90 : 180)) {
            return sql_call_mismatch(call, &call->given[i],
                                     i % 2 == 0 ? "is not a latitude from -90 to 90"
                                                : "is not a longitude from -180 to 180");
        }
        angles[i] = degrees * (M_PI / 180);
    }
    double north = sin((angles[2] - angles[0]) / 2), east = sin((angles[3] - angles[1]) / 2);
    double haversine = north * north + east * east * cos(angles[0]) * cos(angles[2]);
    return sql_return(call,
                      sql_real(2 * asin(sqrt(fmin(haversine, 1))) * (in_miles ? 3959 : 6371)));
}

const struct sql_function sql_other_functions[] = {
    {"header", "s", KINDS_TEXT | KINDS_BYTES, FUNCTION_READS_RECORD, call_header, "header(name)",
     "Gives the record's last header of that name, or NULL.", "header('absent')", "null"},
    {"headers", "", KINDS_JSON, FUNCTION_READS_RECORD, sql_call_headers, "headers()",
     "Gives all headers as an object. One that is not text fails the record.",
     "headers() ->> 'absent'", "null"},
    {"hash", "x", KINDS_INTEGER, 0, call_hash, "hash(x)",
     "Gives murmur2 without its sign, by which Kafka finds the partition of a key.",
     "hash('21') % 4", "0"},
    {"md5 sha1 sha256 sha512", "s", KINDS_TEXT, 0, call_digest, "md5(text)",
     "Each gives its hash in hexadecimal digits.", "left(sha256('abc'), 8)", "\"ba7816bf\"",
     check_digest},
    {"to_base64", "s", KINDS_TEXT, 0, call_to_base64, "to_base64(bytes)", "Encodes in base64.",
     "to_base64('hi')", "\"aGk=\""},
    {"from_base64", "t", KINDS_TEXT | KINDS_BYTES, 0, call_from_base64, "from_base64(text)",
     "Decodes base64. The result is a text if it is UTF-8.", "from_base64('aGk=')", "\"hi\""},
    {"hex", "s", KINDS_TEXT, FUNCTION_TAKES_NULL | FUNCTION_NO_BOOLEAN, call_hex, "hex(x)",
     "Writes an integer, or the bytes of a text, in hexadecimal digits.", "hex('hi')", "\"6869\""},
    {"mask", "t", KINDS_TEXT, 0, call_mask, "mask(text)",
     "Writes X or x for each letter, n for each digit, and - for all else.", "mask('Ab 12')",
     "\"Xx-nn\""},
    {"mask_left mask_right mask_keep_left mask_keep_right", "ti", KINDS_TEXT, 0, call_mask,
     "mask_left(text, n)", "These mask the first or last n characters, or all but those.",
     "mask_keep_right('4111-1234', 4)", "\"nnnn-1234\""},
    {"printf format", "?t*x", KINDS_TEXT, FUNCTION_TAKES_NULL, call_printf,
     "printf(format, x, ...)", "Formats values as C does.", "printf('%.2f %s', 4.5, 'EUR')",
     "\"4.50 EUR\""},
    {"geo_distance", "nnnn?t", KINDS_REAL, 0, call_geo_distance,
     "geo_distance(lat1, lon1, lat2, lon2[, unit])",
     "Gives the great-circle distance, in `'km'` (the default) or `'miles'`.",
     "round(geo_distance(0, 0, 0, 1))", "111.0"},
    {"typeof", "x", KINDS_TEXT, 0, NULL, "typeof(x)",
     "Gives the type in SQLite: `integer`, `real`, `text`, `blob` or `null`.", "typeof(1.5)",
     "\"real\""},
    {"quote", "x", KINDS_TEXT, 0, NULL, "quote(x)", "Writes a value as an SQL literal.",
     "quote('a')", "\"'a'\""},
    {"zeroblob", "i", KINDS_BYTES, 0, NULL, "zeroblob(n)", "Gives n zero bytes.",
     "hex(zeroblob(2))", "\"0000\""},
    /* The rest concern SQLite itself, or depend on its version or build. */
    {"likely unlikely", "x", 0},
    {"likelihood", "xx", 0},
    {"soundex unistr", "t", KINDS_TEXT, FUNCTION_NO_BOOLEAN},
    {"unistr_quote", "x", KINDS_TEXT},
    {"unhex", "t?t", KINDS_BYTES, FUNCTION_NO_BOOLEAN},
    {"subtype", "x", KINDS_INTEGER},
    {"sqlite_version sqlite_source_id", "", KINDS_TEXT},
    {"sqlite_compileoption_get", "i", KINDS_TEXT},
    {"sqlite_compileoption_used", "t", KINDS_INTEGER},
    {"sqlite_log", "it", KINDS_TEXT},
    {0},
};
