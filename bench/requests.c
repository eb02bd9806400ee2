/* SPDX-License-Identifier: Apache-2.0 */
/*
 * bench_requests PORT PATH RATE [keep-alive]: asks a port of this machine until SIGTERM, by
 * default with a connection for each request. Prints how many a second were answered with 200, and
 * the 99th percentile of the milliseconds that a round of them took.
 */
#include "base/bounds.h"
#include "base/clock.h"

#include <netinet/in.h>
#include <signal.h>
#include <stdbool.h>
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

/* Whether a whole answer with the status 200 has come. */
static bool receive(int client)
{
    static const char good[] = "HTTP/1.1 200", length[] = "Content-Length:";
    static char answer[1 << 16];
    size_t size = 0;
    for (ssize_t more; (more = recv(client, answer + size, sizeof answer - 1 - size, 0)) > 0;) {
        size += (size_t)more;
        answer[size] = 0;
        const char *body = strstr(answer, "\r\n\r\n"), *header = strstr(answer, length);
        if (body != NULL && header != NULL &&
            answer + size - (body + 4) >= strtol(header + strlen(length), NULL, 10)) {
            return strncmp(answer, good, strlen(good)) == 0;
        }
    }
    return false;
}

/* How many were answered. */
static int ask(const struct sockaddr_in *address, const char *request, bool keep)
{
    static int clients[AT_ONCE]; /* 0: not connected */
    int answered = 0;
    for (int i = 0; i < AT_ONCE; i++) {
        if (clients[i] == 0) {
            clients[i] = socket(AF_INET, SOCK_STREAM, 0);
            (void)connect(clients[i], (const struct sockaddr *)address, sizeof *address);
        }
        (void)send(clients[i], request, strlen(request), MSG_NOSIGNAL);
    }
    for (int i = 0; i < AT_ONCE; i++) {
        bool good = receive(clients[i]);
        answered += good;
        if (good && !keep) { /* The server closes first, so that this side keeps its ports. */
            (void)recv(clients[i], &(char){0}, 1, 0);
        }
        if (!good || !keep) {
            (void)close(clients[i]);
            clients[i] = 0;
        }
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
    if (count != 4 && count != 5) {
        (void)fputs("usage: bench_requests PORT PATH RATE [keep-alive]\n", stderr);
        return 2;
    }
    const struct sockaddr_in address = {.sin_family = AF_INET,
                                        .sin_port = htons((uint16_t)strtol(words[1], NULL, 10)),
                                        .sin_addr = {htonl(INADDR_LOOPBACK)}};
    char request[256];
    (void)snprintf(request, sizeof request,
                   "GET %s HTTP/1.1\r\nHost: localhost\r\nConnection: %s\r\n\r\n", words[2],
                   count == 5 ? "keep-alive" : "close");
    double rate = strtod(words[3], NULL);
    double answered = 0;
    double seconds = 0; /* from the first answer to the last */
    int64_t began_us = 0;
    (void)signal(SIGTERM, stop);
    while (!stopped) {
        int64_t asked_us = clock_monotonic_us(clock_system());
        began_us = answered > 0 ? began_us : asked_us;
        int more = ask(&address, request, count == 5);
        answered += more;
        if (more > 0) {
            int64_t now_us = clock_monotonic_us(clock_system());
            rounds[smaller((now_us - asked_us) / STEP_US, STEPS - 1)]++;
            seconds = (double)(now_us - began_us) / 1e6;
        }
        if (more == 0 || answered > rate * seconds) {
            clock_sleep_ms(clock_system(), larger((int64_t)((answered / rate - seconds) * 1e3), 1));
        }
    }
    (void)printf("%.0f %.2f\n", answered > 0 ? answered / seconds : 0, p99_ms());
    return answered > 0 ? 0 : 1;
}
