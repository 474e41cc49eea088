cmake_minimum_required(VERSION 3.21)
project(run_tasks LANGUAGES CXX)

find_package(mesoctl QUIET)
if(NOT mesoctl_FOUND)
  add_subdirectory(../../clients/cpp mesoctl)
endif()

add_executable(run-tasks run_tasks.cpp)
target_link_libraries(run-tasks PRIVATE mesoctl::client)
