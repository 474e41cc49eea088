#pragma once

#include "mesoctl/generated/mesos.hpp"

namespace mesoctl {

inline constexpr int kAnyPort = 0;

/// The resources that a task needs.
struct Needs {
  double cpus = 0;
  double mem = 0;   ///< In MB.
  double disk = 0;  ///< In MB.
  double gpus = 0;
  std::vector<int> ports{};  ///< Port numbers, or kAnyPort for the lowest free one.
};

/// Resources that were taken from an offer, with their reservations and role.
struct Taken {
  std::vector<mesos::Resource> resources{};
  std::vector<int> ports{};  ///< In the order of Needs::ports.
};

/// The unused part of an offer. It ignores volumes, and shared and revocable resources.
class RemainingResources {
 public:
  explicit RemainingResources(const std::vector<mesos::Resource>& offered);

  /// Takes all that is needed or nothing, reserved resources first. Amounts are rounded to thousandths.
  [[nodiscard]] std::optional<Taken> take(const Needs& needs);

 private:
  std::vector<mesos::Resource> resources_;  ///< Reserved ones first. Scalars are in thousandths.
};

/// Returns a task that runs a shell command. Its name is its id.
[[nodiscard]] mesos::TaskInfo command_task(const std::string& id, const std::string& command, const Taken& taken);

}  // namespace mesoctl
