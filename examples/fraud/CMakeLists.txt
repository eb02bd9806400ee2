cmake_minimum_required(VERSION 3.25)
project(fraud LANGUAGES C)
find_package(leat REQUIRED)
leat_add_operator(fraud fraud.c)
