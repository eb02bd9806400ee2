/* SPDX-License-Identifier: Apache-2.0 */
#include "value.h"

#include "base/decimal.h"
#include "base/scratch.h"
#include "digits.h"
#include "record/json/json_escape.h"

#include <math.h>

enum { FIRST_CAPACITY = 4096, MOST_DEPTH = 128 /* as in the scanner, which must read it again */ };

struct writer {
    leat_context *ctx;
    char *text;
    size_t size, capacity;
    bool is_state;
};

/* Returns the end of the text, with room for `size` more bytes. */
static char *reserve(struct writer *writer, size_t size)
{
    if (writer->capacity - writer->size < size) {
        writer->capacity = 2 * writer->size + size + FIRST_CAPACITY;
        char *text = leat_scratch(writer->ctx, writer->capacity);
        writer->text = memcpy(text, writer->text, writer->size);
    }
    return writer->text + writer->size;
}

static void put(struct writer *writer, const char *text)
{
    size_t size = strlen(text);
    (void)mempcpy(reserve(writer, size), text, size);
    writer->size += size;
}

static void put_char(struct writer *writer, char letter)
{
    *reserve(writer, 1) = letter;
    writer->size++;
}

/* Takes the reference to a str, or the NULL of a failed call. */
static bool put_made(struct writer *writer, PyObject *made)
{
    const char *text = made == NULL ? NULL : PyUnicode_AsUTF8(made);
    if (text != NULL) {
        put(writer, text);
    }
    Py_XDECREF(made);
    return text != NULL;
}

static bool write_string(struct writer *writer, PyObject *string)
{
    Py_ssize_t size = 0;
    const char *data = PyUnicode_AsUTF8AndSize(string, &size);
    if (data == NULL) { /* It has surrogates, which only escapes can express. */
        PyErr_Clear();
        return put_made(writer, PyObject_CallOneArg(interpreter_support("write_json"), string));
    }
    const leat_bytes text = {data, (size_t)size};
    put_char(writer, '"');
    char *to = reserve(writer, leat_json_escape_room(text));
    writer->size += leat_json_escape(text, to);
    put_char(writer, '"');
    return true;
}

static bool write_integer(struct writer *writer, PyObject *integer)
{
    int overflow = 0;
    long long value = PyLong_AsLongLongAndOverflow(integer, &overflow);
    if (overflow != 0) {
        return put_made(writer, PyLong_Type.tp_repr(integer));
    }
    char *to = reserve(writer, DECIMAL_SIZE);
    writer->size += decimal_write(value, 0, to);
    return true;
}

static bool write_float(struct writer *writer, PyObject *number)
{
    double value = PyFloat_AS_DOUBLE(number);
    const char *read = digits_find(number);
    if (read != NULL && !isfinite(value)) {
        put(writer, read);
        return true;
    }
    if (!isfinite(value)) {
        (void)PyErr_Format(PyExc_ValueError, "JSON cannot hold %s; give None in its place",
                           isnan(value) ? "NaN" : "infinity");
        return false;
    }
    char *text = PyOS_double_to_string(value, 'r', 0, Py_DTSF_ADD_DOT_0, NULL);
    if (text != NULL) {
        put(writer, read == NULL || digits_are_same(read, text) ? text : read);
        PyMem_Free(text);
    }
    return text != NULL;
}

static bool write_value(struct writer *writer, PyObject *value, int depth);

/* Returns the str that stands for a UUID or a time, and otherwise the value itself. */
static PyObject *to_text(PyObject *value)
{
    if (value == Py_None || PyUnicode_Check(value) || PyBytes_Check(value) || PyLong_Check(value) ||
        PyFloat_Check(value) || PyDict_Check(value) || PyList_Check(value) ||
        PyTuple_Check(value)) {
        return Py_NewRef(value);
    }
    PyObject *plain = PyObject_CallOneArg(interpreter_support("to_plain"), value);
    if (plain != NULL && !PyUnicode_Check(plain)) {
        Py_SETREF(plain, Py_NewRef(value));
    }
    return plain;
}

/* A number, a bool or None becomes a string, as in the module json. */
static bool write_name(struct writer *writer, PyObject *name)
{
    if (PyUnicode_Check(name)) {
        return write_string(writer, name);
    }
    PyObject *text = writer->is_state ? Py_NewRef(name) : to_text(name);
    if (text != name) {
        bool written = text != NULL && write_string(writer, text);
        Py_XDECREF(text);
        return written;
    }
    Py_DECREF(text);
    if (writer->is_state || !(name == Py_None || PyNumber_Check(name)) || PySequence_Check(name)) {
        (void)PyErr_Format(PyExc_TypeError, "the keys of a dict in %s must be str, not %s",
                           writer->is_state ? "ctx.state" : "JSON", Py_TYPE(name)->tp_name);
        return false;
    }
    put_char(writer, '"');
    bool written = write_value(writer, name, 0);
    put_char(writer, '"');
    return written;
}

/* `tolist` may run any code, so items are held while they are written, here and in write_list. */
static bool write_dict(struct writer *writer, PyObject *given, int depth)
{
    /* The copy has the order of a subclass such as OrderedDict. */
    PyObject *dict = PyDict_CheckExact(given)
                         ? Py_NewRef(given)
                         : PyObject_CallOneArg((PyObject *)&PyDict_Type, given);
    bool written = dict != NULL;
    PyObject *name = NULL;
    PyObject *value = NULL;
    put_char(writer, '{');
    for (Py_ssize_t at = 0, i = 0; written && PyDict_Next(dict, &at, &name, &value); i++) {
        Py_INCREF(name);
        Py_INCREF(value);
        if (i > 0) {
            put_char(writer, ',');
        }
        written = write_name(writer, name);
        put_char(writer, ':');
        written = written && write_value(writer, value, depth);
        Py_DECREF(name);
        Py_DECREF(value);
    }
    put_char(writer, '}');
    Py_XDECREF(dict);
    return written;
}

static bool write_list(struct writer *writer, PyObject *list, int depth)
{
    bool written = true;
    put_char(writer, '[');
    for (Py_ssize_t i = 0; written && i < PySequence_Fast_GET_SIZE(list); i++) {
        PyObject *item = Py_NewRef(PySequence_Fast_GET_ITEM(list, i));
        if (i > 0) {
            put_char(writer, ',');
        }
        written = write_value(writer, item, depth);
        Py_DECREF(item);
    }
    put_char(writer, ']');
    return written;
}

static bool refuse(PyObject *value)
{
    (void)PyErr_Format(PyExc_TypeError,
                       "JSON cannot hold a %s; convert it to a dict, list, str, number or bool",
                       Py_TYPE(value)->tp_name);
    return false;
}

/* A Decimal, a time, a UUID, an Enum or a dataclass. A state would give it back as another type. */
static bool write_standard(struct writer *writer, PyObject *value, int depth)
{
    PyObject *plain = PyObject_CallOneArg(interpreter_support("to_plain"), value);
    bool written = false;
    if (plain == Py_NotImplemented) {
        (void)refuse(value);
    } else if (plain != NULL && writer->is_state) {
        (void)PyErr_Format(PyExc_TypeError,
                           "ctx.state cannot hold a %s, since it would come back as another type; "
                           "store it as a str or dict, and convert that when you read it",
                           Py_TYPE(value)->tp_name);
    } else if (plain != NULL && PyBytes_Check(plain)) {
        put(writer, PyBytes_AS_STRING(plain));
        written = true;
    } else if (plain != NULL) {
        written = write_value(writer, plain, depth);
    }
    Py_XDECREF(plain);
    return written;
}

static bool has_labels(PyObject *value)
{
    PyObject *answer = PyObject_HasAttrString(value, "to_dict")
                           ? PyObject_CallOneArg(interpreter_support("has_labels"), value)
                           : NULL;
    bool has = answer == Py_True;
    Py_XDECREF(answer);
    PyErr_Clear();
    return has;
}

/* NumPy's arrays and numbers give plain objects by `tolist`. */
static bool write_other(struct writer *writer, PyObject *value, int depth)
{
    if (!PyObject_HasAttrString(value, "tolist")) {
        return write_standard(writer, value, depth);
    }
    PyObject *plain = PyObject_CallMethod(value, "tolist", NULL);
    if (plain != NULL && Py_TYPE(plain) == Py_TYPE(value)) {
        Py_DECREF(plain);
        return refuse(value);
    }
    if (plain != NULL && PyList_Check(plain) && has_labels(value)) {
        Py_DECREF(plain);
        (void)PyErr_Format(PyExc_TypeError,
                           "a %s would lose its labels; give its to_dict() to keep them, or its "
                           "tolist()",
                           Py_TYPE(value)->tp_name);
        return false;
    }
    /* Both have the operators + and *, with other meanings, so nothing would raise. */
    if (writer->is_state && plain != NULL && PyList_Check(plain)) {
        Py_DECREF(plain);
        (void)PyErr_Format(PyExc_TypeError,
                           "ctx.state cannot hold a %s, since it would come back as a list; store "
                           "its tolist(), and convert that when you read it",
                           Py_TYPE(value)->tp_name);
        return false;
    }
    bool written = plain != NULL && write_value(writer, plain, depth);
    Py_XDECREF(plain);
    return written;
}

/* `depth` counts the containers around the value. */
static bool write_value(struct writer *writer, PyObject *value, int depth)
{
    if (PyUnicode_Check(value)) {
        return write_string(writer, value);
    }
    if (value == Py_None || PyBool_Check(value)) {
        put(writer, value == Py_None ? "null" : value == Py_True ? "true" : "false");
        return true;
    }
    if (PyLong_Check(value)) {
        return write_integer(writer, value);
    }
    if (PyFloat_Check(value)) {
        return write_float(writer, value);
    }
    if (depth == MOST_DEPTH) {
        (void)PyErr_Format(PyExc_ValueError,
                           "the value contains itself, or has more than %d levels", MOST_DEPTH);
        return false;
    }
    return PyDict_Check(value)                           ? write_dict(writer, value, depth + 1)
           : PyList_Check(value) || PyTuple_Check(value) ? write_list(writer, value, depth + 1)
                                                         : write_other(writer, value, depth + 1);
}

/* A call may give a million results, so a short one takes only its own size of scratch memory. */
static bool write_json(leat_context *ctx, PyObject *value, bool is_state, leat_bytes *json)
{
    char first[FIRST_CAPACITY];
    struct writer writer = {
        .ctx = ctx, .text = first, .capacity = sizeof first, .is_state = is_state};
    bool written = write_value(&writer, value, 0);
    *json = writer.text == first ? scratch_copy(ctx, first, writer.size)
                                 : (leat_bytes){writer.text, writer.size};
    return written;
}

bool value_write_state(leat_context *ctx, PyObject *value, leat_bytes *json)
{
    return write_json(ctx, value, true, json);
}

bool value_write_result(leat_context *ctx, PyObject *value, leat_bytes *bytes)
{
    if (value == Py_None) {
        *bytes = (leat_bytes){0};
        return true;
    }
    if (!PyUnicode_Check(value) && !PyBytes_Check(value) && !PyByteArray_Check(value)) {
        return write_json(ctx, value, false, bytes);
    }
    PyObject *encoded = PyUnicode_Check(value)
                            ? PyUnicode_AsEncodedString(value, NULL, "surrogateescape")
                            : PyBytes_FromObject(value);
    if (encoded == NULL) {
        return false;
    }
    *bytes = scratch_copy(ctx, PyBytes_AS_STRING(encoded), (size_t)PyBytes_GET_SIZE(encoded));
    Py_DECREF(encoded);
    return true;
}

bool value_write_key(leat_context *ctx, PyObject *key, leat_bytes *bytes)
{
    PyObject *text = to_text(key);
    bool written = text != NULL && value_write_result(ctx, text, bytes);
    Py_XDECREF(text);
    return written;
}
