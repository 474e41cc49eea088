// Deadlines and errors, for all source files.
#pragma once

#include <algorithm>
#include <chrono>

#include "mesoctl/error.hpp"
#include "mesoctl/routes_base.hpp"

namespace mesoctl::detail {

using namespace std::chrono_literals;
using Clock = std::chrono::steady_clock;
using Time = Clock::time_point;
using Duration = std::chrono::milliseconds;

/// Does not overflow, even for `Duration::max()`.
inline Time after(Duration duration) {
  return Clock::now() + std::clamp<Duration>(duration, 0ms, std::chrono::years(100));
}

inline Duration until(Time deadline) { return std::max(0ms, std::chrono::ceil<Duration>(deadline - Clock::now())); }

inline bool has_passed(Time deadline) { return Clock::now() >= deadline; }

inline bool is_one_of(std::string_view value, std::initializer_list<std::string_view> values) {
  return std::ranges::contains(values, value);
}

/// Returns true for the terminal states that executors report.
inline bool is_result_state(std::string_view state) {
  return is_one_of(state, {"TASK_FINISHED", "TASK_FAILED", "TASK_KILLED"});
}

std::string trim(std::string_view text);
std::string to_lower(std::string text);
std::string environment(const char* name);
Bytes random_bytes(std::size_t size);
/// Returns a call whose body is in the field that is named after its type.
Json make_call(const std::string& type, const Json& body);
Json parse_or_null(std::string_view text);
/// Throws PROTOCOL unless the body is JSON.
Json parse_body(const Response& response);

/// Throws the subtype of Error that belongs to the code.
[[noreturn]] void fail(const Json& error);
[[noreturn]] void fail(const std::string& code, const std::string& message, const std::string& suggestion = "");
/// Returns the error of a response, in the API's format.
Json error_of(const Response& response, const std::string& operation);

}  // namespace mesoctl::detail
