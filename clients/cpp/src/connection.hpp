#pragma once

#include <atomic>

#include "http.hpp"

namespace mesoctl::detail {

inline constexpr auto kRetryPause = 250ms;
/// The longest `wait` that the API allows.
inline constexpr Duration kMaxWait = 60s;

/// Finds the leading master and the services scheduler, and retries requests across failovers. Thread-safe.
class Connection {
 public:
  explicit Connection(const Settings& settings) : http_(settings), masters_(settings.masters) {}

  Http& http() { return http_; }
  Duration timeout() const { return http_.settings().timeout; }
  /// Throws NOT_ALLOWED if the context is read-only.
  void require_writable(const std::string& operation) const;

  /// Returns the leader's successful response, or throws. A stream is returned when it ends, for whatever reason.
  HttpResult send_to_leader(const std::string& operation, HttpRequest request);
  Json call(const Json& call, Time deadline);
  /// Returns the services scheduler's successful response, or throws.
  Response send_to_services(const RouteRequest& route, Duration timeout);

  /// Returns true if another master leads, and none still follows the leader with this address and id.
  bool has_successor(const std::string& address, const std::string& id);

 private:
  std::vector<std::string> masters();
  /// Makes later requests try this master first or last.
  void rank(const std::string& address, bool is_first);
  std::string services_address(bool may_be_cached, Time deadline);
  HttpResult try_services(const std::string& address, HttpRequest request);
  void require_route(const RouteRequest& route, const std::string& address, Time deadline);

  Http http_;
  std::mutex mutex_;
  std::vector<std::string> masters_;
  std::atomic<bool> has_connected_ = false;
  std::string services_;
};

}  // namespace mesoctl::detail
