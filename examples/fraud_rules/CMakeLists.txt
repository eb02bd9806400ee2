cmake_minimum_required(VERSION 3.25)
project(fraud_rules LANGUAGES C)
find_package(leat REQUIRED)
leat_add_operator(fraud_rules fraud_rules.c)
