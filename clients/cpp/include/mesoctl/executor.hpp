#pragma once

#include <chrono>

#include "mesoctl/error.hpp"
#include "mesoctl/generated/mesos.hpp"
#include "mesoctl/stream.hpp"

namespace mesoctl {

namespace detail {
class ExecutorDriver;
struct TaskRecord;
}  // namespace detail

/// A status update, for ExecutorTask::update.
struct TaskUpdate {
  std::string state{};    ///< TASK_STARTING, TASK_RUNNING, TASK_KILLING, TASK_FINISHED, TASK_FAILED or TASK_KILLED.
  std::string data{};     ///< Bytes for the scheduler, such as progress or a result.
  std::string message{};  ///< A description for people.
  std::optional<bool> healthy{};  ///< The result of the executor's own health check.
};

/// A task of this executor. Copies refer to the same task, compare equal, and may outlive the executor.
/// Any thread may report its state. Updates after a terminal one are ignored.
class ExecutorTask {
 public:
  /// Returns the task's id.
  [[nodiscard]] const std::string& id() const { return info().task_id.value; }
  /// Returns the scheduler's input for the task, which may be empty.
  [[nodiscard]] std::string data() const { return info().data.value_or(Bytes{}).value; }
  /// Returns the task's definition.
  [[nodiscard]] const mesos::TaskInfo& info() const;
  /// Returns true if a terminal state has been reported.
  [[nodiscard]] bool is_terminal() const;
  /// Returns the time that the task has to stop after a Kill, or `std::nullopt` if the executor may choose. It comes
  /// from the `kill_policy` of the latest KILL that had one, or else from that of the task. A shutdown limits it to the
  /// executor's grace period.
  [[nodiscard]] std::optional<std::chrono::nanoseconds> kill_grace_period() const;

  /// Reports that the task has started.
  void running() const { update({.state = mesos::TaskState::kTaskRunning}); }
  /// Reports success, with a result for the scheduler.
  void finish(const std::string& data = "") const { update({.state = mesos::TaskState::kTaskFinished, .data = data}); }
  /// Reports a failure, with its cause.
  void fail(const std::string& message) const { update({.state = mesos::TaskState::kTaskFailed, .message = message}); }
  /// Reports that the task has stopped after a Kill.
  void killed() const { update({.state = mesos::TaskState::kTaskKilled}); }
  /// Sends an update, now or when the agent returns. Throws ConflictError if the executor is closed.
  /// Throws InvalidError if `data` has about 6 MiB or more, and the task's state is then unchanged.
  void update(const TaskUpdate& update) const;

  /// Returns true if both refer to the same launch.
  bool operator==(const ExecutorTask& other) const { return record_ == other.record_; }
  /// Orders tasks arbitrarily, for use as keys.
  bool operator<(const ExecutorTask& other) const { return std::less<>()(record_.get(), other.record_.get()); }

 private:
  friend class detail::ExecutorDriver;
  ExecutorTask(std::shared_ptr<detail::ExecutorDriver> driver, std::shared_ptr<detail::TaskRecord> record)
      : driver_(std::move(driver)), record_(std::move(record)) {}

  std::shared_ptr<detail::ExecutorDriver> driver_;
  std::shared_ptr<detail::TaskRecord> record_;
};

/// A task to start. Run it on another thread, so that the loop can receive its Kill.
struct Launch {
  ExecutorTask task;  ///< The new task, with its input in ExecutorTask::data.
};

/// A task to stop within its ExecutorTask::kill_grace_period, and then to report as killed. It can arrive twice.
struct Kill {
  ExecutorTask task;  ///< Equal to the task of the Launch.
};

/// Data from the scheduler.
struct SchedulerMessage {
  std::string data{};  ///< The bytes that the scheduler passed to Scheduler::message.
};

/// The contents of the agent's SUBSCRIBED event.
struct ExecutorSubscription {
  mesos::ExecutorInfo executor_info{};    ///< The executor's definition, as its scheduler has launched it.
  mesos::FrameworkInfo framework_info{};  ///< The settings of the executor's framework.
  mesos::AgentInfo agent_info{};          ///< The agent's id, host name and attributes.
  mesos::ContainerID container_id{};      ///< The id of the executor's container.

  /// Returns the scheduler's configuration for the executor, `ExecutorInfo.data`, which may be empty.
  [[nodiscard]] std::string data() const { return executor_info.data.value_or(Bytes{}).value; }
};

/// An event of an Executor.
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
  /// Waits for the first event, and returns an input iterator.
  auto begin() { return StreamIterator<Executor, ExecutorEvent>(*this); }
  /// Returns the sentinel of the range.
  static std::default_sentinel_t end() { return {}; }
  /// Returns true if the executor is closed, or has delivered the last event of a shutdown.
  [[nodiscard]] bool has_ended() const;

  /// Returns what the agent sent at the latest subscription, and waits for the first one. Throws the error of a failed
  /// subscription, or ConflictError if the executor was shut down before it.
  [[nodiscard]] ExecutorSubscription subscription() const;
  /// Sends data to the scheduler. It can be lost, so results belong in updates.
  void message(const std::string& data);
  /// Waits up to the grace period for all acknowledgements and, after a shutdown, for the tasks to terminate.
  /// The destructor does the same.
  void close();

 private:
  std::shared_ptr<detail::ExecutorDriver> driver_;
};

}  // namespace mesoctl
