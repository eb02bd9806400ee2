/* SPDX-License-Identifier: Apache-2.0 */
#include "record.h"

#include "value.h"

#include <structmember.h>

struct record {
    PyObject ob_base;
    PyObject *key, *raw, *timestamp, *answer;
    PyObject *value, *headers; /* NULL until they are needed */
    bool answer_was_read;
};

static void destroy(PyObject *self)
{
    struct record *record = (struct record *)self;
    Py_XDECREF(record->key);
    Py_XDECREF(record->raw);
    Py_XDECREF(record->timestamp);
    Py_XDECREF(record->answer);
    Py_XDECREF(record->value);
    Py_XDECREF(record->headers);
    PyObject_Free(self);
}

static PyObject *get_value(PyObject *self, void *unused)
{
    (void)unused;
    struct record *record = (struct record *)self;
    if (record->raw == Py_None) {
        return Py_NewRef(Py_None);
    }
    if (record->value == NULL) {
        PyObject *value = value_read_json(
            (leat_bytes){PyBytes_AS_STRING(record->raw), (size_t)PyBytes_GET_SIZE(record->raw)});
        Py_XSETREF(record->value, value);
    }
    return Py_XNewRef(record->value);
}

static PyObject *get_headers(PyObject *self, void *unused)
{
    (void)unused;
    struct record *record = (struct record *)self;
    if (record->headers == NULL) {
        record->headers = PyList_New(0);
    }
    return Py_XNewRef(record->headers);
}

static PyObject *get_answer(PyObject *self, void *unused)
{
    (void)unused;
    struct record *record = (struct record *)self;
    record->answer_was_read = true;
    return Py_NewRef(record->answer != NULL ? record->answer : Py_None);
}

bool record_answer_was_read(const PyObject *self)
{
    return ((const struct record *)self)->answer_was_read;
}

static PyObject *represent(PyObject *self)
{
    const struct record *record = (const struct record *)self;
    return PyUnicode_FromFormat("Record(key=%R, raw=%R, timestamp=%R)", record->key, record->raw,
                                record->timestamp);
}

static PyMemberDef members[] = {
    {"key", T_OBJECT, offsetof(struct record, key), READONLY},
    {"raw", T_OBJECT, offsetof(struct record, raw), READONLY},
    {"timestamp", T_OBJECT, offsetof(struct record, timestamp), READONLY},
    {0},
};

static PyGetSetDef properties[] = {
    {"value", get_value}, {"headers", get_headers}, {"answer", get_answer}, {0}};

static PyTypeObject type = {
    .ob_base = {.ob_base = {.ob_refcnt = 1}},
    .tp_name = "leat.Record",
    .tp_basicsize = sizeof(struct record),
    .tp_dealloc = destroy,
    .tp_repr = represent,
    .tp_members = members,
    .tp_getset = properties,
};

bool record_ready(void)
{
    return PyType_Ready(&type) == 0;
}

static PyObject *list_headers(const leat_record *record)
{
    PyObject *list = PyList_New(record->header_count);
    for (uint32_t i = 0; list != NULL && i < record->header_count; i++) {
        const leat_header *header = &record->headers[i];
        PyObject *pair = Py_BuildValue(
            "(Ny#)", value_read_text((leat_bytes){header->name, strlen(header->name)}),
            header->value.data, (Py_ssize_t)header->value.size);
        if (pair == NULL || PyList_SetItem(list, i, pair) != 0) {
            Py_CLEAR(list);
        }
    }
    return list;
}

static PyObject *unpickle(leat_bytes answer)
{
    return PyObject_CallFunction(interpreter_support("unpickle"), "y#", answer.data,
                                 (Py_ssize_t)answer.size);
}

PyObject *record_create(const leat_record *record, leat_bytes answer)
{
    struct record *made = PyObject_New(struct record, &type);
    if (made == NULL) {
        return NULL;
    }
    *made = (struct record){.ob_base = made->ob_base};
    if ((made->key = value_read_text(record->key)) == NULL ||
        (made->raw = value_read_bytes(record->value)) == NULL ||
        (made->timestamp = value_read_time(record->timestamp_ms)) == NULL ||
        (record->header_count > 0 && (made->headers = list_headers(record)) == NULL) ||
        (answer.data != NULL && (made->answer = unpickle(answer)) == NULL)) {
        Py_DECREF(made);
        return NULL;
    }
    return &made->ob_base;
}
