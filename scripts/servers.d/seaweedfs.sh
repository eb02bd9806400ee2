# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash disable=SC2034,SC2154
# S3 with the bucket /leat. The key is leat, its secret leat-secret, and any region does. Reading needs no key.
default_port=19230
release=seaweedfs-4.18

download() {
    local python=$root/build/tools/conda/bin/python3
    [ -x "$python" ] || fail "no client for conda-forge: run scripts/setup --tests"
    "$python" "$root/scripts/install-conda-package" "$1" "${release/-/=}" >&2
}

start() {
    echo '{"identities": [{"name": "anonymous", "actions": ["Read", "List"]},
        {"name": "leat", "actions": ["Admin", "Read", "List", "Write"],
        "credentials": [{"accessKey": "leat", "secretKey": "leat-secret"}]}]}' > "$directory/server/s3.json"
    local ports=() part number=$port
    for part in s3 master volume filer; do
        ports+=("-$part.port=$number" "-$part.port.grpc=$((number + 1))")
        number=$((number + 2))
    done
    launch "$home/bin/weed" server -s3 -ip=127.0.0.1 "${ports[@]}" -s3.port.iceberg=0 -s3.config=s3.json \
        -dir="$directory/server" -s3.localSocket=s3.sock -filer.localSocket=filer.sock -master.peers=none \
        -master.telemetry=false -master.volumeSizeLimitMB=1024 -volume.max=100 -volume.minFreeSpace=100MiB
}

# The port answers before the volumes do, so only a stored object tells that it is ready. It also creates the bucket.
# The second object can take 15 s although the first was stored at once.
answers() {
    put_object && put_object
}

put_object() {
    curl --noproxy '*' -fsS -m 5 -o /dev/null --aws-sigv4 aws:amz:us-east-1:s3 -u leat:leat-secret -X PUT -d ready \
        -H "x-amz-content-sha256: $(printf ready | sha256sum | cut -c-64)" "$url/leat/ready" 2> /dev/null
}
