# SPDX-License-Identifier: Apache-2.0
leat_room(codec
    SOURCES avro_decode.c avro_encode.c avro_schema.c columns.c connect_json.c connect_schema.c
        connect_types.c csv_rows.c debezium.c decimals.c decode.c describe.c encode.c format.c format_avro.c format_connect.c
        format_csv.c format_java.c format_json.c format_plugin.c format_protobuf.c format_regex.c header_row.c numbers.c
        protobuf_decode.c protobuf_descriptor.c protobuf_encode.c protobuf_json.c protobuf_packages.c protobuf_schema.c protobuf_text.c
        strings.c times.c type.c walk.c
    LINK leat_plugin leat_base leat_json leat_regex m)
