/* SPDX-License-Identifier: Apache-2.0 */
/*
 * bench_requests PORT PATH RATE: asks a port of this machine until SIGTERM, with a connection for
 * each request. Prints how many a second were answered with 200.
 */
#include "base/clock.h"

#include <netinet/in.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

enum { AT_ONCE = 4 }; /* the port takes 8 of an address, and may still count the last ones */

static volatile sig_atomic_t stopped;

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
        began_us = answered > 0 ? began_us : clock_monotonic_us(clock_system());
        int more = ask(&address, request);
        answered += more;
        seconds =
            more > 0 ? (double)(clock_monotonic_us(clock_system()) - began_us) / 1e6 : seconds;
        if (more == 0 || answered > rate * seconds) {
            clock_sleep_ms(clock_system(), 1);
        }
    }
    (void)printf("%.0f\n", answered > 0 ? answered / seconds : 0);
    return answered > 0 ? 0 : 1;
}
