# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash disable=SC2034,SC2154
#
# The parts of scripts/prove. That script sets `minutes` and `first_seed`, and
# defines `part NAME PRESET WHAT COMMAND...`. A new test with the label `prove` needs no line here, and joins the routine set.
cores=$(nproc)
tests=build/dev/tests
# The output of a test that passes says what it has skipped. scripts/prove starts the Kafka that the parts share.
ctest=(ctest --verbose --no-tests=error -FA '^kafka$')
# Under ASan no bound on elapsed time holds.
untimed=(env LEAT_NO_TIME_BOUNDS=1 "${ctest[@]}" --test-dir build/asan -L '^prove$')
# cmake/LeatTest.cmake says why programs that fork often are faster with this.
forking=(env LD_BIND_NOW=1 GLIBC_TUNABLES=glibc.malloc.mmap_threshold=131072:glibc.malloc.trim_threshold=64000000)
no_pages='!docs !README.md'

# set_reads TEST: these tests use examples.py, which can run any page of the manual, but they read none or one.
set_reads() {
    case $1 in
        example_* | kafka_example_* | files_parquet_readers) reads=$no_pages ;;
        document_clickhouse) reads="$no_pages docs/guides/clickhouse.md" ;;
        *) reads='' ;;
    esac
}

# suite NAME WHAT [ctest options]: a part of tests that the gate leaves out.
suite() {
    part "$1" dev "$2" "${ctest[@]}" --test-dir build/dev -L '^prove$' "${@:3}"
}

test_names() { # PRESET [ctest options]
    ctest --test-dir "build/$1" -N -FA '.*' -L '^prove$' "${@:2}" | sed -n 's/^ *Test *#[0-9]*: //p'
}

tests_of() { # PRESET LABEL
    test_names "$1" -L "^$2\$" -LE '^timed$'
}

# group NAME WHAT [ctest options]: one part NAME/TEST for each such test.
group() {
    local test found reads
    found=$(test_names dev "${@:3}")
    [ -n "$found" ] || usage "ctest knows no test for the group $1"
    for test in $found; do
        set_reads "$test"
        suite "$1/$test" "$2" -R "^$test\$"
    done
}

# each_test LABEL WHAT RARE [asan]: one part LABEL/TEST for each such test, since together they take too long.
# Those that match the expression RARE are rare. With `asan`, each runs under ASan if that build has it.
each_test() {
    local test found rare reads sanitized=''
    found=$(tests_of dev "$1")
    [ -n "$found" ] || usage "ctest knows no test with the labels prove and $1"
    [ $# -lt 4 ] || sanitized=$(tests_of asan "$1")
    for test in $found; do
        if [[ $test =~ $3 ]]; then rare=yes; else rare=no; fi
        set_reads "$test"
        if grep -qxF "$test" <<< "$sanitized"; then
            part "${1//_/-}/$test" asan "$2, under ASan" "${untimed[@]}" -R "^$test\$"
        else
            suite "${1//_/-}/$test" "$2" -R "^$test\$"
        fi
    done
}

# campaign PERCENT FUNCTION: calls the function with a number and minutes, for each slice of that share of `minutes`.
# The slices leave two thirds of a part's time to the start, the last trial and the parts beside it.
campaign() {
    local left=$(((minutes * $1 + 99) / 100)) slice
    for ((slice = 1; left > 0; slice++, left -= 10)); do
        "$2" "$slice" $((left < 10 ? left : 10))
    done
}

configure dev
configure asan

rare=yes product='' load=busy part model dev 'every variant of the model' tests/model/check-model
load=busy part sweep dev 'every point, call and allocation' "${forking[@]}" "$tests/sweep/sweep" --parallel "$cores"
rare=yes load=alone suite valgrind 'the engine under Valgrind' -j "$cores" -L '^valgrind$'
group timed 'bounds on elapsed time, and races' -L '^timed$'
suite browser 'the page in Chromium' -L '^browser$'
reads='*.md docs scripts/docs.d scripts/setup' part site dev 'the site of the manual, and its search in Chromium' \
    env PYTHONPATH=tests/support tests/serve/manual_site.py
packaged='scripts/package.d docs examples LICENSE README.md CHANGELOG.md SECURITY.md operators/*.md framework/record/README.md'
reads=$packaged suite packages 'the Debian packages' -L '^package$'
reads='chart examples/monitoring docs/operate/kubernetes.md' suite chart 'the Helm chart on a real API server, and its pods on Kafka' -L '^chart$'
rare=yes load=alone part arm64 dev 'a build for arm64, and a job under qemu-user' tests/package/cross-arm64
rare=yes reads=$packaged load=alone part portable/archive dev 'the archive and the wheel in a bare Debian 11' \
    sh -c 'scripts/package --portable && tests/package/portable/check archive'
rare=yes reads=. load=alone part portable/clone dev 'scripts/demo and scripts/test in a bare Debian 11' tests/package/portable/check clone
rare=yes load=alone part portable/speed dev 'Nexmark from the archive and from the Debian package' \
    sh -c 'scripts/package && scripts/package --portable && tests/package/portable/speed --records 500000'
each_test kafka 'on a real Kafka' '_(random_jobs|rollout_more|queries|operations)$' asan

# libraries LIBRDKAFKA LMDB: the tests on Kafka with these versions. They are those of framework/broker/kafka/shortcuts/table.c.
# The routine part has the shortcuts, restarts of the broker, recreated topics, backups and kills. The rare ones have most others,
# and of the product only the Kafka client counts for them.
libraries() {
    local with=(scripts/prove.d/with-libraries "$1" "$2") name=librdkafka-$1 what="librdkafka $1 and LMDB $2" test
    local run=("${with[@]}" "${ctest[@]}" --test-dir build/dev)
    local core='^(kafka_(shortcuts|assignment|restarts|recreated|replaced|contract|backups|quiet|refused_settings)|kills_kafka|shortcuts)$'
    local left_out='_(upgrade|packs|newer_library|hangs|example_.*|random_jobs|rollout_more|queries)$'
    local fixtures='^kafka_(up|down)$' # They have the label too, and would stop the Kafka of the other parts.
    part "$name/core" dev "$what" "${run[@]}" -R "$core"
    local product=framework/broker/kafka
    rare=yes reads=$no_pages part "$name/gate" dev "$what" "${run[@]}" -L '^kafka$' -LE '^prove$' -E "$core|$fixtures"
    for test in $(tests_of dev kafka | grep -Ev "$core|$left_out"); do
        rare=yes part "$name/$test" dev "$what" "${run[@]}" -R "^$test\$"
    done
}
libraries 2.3.0 0.9.31
libraries 2.8.0 0.9.31
libraries 2.14.1 0.9.35
libraries 2.16.0 0.9.35

suite maintenance/system 'a job through the maintenance of its cluster' -L '^maintenance$'
for versions in 2.8.0/0.9.31 2.16.0/0.9.35; do
    rare=yes part "maintenance/librdkafka-${versions%/*}" dev "a job through the maintenance of its cluster, with librdkafka ${versions%/*}" \
        scripts/prove.d/with-libraries "${versions%/*}" "${versions#*/}" "${ctest[@]}" --test-dir build/dev -L '^maintenance$'
done

each_test crash 'kills, cut cables, full disks or single faults' \
    'cluster$|^nexmark|^crash_local$|_control$|(faults|jobs|standby)_kafka$'
suite live 'jobs between databases, Debezium and Kafka, and one that scales, under kills' -L '^live$'
for server in opensearch elasticsearch hbase seaweedfs; do
    rare=yes reads=$no_pages locks=servers part "reach/$server" dev 'sinks without transactions on a real server' tests/crash/reach.py "$server"
    rare=yes reads=$no_pages locks=servers part "reach/$server-kafka" dev 'sinks without transactions, from Kafka' \
        tests/crash/reach.py "$server" --broker kafka --only faults,control --rounds 2
done
rare=yes reads=$no_pages locks=servers part reach/rotation dev 'ten minutes of S3 with credentials that change' tests/crash/rotation.py

# The gate runs these without a sanitizer, or not at all.
load=alone part asan/plain asan 'under ASan' "${ctest[@]}" --test-dir build/asan -j "$cores" -L '^plain$' -LE '^timed$'
for label in sweep power history stress simulation; do
    rare=yes load=alone part "asan/$label" asan 'under ASan' "${ctest[@]}" --test-dir build/asan -j "$cores" -L "^$label\$" -LE '^timed$'
done
rare=yes part asan/timed asan 'under ASan' "${untimed[@]}" -L '^timed$'
rare=yes part asan/browser asan 'under ASan' "${untimed[@]}" -L '^browser$' -LE '^timed$'
rare=yes part asan/database asan 'under ASan' "${untimed[@]}" -L '^database$' -LE '^timed$'

# Criterion dies under TSan, so the Kafka client and the sinks meet their servers in the real program.
tsan=(env TSAN_OPTIONS="halt_on_error=1 suppressions=$PWD/tests/tsan.supp")
part tsan/stress tsan 'threads under TSan' "${tsan[@]}" "${ctest[@]}" --test-dir build/tsan -L '^stress$'
part tsan/kafka tsan 'the Kafka client under TSan' \
    "${tsan[@]}" tests/crash/crash.py --broker kafka --topology regroup --kills 10 --zombies 1
rare=yes part tsan/sinks tsan 'the sinks under TSan' "${tsan[@]}" tests/crash/outlets.py --kills 8 --zombies 4 --outages 4
rare=yes part tsan/sinks-kafka tsan 'a sink on Kafka under TSan' \
    "${tsan[@]}" tests/crash/outlets.py --broker kafka --database postgresql --kills 4 --outages 1

rare=yes load=alone part planted fuzz 'the fuzz targets find planted bugs' "${ctest[@]}" --test-dir build/fuzz -j "$cores" -L '^fuzz$'
# The demo counts the words of the manual only where Debian's licence texts are missing.
reads="scripts/setup $no_pages" part demo dev 'scripts/demo, with the release build' scripts/demo
suite databases 'other servers and versions for the sinks' -j "$cores" -L '^database$' -LE '^timed$'
load=busy each_test random_jobs 'random jobs against a batch computation' _from_
suite expiry 'a million keys come and expire' -R '^expiry_of_a_million_keys$'
unclaimed=(-LE '^(model|valgrind|timed|browser|package|chart|kafka|crash|database|random_jobs|live|maintenance)$')
pages='^(example|document)_' long='_(long|all|more|full)$|^fetch_content$'
group examples 'the examples and pages that the gate leaves out' "${unclaimed[@]}" -R "$pages"
rare=yes group long 'longer runs of tests in the gate' "${unclaimed[@]}" -R "$long" -E "$pages"
group others 'all other tests with the label prove' "${unclaimed[@]}" -E "$pages|$long|^expiry_of_a_million_keys\$"
load=busy part seeds-rest dev 'simulated seeds 251 to 2,500' "${forking[@]}" "$tests/simulate" --seeds 251..2500 --parallel "$cores"
rare=yes load=busy part seeds-fixed dev 'simulated seeds 2,501 to 10,000' "${forking[@]}" "$tests/simulate" --seeds 2501..10000 --parallel "$cores"

# A core gets through about 40 jobs in a minute, and the four kinds share the time.
new_jobs() {
    local first=$((first_seed + ($1 - 1) * 10000000)) kind
    for kind in oracle plugins graphs deletions chains; do
        load=busy part "new-jobs/$kind-$1" dev "random jobs from seed $first" tests/random_jobs/random_jobs.py --kind "$kind" \
            --seeds "$first..$((first + $2 * 10 * cores - 1))" --parallel $((4 * cores)) --shrink
    done
}
# A core gets through about 150 seeds in a minute. With a count, other parts beside this one cost it no seeds.
seeds() {
    local first=$((first_seed + ($1 - 1) * 10000000))
    load=busy part "seeds/$1" dev "simulated seeds from $first" \
        "${forking[@]}" "$tests/simulate" --seeds "$first..$((first + $2 * 150 * cores - 1))" --parallel "$cores"
}
kills() {
    part "kills/$1" dev 'the real program, embedded broker' tests/crash/crash.py --minutes "$2" --parallel $((2 * cores))
}
kills_kafka() {
    part "kills-kafka/$1" dev 'the real program, Kafka' \
        tests/crash/crash.py --broker kafka --minutes "$2" --parallel $((cores + 1))
}
fuzz() {
    local targets=(tests/fuzz/fuzz_*.c)
    load=alone reads=tests/fuzz part "fuzz/$1" fuzz 'fuzzing' tests/fuzz/run --build build/fuzz --seconds $(($2 * 60 * cores / ${#targets[@]} + 5))
}
campaign 28 seeds
campaign 36 new_jobs
campaign 12 kills
campaign 12 kills_kafka
# These count images, and are capped so that they keep to the limit.
power_minutes=$((minutes < 480 ? minutes : 480))
for mode in durable fast; do
    rare=yes part "power-$mode" dev "power losses, $mode stores" "$tests/power_images" --mode "$mode" --images $((power_minutes * 80 + 3500))
done
rare=yes part power-engine dev 'power losses, engine' "$tests/power_engine" --images $((power_minutes * 5 + 60))
campaign 12 fuzz
