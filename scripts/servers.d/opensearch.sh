# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash disable=SC2034,SC2154
default_port=19200
release=opensearch-2.19.6
# shellcheck source=scripts/servers.d/search-engine.sh
. "$recipes/search-engine.sh"

start() {
    start_engine 'node.name: opensearch'
}
