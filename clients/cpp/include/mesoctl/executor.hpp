#pragma once

#include <chrono>

#include "mesoctl/error.hpp"
#include "mesoctl/generated/mesos.hpp"
#include "mesoctl/stream.hpp"

namespace mesoctl {

namespace detail {
class ExecutorDriver;
}

struct TaskUpdate {
  std::string state{};  ///< TASK_STARTING, TASK_RUNNING, TASK_KILLING, TASK_FINISHED, TASK_FAILED or TASK_KILLED.
  std::string data{};
  std::string message{};
  std::optional<bool> healthy{};
};

/// A task of this executor. Copies refer to the same task, compare equal, and may outlive the executor.
/// Any thread may report its state. Updates after a terminal one are ignored.
class ExecutorTask {
 public:
  [[nodiscard]] const std::string& id() const { return info_->task_id.value; }
  [[nodiscard]] std::string data() const { return info_->data.value_or(Bytes{}).value; }
  [[nodiscard]] const mesos::TaskInfo& info() const { return *info_; }
  [[nodiscard]] bool is_terminal() const;

  void running() const { update({.state = mesos::TaskState::kTaskRunning}); }
  void finish(const std::string& data = "") const { update({.state = mesos::TaskState::kTaskFinished, .data = data}); }
  void fail(const std::string& message) const { update({.state = mesos::TaskState::kTaskFailed, .message = message}); }
  void killed() const { update({.state = mesos::TaskState::kTaskKilled}); }
  /// Sends an update, now or when the agent returns. Throws ConflictError if the executor is closed.
  /// Throws InvalidError if `data` has about 6 MiB or more, and the task's state is then unchanged.
  void update(const TaskUpdate& update) const;

  bool operator==(const ExecutorTask& other) const { return info_ == other.info_; }
  bool operator<(const ExecutorTask& other) const { return std::less<>()(info_.get(), other.info_.get()); }

 private:
  friend class detail::ExecutorDriver;
  ExecutorTask(std::shared_ptr<detail::ExecutorDriver> driver, std::shared_ptr<const mesos::TaskInfo> info)
      : driver_(std::move(driver)), info_(std::move(info)) {}

  std::shared_ptr<detail::ExecutorDriver> driver_;
  std::shared_ptr<const mesos::TaskInfo> info_;
};

/// A task to start. Run it on another thread, so that the loop can receive its Kill.
struct Launch {
  ExecutorTask task;
};

/// A task to stop, and then to report as killed. It can arrive more than once.
struct Kill {
  ExecutorTask task;
};

struct SchedulerMessage {
  std::string data{};
};

using ExecutorEvent = std::variant<Launch, Kill, SchedulerMessage>;

/// A custom executor, as a range of events that continues across agent restarts. One thread reads the events.
class Executor {
 public:
  /// Subscribes to the agent that has started this process.
  Executor();
  Executor(const Executor&) = delete;
  Executor& operator=(const Executor&) = delete;
  ~Executor();

  /// Waits for the next event. Returns `std::nullopt` after a shutdown. Throws if the agent rejects the executor, or is
  /// absent for the recovery timeout. In each case, a Kill for each live task comes first.
  std::optional<ExecutorEvent> next() { return poll(std::chrono::milliseconds::max()); }
  /// Like next(), but also returns `std::nullopt` after `timeout`.
  std::optional<ExecutorEvent> poll(std::chrono::milliseconds timeout);
  auto begin() { return StreamIterator<Executor, ExecutorEvent>(*this); }
  static std::default_sentinel_t end() { return {}; }
  /// Returns true if the executor is closed, or has delivered the last event of a shutdown.
  [[nodiscard]] bool has_ended() const;

  /// Sends data to the scheduler. It can be lost, so results belong in updates.
  void message(const std::string& data);
  /// Waits up to the grace period for all acknowledgements and, after a shutdown, for the tasks to terminate.
  /// The destructor does the same.
  void close();

 private:
  std::shared_ptr<detail::ExecutorDriver> driver_;
};

}  // namespace mesoctl
