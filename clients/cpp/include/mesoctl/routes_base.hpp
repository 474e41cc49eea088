#pragma once

#include <chrono>
#include <memory>

#include "mesoctl/values.hpp"

namespace mesoctl {

/// An HTTP response.
struct Response {
  int status = 0;                                ///< The HTTP status code.
  std::map<std::string, std::string> headers{};  ///< By lowercase name.
  std::string body{};                            ///< The raw bytes.
};

namespace detail {

class Connection;

struct RouteRequest {
  std::string name{};
  std::string method{};
  std::string path{};  ///< Has a `{placeholder}` for each of `arguments`.
  bool is_change = false;
  std::vector<std::string> arguments{};
  Json query{};  ///< `wait` is in milliseconds.
  Json body{};
};

/// The hand-written part of api::Routes.
class RoutesBase {
 public:
  RoutesBase(std::shared_ptr<Connection> connection, std::chrono::milliseconds timeout)
      : connection_(std::move(connection)), timeout_(timeout) {}

 protected:
  /// Returns a successful response, or throws.
  [[nodiscard]] Response send(const RouteRequest& route) const;

 private:
  std::shared_ptr<Connection> connection_;
  std::chrono::milliseconds timeout_;
};

}  // namespace detail
}  // namespace mesoctl
