// Converts the generated types to and from Json. A field that does not fit its member stays in `extra`, as an unknown
// field does, so that a round trip loses nothing.
#pragma once

#include "support.hpp"

namespace mesoctl::detail {

/// `read` returns false if the value has another type. The primary template handles the generated aggregates.
template <class T>
struct Codec {
  static Json write(const T& value) { return value.to_json(); }
  static bool read(const Json& json, T& value) {
    if (json.type() != (std::is_same_v<T, Bytes> ? Json::Type::kString : Json::Type::kObject)) return false;
    if constexpr (requires { value.kind.empty(); }) {
      // Only a tag has a default value.
      if (!value.kind.empty() && value.kind != json["kind"].string()) return false;
    }
    value = T::from_json(json);
    return true;
  }
};

template <class T, auto Get, Json::Type... Types>
struct ScalarCodec {
  static Json write(const T& value) { return value; }
  static bool read(const Json& json, T& value) {
    if (((json.type() != Types) && ...)) return false;
    value = T((json.*Get)());
    return true;
  }
};

template <>
struct Codec<bool> : ScalarCodec<bool, &Json::boolean, Json::Type::kBoolean> {};
template <>
struct Codec<std::int64_t> : ScalarCodec<std::int64_t, &Json::integer, Json::Type::kInteger> {};
template <>
struct Codec<double> : ScalarCodec<double, &Json::number, Json::Type::kInteger, Json::Type::kNumber> {};
template <>
struct Codec<std::string> : ScalarCodec<std::string, &Json::string, Json::Type::kString> {};

template <>
struct Codec<Duration> : ScalarCodec<Duration, &Json::integer, Json::Type::kInteger> {
  static Json write(Duration value) { return value.count(); }
};

template <>
struct Codec<std::nullptr_t> {
  static Json write(std::nullptr_t) { return nullptr; }
  static bool read(const Json& json, std::nullptr_t) { return json.is_null(); }
};

template <>
struct Codec<Json> {
  static Json write(const Json& value) { return value; }
  static bool read(const Json& json, Json& value) {
    value = json;
    return true;
  }
};

template <class T>
struct Codec<std::vector<T>> {
  static Json write(const std::vector<T>& values) {
    auto json = Json::array();
    for (std::size_t i = 0; i < values.size(); ++i) json.push_back(Codec<T>::write(values[i]));
    return json;
  }
  static bool read(const Json& json, std::vector<T>& values) {
    std::vector<T> items(json.items().size());
    for (std::size_t i = 0; i < items.size(); ++i) {
      if (!Codec<T>::read(json.items()[i], items[i])) return false;
    }
    values = std::move(items);
    return json.type() == Json::Type::kArray;
  }
};

template <class T>
struct Codec<std::map<std::string, T>> {
  static Json write(const std::map<std::string, T>& values) {
    auto json = Json::object();
    for (const auto& entry : values) json.set(entry.first, Codec<T>::write(entry.second));
    return json;
  }
  static bool read(const Json& json, std::map<std::string, T>& values) {
    std::map<std::string, T> entries;
    for (const auto& member : json.members()) {
      if (!Codec<T>::read(member.value, entries[member.key])) return false;
    }
    values = std::move(entries);
    return json.type() == Json::Type::kObject;
  }
};

template <class... T>
struct Codec<std::variant<T...>> {
  static Json write(const std::variant<T...>& value) {
    Json json;
    ((std::holds_alternative<T>(value) ? void(json = Codec<T>::write(std::get<T>(value))) : void()), ...);
    return json;
  }
  static bool read(const Json& json, std::variant<T...>& value) {
    return (Codec<T>::read(json, value.template emplace<T>()) || ...);
  }
};

template <class T>
Json write(const T& value) {
  return Codec<T>::write(value);
}

template <class T>
bool read(const Json& json, T& value) {
  return Codec<T>::read(json, value);
}

template <class T>
T parse(const Response& response) {
  T value;
  if (!read(parse_body(response), value)) fail("PROTOCOL", "cannot read the response: it has an unexpected type");
  return value;
}

class Writer {
 public:
  explicit Writer(const Json& extra) : json_(extra.is_null() ? Json::object() : extra) {}

  template <class T>
  Writer& field(const char* key, const T& value) {
    if constexpr (requires { value.has_value(); }) {
      if (value.has_value()) json_.set(key, write(*value));
    } else {
      json_.set(key, write(value));
    }
    return *this;
  }

  template <class T>
  Writer& repeated(const char* key, const T& values) {
    return values.empty() ? *this : field(key, values);
  }

  Json finish() { return std::move(json_); }

 private:
  Json json_;
};

class Reader {
 public:
  Reader(const Json& json, const char* type) : json_(json) {
    if (json.type() != Json::Type::kObject) fail("BAD_INPUT", std::string(type) + " must be a JSON object");
  }

  template <class T>
  Reader& field(const char* key, T& value) {
    if (!json_.contains(key)) return *this;
    if constexpr (requires { value.has_value(); }) {
      if (!read(json_[key], value.emplace())) value.reset();
      if (value.has_value()) known_.emplace_back(key);
    } else if (read(json_[key], value)) {
      known_.emplace_back(key);
    }
    return *this;
  }

  /// An explicitly empty collection stays in `extra`, because Writer::repeated omits it.
  template <class T>
  Reader& repeated(const char* key, T& values) {
    return json_[key].items().empty() && json_[key].members().empty() ? *this : field(key, values);
  }

  void finish(Json& extra) const {
    for (const auto& member : json_.members()) {
      if (!std::ranges::contains(known_, member.key)) extra.set(member.key, member.value);
    }
  }

 private:
  const Json& json_;
  std::vector<std::string_view> known_;
};

}  // namespace mesoctl::detail
