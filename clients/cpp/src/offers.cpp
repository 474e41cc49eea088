#include "mesoctl/offers.hpp"

#include <cmath>

#include "support.hpp"

namespace mesoctl {
namespace {

using Resources = std::vector<mesos::Resource>;

/// Amounts are counted in whole thousandths, which a double holds exactly.
constexpr double kMilli = 1000;

bool is_reserved(const mesos::Resource& resource) {
  return !resource.reservations.empty() || resource.role.value_or("*") != "*";
}

bool take_scalar(Resources& free, const std::string& name, double amount, Resources& taken) {
  if (std::isnan(amount) || amount < 0) detail::fail("BAD_INPUT", "cannot take " + name + ": it must be at least 0");
  double missing = std::round(amount * kMilli);
  for (auto& source : free) {
    if (source.name != name || source.type != mesos::ValueType::kScalar || !source.scalar) continue;
    const double part = std::min(missing, source.scalar->value);
    if (part <= 0) continue;
    source.scalar->value -= part;
    missing -= part;
    taken.push_back(source);
    taken.back().scalar->value = part / kMilli;
  }
  return missing <= 0;
}

/// Replaces kAnyPort with the port that it takes.
bool take_port(Resources& free, int& port, std::map<int, mesos::Resource>& taken) {
  for (auto& source : free) {
    if (source.name != "ports" || source.type != mesos::ValueType::kRanges || !source.ranges) continue;
    auto& ranges = source.ranges->range;
    for (auto at = ranges.begin(); at != ranges.end(); ++at) {
      const auto range = *at;
      if (port == kAnyPort) port = static_cast<int>(range.begin);
      if (port < range.begin || port > range.end) continue;
      at = ranges.erase(at);
      if (port < range.end) at = ranges.insert(at, mesos::ValueRange{port + 1, range.end});
      if (port > range.begin) ranges.insert(at, mesos::ValueRange{range.begin, port - 1});
      taken[port] = source;
      taken[port].ranges = mesos::ValueRanges{.range = {{.begin = port, .end = port}}};
      return true;
    }
  }
  return false;
}

}  // namespace

RemainingResources::RemainingResources(const Resources& offered) {
  for (const bool reserved : {true, false}) {
    for (const auto& resource : offered) {
      if (is_reserved(resource) != reserved || resource.disk || resource.shared || resource.revocable) continue;
      resources_.push_back(resource);
      // Rounding down never overestimates the offer.
      if (auto& scalar = resources_.back().scalar) scalar->value = std::floor(scalar->value * kMilli + 1e-6);
    }
  }
}

std::optional<Taken> RemainingResources::take(const Needs& needs) {
  auto free = resources_;
  Taken taken{.ports = needs.ports};
  const auto fits = [&](const char* name, double amount) { return take_scalar(free, name, amount, taken.resources); };
  if (!fits("cpus", needs.cpus) || !fits("mem", needs.mem) || !fits("disk", needs.disk) || !fits("gpus", needs.gpus)) {
    return std::nullopt;
  }
  // Specific ports come first, so that kAnyPort cannot take them. One may be listed twice, as for TCP and UDP.
  std::map<int, mesos::Resource> ports;
  for (auto& port : taken.ports) {
    if (port != kAnyPort && !ports.contains(port) && !take_port(free, port, ports)) return std::nullopt;
  }
  for (auto& port : taken.ports) {
    if (port == kAnyPort && !take_port(free, port, ports)) return std::nullopt;
  }
  for (const auto& entry : ports) taken.resources.push_back(entry.second);
  resources_ = std::move(free);
  return taken;
}

mesos::TaskInfo command_task(const std::string& id, const std::string& command, const Taken& taken) {
  return {.name = id, .task_id = {id}, .resources = taken.resources, .command = mesos::CommandInfo{.value = command}};
}

}  // namespace mesoctl
