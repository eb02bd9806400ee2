# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash disable=SC2034,SC2154
# HBase with its ZooKeeper and its REST gateway in one JVM.
default_port=19220
release=hbase-$(cksum < "$recipes/hbase.xml" | cut -d ' ' -f 1)
probe=/hbase:namespace/exists

# Hadoop brings old versions of the gateway's web server, which would hide the right ones.
download() {
    maven "$1" -f "$recipes/hbase.xml" dependency:copy-dependencies -DincludeScope=runtime &&
        rm -f "$1"/{servlet-api-2,jersey-,jetty-}*
}

start() {
    local base=$directory/server setting package opens=()
    mkdir "$base/conf"
    {
        echo '<configuration>'
        for setting in "rootdir=file://$base/data" "tmp.dir=$base/tmp" unsafe.stream.capability.enforce=false \
            wal.provider=filesystem rest.host=127.0.0.1 "rest.port=$port" zookeeper.quorum=127.0.0.1 \
            "zookeeper.property.clientPort=$((port + 1))" zookeeper.property.clientPortAddress=127.0.0.1 \
            "master.port=$((port + 2))" "regionserver.port=$((port + 3))" {master,regionserver}.ipc.address=127.0.0.1 \
            {master,unsafe.regionserver}.hostname=localhost {master,regionserver,rest}.info.port=-1; do
            echo "<property><name>hbase.${setting%%=*}</name><value>${setting#*=}</value></property>"
        done
        echo '</configuration>'
    } > "$base/conf/hbase-site.xml"
    for package in java.io java.lang java.lang.reflect java.nio java.util java.util.concurrent jdk.internal.misc \
        jdk.internal.ref sun.nio.ch; do
        opens+=("--add-opens=java.base/$package=ALL-UNNAMED")
    done
    launch java -Xmx512m -XX:TieredStopAtLevel=1 -XX:+UseSerialGC "${opens[@]}" "-Djava.io.tmpdir=$base" \
        -cp "$base/conf:$home/*" "$recipes/HBase.java"
}
