#include "support.hpp"

#include <unistd.h>

#include <cstdlib>
#include <system_error>

namespace mesoctl {

Error::Error(const Json& error)
    : std::runtime_error(error["message"].string()), error_(std::make_shared<Json>(error)) {}

std::vector<std::string> Error::suggestions() const {
  std::vector<std::string> suggestions;
  for (const auto& item : (*error_)["try"].items()) suggestions.push_back(item.string());
  return suggestions;
}

std::vector<InvalidField> Error::fields() const {
  std::vector<InvalidField> fields;
  for (const auto& field : details()["fields"].items()) fields.push_back({field["path"], field["message"].string()});
  return fields;
}

namespace detail {

std::string trim(std::string_view text) {
  constexpr auto kSpace = " \t\r\n";
  const auto first = text.find_first_not_of(kSpace);
  if (first == std::string_view::npos) return "";
  return std::string(text.substr(first, text.find_last_not_of(kSpace) - first + 1));
}

std::string to_lower(std::string text) {
  for (auto& c : text) c = c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c;
  return text;
}

std::string environment(const char* name) {
  const char* value = std::getenv(name);
  return value == nullptr ? "" : value;
}

Bytes random_bytes(std::size_t size) {
  Bytes bytes{std::string(size, '\0')};
  if (getentropy(bytes.value.data(), size) != 0) throw std::system_error(errno, std::generic_category(), "getentropy");
  return bytes;
}

Json make_call(const std::string& type, const Json& body) { return {{"type", type}, {to_lower(type), body}}; }

Json parse_or_null(std::string_view text) {
  try {
    return Json::parse(text);
  } catch (const InvalidError&) {
    return nullptr;
  }
}

Json parse_body(const Response& response) {
  auto json = parse_or_null(response.body);
  if (json.is_null()) fail("PROTOCOL", "cannot read the response: it is not JSON. Check the address of the masters");
  return json;
}

void fail(const Json& error) {
  const auto& code = error["code"].string();
  if (code == "NOT_FOUND") throw NotFoundError(error);
  if (code == "REFUSED") throw ConflictError(error);
  if (code == "BAD_INPUT") throw InvalidError(error);
  if (code == "OUTCOME_UNKNOWN") throw OutcomeUnknownError(error);
  if (code == "TIMEOUT") throw TimeoutError(error);
  if (is_one_of(code, {"NOT_ALLOWED", "NOT_AUTHENTICATED", "AUTH_EXPIRED"})) throw DeniedError(error);
  if (is_one_of(code, {"NO_MASTER", "NO_LEADER", "NOT_LEADER", "AGENT_UNREACHABLE", "OVERLOADED", "TLS_UNKNOWN_CA"})) {
    throw UnavailableError(error);
  }
  throw Error(error);
}

void fail(const std::string& code, const std::string& message, const std::string& suggestion) {
  Json error{{"code", code}, {"message", message}};
  if (!suggestion.empty()) error.set("try", Json::array({suggestion}));
  fail(error);
}

Json error_of(const Response& response, const std::string& operation) {
  if (const auto body = parse_or_null(response.body); body["error"].contains("code")) return body["error"];
  const Json codes{{"400", "BAD_INPUT"}, {"401", "NOT_AUTHENTICATED"}, {"403", "NOT_ALLOWED"},    {"404", "NOT_FOUND"},
                   {"409", "REFUSED"},   {"413", "BAD_INPUT"},         {"429", "OVERLOADED"},     {"500", "INTERNAL"},
                   {"502", "NO_LEADER"}, {"503", "NO_LEADER"},         {"504", "OUTCOME_UNKNOWN"}};
  const auto status = std::to_string(response.status);
  return {{"code", codes.contains(status) ? codes[status] : "PROTOCOL"},
          {"message", operation + " failed with HTTP status " + status + ": " + trim(response.body.substr(0, 1000))},
          {"details", {{"status", response.status}}},
          {"try", response.status == 401 ? Json::array({"mesoctl login"}) : Json::array()}};
}

}  // namespace detail
}  // namespace mesoctl
