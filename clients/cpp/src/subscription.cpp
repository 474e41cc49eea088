#include "subscription.hpp"

namespace mesoctl::detail {
namespace {

constexpr auto kSchedulerPath = "/api/v1/scheduler";
constexpr auto kCallTimeout = 15s;
/// How late a response or heartbeat must be before the other masters are asked. No election finishes sooner.
constexpr auto kOverdue = 1s;
constexpr int kMaxMissedHeartbeats = 5;
constexpr std::size_t kMaxQueuedEvents = 100'000;

}  // namespace

Subscription::Subscription(std::shared_ptr<Connection> connection, Json framework, std::optional<StoreLease> lease)
    : connection_(std::move(connection)),
      lease_(std::move(lease)),
      framework_(std::move(framework)),
      thread_([this] { run(); }) {}

Subscription::~Subscription() {
  close();
  thread_.join();
}

void Subscription::close() {
  const std::lock_guard lock(mutex_);
  is_closed_ = true;
  stream_id_.clear();
  changed_.notify_all();
}

bool Subscription::is_closed() {
  const std::lock_guard lock(mutex_);
  return is_closed_;
}

Json Subscription::framework() {
  const std::lock_guard lock(mutex_);
  return framework_;
}

void Subscription::require_lease() {
  if (!lease_ || lease_->is_held() || is_closed()) return;
  fail("REFUSED", "cannot schedule: the lease " + lease_->id() + " is lost. Take it again");
}

std::vector<std::string> Subscription::with_lease(std::vector<std::string> headers) const {
  if (lease_) headers.push_back("Mesoctl-Lease: " + lease_->id());
  return headers;
}

std::optional<Subscription::Entry> Subscription::next(Time deadline) {
  std::unique_lock lock(mutex_);
  if (!changed_.wait_until(lock, deadline, [&] { return is_closed_ || error_ || !queue_.empty(); }))
    return std::nullopt;
  if (is_closed_) return std::nullopt;
  if (queue_.empty()) std::rethrow_exception(error_);
  auto entry = std::move(queue_.front());
  queue_.pop_front();
  changed_.notify_all();
  return entry;
}

bool Subscription::await_stream(const std::string& operation, Time deadline) {
  std::unique_lock lock(mutex_);
  changed_.wait_until(lock, deadline, [&] { return is_closed_ || error_ || !stream_id_.empty(); });
  if (is_closed_ && may_be_torn_down_ && operation == "TEARDOWN") return false;
  if (is_closed_) fail("REFUSED", "cannot send " + operation + ": the scheduler is closed");
  if (error_) std::rethrow_exception(error_);
  if (has_passed(deadline)) {
    fail("NO_LEADER", "cannot send " + operation + ": no leading master responded in time", "mesoctl master list");
  }
  return true;
}

Subscription::Outcome Subscription::send(Json call, const std::string& stream_id) {
  std::unique_lock lock(mutex_);
  if (stream_id_.empty() || (!stream_id.empty() && stream_id != stream_id_)) return Outcome::kNotSent;
  const auto type = call["type"].string();
  const auto stream = stream_id_;
  const auto address = address_;
  const auto is_lost = [&] { return stream_id_ != stream; };
  const HttpRequest request{.path = kSchedulerPath,
                            .headers = with_lease({"Mesos-Stream-Id: " + stream}),
                            .body = call.set("framework_id", framework_["id"]).dump(),
                            .is_repeatable = false,
                            .connect_timeout = kCallTimeout,
                            .deadline = after(kCallTimeout),
                            .is_cancelled = [&] {
                              const std::lock_guard guard(mutex_);
                              return is_lost();
                            }};
  if (type == "TEARDOWN") may_be_torn_down_ = true;
  call_started_ = Clock::now();
  lock.unlock();
  auto result = connection_->http().send(address, request);
  while (result.status() == 429 && until(request.deadline) > kOverdue) {
    std::this_thread::sleep_for(kRetryPause);
    result = connection_->http().send(address, request);
  }
  lock.lock();
  call_started_.reset();
  const int status = result.status();
  if (status / 100 == 2) {
    // A resubscription that has already begun lacks the call's effect.
    if (is_lost() && type != "TEARDOWN" && type != "MESSAGE") return Outcome::kUnknown;
    remember(call);
    return Outcome::kConfirmed;
  }
  // A master also responds with 400 or 403 to a call for a stream that it has just closed.
  if (status >= 400 && status <= 501 && !changed_.wait_for(lock, kOverdue, is_lost)) {
    may_be_torn_down_ = false;
    fail(error_of(result.response, type));
  }
  if (!is_lost()) disconnect(type + " to " + address + " failed: " + result.describe());
  return result.is_outcome_unknown() ? Outcome::kUnknown : Outcome::kNotSent;
}

/// Records the settings that a resubscription must repeat.
void Subscription::remember(const Json& call) {
  const auto& type = call["type"].string();
  const auto& body = call[to_lower(type)];
  if (type == "UPDATE_FRAMEWORK") {
    framework_ = body["framework_info"];
    constraints_ = body["offer_constraints"];
    suppressed_.clear();
    for (const auto& role : body["suppressed_roles"].items()) suppressed_.insert(role.string());
  }
  if (type != "SUPPRESS" && type != "REVIVE") return;
  const auto& all = framework_["roles"].items();
  const auto& roles = body["roles"].items().empty() ? all : body["roles"].items();
  // The master ignores a call that names another role, but would reject a subscription that does.
  for (const auto& role : roles) {
    if (!std::ranges::contains(all, role)) return;
  }
  for (const auto& role : roles) {
    suppressed_.erase(role.string());
    if (type == "SUPPRESS") suppressed_.insert(role.string());
  }
}

void Subscription::disconnect(const std::string& reason) {
  if (stream_id_.empty()) return;
  stream_id_.clear();
  queue_.remove_if([](const Entry& entry) { return entry.event.contains("offer"); });
  // A teardown ends the stream too.
  if (!may_be_torn_down_) queue_.push_back({Json{{"type", "DISCONNECTED"}, {"reason", reason}}, ""});
  changed_.notify_all();
}

void Subscription::run() {
  try {
    for (;;) {
      const auto reason = subscribe();
      std::unique_lock lock(mutex_);
      disconnect(reason);
      if (changed_.wait_for(lock, kRetryPause, [&] { return is_closed_; })) return;
    }
  } catch (...) {
    const std::lock_guard lock(mutex_);
    error_ = std::current_exception();
    stream_id_.clear();
    changed_.notify_all();
  }
}

/// Reads one stream, and returns why it ended.
std::string Subscription::subscribe() {
  std::unique_lock lock(mutex_);
  auto roles = Json::array();
  for (const auto& role : suppressed_) roles.push_back(role);
  const Json settings{{"framework_info", framework_}, {"suppressed_roles", roles}, {"offer_constraints", constraints_}};
  const Json call{{"type", "SUBSCRIBE"}, {"framework_id", framework_["id"]}, {"subscribe", settings}};
  is_established_ = false;
  last_data_ = Clock::now();
  lock.unlock();
  try {
    const auto result = connection_->send_to_leader("SUBSCRIBE", {.path = kSchedulerPath,
                                                                  .headers = with_lease({}),
                                                                  .body = call.dump(),
                                                                  .deadline = after(60s),
                                                                  .is_cancelled = [&] { return should_disconnect(); },
                                                                  .on_data = [&](HttpResult& part) { on_data(part); }});
    return result.address + " closed the event stream";
  } catch (const UnavailableError& error) {
    return error.what();
  }
}

void Subscription::on_data(HttpResult& result) {
  consume_records(result, [&](const Json& event) { on_event(event, result); });
  std::unique_lock lock(mutex_);
  changed_.wait(lock, [&] { return stream_id_.empty() || queue_.size() < kMaxQueuedEvents; });
  last_data_ = Clock::now();
}

void Subscription::on_event(const Json& event, HttpResult& result) {
  const std::lock_guard lock(mutex_);
  const auto& type = event["type"].string();
  const auto& body = event[to_lower(type)];
  if (type == "ERROR") {
    // A refused resubscription confirms a teardown whose response was lost.
    if (may_be_torn_down_ && !is_established_) is_closed_ = true;
    fail("REFUSED", "the master closed the subscription: " + body["message"].string());
  }
  if (type == "SUBSCRIBED" && !is_closed_) {
    stream_id_ = result.response.headers["mesos-stream-id"];
    if (stream_id_.empty()) fail("PROTOCOL", "cannot subscribe: " + result.address + " sent no Mesos-Stream-Id header");
    is_established_ = true;
    may_be_torn_down_ = false;
    address_ = result.address;
    leader_id_ = body["master_info"]["id"].string();
    framework_.set("id", body["framework_id"]);
    const std::chrono::duration<double> interval(body["heartbeat_interval_seconds"].number());
    if (interval > 0s) heartbeat_ = std::chrono::ceil<Duration>(interval);
  }
  if (stream_id_.empty() || type == "HEARTBEAT") return;
  if (type == "OFFERS" || type == "INVERSE_OFFERS") {
    for (const auto& offer : body[to_lower(type)].items()) {
      queue_.push_back({Json{{"type", type}, {"offer", offer}}, stream_id_});
    }
  } else {
    queue_.push_back({event, stream_id_});
  }
  changed_.notify_all();
}

/// Detects a frozen or partitioned leader, which does not close its connections.
bool Subscription::should_disconnect() {
  require_lease();
  std::unique_lock lock(mutex_);
  const bool is_silent = has_passed(last_data_ + kMaxMissedHeartbeats * heartbeat_);
  if (!is_established_) return is_closed_ || is_silent;
  if (is_silent) disconnect(address_ + " has stopped sending heartbeats");
  const auto overdue = Clock::now() - std::min<Time>(call_started_.value_or(Time::max()), last_data_ + heartbeat_);
  if (!stream_id_.empty() && overdue >= kOverdue && has_passed(next_probe_)) {
    lock.unlock();  // Only this thread changes the address and id.
    const bool is_replaced = connection_->has_successor(address_, leader_id_);
    lock.lock();
    next_probe_ = Clock::now() + std::min<Clock::duration>(overdue / 4, 2s);
    if (is_replaced) disconnect(address_ + " is no longer the leader");
  }
  return stream_id_.empty();
}

}  // namespace mesoctl::detail
