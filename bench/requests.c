/* SPDX-License-Identifier: Apache-2.0 */
/*
 * bench_requests PORT PATH RATE: asks a port of this machine until SIGTERM, with a connection for
 * each request. Prints how many a second were answered with 200, and the 99th percentile of the
 * milliseconds that a round of them took.
 */
#include "base/bounds.h"
#include "base/clock.h"

#include <netinet/in.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

enum { AT_ONCE = 4 }; /* the port takes 8 of an address, and may still count the last ones */

enum { STEP_US = 10, STEPS = 100000 };

static volatile sig_atomic_t stopped;
static int64_t rounds[STEPS]; /* by their time; the last step has all that took longer */

static void stop(int number)
{
    stopped = number;
}

/* How many were answered. */
static int ask(const struct sockaddr_in *address, const char *request)
{
    static const char good[] = "HTTP/1.1 200";
    static char answer[1 << 16];
    int clients[AT_ONCE];
    int answered = 0;
    for (int i = 0; i < AT_ONCE; i++) {
        clients[i] = socket(AF_INET, SOCK_STREAM, 0);
        if (connect(clients[i], (const struct sockaddr *)address, sizeof *address) == 0) {
            (void)send(clients[i], request, strlen(request), MSG_NOSIGNAL);
        }
    }
    for (int i = 0; i < AT_ONCE; i++) {
        ssize_t size = recv(clients[i], answer, sizeof answer, MSG_WAITALL);
        answered += size >= (ssize_t)sizeof good && memcmp(answer, good, strlen(good)) == 0;
        (void)close(clients[i]);
    }
    return answered;
}

static double p99_ms(void)
{
    int64_t total = 0;
    for (int i = 0; i < STEPS; i++) {
        total += rounds[i];
    }
    int step = 0;
    for (int64_t seen = rounds[0]; seen * 100 < total * 99; seen += rounds[step]) {
        step++;
    }
    return (step + 1) * STEP_US / 1e3;
}

int main(int count, char **words)
{
    if (count != 4) {
        (void)fputs("usage: bench_requests PORT PATH RATE\n", stderr);
        return 2;
    }
    const struct sockaddr_in address = {.sin_family = AF_INET,
                                        .sin_port = htons((uint16_t)strtol(words[1], NULL, 10)),
                                        .sin_addr = {htonl(INADDR_LOOPBACK)}};
    char request[256];
    (void)snprintf(request, sizeof request,
                   "GET %s HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n", words[2]);
    double rate = strtod(words[3], NULL);
    double answered = 0;
    double seconds = 0; /* from the first answer to the last */
    int64_t began_us = 0;
    (void)signal(SIGTERM, stop);
    while (!stopped) {
        int64_t asked_us = clock_monotonic_us(clock_system());
        began_us = answered > 0 ? began_us : asked_us;
        int more = ask(&address, request);
        answered += more;
        if (more > 0) {
            int64_t now_us = clock_monotonic_us(clock_system());
            rounds[smaller((now_us - asked_us) / STEP_US, STEPS - 1)]++;
            seconds = (double)(now_us - began_us) / 1e6;
        }
        if (more == 0 || answered > rate * seconds) {
            clock_sleep_ms(clock_system(), 1);
        }
    }
    (void)printf("%.0f %.2f\n", answered > 0 ? answered / seconds : 0, p99_ms());
    return answered > 0 ? 0 : 1;
}
