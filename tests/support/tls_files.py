# SPDX-License-Identifier: Apache-2.0
"""Makes certificates and keys for tests of TLS settings."""
import os
import subprocess

PASSWORD = "right-secret"


def make(folder):
    """Writes a.pem with a.key and b.pem with b.key, for 127.0.0.1. locked.key and a.p12 hold a.key under PASSWORD."""
    commands = [f"req -x509 -newkey ed25519 -nodes -subj /CN={name} -addext subjectAltName=IP:127.0.0.1 "
                f"-out {name}.pem -keyout {name}.key" for name in "ab"]
    commands += [f"pkey -in a.key -aes128 -passout pass:{PASSWORD} -out locked.key",
                 f"pkcs12 -export -in a.pem -inkey a.key -passout pass:{PASSWORD} -out a.p12"]
    environment = {**os.environ, "LD_LIBRARY_PATH": ""}  # Another librdkafka brings an OpenSSL that the program cannot use.
    for command in commands:
        subprocess.run(["openssl", *command.split()], cwd=folder, env=environment, check=True, capture_output=True)
    (folder / "text").write_text("not-pem\n")
    (folder / "text").chmod(0o600)
