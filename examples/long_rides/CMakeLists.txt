cmake_minimum_required(VERSION 3.25)
project(long_rides LANGUAGES C)
find_package(leat REQUIRED)
leat_add_operator(long_rides long_rides.c)
