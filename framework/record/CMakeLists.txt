# SPDX-License-Identifier: Apache-2.0
# The lowest layer: the framework and the plugins both link it. It is installed as leat::json.
add_library(leat_json STATIC
    base64.c partitioner.c sql_lexer.c utf8.c
    json/json.c json/json_escape.c json/json_layouts.c json/json_writer.c json/number.c json/path.c json/picks.c
        json/checked.c json/print.c json/similar.c
    net/loopback.c
    regex/automaton.c regex/backtrack.c regex/parse_posix.c regex/perl_syntax.c regex/posix.c regex/program.c
        regex/tree.c
    time/time.c time/time_format.c time/time_standard.c time/time_text.c time/zone.c time/zone_file.c)
target_include_directories(leat_json PUBLIC "$<BUILD_INTERFACE:${PROJECT_SOURCE_DIR}/framework>")
add_library(leat::json ALIAS leat_json)
set_target_properties(leat_json PROPERTIES EXPORT_NAME json POSITION_INDEPENDENT_CODE ON
    C_VISIBILITY_PRESET hidden)
target_link_libraries(leat_json PUBLIC leat::operator PRIVATE $<BUILD_INTERFACE:leat_flags>)
if(leat_whole_plugin)
    target_compile_options(leat_json PRIVATE ${leat_whole_plugin} -ffat-lto-objects)
endif()
