# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash disable=SC2034,SC2154
#
# The steps of scripts/test under scripts/conda, with the functions of that script. It runs the tests that
# need nothing but scripts/conda.d/packages.txt, and names the others.

kinds='^(unit|operator|engine|abi|package)$'
[ "$size" = quick ] || kinds+='|^kills$'

# Each line of the file is a reason, a colon, and expressions for the names of tests.
mapfile -t exceptions < <(sed '/^#/d; /^$/d' scripts/conda.d/left-out.txt)
expression_of() { # LINE...
    printf '%s\n' "${@#*: }" | paste -sd ' ' | sed 's/ /|/g; s/.*/^(&)$/'
}

names_of() { # CTEST-OPTION...
    ctest --test-dir build/conda -N -FA '.*' -L "$kinds" -LE '^prove$' "$@" | sed -n 's/^ *Test *#[0-9]*: //p'
}

leave_out() { # REASON NAMES
    [ -z "$2" ] || skipped+=$'\n'$(echo "- $1: ${2//$'\n'/ }" | fold -s -w 120 | sed '2,$s/^/  /')
}

# ctest would list each disabled test once more.
runnable_suite() { # LABELS
    suite conda '' -L "$1" -E "$(expression_of "${exceptions[@]}" "${without_criterion//$'\n'/ }")"
}

step build 'the gcc of conda-forge compiles it' build conda

without_criterion=$(names_of | sed -n 's/ (Disabled)$//p')
leave_out 'Criterion, which conda-forge lacks' "$without_criterion"
for line in "${exceptions[@]}"; do
    leave_out "${line%%: *}" "$(names_of -R "$(expression_of "$line")" | sed '/ (Disabled)$/d')"
done

step parts 'operators, engine, examples and manual do what they should' \
    in_memory runnable_suite '^(unit|operator|engine|abi|package)$'
if [ "$size" != quick ]; then
    step simulation '100 simulated runs with crashes lose and double nothing' simulation 100 conda
    step kills 'SIGKILLs on the embedded broker lose and double nothing' runnable_suite '^kills$'
fi
