# The tests use only the public API, so they also run against an installed library.
cmake_minimum_required(VERSION 4.4)
project(mesoctl_tests LANGUAGES CXX)

find_package(GTest REQUIRED)
find_package(mesoctl QUIET)
if(NOT mesoctl_FOUND)
  add_subdirectory(.. mesoctl)
endif()

add_executable(conformance conformance.cpp)
target_link_libraries(conformance PRIVATE mesoctl::client)

add_executable(unit-tests client_test.cpp executor_test.cpp scheduler_test.cpp store_test.cpp values_test.cpp)
target_link_libraries(unit-tests PRIVATE mesoctl::client GTest::gtest_main)
set_target_properties(unit-tests PROPERTIES UNITY_BUILD ON CXX_SCAN_FOR_MODULES OFF)
