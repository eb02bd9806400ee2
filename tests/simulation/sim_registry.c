/* SPDX-License-Identifier: Apache-2.0 */
#include "sim_registry.h"

#include "sim_cluster.h"

#include <stdlib.h>
#include <string.h>

enum { RECORDS_PER_SCHEMA = 40 };

struct transport_request {
    int64_t due_us;
    int status; /* 0 if no answer comes */
    const char *body;
};

static struct {
    struct sim *sim;
    int64_t faults_until_us, away_until_us;
} registry;

static bool frame(const char *topic, const struct sim_record *record, struct buffer *value)
{
    if (record->value.data == NULL || (strcmp(topic, "in") != 0 && strcmp(topic, "in2") != 0)) {
        return false;
    }
    ensure(record->value.size < 64); /* Its length takes one byte. */
    uint8_t *prefix = buffer_extend(value, 6);
    prefix[0] = 0;
    put_u32(prefix + 1, (uint32_t)(1 + record->offset / RECORDS_PER_SCHEMA));
    prefix[5] = (uint8_t)(2 * record->value.size);
    buffer_append(value, record->value.data, record->value.size);
    return true;
}

static struct transport_request *start(struct transport *transport, const char *path,
                                       const char *body)
{
    (void)transport;
    ensure(body == NULL && strncmp(path, "/schemas/ids/", strlen("/schemas/ids/")) == 0);
    struct sim *sim = registry.sim;
    int64_t now_us = sim_now_us(sim);
    struct transport_request request = {now_us + sim_between(sim, 0, 20000), 200,
                                        "{\"schema\": \"\\\"string\\\"\"}"};
    if (now_us < registry.faults_until_us && sim_chance(sim, 500)) {
        registry.away_until_us = now_us + sim_between(sim, 0, 9000000); /* beyond the timeouts */
    }
    if (now_us < registry.faults_until_us && now_us < registry.away_until_us) {
        static const int statuses[] = {0, 200, 429, 503};
        request = (struct transport_request){now_us + sim_between(sim, 0, 1000000),
                                             statuses[sim_below(sim, 4)], "<html>"};
    }
    return memory_copy(&request, sizeof request);
}

static enum transport_outcome poll_request(struct transport *transport,
                                           struct transport_request *request,
                                           struct transport_response *response)
{
    (void)transport;
    if (sim_now_us(registry.sim) < request->due_us) {
        return TRANSPORT_PENDING;
    }
    *response = (struct transport_response){request->status, 0, bytes_of(request->body), "away"};
    return request->status == 0 ? TRANSPORT_SILENT : TRANSPORT_ANSWERED;
}

static void release(struct transport *transport, struct transport_request *request)
{
    (void)transport;
    free(request);
}

void sim_registry_attach(struct sim *sim, struct sim_cluster *cluster, int64_t faults_ms)
{
    registry.sim = sim;
    registry.faults_until_us = sim_now_us(sim) + 1000 * faults_ms;
    registry.away_until_us = 0;
    cluster->rewrite = frame;
}

struct transport *sim_registry_transport(void)
{
    static struct transport transport = {start, poll_request, release};
    return &transport;
}
