# SPDX-License-Identifier: Apache-2.0
"""Tells Leat's own Python where certificates and time zones are, when it is started without `topology`.

The paths that it was built with do not exist. framework/cli/own_libraries.c makes the same choices for `topology`.
"""
import os
import sys

AUTHORITIES = ["/etc/ssl/certs/ca-certificates.crt", "/etc/pki/tls/certs/ca-bundle.crt",
               "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem", "/etc/ssl/ca-bundle.pem", "/etc/ssl/cert.pem"]

if not os.environ.get("SSL_CERT_FILE"):
    os.environ["SSL_CERT_FILE"] = next((file for file in AUTHORITIES if os.access(file, os.R_OK)),
                                       f"{sys.base_prefix}/ssl/cacert.pem")
os.environ.setdefault("PYTHONTZPATH", f"{os.environ.get('TZDIR') or '/usr/share/zoneinfo'}:{sys.base_prefix}/share/zoneinfo")
