#pragma once

#include <functional>

#include "mesoctl/generated/mesos.hpp"

namespace mesoctl {

/// Requests the lowest free port in Needs::ports.
inline constexpr int kAnyPort = 0;

/// The labels that identify a reservation.
using ReservationLabels = std::map<std::string, std::string>;

/// The resources that a task needs.
struct Needs {
  double cpus = 0;                         ///< May be fractional.
  double mem = 0;                          ///< In MB.
  double disk = 0;                         ///< In MB.
  double gpus = 0;                         ///< A whole number.
  std::vector<int> ports{};                ///< Port numbers, or kAnyPort for the lowest free one.
  std::map<std::string, double> custom{};  ///< The amounts of other scalar resources, by name.
  Box<ReservationLabels> reservation{};    ///< Takes only resources whose reservation has exactly these labels.
  std::string volume{};                    ///< The id of a persistent volume, which is taken whole.
};

/// Resources that were taken from an offer, with their reservations and role.
struct Taken {
  std::vector<mesos::Resource> resources{};  ///< The value for the task's `resources`.
  std::vector<int> ports{};                  ///< In the order of Needs::ports.
};

/// A task's resources, together with the custom executor that runs it.
struct ExecutorShare : Taken {
  mesos::ExecutorInfo executor{};  ///< It has the same resources for all tasks on the agent, as the master requires.
};

/// The unused part of an offer. It ignores shared and revocable resources, and takes a volume only by its id.
class RemainingResources {
 public:
  /// Starts with the resources of an offer.
  explicit RemainingResources(const std::vector<mesos::Resource>& offered);

  /// Takes all that is needed or nothing, reserved resources first. Amounts are rounded to thousandths.
  [[nodiscard]] std::optional<Taken> take(const Needs& needs);

 protected:
  /// Like take(), among the resources that `filter` accepts.
  std::optional<Taken> take_if(const Needs& needs, const std::function<bool(const mesos::Resource&)>& filter);
  /// Adds a resource, such as the product of an operation.
  void add(const mesos::Resource& resource);

  std::vector<mesos::Resource> resources_;  ///< Reserved ones first.
};

/// Returns a task that runs a shell command. Its name is its id.
[[nodiscard]] mesos::TaskInfo command_task(const std::string& id, const std::string& command, const Taken& taken);
/// Describes a custom executor that a shell command starts, for Offer::take. If you set its `data`, the executor
/// reads that from Executor::subscription.
[[nodiscard]] mesos::ExecutorInfo executor_info(const std::string& id, const std::string& command, double cpus = 0.1,
                                                double mem = 128);
/// Returns a task whose executor receives `data`. Its name is its id.
[[nodiscard]] mesos::TaskInfo executor_task(const std::string& id, const std::string& data, const ExecutorShare& share);

}  // namespace mesoctl
