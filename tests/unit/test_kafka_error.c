/* SPDX-License-Identifier: Apache-2.0 */
#include "broker/kafka/error.h"

#include <criterion/criterion.h>

static void judged(int code, enum status status, enum error_code meaning)
{
    struct error error = {0};
    cr_expect_eq(kafka_error_set(&error, (rd_kafka_resp_err_t)code, "topic", NULL), status,
                 "%d: %s", code, error.text);
    cr_expect_eq(error.code, meaning, "%d: %s", code, error.text);
}

Test(kafka_error, a_lost_connection_is_passing_trouble_under_each_of_its_names)
{
    judged(RD_KAFKA_RESP_ERR__TRANSPORT, STATUS_RETRY, ERROR_NO_BROKER);
    judged(RD_KAFKA_RESP_ERR__SSL, STATUS_RETRY, ERROR_NO_BROKER);
    judged(-137, STATUS_RETRY, ERROR_NO_BROKER); /* __DESTROY_BROKER of newer librdkafkas */
}

Test(kafka_error, a_code_that_nobody_knows_is_final)
{
    judged(-199, STATUS_FATAL, ERROR_OTHER);
}
