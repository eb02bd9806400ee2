/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Criterion starts libgit2 in the process of each test, only to print diffs. On Debian, libgit2
 * then parses every certificate of the system with Mbed TLS, which takes longer than most tests.
 * Leat does not use Mbed TLS, so this stands in for the function that reads the file.
 */
__attribute__((visibility("default"))) int mbedtls_x509_crt_parse_file(void *chain,
                                                                       const char *path);

int mbedtls_x509_crt_parse_file(void *chain, const char *path)
{
    (void)chain;
    (void)path;
    return 0;
}
