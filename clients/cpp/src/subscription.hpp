#pragma once

#include <condition_variable>
#include <list>
#include <set>
#include <thread>

#include "connection.hpp"

namespace mesoctl::detail {

/// Keeps a framework subscribed, and sends its calls. Its thread reads the stream and resubscribes, so a slow event
/// handler neither looks like a silent leader nor lets `failover_timeout` expire. Thread-safe.
class Subscription {
 public:
  /// An event of the scheduler API, or DISCONNECTED. An OFFERS or INVERSE_OFFERS event has a single `offer`.
  struct Entry {
    Json event;
    std::string stream_id;
  };
  enum class Outcome { kConfirmed, kNotSent, kUnknown };

  Subscription(std::shared_ptr<Connection> connection, Json framework, std::optional<StoreLease> lease);
  ~Subscription();

  /// Returns nothing at the deadline, or once closed. Throws the error that has ended the subscription.
  std::optional<Entry> next(Time deadline);
  /// Waits until the framework is subscribed, or throws. Returns false if it has been torn down.
  bool await_stream(const std::string& operation, Time deadline);
  /// Sends a call once, and only on the given stream, if any. Callers must not overlap. Throws if the leader rejects
  /// the call. Any outcome except kConfirmed means that the stream has ended.
  Outcome send(Json call, const std::string& stream_id = "");
  void close();

  bool is_closed();
  Json framework();
  std::string framework_id() { return framework()["id"]["value"].string(); }
  /// Throws REFUSED if the lease is lost.
  void require_lease();

 private:
  std::vector<std::string> with_lease(std::vector<std::string> headers) const;
  void run();
  std::string subscribe();
  void on_data(HttpResult& result);
  void on_event(const Json& event, HttpResult& result);
  bool should_disconnect();
  // The following methods need `mutex_`.
  void disconnect(const std::string& reason);
  void remember(const Json& call);

  const std::shared_ptr<Connection> connection_;
  const std::optional<StoreLease> lease_;
  std::mutex mutex_;
  std::condition_variable changed_;
  Json framework_;
  Json constraints_;
  std::set<std::string> suppressed_;
  std::list<Entry> queue_;
  std::exception_ptr error_;
  bool is_closed_ = false;
  bool may_be_torn_down_ = false;

  /// Whether the current request has received SUBSCRIBED.
  bool is_established_ = false;
  /// Empty while disconnected.
  std::string stream_id_;
  std::string address_;
  std::string leader_id_;
  Duration heartbeat_ = 15s;
  Time last_data_;
  /// When the call in flight was sent.
  std::optional<Time> call_started_;
  Time next_probe_;

  std::thread thread_;
};

}  // namespace mesoctl::detail
