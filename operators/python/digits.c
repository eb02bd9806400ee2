/* SPDX-License-Identifier: Apache-2.0 */
#include "digits.h"

#include "record/ascii.h"

#include <math.h>

enum {
    EXACT_SIZE = 16,   /* A float holds any 15 digits, and the text also has a point or an e. */
    IN_RANGE_SIZE = 4, /* "1e400" is among the shortest texts beyond the range of a float. */
};

/* Its value is NULL outside of a call. In one it is None, and later a dict from the address of a
   float to the float and its text. LeakSanitizer may crash on the _Thread_local of a plugin. */
static Py_tss_t key = Py_tss_NEEDS_INIT;

bool digits_ready(void)
{
    if (PyThread_tss_create(&key) != 0) {
        (void)PyErr_NoMemory();
        return false;
    }
    return true;
}

void digits_begin(void)
{
    (void)PyThread_tss_set(&key, Py_None);
}

void digits_end(void)
{
    PyObject *texts = PyThread_tss_get(&key);
    (void)PyThread_tss_set(&key, NULL);
    if (texts != Py_None) {
        Py_XDECREF(texts);
    }
}

bool digits_keep(PyObject *number, PyObject *text)
{
    Py_ssize_t exact_size = isnormal(PyFloat_AS_DOUBLE(number)) ? EXACT_SIZE : IN_RANGE_SIZE;
    PyObject *texts = PyBytes_GET_SIZE(text) <= exact_size ? NULL : PyThread_tss_get(&key);
    if (texts == NULL) {
        return true;
    }
    if (texts == Py_None) {
        if ((texts = PyDict_New()) == NULL) {
            return false;
        }
        (void)PyThread_tss_set(&key, texts);
    }
    PyObject *address = PyLong_FromVoidPtr(number);
    PyObject *pair = address == NULL ? NULL : PyTuple_Pack(2, number, text);
    bool kept = pair != NULL && PyDict_SetItem(texts, address, pair) == 0;
    Py_XDECREF(address);
    Py_XDECREF(pair);
    return kept;
}

const char *digits_find(PyObject *number)
{
    PyObject *texts = PyThread_tss_get(&key);
    if (texts == NULL || texts == Py_None) {
        return NULL;
    }
    PyObject *address = PyLong_FromVoidPtr(number);
    PyObject *pair = address == NULL ? NULL : PyDict_GetItem(texts, address);
    Py_XDECREF(address);
    return pair == NULL ? NULL : PyBytes_AS_STRING(PyTuple_GET_ITEM(pair, 1));
}

bool digits_are_same(const char *one, const char *other)
{
    one += strspn(one, "-0.");
    other += strspn(other, "-0.");
    while (ascii_is_digit(*one) || ascii_is_digit(*other)) {
        if ((ascii_is_digit(*one) ? *one++ : '0') != (ascii_is_digit(*other) ? *other++ : '0')) {
            return false;
        }
        one += *one == '.';
        other += *other == '.';
    }
    return true;
}
