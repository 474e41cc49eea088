cmake_minimum_required(VERSION 4.4)

file(READ include/mesoctl/generated/version.hpp version_header)
string(REGEX MATCH "[0-9]+\\.[0-9]+\\.[0-9]+" version "${version_header}")
project(mesoctl VERSION ${version} DESCRIPTION "Client library for mesoctl clusters" LANGUAGES CXX)

option(MESOCTL_INSTALL "Generate the install rules" ${PROJECT_IS_TOP_LEVEL})

include(GNUInstallDirs)
find_package(CURL 7.80 REQUIRED)
find_package(Threads REQUIRED)
if(NOT TARGET nlohmann_json::nlohmann_json)
  find_package(nlohmann_json 3.10 REQUIRED)
endif()

add_library(mesoctl_client
  src/client.cpp src/connection.cpp src/executor.cpp src/http.cpp src/json.cpp src/json_text.cpp src/offers.cpp
  src/scheduler.cpp src/settings.cpp src/store.cpp src/subscription.cpp src/support.cpp src/generated/types.cpp)
add_library(mesoctl::client ALIAS mesoctl_client)
target_compile_features(mesoctl_client PUBLIC cxx_std_23)
target_include_directories(mesoctl_client PUBLIC
  $<BUILD_INTERFACE:${PROJECT_SOURCE_DIR}/include> $<INSTALL_INTERFACE:${CMAKE_INSTALL_INCLUDEDIR}>)
target_link_libraries(mesoctl_client PRIVATE CURL::libcurl Threads::Threads $<BUILD_INTERFACE:nlohmann_json::nlohmann_json>)
# A unity build instantiates each template once, but leaves out sources that are scanned for modules.
# The ABI can change with every release.
set_target_properties(mesoctl_client PROPERTIES
  EXPORT_NAME client POSITION_INDEPENDENT_CODE ON SOVERSION ${PROJECT_VERSION} UNITY_BUILD ON UNITY_BUILD_BATCH_SIZE 0
  CXX_SCAN_FOR_MODULES OFF)
set_source_files_properties(src/json_text.cpp PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)

if(MESOCTL_INSTALL)
  include(CMakePackageConfigHelpers)
  set(package_dir ${CMAKE_INSTALL_LIBDIR}/cmake/mesoctl)
  write_basic_package_version_file(mesoctl-config-version.cmake COMPATIBILITY AnyNewerVersion)
  install(TARGETS mesoctl_client EXPORT mesoctl-targets)
  install(DIRECTORY include/ TYPE INCLUDE)
  install(EXPORT mesoctl-targets NAMESPACE mesoctl:: DESTINATION ${package_dir})
  install(FILES cmake/mesoctl-config.cmake ${PROJECT_BINARY_DIR}/mesoctl-config-version.cmake DESTINATION ${package_dir})
endif()
