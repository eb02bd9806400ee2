/* SPDX-License-Identifier: Apache-2.0 */
#include "digits.h"

#include <math.h>

enum {
    EXACT_SIZE = 16,   /* A float holds any 15 digits, and the text also has a point or an e. */
    IN_RANGE_SIZE = 4, /* "1e400" is among the shortest texts beyond the range of a float. */
};

static _Thread_local struct {
    bool in_call;
    PyObject *kept; /* NULL, or a dict from the address of a float to the float and its text */
} digits;

void digits_begin(void)
{
    digits.in_call = true;
}

void digits_end(void)
{
    digits.in_call = false;
    Py_CLEAR(digits.kept);
}

bool digits_keep(PyObject *number, PyObject *text)
{
    Py_ssize_t exact_size = isnormal(PyFloat_AS_DOUBLE(number)) ? EXACT_SIZE : IN_RANGE_SIZE;
    if (PyBytes_GET_SIZE(text) <= exact_size || !digits.in_call) {
        return true;
    }
    if (digits.kept == NULL && (digits.kept = PyDict_New()) == NULL) {
        return false;
    }
    PyObject *address = PyLong_FromVoidPtr(number);
    PyObject *pair = address == NULL ? NULL : PyTuple_Pack(2, number, text);
    bool kept = pair != NULL && PyDict_SetItem(digits.kept, address, pair) == 0;
    Py_XDECREF(address);
    Py_XDECREF(pair);
    return kept;
}

const char *digits_find(PyObject *number)
{
    if (digits.kept == NULL) {
        return NULL;
    }
    PyObject *address = PyLong_FromVoidPtr(number);
    PyObject *pair = address == NULL ? NULL : PyDict_GetItem(digits.kept, address);
    Py_XDECREF(address);
    return pair == NULL ? NULL : PyBytes_AS_STRING(PyTuple_GET_ITEM(pair, 1));
}

static bool is_digit(char letter)
{
    return letter >= '0' && letter <= '9';
}

bool digits_are_same(const char *one, const char *other)
{
    one += strspn(one, "-0.");
    other += strspn(other, "-0.");
    while (is_digit(*one) || is_digit(*other)) {
        if ((is_digit(*one) ? *one++ : '0') != (is_digit(*other) ? *other++ : '0')) {
            return false;
        }
        one += *one == '.';
        other += *other == '.';
    }
    return true;
}
