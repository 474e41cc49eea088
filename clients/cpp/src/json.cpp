#include <algorithm>
#include <ostream>

#include "mesoctl/values.hpp"

namespace mesoctl {
namespace {

constexpr std::string_view kBase64 = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";

std::size_t position_of(const std::vector<Json::Member>& members, std::string_view key) {
  const auto precedes = [key](const Json::Member& member) { return member.key < key; };
  return std::partition_point(members.begin(), members.end(), precedes) - members.begin();
}

}  // namespace

Json::Json() noexcept = default;
Json::Json(std::nullptr_t) noexcept {}
Json::Json(double value) : type_(Type::kNumber), number_(value) {}
Json::Json(const char* value) : Json(std::string(value)) {}
Json::Json(std::string value) : type_(Type::kString), string_(std::move(value)) {}
Json::Json(const Json& other) = default;
Json::Json(Json&& other) noexcept = default;
Json::~Json() = default;

Json::Json(std::initializer_list<Member> members) : type_(Type::kObject) {
  for (const auto& member : members) set(member.key, member.value);
}

// The argument is a copy, because it may be a part of this value: `json = json["items"]`.
Json& Json::operator=(Json other) noexcept {
  type_ = other.type_;
  integer_ = other.integer_;
  number_ = other.number_;
  string_.swap(other.string_);
  items_.swap(other.items_);
  members_.swap(other.members_);
  return *this;
}

Json Json::object() { return std::initializer_list<Member>{}; }

Json Json::array(std::initializer_list<Json> items) {
  Json result;
  result.type_ = Type::kArray;
  for (const auto& item : items) result.push_back(item);
  return result;
}

std::vector<Json> Json::items() && { return std::move(items_); }

std::vector<Json::Member> Json::members() && { return std::move(members_); }

bool Json::contains(std::string_view key) const {
  const auto at = position_of(members_, key);
  return at < members_.size() && members_[at].key == key;
}

const Json& Json::operator[](std::string_view key) const& {
  // Never destroyed, because a scheduler's thread may still run while the process exits.
  static const auto* const null = new Json();
  const auto at = position_of(members_, key);
  return at < members_.size() && members_[at].key == key ? members_[at].value : *null;
}

Json& Json::set(std::string_view key, Json value) {
  if (type_ != Type::kObject) *this = object();
  const auto at = members_.begin() + static_cast<std::ptrdiff_t>(position_of(members_, key));
  if (at != members_.end() && at->key == key) {
    at->value = std::move(value);
  } else {
    members_.insert(at, Member{std::string(key), std::move(value)});
  }
  return *this;
}

Json& Json::push_back(Json item) {
  if (type_ != Type::kArray) *this = array();
  items_.push_back(std::move(item));
  return *this;
}

bool Json::operator==(const Json& other) const {
  const auto is_numeric = [](Type type) { return type == Type::kInteger || type == Type::kNumber; };
  if (type_ != other.type_) return is_numeric(type_) && is_numeric(other.type_) && number() == other.number();
  return integer_ == other.integer_ && number_ == other.number_ && string_ == other.string_ && items_ == other.items_ &&
         members_ == other.members_;
}

std::ostream& operator<<(std::ostream& out, const Json& json) { return out << json.dump(); }

Json Bytes::to_json() const {
  std::string text;
  unsigned buffer = 0;
  unsigned bits = 0;
  for (const unsigned char byte : value) {
    buffer = buffer << 8 | byte;
    for (bits += 8; bits >= 6; bits -= 6) text += kBase64[buffer >> (bits - 6) & 63];
  }
  if (bits > 0) text += kBase64[buffer << (6 - bits) & 63];
  while (text.size() % 4 != 0) text += '=';
  return text;
}

Bytes Bytes::from_json(const Json& json) {
  Bytes bytes;
  std::size_t buffer = 0;
  unsigned bits = 0;
  for (const char c : json.string()) {
    const auto digit = kBase64.find(c);
    if (digit == std::string_view::npos) continue;
    buffer = buffer << 6 | digit;
    bits += 6;
    if (bits < 8) continue;
    bits -= 8;
    bytes.value += static_cast<char>(buffer >> bits & 255);
  }
  return bytes;
}

}  // namespace mesoctl
