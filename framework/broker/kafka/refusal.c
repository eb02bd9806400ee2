/* SPDX-License-Identifier: Apache-2.0 */
#include "broker/kafka/refusal.h"

#include "base/log.h"

#include <errno.h>
#include <string.h>
#include <unistd.h>

/* The first row whose words librdkafka has used applies. */
static const struct cause {
    const char *words;
    const char *file; /* the property that names the file at fault, or NULL */
    const char *fix;
} causes[] = {
    {"`ssl.keystore.password`", NULL, "set \"ssl.keystore.password\""},
    {"mutually exclusive", NULL, "remove one of them"},
    {"https.ca.location", "https.ca.location", "name a PEM file of the authorities to trust"},
    {"ssl.ca.location", "ssl.ca.location", "name a PEM file of the authorities to trust"},
    {"ssl.crl.location", "ssl.crl.location", "name a PEM file with a revocation list"},
    {"ssl.certificate.location", "ssl.certificate.location", "name a PEM file with a certificate"},
    {"ssl.key.location", "ssl.key.location",
     "name a PEM file with the certificate's key, and check \"ssl.key.password\""},
    {"ssl.key.pem", NULL, "give the certificate's key as PEM text, and check \"ssl.key.password\""},
    {"ssl.keystore.location", "ssl.keystore.location",
     "name a PKCS#12 file, not one of JKS, and check \"ssl.keystore.password\""},
    {"Private key check", NULL,
     "\"ssl.key.location\" or \"ssl.key.pem\" needs its own certificate in "
     "\"ssl.certificate.location\" or \"ssl.certificate.pem\""},
    {"sasl.kerberos.keytab", NULL,
     "set \"sasl.mechanism\", whose default is GSSAPI (Kerberos). For that, set "
     "\"sasl.kerberos.keytab\", or \"sasl.kerberos.min.time.before.relogin\": 0 to use an existing "
     "ticket"},
    {"`transaction.timeout.ms`", NULL, "lower it, or raise broker.transaction_timeout"},
    {"`fetch.max.bytes`", NULL, "raise it, or lower broker.prefetch"},
    {"`reconnect.backoff.max.ms`", NULL, "raise it, or lower \"reconnect.backoff.ms\""},
};

static const struct cause *find_cause(const char *words)
{
    for (size_t i = 0; i < sizeof causes / sizeof *causes; i++) {
        if (strstr(words, causes[i].words) != NULL) {
            return &causes[i];
        }
    }
    return NULL;
}

static enum status check_file(const struct kafka_property_list *common, const char *name,
                              struct error *error)
{
    const char *path = kafka_property_find(common, name, NULL);
    if (path == NULL || access(path, R_OK) == 0) {
        return STATUS_OK;
    }
    return error_set(error, STATUS_BAD_CONFIG, ERROR_CONFIG,
                     "broker.properties: \"%s\": cannot read %s: %s; a relative path begins at the "
                     "topology file",
                     name, path, strerror(errno));
}

/* Returns the key of `broker` that has the property of which the words speak. */
static const char *find_scope(const struct kafka_refusal *refusal, const char *words)
{
    for (size_t i = 0; i < refusal->of_type->count; i++) {
        if (strstr(words, refusal->of_type->items[i].name) != NULL) {
            return refusal->type == RD_KAFKA_PRODUCER ? "producer" : "consumer";
        }
    }
    return "properties";
}

enum status kafka_refusal_at_creation(const struct kafka_refusal *refusal, struct error *error)
{
    const char *words = refusal->words;
    const struct cause *cause = find_cause(words);
    bool of_file = cause != NULL && cause->file != NULL;
    if (!of_file || check_file(refusal->common, cause->file, error) == STATUS_OK) {
        (void)error_set(error, STATUS_BAD_CONFIG, ERROR_CONFIG,
                        "librdkafka %s refuses a setting: %s%s%s", rd_kafka_version_str(), words,
                        cause == NULL ? "" : "; ", cause == NULL ? "" : cause->fix);
        (void)error_prefix(error, "broker.%s", find_scope(refusal, error->text));
    }
    return error->status = of_file && refusal->files_have_worked ? STATUS_FATAL : STATUS_BAD_CONFIG;
}

enum status kafka_refusal_at_connection(const struct kafka_property_list *common, const char *words,
                                        struct error *error)
{
    if (strstr(words, "No brokers configured") != NULL) {
        return error_set(error, STATUS_BAD_CONFIG, ERROR_CONFIG,
                         "broker.properties: librdkafka refuses each address in "
                         "\"bootstrap.servers\"; write HOST:PORT[,...], and name the protocol in "
                         "\"security.protocol\"");
    }
    if (strstr(words, "No worthy mechs") != NULL) {
        return error_set(error, STATUS_BAD_CONFIG, ERROR_CONFIG,
                         "broker.properties: \"sasl.mechanism\" is GSSAPI, but libsasl2 has no "
                         "module for it; install the package libsasl2-modules-gssapi-mit, and "
                         "krb5-user for kinit");
    }
    return strstr(words, "GSSAPI Error") == NULL
               ? STATUS_OK
               : check_file(common, "sasl.kerberos.keytab", error);
}

void kafka_refusal_warn(const struct kafka_property_list *common)
{
    struct error error;
    if (check_file(common, "sasl.kerberos.keytab", &error) != STATUS_OK) {
        log_warn("broker", "%s", error.text);
    }
    const char *certificate = kafka_property_find(common, "ssl.certificate.pem", NULL) != NULL
                                  ? "ssl.certificate.pem"
                                  : "ssl.certificate.location";
    if (kafka_property_find(common, certificate, NULL) != NULL &&
        kafka_property_find(common, "ssl.key.location", "ssl.key.pem") == NULL) {
        log_warn("broker", "\"%s\" is ignored without \"ssl.key.location\" or \"ssl.key.pem\"",
                 certificate);
    }
}
