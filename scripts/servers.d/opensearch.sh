# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash disable=SC2034,SC2154
default_port=19200
version=2.19.6
release=opensearch-ingest-$version
# shellcheck source=scripts/servers.d/search-engine.sh
. "$recipes/search-engine.sh"

# The processors of ingest pipelines are a module, of which Maven Central has only the jars.
download() {
    local module=$1/modules/ingest-common artifact
    download_engine "$1" "opensearch-$version" && mkdir "$module" || return
    for artifact in org.opensearch{.plugin:ingest-common,:opensearch-grok,:opensearch-dissect}:$version \
        org.jruby.joni:joni:2.2.1 org.jruby.jcodings:jcodings:1.0.58; do
        maven "$module" dependency:copy "-Dartifact=$artifact" || return
    done
    printf '%s\n' name=ingest-common description=Processors {,opensearch.}version=$version java.version=11 \
        classname=org.opensearch.ingest.common.IngestCommonPlugin > "$module/plugin-descriptor.properties"
}

start() {
    start_engine 'node.name: opensearch'
}
