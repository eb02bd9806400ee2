/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Checks the PEM files of an HTTPS client, which libcurl reads only when it has reached a server.
 * It is inline because the record library does not link libcrypto.
 */
#ifndef LEAT_RECORD_PEM_FILES_H
#define LEAT_RECORD_PEM_FILES_H

#include <openssl/err.h>
#include <openssl/pem.h>

/** Says what a file should have held. `setting` is NULL if all files are right. */
struct leat_pem_fault {
    const char *setting, *expected, *path;
};

static inline X509 *leat_pem_read_certificate(const char *path)
{
    BIO *file = path == NULL ? NULL : BIO_new_file(path, "re");
    X509 *certificate = file == NULL ? NULL : PEM_read_bio_X509_AUX(file, NULL, NULL, (char[]){""});
    (void)BIO_free(file);
    return certificate;
}

/** The empty password keeps OpenSSL from asking the terminal. */
static inline EVP_PKEY *leat_pem_read_key(const char *path)
{
    BIO *file = path == NULL ? NULL : BIO_new_file(path, "re");
    EVP_PKEY *key = file == NULL ? NULL : PEM_read_bio_PrivateKey(file, NULL, NULL, (char[]){""});
    (void)BIO_free(file);
    return key;
}

/** Each path may be NULL, but `key` only together with `certificate`. */
static inline struct leat_pem_fault leat_pem_check(const char *ca, const char *certificate,
                                                   const char *key)
{
    struct leat_pem_fault fault = {0};
    if (ca == NULL && certificate == NULL) {
        return fault;
    }
    X509 *authority = leat_pem_read_certificate(ca);
    X509 *own = leat_pem_read_certificate(certificate);
    EVP_PKEY *secret = leat_pem_read_key(key);
    if (ca != NULL && authority == NULL) {
        fault = (struct leat_pem_fault){"ca", "a certificate in PEM", ca};
    } else if (certificate != NULL && own == NULL) {
        fault = (struct leat_pem_fault){"certificate", "a certificate in PEM", certificate};
    } else if (own != NULL && secret == NULL) {
        fault = (struct leat_pem_fault){"key", "a private key in PEM without a password", key};
    } else if (own != NULL && X509_check_private_key(own, secret) != 1) {
        fault = (struct leat_pem_fault){"key", "the key that belongs to \"certificate\"", key};
    }
    X509_free(authority);
    X509_free(own);
    EVP_PKEY_free(secret);
    ERR_clear_error();
    return fault;
}

#endif
