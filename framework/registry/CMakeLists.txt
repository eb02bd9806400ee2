# SPDX-License-Identifier: Apache-2.0
find_package(CURL 7.88 REQUIRED)
leat_room(registry
    SOURCES lookup.c registry.c rules.c transport_curl.c
    LINK leat_topology leat_codec leat_base CURL::libcurl OpenSSL::Crypto)
