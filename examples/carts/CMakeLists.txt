cmake_minimum_required(VERSION 3.25)
project(carts LANGUAGES C)
find_package(leat REQUIRED)
leat_add_operator(carts carts.c)
