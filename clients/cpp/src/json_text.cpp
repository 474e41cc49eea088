// The only file that includes nlohmann/json, which is slow to compile.
#include <cmath>
#include <nlohmann/json.hpp>

#include "support.hpp"

namespace mesoctl {
namespace {

constexpr int kMaxDepth = 256;

Json from_nlohmann(const nlohmann::json& value, int depth) {
  if (depth > kMaxDepth) detail::fail("BAD_INPUT", "cannot parse JSON: it is nested too deeply");
  if (value.is_null()) return nullptr;
  if (value.is_boolean()) return value.get<bool>();
  if (value.is_string()) return value.get<std::string>();
  if (value.is_number_unsigned() && value.get<std::uint64_t>() > INT64_MAX) return value.get<double>();
  if (value.is_number_integer()) return value.get<std::int64_t>();
  if (value.is_number()) return value.get<double>();
  auto result = value.is_array() ? Json::array() : Json::object();
  for (auto item = value.begin(); item != value.end(); ++item) {
    if (value.is_array()) {
      result.push_back(from_nlohmann(*item, depth + 1));
    } else {
      result.set(item.key(), from_nlohmann(*item, depth + 1));
    }
  }
  return result;
}

nlohmann::json to_nlohmann(const Json& value) {
  const auto type = value.type();
  if (type == Json::Type::kNull) return nullptr;
  if (type == Json::Type::kBoolean) return value.boolean();
  if (type == Json::Type::kInteger) return value.integer();
  if (type == Json::Type::kString) return value.string();
  if (std::isnan(value.number())) return "NaN";
  if (std::isinf(value.number())) return value.number() > 0 ? "Infinity" : "-Infinity";
  if (type == Json::Type::kNumber) return value.number();
  auto result = type == Json::Type::kArray ? nlohmann::json::array() : nlohmann::json::object();
  for (const auto& item : value.items()) result.push_back(to_nlohmann(item));
  for (const auto& member : value.members()) result[member.key] = to_nlohmann(member.value);
  return result;
}

/// Mesos writes an unlimited resource as a bare `Infinity`, which is not JSON.
std::string quote_non_finite(std::string_view text) {
  std::string quoted;
  std::size_t copied = 0;
  bool is_in_string = false;
  for (std::size_t i = 0; i < text.size(); ++i) {
    const char c = text[i];
    if (c == '\\') ++i;
    if (c == '"') is_in_string = !is_in_string;
    if (is_in_string || i < copied || (c != '-' && c != 'I' && c != 'N')) continue;
    for (const std::string_view word : {"-Infinity", "Infinity", "NaN"}) {
      if (!text.substr(i).starts_with(word)) continue;
      quoted.append(text.substr(copied, i - copied)).append("\"").append(word).append("\"");
      copied = i + word.size();
    }
  }
  return quoted.append(text.substr(copied));
}

}  // namespace

Json Json::parse(std::string_view text) {
  try {
    return from_nlohmann(nlohmann::json::parse(quote_non_finite(text)), 0);
  } catch (const nlohmann::json::exception& error) {
    detail::fail("BAD_INPUT", std::string("cannot parse JSON: ") + error.what());
  }
}

std::string Json::dump() const {
  try {
    return to_nlohmann(*this).dump();
  } catch (const nlohmann::json::exception& error) {
    detail::fail("BAD_INPUT", std::string("cannot write JSON: ") + error.what());
  }
}

}  // namespace mesoctl
