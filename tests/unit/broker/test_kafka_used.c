/* SPDX-License-Identifier: Apache-2.0 */
#include "broker/kafka/used.h"

#include <criterion/criterion.h>
#include <librdkafka/rdkafka.h>

Test(kafka_used, the_limit_counts_key_value_and_headers)
{
    static const char text[10000];
    const struct bytes large = {text, sizeof text};
    const struct header headers[] = {{"trace", large}, {"origin", large}};
    rd_kafka_message_t message = {.key_len = sizeof text, .len = sizeof text};
    const struct broker_record record = {.headers = headers, .header_count = 2, .handle = &message};
    struct kafka_used used = {0};

    /* Below the limit nothing is freed, so the message need not come from librdkafka. */
    kafka_used_add(&used, &record, INT64_MAX);
    cr_assert_geq(used.size, 4 * (int64_t)sizeof text);
    buffer_finish(&used.records);
}
