/* SPDX-License-Identifier: Apache-2.0 */
#include "children.h"

#include <fcntl.h>
#include <pthread.h>
#include <signal.h>

/* Only the host holds the end for writing, so the other end tells when it is gone. */
static int host_pipe[2];
static pid_t host;
static PyObject *helper; /* the module leat_children */

/* The host blocks these signals in all threads, and waits for them in one. */
static void unblock_stops(void)
{
    if (PyGILState_Check()) { /* Otherwise the host itself has forked. */
        sigset_t stops;
        (void)sigemptyset(&stops);
        (void)sigaddset(&stops, SIGINT);
        (void)sigaddset(&stops, SIGTERM);
        (void)pthread_sigmask(SIG_UNBLOCK, &stops, NULL);
    }
}

static void *end_with_host(void *unused)
{
    char byte;
    ssize_t size = 0;
    do {
        size = read(host_pipe[0], &byte, 1);
    } while (size < 0 && errno == EINTR);
    if (size == 0) {
        (void)kill(getpid(), SIGKILL);
    }
    return unused;
}

/* A copy of the host holds its locks and its port, so it must not outlive it, even after a kill.
   PR_SET_PDEATHSIG would end it with the thread that has forked. */
static PyObject *watch_host(PyObject *self, PyObject *unused)
{
    (void)self, (void)unused;
    if (host_pipe[1] >= 0) {
        (void)close(host_pipe[1]);
        host_pipe[1] = -1;
    }
    sigset_t all;
    sigset_t before;
    pthread_t thread;
    (void)sigfillset(&all);
    (void)pthread_sigmask(SIG_SETMASK, &all, &before);
    if (pthread_create(&thread, NULL, end_with_host, NULL) == 0) {
        (void)pthread_detach(thread);
    }
    (void)pthread_sigmask(SIG_SETMASK, &before, NULL);
    return Py_NewRef(Py_None);
}

static void end_children(void)
{
    if (getpid() == host) {
        PyGILState_STATE lock = PyGILState_Ensure();
        Py_XDECREF(PyObject_CallMethod(helper, "end_children", NULL));
        PyErr_Clear();
        PyGILState_Release(lock);
    }
}

bool children_set_up(PyObject *module)
{
    static PyMethodDef method = {"watch_host", watch_host, METH_NOARGS};
    host = getpid();
    helper = Py_NewRef(module);
    if (pipe2(host_pipe, O_CLOEXEC) != 0 || pthread_atfork(NULL, NULL, unblock_stops) != 0 ||
        atexit(end_children) != 0) {
        (void)PyErr_SetFromErrno(PyExc_OSError);
        return false;
    }
    PyObject *done =
        PyObject_CallMethod(helper, "set_up_children", "N", PyCFunction_New(&method, NULL));
    Py_XDECREF(done);
    return done != NULL;
}
