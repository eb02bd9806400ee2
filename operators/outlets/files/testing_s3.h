/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A mock of S3 in a thread of the test, with the one bucket /leat. It knows PUT, GET and a listing
 * by prefix. Of a signature it checks all but the hash, which only a real server tests.
 */
#ifndef LEAT_FILES_TESTING_S3_H
#define LEAT_FILES_TESTING_S3_H

/* These are also the credentials of scripts/servers. */
#define S3_USER "leat"
#define S3_PASSWORD "leat-secret"
#define S3_REGION "us-east-1"

/** Returns http://127.0.0.1:PORT. */
const char *s3_start(void);
void s3_stop(void);
/** After `skipped` further PUTs, one stores nothing and gets this status with `Retry-After: 2`. */
void s3_refuse(unsigned skipped, unsigned status);
/** Each PUT takes so long. */
void s3_delay(int ms);
/** A line for each PUT: its target as it was sent, its type, its token and the status. */
const char *s3_puts(void);

#endif
