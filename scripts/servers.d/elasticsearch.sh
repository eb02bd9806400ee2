# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash disable=SC2034,SC2154
default_port=19210
release=elasticsearch-8.19.21
# shellcheck source=scripts/servers.d/search-engine.sh
. "$recipes/search-engine.sh"

download() {
    download_engine "$1" "$release"
}

start() {
    start_engine 'xpack.security.enabled: false' telemetry.{tracing,metrics}.enabled': false'
}
