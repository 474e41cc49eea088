include(CMakeFindDependencyMacro)
find_dependency(CURL 7.80)
find_dependency(Threads)
include("${CMAKE_CURRENT_LIST_DIR}/mesoctl-targets.cmake")
