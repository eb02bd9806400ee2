/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Service: the other side, as the plugin's parameters describe it, and the requests to it.
 * outlets/http/http.c shows how the parts of this directory work together.
 */
#ifndef LEAT_WEB_SERVICE_H
#define LEAT_WEB_SERVICE_H

#include "http_base/credentials.h"
#include "http_base/template.h"

#include <curl/curl.h>

/** The parameters that web_service_init reads, for a plugin's table. The plugin declares `url`
 * itself, with its own summary. */
/* clang-format off */
#define WEB_PARAMS                                                                                 \
    {"headers", LEAT_PARAM_LIST, "", "further headers, each as \"Name: value\""},                  \
    {"password", LEAT_PARAM_SECRET, "", "the password of \"user\", or else a token"},              \
    {"token_command", LEAT_PARAM_STRING, "",                                                       \
     "in place of \"password\": a shell command that prints a token, or credentials of AWS"},      \
    {"user", LEAT_PARAM_STRING, "", "for basic authentication, with \"password\""},                \
    {"secret_header", LEAT_PARAM_STRING, "Authorization: Bearer",                                  \
     "without \"user\": the header that is sent with a blank and \"password\" behind it"},         \
    {"ca", LEAT_PARAM_STRING, "", "PEM file of the authorities to trust; else the system's"},      \
    {"certificate", LEAT_PARAM_STRING, "", "PEM file of the client's certificate, with \"key\""},  \
    {"key", LEAT_PARAM_STRING, "", "PEM file of its private key"}
/** The same for a plugin that sets `aws_service`. */
#define WEB_AWS_PARAMS                                                                             \
    {"aws_region", LEAT_PARAM_STRING, "",                                                          \
     "signs requests for AWS in this region, with \"user\" as the key's id"},                      \
    {"session_token", LEAT_PARAM_SECRET, "", "the token of temporary credentials for AWS"}
/* clang-format on */

struct web_options {
    const char *directory;   /* where relative paths begin; NULL is the current directory */
    bool for_operator;       /* The host knows that directory. */
    const char *aws_service; /* such as "s3"; NULL if the plugin lacks WEB_AWS_PARAMS */
    bool templates;          /* `url` and `headers` may hold :key and the other parameters. */
};

/** Other files only read the fields. The strings live as long as the plugin's parameters. */
struct web_service {
    const char *url;
    struct web_credentials *credentials;  /* They change, also through a const service. */
    const char *aws_region, *aws_service; /* The region is NULL if nothing is signed. */
    const char *secret_header; /* what stands before the password; NULL: no such header is sent */
    char *ca, *certificate, *key;  /* NULL: not given */
    bool plain;                    /* The address begins with http://. */
    bool direct;                   /* No proxy may see the requests. */
    struct query query;            /* the parameters of `url` and `headers` */
    struct template *url_template; /* NULL without the option `templates` */
    struct web_header {
        const char *text;
        struct template *template;
    } * headers;
    size_t header_count;
    /* By status below 600, whether the user lists it. It is NULL until verdicts_init sets it. */
    const bool *listed;
};

/** Reads and checks the parameters, and connects to nothing. LEAT_ERR_FATAL names the mistake. Call
 * web_service_finish in any case; it also takes a service that is all zero. */
leat_status web_service_init(struct web_service *service, leat_context *ctx,
                             const struct web_options *options);
void web_service_finish(struct web_service *service);
/** Whether `url` is no address at all, as in a build without the service's variables. A plugin's
 * check then passes, and leaves the refusal to the run. */
bool web_is_placeholder(leat_context *ctx);
/** Whether `headers` has one with the name that `header` has before its colon. */
bool web_service_has_header(const struct web_service *service, const char *header);
/** Overwrites with stars what the text repeats of the secrets in `url`, `headers` and the
 * credentials. Call it on all that a message quotes of an answer. */
void web_service_hide(const struct web_service *service, leat_context *ctx, char *text);

/** A request lies in scratch memory, and can be sent several times until the callback returns. */
struct web_request {
    const char *method; /* "GET" has no body. */
    const char *url;
    struct curl_slist *headers;
    const char *type; /* the header for a body, "Content-Type: application/json" unless it is set */
    leat_bytes body;
    int64_t deadline_ms; /* by network_now_ms */
    size_t answer_limit; /* Of the answer's body so many bytes are kept, and at least 4 KiB. */
    bool once; /* curl must not send it again by itself when a used connection turns out dead. */
};

/** Makes a GET of `url` with `headers`. `record` fills the templates, and is
 * NULL without them. LEAT_ERR_RECORD: a value cannot stand there; `url` is then NULL if that value
 * is in the address. */
leat_status web_request_init(struct web_request *request, const struct web_service *service,
                             leat_context *ctx, const leat_record *record);
/** Appends a path that begins with a slash and is encoded already, perhaps with a query. A query of
 * `url` stays at the end. For AWS, encode with leat_percent_encode and "-._~/". */
void web_request_append(struct web_request *request, leat_context *ctx, const char *path);
/** Adds "Name: value", which outlives the request, unless `headers` has that name. */
void web_request_add_header(struct web_request *request, const struct web_service *service,
                            leat_context *ctx, const char *header);
/** Puts a header before a list in scratch memory, and returns the new list. */
struct curl_slist *web_prepend(leat_context *ctx, struct curl_slist *list, const char *header);

#endif
