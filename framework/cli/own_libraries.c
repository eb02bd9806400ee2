/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Tells the libraries that Leat brings along where certificates, time zones and SASL plugins are.
 * Only the portable archive and the builds of scripts/conda have this file. Their libraries know
 * neither the system's paths nor the folder to which they have been moved.
 *
 * The user's variables come first, then the system's files, and last the copies under the prefix,
 * which is the folder above that of the libraries.
 */
#include "base/bytes.h"
#include "base/status.h"
#include "base/try.h"

#include <dlfcn.h>
#include <jansson.h>
#include <libgen.h>
#include <limits.h>
#include <stdlib.h>
#include <unistd.h>

enum { SASL_PATH_TYPE_PLUGIN = 0 }; /* This is from sasl/sasl.h. */

static bool is_set(const char *variable)
{
    const char *value = getenv(variable);
    return value != NULL && *value != 0;
}

static void set_default(const char *variable, const char *value)
{
    ensure(value != NULL);
    if (!is_set(variable)) {
        ensure(setenv(variable, value, 1) == 0);
    }
}

/* OpenSSL reads these variables, and record/net/curl_tls.h hands the file to libcurl.
   scripts/package.d/sitecustomize.py has the same list for a Python that is started alone. */
static void find_certificates(const char *prefix)
{
    static const char *const system_files[] = {
        "/etc/ssl/certs/ca-certificates.crt",                /* Debian, Ubuntu, Arch */
        "/etc/pki/tls/certs/ca-bundle.crt",                  /* RHEL, Amazon Linux */
        "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem", /* Fedora */
        "/etc/ssl/ca-bundle.pem",                            /* SUSE */
        "/etc/ssl/cert.pem",
    };
    for (size_t i = 0; i < sizeof system_files / sizeof *system_files; i++) {
        if (access(system_files[i], R_OK) == 0) {
            set_default("SSL_CERT_FILE", system_files[i]);
        }
    }
    AUTO_FREE char *own_file = memory_format("%s/ssl/cacert.pem", prefix);
    set_default("SSL_CERT_FILE", own_file);
}

/* A zone that the system lacks comes from Leat's own copy. Python gets the folders that
   record/time/zone_file.c reads, so that both compute the same times. */
static void find_time_zones(const char *prefix)
{
    AUTO_FREE char *own_folder = memory_format("%s/share/zoneinfo", prefix);
    if (access("/usr/share/zoneinfo/Europe/London", R_OK) != 0) { /* An image may have only UTC. */
        set_default("TZDIR", own_folder);
    }
    set_default("LEAT_TZDIR_FALLBACK", own_folder);
    AUTO_FREE char *folders = memory_format(
        "%s:%s", is_set("TZDIR") ? getenv("TZDIR") : "/usr/share/zoneinfo", own_folder);
    set_default("PYTHONTZPATH", folders);
}

/* libpq reads the definitions for "service=" there. */
static void find_postgresql_services(void)
{
    static const char *const folders[] = {"/etc/postgresql-common", "/etc/sysconfig/pgsql", "/etc"};
    for (size_t i = 0; i < sizeof folders / sizeof *folders; i++) {
        AUTO_FREE char *file = memory_format("%s/pg_service.conf", folders[i]);
        if (access(file, R_OK) == 0) {
            set_default("PGSYSCONFDIR", folders[i]);
        }
    }
}

/* librdkafka needs them for Kerberos. The variable SASL_PATH would also reach child processes,
   whose libsasl2 is that of the system. */
static void find_sasl_plugins(const char *prefix)
{
    int (*set_path)(int, char *) = (int (*)(int, char *))dlsym(RTLD_DEFAULT, "sasl_set_path");
    if (set_path != NULL && !is_set("SASL_PATH")) {
        AUTO_FREE char *folder = memory_format("%s/lib/sasl2", prefix);
        (void)set_path(SASL_PATH_TYPE_PLUGIN, folder);
    }
}

/* This runs before main, since setenv is safe only while there is one thread. */
__attribute__((constructor)) static void set_up_own_libraries(void)
{
    Dl_info library;
    char path[PATH_MAX];
    /* The text of jansson's version lies in that library. */
    if (dladdr(jansson_version_str(), &library) == 0 || realpath(library.dli_fname, path) == NULL) {
        return;
    }
    const char *prefix = dirname(dirname(path));
    find_certificates(prefix);
    find_time_zones(prefix);
    find_postgresql_services();
    find_sasl_plugins(prefix);
}
