/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The state of one walk over a type and a value, in either direction, and the scalars that all
 * formats share. This header is private to codec/.
 *
 * A function that returns false has set the reason. Its callers add their step to the path on the
 * way out. The buffers are kept between walks, so a walk seldom allocates.
 */
#ifndef LEAT_CODEC_WALK_H
#define LEAT_CODEC_WALK_H

#include "codec/type.h"

#include <string.h>

enum { VALUE_SIZE_LIMIT = 16 << 20, VALUE_DEPTH_LIMIT = 100, DECIMAL_DIGIT_LIMIT = 1000 };

/** Whether the value that is encoded was made of cells (format_take_cells). */
enum cells {
    CELLS_NONE,
    CELLS_UNCHANGED,
    CELLS_REWRITTEN /* SQL may have made 1.1 of 1.10, so only an integer is known to be the cell. */
};

struct walk {
    struct buffer out;
    struct buffer stack;   /* It may move when it grows, so its users keep offsets. */
    struct buffer text;    /* The last string that was unescaped. */
    struct buffer binary;  /* The last bytes that were parsed. */
    struct buffer dropped; /* The names, as leat_json_field, that the schema lacks. */
    int depth;
    int64_t budget;   /* Bounds the work of trying the branches of nested unions. */
    int muted;        /* While a branch is tried, a failure needs no text. */
    bool strict;      /* Only what decoding gives is taken, without conversions. */
    bool keeps_kinds; /* A string takes no object or list, and a number takes no boolean. */
    bool utc;         /* This is that of the format's options. */
    bool exceeded;    /* A limit is the reason, so no other branch is tried. */
    enum cells cells;
    char path[200], reason[280];
};

void walk_begin(struct walk *walk, size_t input_size);
void walk_finish(struct walk *walk);
/** Makes a failed record of the path and the reason. */
enum status walk_error(const struct walk *walk, struct error *error);

/* These all return false. */
bool walk_fail(struct walk *walk, const char *format, ...) __attribute__((format(printf, 2, 3)));
bool walk_expected(struct walk *walk, const char *expected, const leat_json_field *found);
bool walk_exceed(struct walk *walk, const char *reason);
bool walk_too_large(struct walk *walk);
bool walk_in_field(struct walk *walk, leat_bytes name);
bool walk_in_item(struct walk *walk, size_t index);

/** Enters an object or a list. The caller decrements `depth` when it leaves. */
static inline bool walk_enter(struct walk *walk)
{
    return ++walk->depth <= VALUE_DEPTH_LIMIT ||
           walk_exceed(walk, "it is nested deeper than the limit of 100 levels");
}

static inline bool walk_fits(struct walk *walk)
{
    return walk->out.size <= VALUE_SIZE_LIMIT || walk_too_large(walk);
}

/** Returns false if this or an earlier step has exceeded a limit. */
bool walk_spend(struct walk *walk, size_t work);
/** Enters a JSON value that must be of this kind. */
bool walk_enter_json(struct walk *walk, const leat_json_field *value, leat_json_kind kind);
/** Enters an object and pushes its members in the order of the record's fields. The caller reads
 *  them with walk_member, and then calls walk_leave_record. */
bool walk_enter_record(struct walk *walk, const struct type *type, const leat_json_field *object,
                       size_t *frame);

static inline leat_json_field walk_member(const struct walk *walk, size_t frame, size_t index)
{
    return ((const leat_json_field *)(const void *)(walk->stack.data + frame))[index];
}

static inline void walk_leave_record(struct walk *walk, size_t frame)
{
    walk->stack.size = frame;
    walk->depth--;
}

/** As buffer_extend, for sizes above 0, with the usual case inline. */
static inline uint8_t *extend(struct buffer *buffer, size_t size)
{
    if (buffer->capacity - buffer->size < size) {
        return buffer_extend(buffer, size);
    }
    buffer->size += size;
    return buffer->data + buffer->size - size;
}

__attribute__((always_inline)) static inline void put_byte(struct walk *walk, int byte)
{
    *extend(&walk->out, 1) = (uint8_t)byte;
}

static inline void put_bytes(struct walk *walk, const void *data, size_t size)
{
    if (size > 0) {
        memcpy(extend(&walk->out, size), data, size);
    }
}

static inline void put_text(struct walk *walk, const char *text)
{
    put_bytes(walk, text, strlen(text));
}

/** Writes the name of a member, after a comma unless it is the first. */
static inline void put_label(struct walk *walk, const struct type_field *field, bool first)
{
    size_t skipped = first ? 1 : 0;
    const char *label = (const char *)field->label.data + skipped;
    size_t size = field->label.size - skipped;
    if (size > LABEL_PADDING) {
        put_bytes(walk, label, size);
        return;
    }
    memcpy(extend(&walk->out, LABEL_PADDING), label, LABEL_PADDING); /* one move, and no call */
    walk->out.size -= LABEL_PADDING - size;
}

static inline void put_symbol(struct walk *walk, const struct type_field *symbol)
{
    put_bytes(walk, (const char *)symbol->label.data + 1, symbol->label.size - 2);
}

/** A member of the map that is being written, by offsets in `out`. The stack holds these. */
struct map_member {
    const uint8_t *text; /* It is set only while the members are sorted. */
    uint32_t start, key_size, size;
    bool replaced;
};

/** Notes the member that was just written from `start` on. Its key, with the quotes, ends at
 *  `key_end`. */
static inline void walk_note_member(struct walk *walk, size_t start, size_t key_end)
{
    *(struct map_member *)(void *)extend(&walk->stack, sizeof(struct map_member)) =
        (struct map_member){NULL, (uint32_t)start, (uint32_t)(key_end - start),
                            (uint32_t)(walk->out.size - start), false};
}

/** Ends the members that were noted since the stack had the size `frame`. Of those with one key,
 *  the last stays. */
bool walk_end_members(struct walk *walk, size_t frame);

/** Writes "{", and "@type" if `named` and the type has a name. Returns whether it is empty. */
bool put_record_start(struct walk *walk, const struct type *type, bool named);

/*
 * Scalars. A print_ function writes JSON, and a parse_ function reads it. Parsed bytes are valid
 * until the next parse_ call.
 */

static inline bool is_true_or_false(const leat_json_field *value)
{
    return value->kind == LEAT_JSON_TRUE || value->kind == LEAT_JSON_FALSE;
}

static inline bool is_object_or_list(const leat_json_field *value)
{
    return value->kind == LEAT_JSON_OBJECT || value->kind == LEAT_JSON_ARRAY;
}

/* numbers.c */

/** A number as digits times a power of ten. The digits have no zero at either end. */
struct digits {
    bool negative;
    bool cut; /* Further digits did not fit. */
    size_t count;
    int64_t exponent;
    char text[DECIMAL_DIGIT_LIMIT + 32];
};

bool parse_digits(struct walk *walk, const leat_json_field *value, struct digits *digits);
/** Writes the digits without an exponent. */
void print_digits(struct walk *walk, const struct digits *digits);
void print_whole(struct walk *walk, __int128 number);
/** An unsigned integer of 64 bits passes with its bits as they are. Times are included. */
void print_integer(struct walk *walk, const struct type *type, int64_t number);
bool parse_integer(struct walk *walk, const struct type *type, const leat_json_field *value,
                   int64_t *number);
/** Floats pass as their bits. */
void print_real(struct walk *walk, enum type_kind kind, uint64_t bits);
bool parse_real(struct walk *walk, enum type_kind kind, const leat_json_field *value,
                uint64_t *bits);
bool parse_boolean(struct walk *walk, const leat_json_field *value, bool *truth);

/* decimals.c */

struct decimal {
    leat_bytes unscaled; /* big-endian, in two's complement */
    int32_t scale, precision;
};

bool print_decimal(struct walk *walk, leat_bytes unscaled, int64_t scale);
/** A record takes the smallest scale that fits. Other types have their own. */
bool parse_decimal(struct walk *walk, const struct type *type, const leat_json_field *value,
                   struct decimal *decimal);

/* times.c */

void print_time(struct walk *walk, const struct type *type, __int128 stored);
bool parse_time(struct walk *walk, const struct type *type, const leat_json_field *value,
                __int128 *stored);

/* connect_types.c */

/** A string of the digits 0 and 1. Parsing also takes base64. */
bool print_bits(struct walk *walk, const struct type *type, leat_bytes data);
bool parse_bits(struct walk *walk, const struct type *type, const leat_json_field *value,
                leat_bytes *data);

/* strings.c */

bool print_string(struct walk *walk, leat_bytes text);
bool parse_string(struct walk *walk, const leat_json_field *value, leat_bytes *text);
/** As parse_string, for a field of the type string. That also takes the JSON text of an object or
 *  a list. */
bool parse_string_field(struct walk *walk, const leat_json_field *value, leat_bytes *text);
bool parse_symbol(struct walk *walk, const struct type *type, const leat_json_field *value,
                  int32_t *number);
bool print_base64(struct walk *walk, leat_bytes data);
bool parse_base64(struct walk *walk, const leat_json_field *value, leat_bytes *data);
/** Bytes and fixed, with their logical types. */
bool print_binary(struct walk *walk, const struct type *type, leat_bytes data);
bool parse_binary(struct walk *walk, const struct type *type, const leat_json_field *value,
                  leat_bytes *data);

/* The formats. Each appends to walk->out. */

bool avro_decode(struct walk *walk, const struct type *type, leat_bytes data, bool named);
bool avro_encode(struct walk *walk, const struct type *type, const leat_json_field *value);
bool protobuf_decode(struct walk *walk, const struct type *type, leat_bytes data, bool named);
bool protobuf_encode(struct walk *walk, const struct type *type, const leat_json_field *value);
bool connect_decode(struct walk *walk, const struct type *type, const leat_json_field *payload,
                    bool named);
bool connect_encode(struct walk *walk, const struct type *type, const leat_json_field *value);

#define DEBEZIUM_PLACEHOLDER "__debezium_unavailable_value"

/** What a change event says beside its row. Each part becomes a header, unless it is empty. */
struct change {
    bool keyless; /* The caller sets this. */
    char operation;
    int64_t deleted_ms;      /* The database's time of a delete, or 0. */
    struct buffer unchanged; /* An object with true for each column that the row lacks. */
    struct buffer before;    /* The old row of an event without a key. */
};

/** Writes the row of a change event, or null for a delete. */
bool debezium_unwrap(struct walk *walk, leat_bytes event, struct change *change);
/** Fails if the type has a field that the row lacks and its header leat.unchanged names. */
bool debezium_check_row(struct walk *walk, const struct type *type, const leat_json_field *row,
                        const leat_json_field *unchanged);

#endif
