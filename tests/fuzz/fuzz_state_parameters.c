/* SPDX-License-Identifier: Apache-2.0 */
/* The parameters of a request for state, on any bytes. What is accepted is within its limits, and
 * any key comes back from its encoding. */
#include "serve/query_parameters.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void parse_as_it_is(struct bytes text)
{
    struct query_parameters found;
    struct error error;
    enum status status = query_parameters_parse(text, &found, &error);
    ensure(status == STATUS_OK || (status == STATUS_BAD_CONFIG && error.text[0] != 0));
    if (status == STATUS_OK) {
        ensure(found.limit >= 1 && found.limit <= QUERY_LIMIT_MOST);
        ensure(found.partition >= -1 && found.partition <= INT32_MAX && found.max_age_ms >= -1);
        ensure(found.from.size <= text.size && found.to.size <= text.size);
        ensure(!found.one_key || found.to.size == found.from.size + 1);
    }
    query_parameters_finish(&found);
}

static void parse_encoded(const char *name, struct bytes key)
{
    struct buffer text = {0};
    struct query_parameters found;
    struct error error;
    buffer_format(&text, "%s=", name);
    query_parameters_encode(&text, key);
    ensure(query_parameters_parse((struct bytes){text.data, text.size}, &found, &error) ==
           STATUS_OK);
    ensure(bytes_compare(found.from, key) == 0);
    ensure(found.to.data == NULL || bytes_compare(key, found.to) < 0);
    query_parameters_finish(&found);
    buffer_finish(&text);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const struct bytes given = {data, size};
    parse_as_it_is(given);
    parse_encoded("key", given);
    parse_encoded("prefix", given);
    return 0;
}
