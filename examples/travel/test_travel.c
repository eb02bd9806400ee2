/* SPDX-License-Identifier: Apache-2.0 */
/* Sends input.jsonl through the whole topology, and proves that failures change nothing. */
#include <leat/testing.h>

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static void check(bool good, const char *what, const leat_driver *driver)
{
    if (!good) {
        (void)fprintf(stderr, "%s; %s\n", what, leat_driver_error(driver));
        exit(1);
    }
}

int main(void)
{
    char line[1024];
    leat_record alert;
    leat_driver *driver = leat_driver_load("topology.json");
    check(leat_driver_error(driver)[0] == 0, "refused", driver);
    FILE *input = fopen("input.jsonl", "r");
    FILE *expected = fopen("expected.txt", "r");
    check(input != NULL && expected != NULL, "input.jsonl and expected.txt must be here", driver);

    while (fgets(line, sizeof line, input) != NULL) {
        line[strcspn(line, "\n")] = 0;
        check(leat_driver_send_text(driver, "payments", NULL, line, -1) == LEAT_OK, line, driver);
    }
    while (fgets(line, sizeof line, expected) != NULL) {
        check(leat_driver_read(driver, "alerts", &alert), "an alert is missing", driver);
        const char *value = strchr(line, '\t') + 1;
        check(alert.value.size == strcspn(value, "\n") &&
                  memcmp(alert.value.data, value, alert.value.size) == 0,
              line, driver);
    }
    check(!leat_driver_read(driver, "alerts", &alert), "too many alerts", driver);

    check(leat_driver_prove(driver, 1, 50), "failures change the result", driver);

    leat_driver_destroy(driver);
    (void)fclose(input);
    (void)fclose(expected);
    (void)puts("the alerts are right, whatever fails");
    return 0;
}
