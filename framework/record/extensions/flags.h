/* SPDX-License-Identifier: Apache-2.0 */
/* The `flags` of a leat_record that the framework and the shipped operators agree on. They are no
 * part of the plugin ABI: no other operator gets a record that has one. */
#ifndef LEAT_RECORD_FLAGS_H
#define LEAT_RECORD_FLAGS_H

enum {
    /* A change of a table, or merged records, whose result was refused
       (task/failures/dead_letters.h). `aggregate` applies it to its group, and forwards nothing. */
    RECORD_WITHOUT_RESULT = 1
};

#endif
