cmake_minimum_required(VERSION 3.25)
project(top LANGUAGES C CXX) # C: leat::json, which each operator may use
set(CMAKE_CXX_STANDARD 20)
find_package(leat REQUIRED COMPONENTS testing)
leat_add_operator(top top.cpp)

enable_testing()
add_executable(test_top test_top.cpp top.cpp)
target_link_libraries(test_top PRIVATE leat::testing)
add_test(NAME test_top COMMAND test_top)
