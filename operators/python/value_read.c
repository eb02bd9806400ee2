/* SPDX-License-Identifier: Apache-2.0 */
#include "value.h"

#include "digits.h"
#include "record/json/json.h"
#include "record/utf8.h"

enum { SHORT_NUMBER_SIZE = 18 }; /* So many digits fit into 64 bits. */

PyObject *value_read_text(leat_bytes text)
{
    return text.data == NULL
               ? Py_NewRef(Py_None)
               : PyUnicode_DecodeUTF8(text.data, (Py_ssize_t)text.size, "surrogateescape");
}

PyObject *value_read_bytes(leat_bytes bytes)
{
    return bytes.data == NULL ? Py_NewRef(Py_None)
                              : PyBytes_FromStringAndSize(bytes.data, (Py_ssize_t)bytes.size);
}

PyObject *value_read_time(int64_t time_ms)
{
    return time_ms < 0 ? Py_NewRef(Py_None) : PyLong_FromLongLong(time_ms);
}

static PyObject *read_string(const leat_json_field *field)
{
    if (!field->escaped) {
        return value_read_text(field->text);
    }
    char *plain = PyMem_Malloc(field->text.size);
    PyObject *text =
        plain == NULL
            ? PyErr_NoMemory()
            : value_read_text((leat_bytes){plain, leat_json_unescape(field->text, plain)});
    PyMem_Free(plain);
    return text;
}

static PyObject *read_number(leat_bytes number)
{
    const char *digits = number.data;
    size_t at = *digits == '-';
    uint64_t whole = 0;
    for (; at < number.size && digits[at] >= '0' && digits[at] <= '9'; at++) {
        whole = 10 * whole + (uint64_t)(digits[at] - '0');
    }
    if (at == number.size && at <= SHORT_NUMBER_SIZE) {
        return PyLong_FromLongLong(*digits == '-' ? -(long long)whole : (long long)whole);
    }
    PyObject *text = value_read_bytes(number);
    PyObject *value = text == NULL        ? NULL
                      : at == number.size ? PyNumber_Long(text)
                                          : PyFloat_FromString(text);
    if (value != NULL && at < number.size && !digits_keep(value, text)) {
        Py_CLEAR(value);
    }
    Py_XDECREF(text);
    return value;
}

static PyObject *read_field(const leat_json_field *field);

/* Of a name that occurs twice the first one counts, as in `where` and `by`. */
static PyObject *read_container(const leat_json_field *field)
{
    bool is_object = field->kind == LEAT_JSON_OBJECT;
    PyObject *container = is_object ? PyDict_New() : PyList_New(0);
    leat_json_field name;
    leat_json_field item;
    for (size_t at = 0; container != NULL && leat_json_next(field->text, &at, &name, &item);) {
        PyObject *value = read_field(&item);
        PyObject *key = is_object && value != NULL ? read_string(&name) : NULL;
        bool added = is_object ? key != NULL && PyDict_SetDefault(container, key, value) != NULL
                               : value != NULL && PyList_Append(container, value) == 0;
        Py_XDECREF(key);
        Py_XDECREF(value);
        if (!added) {
            Py_CLEAR(container);
        }
    }
    return container;
}

static PyObject *read_field(const leat_json_field *field)
{
    switch (field->kind) {
    case LEAT_JSON_STRING:
        return read_string(field);
    case LEAT_JSON_NUMBER:
        return read_number(field->text);
    case LEAT_JSON_OBJECT:
    case LEAT_JSON_ARRAY:
        return read_container(field);
    case LEAT_JSON_NULL:
        return Py_NewRef(Py_None);
    default:
        return PyBool_FromLong(field->kind == LEAT_JSON_TRUE);
    }
}

PyObject *value_read_json(leat_bytes text)
{
    if (text.data == NULL) {
        return Py_NewRef(Py_None);
    }
    leat_json_field root;
    size_t at = 0;
    const char *wrong = leat_json_check(text, &root, &at);
    if (wrong != NULL) {
        return PyErr_Format(
            PyExc_ValueError,
            "the value \"%s\" is not JSON: %s at byte %zu; record.raw has its bytes",
            leat_utf8_excerpt(text.data, text.size).text, wrong, at);
    }
    return read_field(&root);
}

PyObject *value_read_state(leat_bytes text)
{
    PyObject *state = value_read_json(text);
    if (state == NULL && PyErr_ExceptionMatches(PyExc_ValueError)) {
        /* The scanner refuses the lone surrogates of a key that is no UTF-8. */
        PyErr_Clear();
        state = PyObject_CallFunction(interpreter_support("parse_json"), "y#", text.data,
                                      (Py_ssize_t)text.size);
    }
    return state;
}
