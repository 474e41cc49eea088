// The building blocks of the generated types.
#pragma once

#include <any>
#include <map>
#include <optional>
#include <type_traits>
#include <utility>

#include "mesoctl/json.hpp"

namespace mesoctl {
namespace detail {

/// `type` is `T`, or the member of the variant `T`, that is an instance of `Template`. Otherwise it is missing.
template <template <class...> class Template, class T>
struct InstanceOf {};
template <template <class...> class Template, class... Arguments>
struct InstanceOf<Template, Template<Arguments...>> : std::type_identity<Template<Arguments...>> {};
template <template <class...> class Template, class... Members>
struct InstanceOf<Template, std::variant<Members...>> : InstanceOf<Template, Members>... {};

}  // namespace detail

/// An optional value on the heap, which is copied with its owner. It reads like `std::optional`, but costs no compile
/// time or space for a `T` that a program does not use. Dereferencing an empty Box throws `std::bad_any_cast`.
template <class T>
class Box {
 public:
  Box() = default;
  /// Creates an empty Box.
  Box(std::nullopt_t /*unused*/) {}
  /// Holds `value`.
  template <class U = T, class = std::enable_if_t<!std::is_same_v<std::remove_cvref_t<U>, Box>>,
            class = std::enable_if_t<std::is_convertible_v<U, T>>>
  Box(U&& value) : value_(std::in_place_type<T>, std::forward<U>(value)) {}
  /// Initializes a list: `.args = {"-c", "date"}`. Empty braces mean absent.
  template <class U = T, class List = typename detail::InstanceOf<std::vector, U>::type>
  Box(std::initializer_list<typename List::value_type> items) : Box(List(items)) {}
  /// Initializes a map: `.env = {{"TZ", "UTC"}}`.
  template <class U = T, class Map = typename detail::InstanceOf<std::map, U>::type>
  Box(std::initializer_list<std::pair<const std::string, typename Map::mapped_type>> entries) : Box(Map(entries)) {}

  /// @{
  /// Behaves as in `std::optional`.
  [[nodiscard]] bool has_value() const noexcept { return value_.has_value(); }
  explicit operator bool() const noexcept { return has_value(); }
  T& operator*() { return std::any_cast<T&>(value_); }
  const T& operator*() const { return std::any_cast<const T&>(value_); }
  T* operator->() { return &**this; }
  const T* operator->() const { return &**this; }
  [[nodiscard]] T value_or(const T& fallback) const { return has_value() ? **this : fallback; }
  T& emplace() { return value_.emplace<T>(); }
  void reset() noexcept { value_.reset(); }
  /// @}

 private:
  std::any value_;
};

/// Binary data, which JSON carries as base64.
struct Bytes {
  std::string value{};  ///< The raw bytes.
  /// Encodes the bytes as base64.
  [[nodiscard]] Json to_json() const;
  /// Decodes a base64 string.
  static Bytes from_json(const Json& json);
};

}  // namespace mesoctl
