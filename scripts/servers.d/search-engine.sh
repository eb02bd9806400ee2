# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash disable=SC2034,SC2154
# What OpenSearch and Elasticsearch share. Maven Central has each as a distribution with the core modules alone.
probe='/_cluster/health?wait_for_status=yellow&timeout=1s'

# download_engine DIR NAME: NAME is the folder in the archive, which ends with the version.
download_engine() {
    maven "$1" dependency:copy "-Dartifact=org.$server.distribution.integ-test-zip:$server:${2#*-}:zip" &&
        python3 -m zipfile -e "$1"/*.zip "$1" && rm "$1"/*.zip && mv "$1/$2"/* "$1" && rmdir "$1/$2"
}

# start_engine SETTING...: the engines refuse to run as root, so root runs a copy as nobody.
start_engine() {
    local base=$directory/server as=()
    cp -r "$home/." "$base"
    chmod -R a+x "$base/bin"
    mkdir -p "$base/tmp" "$base/logs" "$base/plugins"
    sed -i -E '/Xm[sx]|G1|InitiatingHeap|HeapDump|Xlog/d' "$base/config/jvm.options"
    printf '%s\n' -Xms256m -Xmx256m -XX:TieredStopAtLevel=1 -XX:+UseSerialGC >> "$base/config/jvm.options"
    printf '%s\n' 'network.host: 127.0.0.1' "http.port: $port" "transport.port: $((port + 1))" \
        'discovery.type: single-node' 'cluster.routing.allocation.disk.threshold_enabled: false' "$@" \
        > "$base/config/$server.yml"
    if [ "$(id -u)" = 0 ]; then
        chown -R nobody "$base"
        as=(setpriv --reuid=nobody --regid=nogroup --clear-groups)
    fi
    local java
    java=$(command -v java) || fail "no java: run scripts/setup --kafka"
    java=$(dirname "$(dirname "$(realpath "$java")")")
    launch env "OPENSEARCH_JAVA_HOME=$java" "ES_JAVA_HOME=$java" "OPENSEARCH_TMPDIR=$base/tmp" "ES_TMPDIR=$base/tmp" \
        "${as[@]}" "$base/bin/$server"
}
