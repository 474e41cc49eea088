#include "mesoctl/executor.hpp"

#include <atomic>
#include <charconv>
#include <condition_variable>
#include <list>
#include <thread>

#include "http.hpp"

namespace mesoctl {
namespace detail {
namespace {

/// Half of the agent's limit for a request, which leaves space for the tasks in SUBSCRIBE.
constexpr std::size_t kMaxCallBytes = std::size_t{8} << 20;

std::string required_variable(const std::string& name) {
  auto value = environment(name.c_str());
  if (!value.empty()) return value;
  fail("BAD_INPUT", "cannot start the executor: " + name + " is not set. Launch it from a scheduler");
}

Duration duration_variable(const std::string& name, Duration fallback) {
  const Json seconds{{"ns", 1e-9}, {"us", 1e-6},  {"ms", 1e-3},    {"secs", 1},
                     {"mins", 60}, {"hrs", 3600}, {"days", 86400}, {"weeks", 604800}};
  const auto text = environment(name.c_str());
  if (text.empty()) return fallback;
  double amount = -1;
  const auto& unit = seconds[std::from_chars(text.data(), text.data() + text.size(), amount).ptr];
  if (amount < 0 || unit.is_null()) fail("BAD_INPUT", "cannot read " + name + ": use a duration such as 15mins");
  return std::chrono::ceil<Duration>(std::chrono::duration<double>(amount * unit.number()));
}

Bytes new_uuid() {
  auto uuid = random_bytes(16);
  // These bits mark version 4.
  uuid.value[6] = static_cast<char>((uuid.value[6] & 0x0f) | 0x40);
  uuid.value[8] = static_cast<char>((uuid.value[8] & 0x3f) | 0x80);
  return uuid;
}

/// A message often quotes a program's output, whose encoding must not keep a failure from being reported.
std::string to_valid_text(std::string text) {
  try {
    static_cast<void>(Json(text).dump());
  } catch (const InvalidError&) {
    for (auto& c : text) c = static_cast<unsigned char>(c) < 0x80 ? c : '?';
  }
  return text;
}

std::optional<std::chrono::nanoseconds> grace_period_of(const Json& message) {
  const auto& period = message["kill_policy"]["grace_period"];
  if (period.is_null()) return std::nullopt;
  return std::chrono::nanoseconds(mesos::DurationInfo::from_json(period).nanoseconds);
}

}  // namespace

struct TaskRecord {
  const mesos::TaskInfo info;
  /// The driver's mutex guards it.
  std::optional<std::chrono::nanoseconds> kill_grace_period;
};

/// Keeps an executor subscribed on a thread, and resends the unacknowledged updates in order. Thread-safe.
class ExecutorDriver : public std::enable_shared_from_this<ExecutorDriver> {
 public:
  using Task = std::shared_ptr<TaskRecord>;

  std::optional<ExecutorEvent> poll(Time deadline) {
    std::unique_lock lock(mutex_);
    changed_.wait_until(lock, deadline, [&] { return !events_.empty() || is_shutting_down_ || is_closed_; });
    if (is_closed_ || (events_.empty() && !error_)) return std::nullopt;
    if (events_.empty()) std::rethrow_exception(error_);
    auto event = std::move(events_.front());
    events_.pop_front();
    return event;
  }

  bool has_ended() {
    const std::lock_guard lock(mutex_);
    return is_closed_ || (is_shutting_down_ && events_.empty() && !error_);
  }

  ExecutorSubscription subscription() {
    std::unique_lock lock(mutex_);
    changed_.wait(lock, [&] { return !subscribed_.is_null() || is_shutting_down_ || is_closed_; });
    if (subscribed_.is_null() && error_) std::rethrow_exception(error_);
    if (subscribed_.is_null()) fail("REFUSED", "cannot read the subscription: the executor was shut down first");
    return {mesos::ExecutorInfo::from_json(subscribed_["executor_info"]),
            mesos::FrameworkInfo::from_json(subscribed_["framework_info"]),
            mesos::AgentInfo::from_json(subscribed_["agent_info"]),
            mesos::ContainerID::from_json(subscribed_["container_id"])};
  }

  std::optional<std::chrono::nanoseconds> kill_grace_period(const Task& task) {
    const std::lock_guard lock(mutex_);
    return task->kill_grace_period;
  }

  bool is_terminal(const Task& task) {
    const std::lock_guard lock(mutex_);
    return !is_live(task);
  }

  void update(const Task& task, const Json& call, bool is_terminal) {
    std::unique_lock lock(mutex_);
    if (!is_live(task)) return;
    enqueue("an update of task " + task->info.task_id.value, call);
    unacknowledged_updates_.push_back(call["update"]);
    if (is_terminal) live_.erase(task->info.task_id.value);
    lock.unlock();
    flush();
  }

  void message(const Json& call) {
    std::unique_lock lock(mutex_);
    enqueue("a message", call);
    lock.unlock();
    flush();
  }

  void start() {
    thread_ = std::thread([this] { run(); });
  }

  void close() {
    std::unique_lock lock(mutex_);
    changed_.wait_until(lock, after(grace_period_), [&] {
      return is_closed_ || error_ || (unacknowledged_updates_.empty() && (live_.empty() || !is_shutting_down_));
    });
    is_closed_ = true;
    changed_.notify_all();
  }

  void join() {
    thread_.join();
    events_.clear();  // Their tasks own this object.
  }

 private:
  HttpRequest to_request(Json call) const {
    call.set("framework_id", framework_id_).set("executor_id", executor_id_);
    HttpRequest request{
        .path = "/api/v1/executor", .body = call.dump(), .is_repeatable = false, .deadline = after(15s)};
    if (!token_.empty()) request.headers.push_back("Authorization: Bearer " + token_);
    return request;
  }

  /// Sends the queued calls. A failure forces a resubscription, so that no update overtakes a lost one.
  void flush() {
    const std::lock_guard sending(sending_);
    for (std::unique_lock lock(mutex_); is_subscribed_ && !unsent_.empty(); lock.lock()) {
      auto request = to_request(std::move(unsent_.front()));
      unsent_.pop_front();
      lock.unlock();
      request.is_cancelled = [&] { return is_closed_ || !is_subscribed_; };
      if (http_.send(address_, request).status() != 202) is_subscribed_ = false;
    }
  }

  void run() try {
    for (auto deadline = after(recovery_timeout_); !is_closed_;) {
      const auto result = follow();
      const int status = result.response.status;
      if (status == 400 || status == 401 || status == 403) fail(error_of(result.response, "SUBSCRIBE"));
      if (status == 200) {
        deadline = after(recovery_timeout_);
      } else if (has_passed(deadline)) {
        fail("AGENT_UNREACHABLE", "cannot subscribe to the agent within the recovery timeout: " + result.describe());
      }
      std::unique_lock lock(mutex_);
      changed_.wait_for(lock, retry_pause_, [&] { return is_closed_.load(); });
    }
  } catch (...) {
    const std::lock_guard lock(mutex_);
    error_ = std::current_exception();
    is_subscribed_ = false;
    dispatch({{"type", "SHUTDOWN"}});
  }

  /// Subscribes, and queues events until the subscription is lost.
  HttpResult follow() {
    auto request = to_request(subscribe_call());
    bool is_established = false;
    request.is_cancelled = [&] { return is_closed_ || (is_established && !is_subscribed_); };
    request.on_data = [&](HttpResult& part) {
      if (!std::exchange(is_established, true)) {
        is_subscribed_ = true;
        flush();
      }
      const std::lock_guard lock(mutex_);
      consume_records(part, [&](const Json& event) { dispatch(event); });
    };
    auto result = http_.send(address_, request);
    is_subscribed_ = false;
    return result;
  }

  /// Returns a call with the first unacknowledged updates. Those that do not fit replace the queued calls.
  Json subscribe_call() {
    const std::scoped_lock lock(sending_, mutex_);
    auto tasks = Json::array();
    for (const auto& entry : unacknowledged_tasks_) tasks.push_back(entry.second);
    auto updates = Json::array();
    std::size_t size = 0;
    unsent_.clear();
    for (const auto& update : unacknowledged_updates_) {
      if (size <= kMaxCallBytes) size += update.dump().size();
      if (size <= kMaxCallBytes) {
        updates.push_back(update);
      } else {
        unsent_.push_back(make_call("UPDATE", update));
      }
    }
    return make_call("SUBSCRIBE", {{"unacknowledged_tasks", tasks}, {"unacknowledged_updates", updates}});
  }

  // The following methods need `mutex_`.
  bool is_live(const Task& task) const {
    return live_.contains(task->info.task_id.value) && live_.at(task->info.task_id.value) == task;
  }

  void enqueue(const std::string& what, const Json& call) {
    if (is_closed_) fail("REFUSED", "cannot send " + what + ": the executor is closed");
    if (call.dump().size() > kMaxCallBytes) {
      fail("BAD_INPUT", "cannot send " + what + ": its JSON exceeds 8 MiB. Put large data in a file");
    }
    unsent_.push_back(call);
  }

  void dispatch(const Json& event) {
    const auto& type = event["type"].string();
    const auto& body = event[to_lower(type)];
    const auto& id = body["task_id"]["value"].string();
    if (type == "ERROR") fail("REFUSED", "the agent closed the subscription: " + body["message"].string());
    if (type == "SUBSCRIBED") subscribed_ = body;
    if (type == "LAUNCH") launch(body["task"]);
    for (const auto& task : event["launch_group"]["task_group"]["tasks"].items()) launch(task);
    if (type == "KILL" && live_.contains(id)) kill(live_[id], grace_period_of(body));
    if (type == "MESSAGE") events_.push_back(SchedulerMessage{Bytes::from_json(body["data"]).value});
    const auto is_acknowledged = [&](const Json& update) { return update["status"]["uuid"] == body["uuid"]; };
    if (type == "ACKNOWLEDGED" && unacknowledged_updates_.remove_if(is_acknowledged) > 0)
      unacknowledged_tasks_.erase(id);
    if (type == "SHUTDOWN" && !std::exchange(is_shutting_down_, true)) {
      const std::chrono::nanoseconds limit = grace_period_;
      for (const auto& [_, task] : live_) kill(task, std::min(task->kill_grace_period.value_or(limit), limit));
    }
    changed_.notify_all();
  }

  void launch(Json info) {
    const auto task = std::make_shared<TaskRecord>(TaskRecord{mesos::TaskInfo::from_json(info), grace_period_of(info)});
    live_[task->info.task_id.value] = task;
    // The agent reads only the id, and the data could make SUBSCRIBE too large.
    unacknowledged_tasks_[task->info.task_id.value] = info.set("data", nullptr);
    events_.push_back(Launch{handle_of(task)});
  }

  void kill(const Task& task, std::optional<std::chrono::nanoseconds> grace_period) {
    if (grace_period) task->kill_grace_period = grace_period;
    events_.push_back(Kill{handle_of(task)});
  }

  ExecutorTask handle_of(const Task& task) { return {shared_from_this(), task}; }

  const std::string address_ = required_variable("MESOS_AGENT_ENDPOINT");
  const mesos::FrameworkID framework_id_{required_variable("MESOS_FRAMEWORK_ID")};
  const mesos::ExecutorID executor_id_{required_variable("MESOS_EXECUTOR_ID")};
  const std::string token_ = environment("MESOS_EXECUTOR_AUTHENTICATION_TOKEN");
  const Duration recovery_timeout_ = duration_variable("MESOS_RECOVERY_TIMEOUT", 0s);
  const Duration retry_pause_ = std::min(duration_variable("MESOS_SUBSCRIPTION_BACKOFF_MAX", 2s), 500ms);
  const Duration grace_period_ = duration_variable("MESOS_EXECUTOR_SHUTDOWN_GRACE_PERIOD", 5s);
  Http http_{Settings{}};  ///< Executors use plain HTTP, even with a secured agent.
  std::atomic<bool> is_subscribed_ = false;
  std::atomic<bool> is_closed_ = false;
  std::thread thread_;
  /// It is held during each call, and locked before `mutex_`, which guards the remaining members.
  std::mutex sending_;
  std::mutex mutex_;
  std::condition_variable changed_;
  std::list<ExecutorEvent> events_;
  Json subscribed_;
  std::map<std::string, Task> live_;
  std::map<std::string, Json> unacknowledged_tasks_;
  std::list<Json> unacknowledged_updates_;
  std::list<Json> unsent_;
  std::exception_ptr error_;
  bool is_shutting_down_ = false;
};

}  // namespace detail

const mesos::TaskInfo& ExecutorTask::info() const { return record_->info; }

bool ExecutorTask::is_terminal() const { return driver_->is_terminal(record_); }

std::optional<std::chrono::nanoseconds> ExecutorTask::kill_grace_period() const {
  return driver_->kill_grace_period(record_);
}

void ExecutorTask::update(const TaskUpdate& update) const {
  const bool is_terminal = detail::is_result_state(update.state);
  if (!is_terminal && !detail::is_one_of(update.state, {"TASK_STARTING", "TASK_RUNNING", "TASK_KILLING"})) {
    detail::fail("BAD_INPUT", "cannot update task " + id() + ": an executor cannot report '" + update.state + "'");
  }
  const std::chrono::duration<double> now = std::chrono::system_clock::now().time_since_epoch();
  mesos::TaskStatus status{.task_id = info().task_id,
                           .state = update.state,
                           .timestamp = now.count(),
                           .healthy = update.healthy,
                           .source = "SOURCE_EXECUTOR",
                           .uuid = detail::new_uuid()};
  if (!update.data.empty()) status.data = Bytes{update.data};
  if (!update.message.empty()) status.message = detail::to_valid_text(update.message);
  driver_->update(record_, detail::make_call("UPDATE", {{"status", status}}), is_terminal);
}

Executor::Executor() : driver_(std::make_shared<detail::ExecutorDriver>()) { driver_->start(); }

Executor::~Executor() {
  close();
  driver_->join();
}

std::optional<ExecutorEvent> Executor::poll(std::chrono::milliseconds timeout) {
  return driver_->poll(detail::after(timeout));
}

bool Executor::has_ended() const { return driver_->has_ended(); }

ExecutorSubscription Executor::subscription() const { return driver_->subscription(); }

void Executor::message(const std::string& data) {
  driver_->message(detail::make_call("MESSAGE", {{"data", Bytes{data}}}));
}

void Executor::close() { driver_->close(); }

}  // namespace mesoctl
