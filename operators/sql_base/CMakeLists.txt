# SPDX-License-Identifier: Apache-2.0
# What the operators with SQL share.
add_library(operators_sql STATIC
    checks.c collect.c database.c each_table.c escapes.c evaluate.c expressions.c gaps.c group.c json_text.c leat_eval.c
    kept_fields.c key_form.c list_index.c lost_kinds.c record_fields.c record_table.c rows.c spread.c statement.c
    compile/carry.c compile/changed_meanings.c compile/nulls.c compile/origins.c
    compile/columns.c compile/constants.c compile/kinds.c compile/meanings.c compile/names.c compile/plan.c compile/prepare.c
    compile/print.c compile/reads.c compile/resolve.c compile/scopes.c compile/tombstones.c compile/pitfalls.c
    functions/aggregates.c functions/arguments.c functions/arithmetic.c functions/cache.c functions/call.c
    functions/canonical.c functions/array_operations.c functions/arrows.c functions/number_pattern.c
    functions/casts.c functions/compare.c functions/conditional.c functions/json.c functions/numbers.c
    functions/operators.c functions/others.c functions/patterns.c functions/regexp.c
    functions/sqlite_dates.c
    functions/table.c functions/texts.c functions/time_formats.c functions/time_pattern.c functions/times.c
    functions/maps.c functions/similar_to.c functions/user.c functions/zones.c compile/time_uses.c
    aggregate_table.c syntax/parse_constants.c
    syntax/parse_call.c syntax/parse_expression.c syntax/parse_query.c syntax/parser.c syntax/tokens.c syntax/tree.c
    values/arena.c values/context.c values/convert.c values/decimals.c values/intervals.c values/sqlite_values.c
    values/carried.c values/long_decimals.c values/times.c)
set_target_properties(operators_sql PROPERTIES POSITION_INDEPENDENT_CODE ON C_VISIBILITY_PRESET hidden)
target_link_libraries(operators_sql PUBLIC operators_base SQLite::SQLite3
    PRIVATE leat_flags leat_regex Utf8proc::Utf8proc OpenSSL::Crypto m)
