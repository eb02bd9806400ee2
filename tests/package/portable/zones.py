# SPDX-License-Identifier: Apache-2.0
"""An operator that reports whether the libraries in its process find time zones, certificates and Kerberos."""
import ctypes
import datetime
import itertools
import ssl
import zoneinfo


def has_kerberos():
    sasl = ctypes.CDLL(None)  # librdkafka has loaded libsasl2.
    sasl.sasl_client_init(None)
    sasl.sasl_global_listmech.restype = ctypes.POINTER(ctypes.c_char_p)
    return b"GSSAPI" in itertools.takewhile(bool, sasl.sasl_global_listmech())  # The list ends with NULL.


def process(record, ctx):
    time = datetime.datetime.fromtimestamp(record.timestamp / 1000, zoneinfo.ZoneInfo("US/Eastern"))
    authorities = ssl.create_default_context().get_ca_certs()
    ctx.emit({"new_york": time.isoformat(), "trusts": bool(authorities), "kerberos": has_kerberos()})
