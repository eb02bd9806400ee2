# SPDX-License-Identifier: Apache-2.0
# podman build -t leat .
FROM debian:13 AS build
COPY . /leat
# This stage keeps leat-dev, for images that add a plugin (docs/extend/writing-operators.md).
RUN /leat/scripts/package && mkdir /runtime && cp /leat/build/package/*.deb /runtime && rm /runtime/leat-dev_*.deb

FROM debian:13-slim
COPY --from=build /runtime/*.deb /tmp/
# The packages bring tzdata and tzdata-legacy. The last two names are for Kerberos.
RUN apt-get update && DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends /tmp/*.deb ca-certificates krb5-user libsasl2-modules-gssapi-mit && rm -rf /tmp/* /var/lib/apt/lists/*
RUN install -d -o 65532 -g 65532 -m 700 /var/lib/leat
USER 65532:65532
CMD ["topology", "run", "/etc/leat/topology.json", "--http", "*:8080", \
     "--set", "state.directory=/var/lib/leat/state", "--set", "broker.directory=/var/lib/leat/broker"]
