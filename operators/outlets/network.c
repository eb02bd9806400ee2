/* SPDX-License-Identifier: Apache-2.0 */
#include "outlets/network.h"

#include "record/net/loopback.h"

#include <errno.h>
#include <poll.h>
#include <time.h>

int64_t network_now_ms(void)
{
    struct timespec now;
    (void)clock_gettime(CLOCK_MONOTONIC, &now);
    return (int64_t)now.tv_sec * 1000 + now.tv_nsec / 1000000;
}

short network_wait(int socket, short events, int64_t deadline_ms)
{
    struct pollfd wanted = {.fd = socket, .events = events};
    int count = 0;
    do {
        int64_t left_ms = deadline_ms - network_now_ms();
        if (left_ms <= 0) {
            return 0;
        }
        count = poll(&wanted, 1, (int)left_ms);
    } while (count < 0 && errno == EINTR);
    return count > 0 ? wanted.revents : 0;
}

bool network_is_local(const char *host, size_t size)
{
    return size == 0 || *host == '/' || leat_is_loopback(host, size);
}
