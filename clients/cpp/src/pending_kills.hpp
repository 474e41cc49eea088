#pragma once

#include <deque>
#include <map>
#include <string>

#include "mesoctl/scheduler.hpp"

namespace mesoctl::detail {

/// The kills whose tasks may still run. That includes lost tasks, whose agents can return. The master drops a KILL
/// while it does not know the task to be live. Not thread-safe.
class PendingKills {
 public:
  void add(const std::string& task_id, const Json& call) {
    forget(task_id);
    calls_[task_id] = call;
  }

  void forget(const std::string& task_id) {
    if (calls_.erase(task_id) > 0) std::erase(lost_, task_id);
  }

  /// Returns the ids of the tasks that were last reported as lost or unknown, oldest first.
  [[nodiscard]] const std::deque<std::string>& lost() const { return lost_; }

  /// Returns the KILL to repeat, or null. The master reports a task that it has found again with an update of its own,
  /// which has no uuid. The executor's updates are no reason to repeat a kill, because an executor may answer each KILL
  /// with one.
  Json on_update(const Update& update, bool was_unreconciled) {
    using State = mesos::TaskState;
    const auto& task_id = update.task_id.value;
    if (!calls_.contains(task_id)) return {};
    std::erase(lost_, task_id);
    if (update.state == State::kTaskLost || update.state == State::kTaskUnknown) {
      lost_.push_back(task_id);
      if (lost_.size() > kMaxLost) forget(std::string(lost_.front()));
    } else if (update.is_terminal()) {
      forget(task_id);
    }
    const bool is_live = !update.is_terminal() && update.state != State::kTaskUnreachable;
    return is_live && (was_unreconciled || !update.uuid) ? calls_[task_id] : Json();
  }

 private:
  /// A kill of a task that has long ended is also answered with TASK_LOST, so these entries need a limit.
  static constexpr std::size_t kMaxLost = 10'000;

  std::map<std::string, Json> calls_;
  std::deque<std::string> lost_;
};

}  // namespace mesoctl::detail
