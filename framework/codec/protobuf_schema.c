/* SPDX-License-Identifier: Apache-2.0 */
/* Gathers a Protobuf file and its imports, and links the types that the file needs. */
#include "base/try.h"
#include "codec/protobuf.h"

#include "record/utf8.h"

enum { IMPORT_LIMIT = 5 * SCHEMA_REFERENCE_LIMIT }; /* Missing and built-in ones count too. */

/* The index is the type's code in a descriptor. */
static const struct type scalars[] = {
    [1] = {TYPE_DOUBLE, .name = "double"},
    [2] = {TYPE_FLOAT, .name = "float"},
    [3] = {TYPE_INTEGER, .name = "int64", 64},
    [4] = {TYPE_INTEGER, .name = "uint64", 64, true},
    [5] = {TYPE_INTEGER, .name = "int32", 32},
    [6] = {TYPE_INTEGER, .name = "fixed64", 64, true, ENCODING_FIXED},
    [7] = {TYPE_INTEGER, .name = "fixed32", 32, true, ENCODING_FIXED},
    [8] = {TYPE_BOOLEAN, .name = "bool"},
    [9] = {TYPE_STRING, .name = "string"},
    [12] = {TYPE_BYTES, .name = "bytes"},
    [13] = {TYPE_INTEGER, .name = "uint32", 32, true},
    [15] = {TYPE_INTEGER, .name = "sfixed32", 32, false, ENCODING_FIXED},
    [16] = {TYPE_INTEGER, .name = "sfixed64", 64, false, ENCODING_FIXED},
    [17] = {TYPE_INTEGER, .name = "sint32", 32, false, ENCODING_ZIGZAG},
    [18] = {TYPE_INTEGER, .name = "sint64", 64, false, ENCODING_ZIGZAG}};

/* The messages with a JSON form of their own, and the types of their fields by number. */
static const struct {
    const char *name;
    enum type_logical logical;
    const char *fields[7];
    enum type_input input;
} specials[] = {{"google.protobuf.Timestamp", LOGICAL_TIMESTAMP, {"int64", "int32"}},
                {"confluent.type.Decimal", LOGICAL_DECIMAL, {"bytes", "uint32", "int32"}},
                {"google.protobuf.DoubleValue", LOGICAL_WRAPPER, {"double"}},
                {"google.protobuf.FloatValue", LOGICAL_WRAPPER, {"float"}},
                {"google.protobuf.Int64Value", LOGICAL_WRAPPER, {"int64"}},
                {"google.protobuf.UInt64Value", LOGICAL_WRAPPER, {"uint64"}},
                {"google.protobuf.Int32Value", LOGICAL_WRAPPER, {"int32"}},
                {"google.protobuf.UInt32Value", LOGICAL_WRAPPER, {"uint32"}},
                {"google.protobuf.BoolValue", LOGICAL_WRAPPER, {"bool"}},
                {"google.protobuf.StringValue", LOGICAL_WRAPPER, {"string"}},
                {"google.protobuf.BytesValue", LOGICAL_WRAPPER, {"bytes"}},
                {"google.protobuf.Struct", LOGICAL_WRAPPER, {"<map>"}},
                {"google.protobuf.ListValue", LOGICAL_WRAPPER, {"<list>"}},
                {"google.protobuf.Duration", LOGICAL_NONE, {"int64", "int32"}, INPUT_DURATION},
                {"google.protobuf.FieldMask", LOGICAL_NONE, {"<list>"}, INPUT_FIELD_MASK},
                {"google.protobuf.Any", LOGICAL_NONE, {"string", "bytes"}, INPUT_ANY},
                {"google.protobuf.Value",
                 LOGICAL_VALUE,
                 {"google.protobuf.NullValue", "double", "string", "bool", "google.protobuf.Struct",
                  "google.protobuf.ListValue"}}};

const struct type *protobuf_scalar(uint64_t code)
{
    return code < sizeof scalars / sizeof *scalars && scalars[code].name != NULL ? &scalars[code]
                                                                                 : NULL;
}

const struct type *protobuf_scalar_named(leat_bytes name)
{
    for (size_t i = 0; i < sizeof scalars / sizeof *scalars; i++) {
        if (scalars[i].name != NULL && leat_bytes_are(name, scalars[i].name)) {
            return &scalars[i];
        }
    }
    return NULL;
}

/* ---- Declarations ---- */

static size_t import_count(const struct protobuf_compiler *compiler)
{
    return compiler->imports.size / sizeof(char *);
}

static const char *import_at(const struct protobuf_compiler *compiler, size_t index)
{
    return ((const char *const *)(const void *)compiler->imports.data)[index];
}

enum status protobuf_import(struct protobuf_compiler *compiler, leat_bytes name, bool is_public)
{
    if (is_public && compiler->public_count++ == 0) {
        compiler->public_import = schema_copy(compiler->schema, name);
    }
    for (size_t i = 0; i < import_count(compiler); i++) {
        if (leat_bytes_are(name, import_at(compiler, i))) {
            return STATUS_OK;
        }
    }
    if (name.size > SCHEMA_NAME_LIMIT || !leat_utf8_is_text(name.data, name.size)) {
        return schema_error(compiler->error, "expected the path of an import, found \"%s\"",
                            leat_utf8_excerpt(name.data, name.size).text);
    }
    if (import_count(compiler) == IMPORT_LIMIT) {
        return schema_error(compiler->error, "the schema has more than the limit of 200 imports");
    }
    const char *copy = schema_copy(compiler->schema, name);
    buffer_append(&compiler->imports, &copy, sizeof copy);
    return STATUS_OK;
}

struct type *protobuf_declare(struct protobuf_compiler *compiler, struct type *parent,
                              enum type_kind kind, leat_bytes name)
{
    if (name.size == 0 || strlen(parent->name) + name.size > SCHEMA_NAME_LIMIT) {
        (void)schema_error(compiler->error, "expected a full name of 1 to 1,000 bytes");
        return NULL;
    }
    struct type *type = type_create(compiler->schema, kind);
    type->name = schema_join(compiler->schema, text_of(parent->name), name);
    type->parent = parent;
    if (schema_find(compiler->schema, text_of(type->name)) == NULL) {
        schema_define(compiler->schema, type);
    } else if (!compiler->built_in) {
        (void)schema_error(compiler->error, "%.100s is defined twice", type->name);
        return NULL;
    }
    if (kind == TYPE_RECORD) {
        *(parent->last_child == NULL ? &parent->first_child : &parent->last_child->sibling) = type;
        parent->last_child = type;
    }
    return type;
}

/* ---- Linking ---- */

struct linker {
    struct protobuf_compiler *compiler;
    const char *missing;   /* The first import that was not found. */
    struct buffer pending; /* The messages that are needed, as struct type *. */
    struct buffer name;
    struct type *file;   /* Message indexes count its messages. */
    const char *wrapped; /* The import that takes the place of `file`, or NULL. */
};

static void need(struct linker *linker, struct type *type)
{
    if (type->kind == TYPE_RECORD && !type->linked) {
        type->linked = true;
        buffer_append(&linker->pending, &type, sizeof type);
    }
}

/* A name is looked for in the message, and then in each scope around it. */
static struct type *resolve(struct linker *linker, const struct type *message, const char *name)
{
    const struct schema *schema = linker->compiler->schema;
    if (*name == '.') {
        return schema_find(schema, text_of(name + 1));
    }
    for (const char *end = strchr(message->name, 0); end != NULL;) {
        size_t size = (size_t)(end - message->name);
        linker->name.size = 0;
        buffer_append(&linker->name, message->name, size);
        buffer_append_text(&linker->name, ".");
        buffer_append_text(&linker->name, name);
        struct type *type = schema_find(schema, (leat_bytes){linker->name.data, linker->name.size});
        if (type != NULL) {
            return type;
        }
        end = memrchr(message->name, '.', size);
    }
    return schema_find(schema, text_of(name));
}

static enum status refuse_field(const struct linker *linker, const struct type *message,
                                const struct type_field *field)
{
    struct error *error = linker->compiler->error;
    (void)error_prefix(error, "field %.60s of %.100s", (const char *)field->name.data,
                       message->name);
    return field->line == 0 ? error->status : error_prefix(error, "line %d", field->line);
}

static enum status resolve_fields(struct linker *linker, struct type *message)
{
    struct error *error = linker->compiler->error;
    for (size_t i = 0; i < message->count; i++) {
        struct type_field *field = &message->fields[i];
        if (field->number < 1 || field->number > PROTOBUF_NUMBER_LIMIT) {
            (void)schema_error(error, "expected a number from 1 to %d", PROTOBUF_NUMBER_LIMIT);
            return refuse_field(linker, message, field);
        }
        if (field->type_name != NULL) {
            field->type = resolve(linker, message, field->type_name);
        }
        if (field->type == NULL) {
            bool missing = linker->missing != NULL;
            (void)schema_error(error, "the type %.100s is not defined%s%.100s%s", field->type_name,
                               missing ? ", and the import \"" : "", missing ? linker->missing : "",
                               missing ? "\" is missing" : "");
            return refuse_field(linker, message, field);
        }
        if (field->type->kind == TYPE_RECORD) {
            need(linker, (struct type *)(uintptr_t)field->type);
            field->presence = true;
        }
    }
    return STATUS_OK;
}

static bool is_entry(const struct type *entry)
{
    if (entry->count != 2 || entry->by_number[1]->number != 2 || entry->fields[0].repeated ||
        entry->fields[1].repeated) {
        return false;
    }
    enum type_kind key = entry->by_number[0]->type->kind;
    return key == TYPE_BOOLEAN || key == TYPE_INTEGER || key == TYPE_STRING;
}

static enum status make_lists(struct linker *linker, struct type *message)
{
    for (size_t i = 0; i < message->count; i++) {
        struct type_field *field = &message->fields[i];
        const struct type *item = field->type;
        if (!field->repeated) {
            continue;
        }
        struct type *list = type_create(linker->compiler->schema, TYPE_ARRAY);
        list->name = "<list>";
        list->item = item;
        if (item->map_entry && !is_entry(item)) {
            (void)schema_error(linker->compiler->error,
                               "expected a map whose key is an integer, a bool or a string");
            return refuse_field(linker, message, field);
        }
        if (item->map_entry) {
            *list = (struct type){TYPE_MAP, .name = "<map>", .item = item};
        }
        field->type = list;
        field->presence = false;
        field->packed = field->packed && wire_type_of(item) != WIRE_COUNTED;
    }
    return STATUS_OK;
}

/* A user's file may give one of these names to a message with other fields. */
static void mark_special(struct type *message)
{
    for (size_t i = 0; i < sizeof specials / sizeof *specials; i++) {
        const char *const *types = specials[i].fields;
        size_t same = 0;
        if (strcmp(message->name, specials[i].name) != 0) {
            continue;
        }
        while (same < message->count && types[same] != NULL &&
               message->fields[same].number == (int32_t)same + 1 &&
               strcmp(message->fields[same].type->name, types[same]) == 0) {
            same++;
        }
        if (same == message->count && types[same] == NULL) {
            message->logical = specials[i].logical;
            message->input = specials[i].input;
            message->scale = 9;
        }
    }
}

static void index_tags(struct schema *schema, struct type *message)
{
    uint8_t by_tag[PROTOBUF_SHORT_TAGS] = {0};
    for (size_t i = 0; i < message->count && i < UINT8_MAX; i++) {
        const struct type_field *field = &message->fields[i];
        for (int type = 0; type < 8 && field->number < PROTOBUF_SHORT_TAGS / 8; type++) {
            if (wire_type_fits(field, (enum wire_type)type)) {
                by_tag[field->number * 8 + type] = (uint8_t)(i + 1);
            }
        }
    }
    message->by_tag = arena_copy(&schema->arena, by_tag, sizeof by_tag);
}

/* By default, Protobuf's JSON drops each underscore and raises the next letter. */
static void name_for_json(struct schema *schema, struct type_field *field)
{
    if (field->json_name.data != NULL) {
        return;
    }
    const char *name = field->name.data;
    char *camel = arena_take(&schema->arena, field->name.size + 1);
    size_t size = 0;
    for (size_t i = 0; i < field->name.size; i++) {
        bool raised = i > 0 && name[i - 1] == '_' && name[i] >= 'a' && name[i] <= 'z';
        camel[size] = (char)(raised ? name[i] - 'a' + 'A' : name[i]);
        size += name[i] != '_';
    }
    field->json_name = (leat_bytes){camel, size};
}

static void make_ready(struct schema *schema, struct type *message)
{
    mark_special(message);
    index_tags(schema, message);
    for (size_t i = 0; i < message->count; i++) {
        name_for_json(schema, &message->fields[i]);
    }
    type_index_json_names(schema, message);
    message->schema = schema;
}

/* Links the pending messages and all that they need. If that fails, none is ready. */
static enum status link_pending(struct linker *linker)
{
    const struct type *file = linker->file;
    enum status status = STATUS_OK;
    for (size_t i = 0; status == STATUS_OK && i < linker->pending.size / sizeof file; i++) {
        struct type *message = ((struct type **)(void *)linker->pending.data)[i];
        const struct type *top = message;
        while (top->parent != NULL) {
            top = top->parent;
        }
        for (struct type *child = message->first_child; top == file && child != NULL;
             child = child->sibling) {
            need(linker, child);
        }
        status = resolve_fields(linker, message);
    }
    for (size_t i = 0; status == STATUS_OK && i < linker->pending.size / sizeof file; i++) {
        status = make_lists(linker, ((struct type **)(void *)linker->pending.data)[i]);
    }
    for (size_t i = 0; status == STATUS_OK && i < linker->pending.size / sizeof file; i++) {
        make_ready(linker->compiler->schema, ((struct type **)(void *)linker->pending.data)[i]);
    }
    linker->pending.size = 0;
    return status;
}

/* An Any may hold each message of the imports. The file does not depend on them, so it is no
   error if they cannot be linked. */
static void link_for_any(struct linker *linker)
{
    const struct schema *schema = linker->compiler->schema;
    const struct type *any = schema_find(schema, text_of("google.protobuf.Any"));
    if (any == NULL || !any->linked) {
        return;
    }
    for (size_t i = 0; i < schema->name_capacity; i++) {
        if (schema->names[i] != NULL) {
            need(linker, schema->names[i]);
        }
    }
    (void)link_pending(linker);
}

/* ---- Files ---- */

static enum status read_file(struct protobuf_compiler *compiler, leat_bytes text,
                             struct type **file)
{
    *file = type_create(compiler->schema, TYPE_RECORD);
    (*file)->name = "";
    compiler->public_count = 0;
    /* A file in text is never base64, for it has semicolons or braces. */
    struct walk walk = {.muted = 1};
    leat_json_field string = {.kind = LEAT_JSON_STRING, .text = text};
    leat_bytes data;
    enum status status = parse_base64(&walk, &string, &data)
                             ? protobuf_read_descriptor(compiler, data, *file)
                             : protobuf_read_text(compiler, text, *file);
    walk_finish(&walk);
    return status;
}

/* Takes the file that was just read. One without messages stands for its only public import, as in
   Confluent's serializers. */
static void set_root(struct linker *linker, struct type *file)
{
    const struct protobuf_compiler *compiler = linker->compiler;
    compiler->schema->root = linker->file = file;
    bool wraps = file->first_child == NULL && compiler->public_count == 1;
    linker->wrapped = wraps ? compiler->public_import : NULL;
}

static bool is_in(const char *name, const struct protobuf_package *package)
{
    return strncmp(name, package->folder, strlen(package->folder)) == 0;
}

static enum status find_import(const struct schema_source *source, const char *name,
                               leat_bytes *text, struct error *error)
{
    for (size_t i = 0; i < source->reference_count; i++) {
        if (strcmp(source->references[i].name, name) == 0) {
            *text = source->references[i].text;
            return STATUS_OK;
        }
    }
    return source->import == NULL ? STATUS_NOT_FOUND
                                  : source->import(source->opaque, name, text, error);
}

static enum status read_imports(struct linker *linker, const struct schema_source *source)
{
    struct protobuf_compiler *compiler = linker->compiler;
    size_t count = 0;
    size_t size = source->text.size;
    for (size_t i = 0; i < import_count(compiler); i++) {
        const char *name = import_at(compiler, i);
        leat_bytes text = {0};
        enum status status = find_import(source, name, &text, compiler->error);
        if (status == STATUS_NOT_FOUND) {
            const struct protobuf_package *package = protobuf_packages;
            while (package->folder != NULL && !is_in(name, package)) {
                package++;
            }
            if (package->folder == NULL && linker->missing == NULL) {
                linker->missing = name;
            }
            continue;
        }
        size += text.size;
        if (++count > SCHEMA_REFERENCE_LIMIT) {
            return schema_error(compiler->error,
                                "the schema has more than the limit of 200 imports");
        }
        if (size > SCHEMA_SIZE_LIMIT) {
            return schema_error(compiler->error,
                                "the schema and its imports are larger than the limit of 4 MiB");
        }
        struct type *file = NULL;
        if (status != STATUS_OK || read_file(compiler, text, &file) != STATUS_OK) {
            return error_prefix(compiler->error, "import %.100s", name);
        }
        if (linker->wrapped != NULL && strcmp(linker->wrapped, name) == 0) {
            set_root(linker, file);
        }
    }
    return STATUS_OK;
}

static enum status read_packages(struct protobuf_compiler *compiler)
{
    compiler->built_in = true;
    enum status status = STATUS_OK;
    for (const struct protobuf_package *package = protobuf_packages;
         status == STATUS_OK && package->folder != NULL; package++) {
        size_t i = 0;
        while (i < import_count(compiler) && !is_in(import_at(compiler, i), package)) {
            i++;
        }
        struct type *file = NULL;
        if (i < import_count(compiler)) {
            status = read_file(compiler, text_of(package->text), &file);
        }
    }
    return status;
}

static enum status compile(struct linker *linker, const struct schema_source *source)
{
    struct type *file = NULL;
    TRY(read_file(linker->compiler, source->text, &file));
    set_root(linker, file);
    TRY(read_imports(linker, source));
    TRY(read_packages(linker->compiler));
    need(linker, linker->file);
    enum status status = link_pending(linker);
    if (status == STATUS_OK) {
        link_for_any(linker);
    }
    return status;
}

enum status protobuf_compile(struct schema *schema, const struct schema_source *source,
                             struct error *error)
{
    struct protobuf_compiler compiler = {.schema = schema, .error = error};
    struct linker linker = {.compiler = &compiler};
    enum status status = compile(&linker, source);
    buffer_finish(&compiler.imports);
    buffer_finish(&linker.pending);
    buffer_finish(&linker.name);
    return status;
}
