# SPDX-License-Identifier: Apache-2.0
leat_room(topology
    SOURCES config.c config/clauses.c config/clusters.c config/expand.c config/json.c config/keys.c config/print.c config/properties.c
        config/read.c config/rules.c config/schema.c config/set.c config/sinks.c config/sql.c config/times.c config/tree.c config/try.c config/values.c
        graph.c graph_holds.c graph_order.c graph_outlets.c graph_parts.c graph_patterns.c patterns.c graph_time.c field_filter.c source_time.c
        sql_quotation.c sql_statements.c wire_forms.c
        config/cells.c config/format_keys.c config/formats.c config/queries.c config/registry.c by_advice.c by_hash.c graph_grouping.c time_zone.c graph_keys.c
        plan/descriptors.c plan/fields.c plan/kept_fields.c plan/findings.c plan/flow.c plan/lookups.c plan/make.c plan/origins.c plan/parts.c plan/queries.c plan/quiet.c
        plan/sink_keys.c plan/table_routes.c plan/table_time.c plan/tables.c plan/zones.c
        config/rows.c config/write.c plan/declared_rows.c plan/emit.c plan/implied.c plan/initial.c plan/lasting.c plan/new_keys.c plan/unstable.c
    LINK leat_codec leat_plugin leat_base leat_json Jansson::Jansson)
