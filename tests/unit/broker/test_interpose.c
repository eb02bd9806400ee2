/* SPDX-License-Identifier: Apache-2.0 */
#include "broker/kafka/pool.h"

#include <criterion/criterion.h>
#include <malloc.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>

Test(interpose, a_library_gets_a_block_of_the_pool_that_works_like_any_other)
{
    kafka_pool_wanted = true;
    char *text = strdup("a record");
    (void)poll(NULL, 0, 0);
    char *later = strdup("a connection");
    cr_expect(kafka_pool_owns(text) && !kafka_pool_owns(later));
    cr_expect_eq(malloc_usable_size(text), sizeof "a record");

    char *grown = reallocarray(text, 1000, 100);
    cr_expect(!kafka_pool_owns(grown));
    cr_expect_str_eq(grown, "a record");
    free(grown);
    free(later);
}
