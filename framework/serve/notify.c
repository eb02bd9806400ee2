/* SPDX-License-Identifier: Apache-2.0 */
#include "serve/notify.h"

#include "base/clock.h"
#include "base/value.h"

#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

enum { STATUS_MS = 5000 };

void notify_init(struct notify *notify)
{
    const char *path = getenv("NOTIFY_SOCKET");
    const char *watchdog = getenv("WATCHDOG_USEC");
    const char *pid = getenv("WATCHDOG_PID");
    int64_t number = 0;
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    *notify = (struct notify){.fd = -1};
    size_t size = path == NULL ? 0 : strlen(path);
    if (size < 2 || size >= sizeof address.sun_path || (*path != '/' && *path != '@')) {
        return;
    }
    memcpy(address.sun_path, path, size);
    if (*path == '@') {
        *address.sun_path = 0; /* a name outside the file system */
    }
    notify->fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    socklen_t length = (socklen_t)(offsetof(struct sockaddr_un, sun_path) + size);
    if (notify->fd >= 0 && connect(notify->fd, (struct sockaddr *)&address, length) != 0) {
        notify_finish(notify);
        return;
    }
    bool mine = pid == NULL || (value_parse_integer(pid, &number) && number == getpid());
    if (mine && watchdog != NULL && value_parse_integer(watchdog, &number) && number > 0) {
        notify->watchdog_ms = number / 2000;
    }
}

void notify_finish(struct notify *notify)
{
    if (notify->fd >= 0) {
        (void)close(notify->fd);
        notify->fd = -1;
    }
}

static void tell(const struct notify *notify, const char *text)
{
    (void)send(notify->fd, text, strlen(text), MSG_NOSIGNAL | MSG_DONTWAIT);
}

void notify_tell(struct notify *notify, const struct view *view)
{
    if (notify->fd < 0) {
        return;
    }
    int64_t now_ms = clock_system_ms();
    bool stopping = view->state == VIEW_STOPPING || view->state == VIEW_FAILED;
    if (!notify->ready && view->process.began) { /* a short run may be over already */
        notify->ready = true;
        tell(notify, "READY=1");
    }
    if (stopping && !notify->stopping) {
        notify->stopping = true;
        notify->status_ms = 0; /* why, at once */
        tell(notify, "STOPPING=1");
    }
    if (notify->status_ms == 0 || now_ms - notify->status_ms >= STATUS_MS) {
        char text[sizeof view->summary + 16];
        notify->status_ms = now_ms;
        (void)snprintf(text, sizeof text, "STATUS=%s", view->summary);
        tell(notify, text);
    }
    if (notify->watchdog_ms > 0 && now_ms - notify->alive_ms >= notify->watchdog_ms &&
        view_alive(view->watch)) {
        notify->alive_ms = now_ms;
        tell(notify, "WATCHDOG=1");
    }
}
