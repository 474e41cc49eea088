#pragma once

#include <memory>
#include <stdexcept>

#include "mesoctl/json.hpp"

namespace mesoctl {

/// A field that the cluster rejected.
struct InvalidField {
  Json path;            ///< Keys and indexes, such as `["documents", 0, "memory"]`.
  std::string message;  ///< Why the value is invalid.
};

/// The base of the library's exceptions. Decide by the type or by `code()`, never by `what()`.
class Error : public std::runtime_error {
 public:
  /// Takes an error in the API's format: `{code, message, details, try}`.
  explicit Error(const Json& error);

  /// Returns a code such as `NOT_FOUND`.
  [[nodiscard]] const std::string& code() const { return (*error_)["code"].string(); }
  /// Returns further data, depending on code().
  [[nodiscard]] const Json& details() const { return (*error_)["details"]; }
  /// Returns possible remedies, usually commands.
  [[nodiscard]] std::vector<std::string> suggestions() const;
  /// Returns the invalid values of the request.
  [[nodiscard]] std::vector<InvalidField> fields() const;

 private:
  std::shared_ptr<const Json> error_;
};

/// The object does not exist, or belongs to another role.
struct NotFoundError : Error {
  using Error::Error;
};

/// The request is not possible in the current state.
struct ConflictError : Error {
  using Error::Error;
};

/// The token is missing or invalid, the account lacks permission, or the context is read-only.
struct DeniedError : Error {
  using Error::Error;
};

/// The request or an argument is invalid. See `fields()`.
struct InvalidError : Error {
  using Error::Error;
};

/// The cluster was unreachable, untrusted, leaderless or overloaded. Nothing was changed.
struct UnavailableError : Error {
  using Error::Error;
};

/// The change may or may not have taken effect.
struct OutcomeUnknownError : Error {
  using Error::Error;
};

/// A wait expired. The change or run continues.
struct TimeoutError : Error {
  using Error::Error;
};

}  // namespace mesoctl
