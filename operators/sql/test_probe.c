/* SPDX-License-Identifier: Apache-2.0 */
/*
 * test_probe PLUGIN KEY VALUE: runs each line of its input as the `select` of that build of the
 * plugin sql, on one record. It prints one line for each: "refused" or "failed" with a tab and the
 * error, or the key and value of each row in hexadecimal.
 */
#include "leat/testing.h"

#include <dlfcn.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define TIMESTAMP_MS INT64_C(1714550400250)

static void print_bytes(leat_bytes bytes)
{
    printf(bytes.data == NULL ? "null" : "x");
    for (size_t i = 0; bytes.data != NULL && i < bytes.size; i++) {
        printf("%02x", ((const unsigned char *)bytes.data)[i]);
    }
    printf(" ");
}

static void run(const leat_operator *plugin, const char *select, const char *key, const char *value)
{
    leat_driver *driver = leat_driver_create(plugin, (const char *const[]){"select", select, NULL});
    if (leat_driver_error(driver)[0] != 0) {
        printf("refused\t%s", leat_driver_error(driver));
    } else if (leat_driver_send_text(driver, NULL, key, value, TIMESTAMP_MS) != LEAT_OK) {
        printf("failed\t%.*s", (int)strcspn(leat_driver_error(driver), "\n"),
               leat_driver_error(driver));
    } else {
        for (leat_record row; leat_driver_read(driver, NULL, &row);) {
            print_bytes(row.key);
            print_bytes(row.value);
        }
    }
    printf("\n");
    fflush(stdout);
    leat_driver_destroy(driver);
}

int main(int count, char **arguments)
{
    void *library = count == 4 ? dlopen(arguments[1], RTLD_NOW) : NULL;
    const leat_operator *(*entry)(void) =
        library == NULL ? NULL : dlsym(library, "leat_operator_entry");
    if (entry == NULL) {
        fprintf(stderr, "%s\n", count == 4 ? dlerror() : "usage: test_probe PLUGIN KEY VALUE");
        return 2;
    }
    char *line = NULL;
    for (size_t size = 0; getline(&line, &size, stdin) > 0;) {
        run(entry(), line, arguments[2], arguments[3]);
    }
    free(line);
    return 0;
}
