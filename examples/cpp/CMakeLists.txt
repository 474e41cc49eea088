cmake_minimum_required(VERSION 4.4)
project(run_tasks LANGUAGES CXX)

find_package(mesoctl QUIET)
if(NOT mesoctl_FOUND)
  add_subdirectory(../../clients/cpp mesoctl)
endif()

add_executable(run-tasks run_tasks.cpp)
target_link_libraries(run-tasks PRIVATE mesoctl::client)

add_executable(shell-executor shell_executor.cpp)
target_link_libraries(shell-executor PRIVATE mesoctl::client)

add_executable(ticker ticker.cpp)
target_link_libraries(ticker PRIVATE mesoctl::client)

find_package(CURL REQUIRED)
add_executable(crawler crawler.cpp)
target_link_libraries(crawler PRIVATE mesoctl::client CURL::libcurl)
