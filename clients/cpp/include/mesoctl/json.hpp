#pragma once

#include <concepts>
#include <cstdint>
#include <initializer_list>
#include <iosfwd>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

namespace mesoctl {

/// A JSON value. Braces make an object: `Json{{"type", "GET_METRICS"}, {"get_metrics", Json::object()}}`.
/// Reading never throws: a missing member is null, and a value of another type reads as empty, zero or false.
/// `operator<<` writes the JSON text.
class Json {
 public:
  /// The kinds of values.
  enum class Type { kNull, kBoolean, kInteger, kNumber, kString, kArray, kObject };
  struct Member;

  /// @{
  /// Creates null, a scalar or an object.
  Json() noexcept;
  Json(std::nullptr_t) noexcept;
  Json(double value);
  Json(const char* value);
  Json(std::string value);
  Json(std::initializer_list<Member> members);
  template <std::integral T>
  Json(T value) : Json() {
    type_ = std::same_as<T, bool> ? Type::kBoolean : Type::kInteger;
    integer_ = static_cast<std::int64_t>(value);
  }
  /// @}
  /// Converts a type of `mesoctl::api` or `mesoctl::mesos`.
  template <class T, class = decltype(&T::to_json)>
  Json(const T& value) : Json(value.to_json()) {}
  /// Converts the alternative that the variant holds.
  template <class... T>
  Json(const std::variant<T...>& value) : Json(std::visit([](const auto& one) { return Json(one); }, value)) {}

  /// @{
  /// A value owns its items and members, so a copy is deep.
  Json(const Json& other);
  Json(Json&& other) noexcept;
  Json& operator=(Json other) noexcept;
  ~Json();
  /// @}

  /// Returns an empty object.
  static Json object();
  /// Returns an array of `items`.
  static Json array(std::initializer_list<Json> items = {});
  /// Throws InvalidError. The bare `Infinity` and `NaN` of the Mesos APIs become strings.
  static Json parse(std::string_view text);
  /// Throws InvalidError if a string is not UTF-8.
  [[nodiscard]] std::string dump() const;

  /// Returns the kind of this value.
  [[nodiscard]] Type type() const { return type_; }
  /// Returns true for null, and so for a missing member.
  [[nodiscard]] bool is_null() const { return type_ == Type::kNull; }
  /// Reads a boolean.
  [[nodiscard]] bool boolean() const { return type_ == Type::kBoolean && integer_ != 0; }
  /// Reads an integer. Any other number reads as 0.
  [[nodiscard]] std::int64_t integer() const { return type_ == Type::kInteger ? integer_ : 0; }
  /// Also reads an integer.
  [[nodiscard]] double number() const { return type_ == Type::kInteger ? static_cast<double>(integer_) : number_; }
  /// Reads a string.
  [[nodiscard]] const std::string& string() const { return string_; }
  /// Returns the items of an array.
  [[nodiscard]] const std::vector<Json>& items() const& { return items_; }
  /// Returns the members of an object, sorted by key.
  [[nodiscard]] const std::vector<Member>& members() const& { return members_; }
  /// Returns true if this is an object with that member.
  [[nodiscard]] bool contains(std::string_view key) const;
  /// Returns a member of an object, or null.
  const Json& operator[](std::string_view key) const&;
  /// @{
  /// The overloads for a temporary return values instead of references.
  // A temporary returns values, so that `for (auto& item : client.call(...)["list"].items())` does not dangle.
  // NOLINTNEXTLINE(readability-make-member-function-const)
  Json operator[](std::string_view key) && { return (*this)[key]; }
  [[nodiscard]] std::vector<Json> items() &&;
  [[nodiscard]] std::vector<Member> members() &&;
  /// @}

  /// Adds or replaces a member. Any other value first becomes an empty object.
  Json& set(std::string_view key, Json value);
  /// Appends an item. Any other value first becomes an empty array.
  Json& push_back(Json item);

  /// Compares by content.
  bool operator==(const Json& other) const;
  friend std::ostream& operator<<(std::ostream& out, const Json& json);

 private:
  Type type_ = Type::kNull;
  std::int64_t integer_ = 0;
  double number_ = 0;
  std::string string_;
  std::vector<Json> items_;
  std::vector<Member> members_;
};

/// A member of an object.
struct Json::Member {
  std::string key;  ///< The member's name.
  Json value;       ///< The member's value.
  /// Compares by content.
  bool operator==(const Member&) const = default;
};

}  // namespace mesoctl
