#include "mesoctl/offers.hpp"

#include <cmath>

#include "codec.hpp"
#include "offer_plan.hpp"

namespace mesoctl {
namespace {

using detail::Resources;
/// The resources from which a task may take.
using Sources = std::vector<mesos::Resource*>;

/// Amounts are counted in whole thousandths, which a double holds exactly.
constexpr double kMilli = 1000;

bool is_reserved(const mesos::Resource& resource) {
  return !resource.reservations.empty() || resource.role.value_or("*") != "*";
}

/// Returns the labels of the innermost reservation, in either format of the protocol.
ReservationLabels labels_of(const mesos::Resource& resource) {
  const Json last = resource.reservations.empty() ? resource.reservation.value_or({}) : resource.reservations.back();
  ReservationLabels labels;
  for (const auto& label : last["labels"]["labels"].items()) labels[label["key"].string()] = label["value"].string();
  return labels;
}

std::string volume_of(const mesos::Resource& resource) {
  return resource.disk && resource.disk->persistence ? resource.disk->persistence->id : "";
}

/// The master accepts `reservations` from every framework, but not together with the older fields.
std::vector<mesos::ResourceReservationInfo>& use_reservation_stack(mesos::Resource& resource) {
  resource.role.reset();
  resource.reservation.reset();
  return resource.reservations;
}

bool take_scalar(const Sources& free, const std::string& name, double amount, Resources& taken) {
  if (std::isnan(amount) || amount < 0) detail::fail("BAD_INPUT", "cannot take " + name + ": it must be at least 0");
  double missing = std::round(amount * kMilli);
  for (auto* source : free) {
    if (source->name != name || source->type != mesos::ValueType::kScalar || !source->scalar) continue;
    const double available = std::round(source->scalar->value * kMilli);
    const double part = std::min(missing, available);
    if (part <= 0) continue;
    source->scalar->value = (available - part) / kMilli;
    missing -= part;
    taken.push_back(*source);
    taken.back().scalar->value = part / kMilli;
  }
  return missing <= 0;
}

/// Replaces kAnyPort with the port that it takes.
bool take_port(const Sources& free, int& port, std::map<int, mesos::Resource>& taken) {
  for (auto* source : free) {
    if (source->name != "ports" || source->type != mesos::ValueType::kRanges || !source->ranges) continue;
    auto& ranges = source->ranges->range;
    for (auto at = ranges.begin(); at != ranges.end(); ++at) {
      const auto range = *at;
      if (port == kAnyPort) port = static_cast<int>(range.begin);
      if (port < range.begin || port > range.end) continue;
      at = ranges.erase(at);
      if (port < range.end) at = ranges.insert(at, mesos::ValueRange{port + 1, range.end});
      if (port > range.begin) ranges.insert(at, mesos::ValueRange{range.begin, port - 1});
      taken[port] = *source;
      taken[port].ranges = mesos::ValueRanges{.range = {{.begin = port, .end = port}}};
      return true;
    }
  }
  return false;
}

bool take_volume(const Sources& free, const std::string& id, Resources& taken) {
  for (auto* source : free) {
    if (volume_of(*source) != id) continue;
    taken.push_back(*source);
    source->scalar = mesos::ValueScalar{0};
    return true;
  }
  return false;
}

}  // namespace

RemainingResources::RemainingResources(const Resources& offered) {
  for (auto resource : offered) {
    // Rounding down never overestimates the offer.
    if (auto& scalar = resource.scalar) scalar->value = std::floor(scalar->value * kMilli + 1e-6) / kMilli;
    if (!resource.shared && !resource.revocable) add(resource);
  }
}

void RemainingResources::add(const mesos::Resource& resource) {
  const auto first_unreserved = std::find_if_not(resources_.begin(), resources_.end(), is_reserved);
  resources_.insert(is_reserved(resource) ? first_unreserved : resources_.end(), resource);
}

std::optional<Taken> RemainingResources::take(const Needs& needs) {
  return take_if(needs, [](const auto&) { return true; });
}

std::optional<Taken> RemainingResources::take_if(const Needs& needs,
                                                 const std::function<bool(const mesos::Resource&)>& filter) {
  auto left = resources_;
  Sources free;
  Sources disks;
  for (auto& one : left) {
    if (!filter(one) || (needs.reservation && labels_of(one) != *needs.reservation)) continue;
    (one.disk ? disks : free).push_back(&one);
  }
  Taken taken{.ports = needs.ports};
  const auto fits = [&](const char* name, double amount) { return take_scalar(free, name, amount, taken.resources); };
  if (!fits("cpus", needs.cpus) || !fits("mem", needs.mem) || !fits("disk", needs.disk) || !fits("gpus", needs.gpus)) {
    return std::nullopt;
  }
  for (const auto& [name, amount] : needs.custom) {
    if (!fits(name.c_str(), amount)) return std::nullopt;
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
  if (!needs.volume.empty() && !take_volume(disks, needs.volume, taken.resources)) return std::nullopt;
  std::erase_if(left, [](const auto& one) {
    return one.scalar ? one.scalar->value <= 0 : one.ranges && one.ranges->range.empty();
  });
  resources_ = std::move(left);
  return taken;
}

mesos::TaskInfo command_task(const std::string& id, const std::string& command, const Taken& taken) {
  return {.name = id, .task_id = {id}, .resources = taken.resources, .command = mesos::CommandInfo{.value = command}};
}

mesos::ExecutorInfo executor_info(const std::string& id, const std::string& command, double cpus, double mem) {
  const auto resources = detail::to_scalars({{"cpus", cpus}, {"mem", mem}});
  return {.executor_id = {id}, .resources = resources, .command = mesos::CommandInfo{.value = command}};
}

mesos::TaskInfo executor_task(const std::string& id, const std::string& data, const ExecutorShare& share) {
  return {.name = id, .task_id = {id}, .resources = share.resources, .executor = share.executor, .data = Bytes{data}};
}

namespace detail {

Resources to_scalars(const std::map<std::string, double>& amounts) {
  Resources scalars;
  for (const auto& [name, amount] : amounts) {
    scalars.push_back({.name = name, .type = mesos::ValueType::kScalar, .scalar = mesos::ValueScalar{amount}});
  }
  return scalars;
}

std::optional<Resources> RunningExecutors::add(const mesos::Offer& offer, const std::string& id,
                                               const Resources& resources) {
  auto& known = by_agent_[offer.agent_id.value];
  if (write(known.try_emplace(id, resources).first->second) == write(resources)) return resources;
  known.erase(id);
  return std::nullopt;
}

std::optional<Resources> RunningExecutors::find(const mesos::Offer& offer, const std::string& id) try {
  auto& known = by_agent_[offer.agent_id.value];
  if (known.contains(id)) return known[id];
  const auto response = connection_->call({{"type", "GET_EXECUTORS"}}, after(15s));
  for (const auto& entry : response["get_executors"]["executors"].items()) {
    if (entry["executor_info"]["framework_id"]["value"] != offer.framework_id.value) continue;
    auto info = mesos::ExecutorInfo::from_json(entry["executor_info"]);
    for (auto& resource : info.resources) {
      if (!resource.reservations.empty()) use_reservation_stack(resource);
    }
    by_agent_[entry["agent_id"]["value"].string()][info.executor_id.value] = info.resources;
  }
  return known.contains(id) ? std::optional(known[id]) : std::nullopt;
} catch (const UnavailableError&) {
  return std::nullopt;
}

void RunningExecutors::forget(const Json& failure) {
  const auto& agent = failure["agent_id"]["value"].string();
  by_agent_[agent].erase(failure["executor_id"]["value"].string());
  if (!failure.contains("executor_id")) by_agent_.erase(agent);
}

OfferPlan::OfferPlan(const mesos::Offer& offer) : RemainingResources(offer.resources) {
  for (const auto& resource : offer.resources) volume_ids_.insert(volume_of(resource));
}

std::optional<ExecutorShare> OfferPlan::take(const Needs& needs, mesos::ExecutorInfo executor,
                                             const mesos::Offer& offer, RunningExecutors& running) {
  const auto& id = executor.executor_id.value;
  for (const auto& listed : offer.executor_ids) {
    if (listed.value == id && !executors_.contains(id)) executors_[id] = running.find(offer, id);
  }
  Needs charge{.reservation = needs.reservation};
  for (const auto& resource : executor.resources) {
    if (!resource.scalar) fail("BAD_INPUT", "cannot take the resources of executor " + id + ": use only scalars");
    if (!executors_.contains(id)) charge.custom[resource.name] += resource.scalar->value;
  }
  RemainingResources& remaining = *this;
  auto left = remaining;
  const auto own = left.take(charge);
  const auto taken = left.take(needs);
  if (!own || !taken) return std::nullopt;
  if (!executors_.contains(id)) executors_[id] = running.add(offer, id, own->resources);
  const auto& resources = executors_[id];
  if (!resources) return std::nullopt;
  remaining = std::move(left);
  executor.resources = *resources;
  return ExecutorShare{*taken, std::move(executor)};
}

bool OfferPlan::reserve(const ReservationLabels& labels, Needs needs, mesos::ResourceReservationInfo owner) {
  if (labels.empty() || owner.role.value_or("*") == "*") {
    fail("BAD_INPUT", "cannot reserve: pass a label, and use a role other than *");
  }
  owner.type = "DYNAMIC";
  owner.labels.emplace();
  for (const auto& [key, value] : labels) owner.labels->labels.push_back({key, value});
  needs.reservation.reset();
  auto reserved = take_if(needs, std::not_fn(is_reserved)).value_or(Taken{}).resources;
  for (auto& resource : reserved) use_reservation_stack(resource).push_back(owner);
  return queue("RESERVE", "resources", reserved, reserved);
}

bool OfferPlan::unreserve(const ReservationLabels& labels) {
  if (labels.empty()) fail("BAD_INPUT", "cannot unreserve: pass the reservation's labels");
  Resources reserved;
  for (const auto& one : std::exchange(resources_, {})) {
    (labels_of(one) == labels && volume_of(one).empty() ? reserved : resources_).push_back(one);
  }
  auto freed = reserved;
  for (auto& resource : freed) {
    if (auto& stack = use_reservation_stack(resource); !stack.empty()) stack.pop_back();
  }
  return queue("UNRESERVE", "resources", reserved, freed);
}

bool OfferPlan::create_volume(const mesos::ResourceDiskInfo& disk, double size, const ReservationLabels& labels) {
  if (volume_ids_.contains(disk.persistence->id)) return false;
  const auto fits = [&](const auto& one) { return is_reserved(one) && one.scalar && one.scalar->value >= size; };
  auto volumes = take_if({.disk = size, .reservation = labels}, fits).value_or(Taken{}).resources;
  for (auto& volume : volumes) volume.disk = disk;
  if (!volumes.empty()) volume_ids_.insert(disk.persistence->id);
  return queue("CREATE", "volumes", volumes, volumes);
}

bool OfferPlan::destroy_volume(const std::string& id) {
  const auto volumes = take({.volume = id}).value_or(Taken{}).resources;
  auto freed = volumes;
  for (auto& resource : freed) {
    resource.disk = mesos::ResourceDiskInfo{.source = resource.disk->source};
    if (!resource.disk->source) resource.disk.reset();
  }
  return queue("DESTROY", "volumes", volumes, freed);
}

bool OfferPlan::queue(const std::string& type, const char* field, const Resources& operands,
                      const Resources& products) {
  if (!operands.empty()) operations_.push_back(make_call(type, {{field, write(operands)}}));
  for (const auto& product : products) add(product);
  return !operands.empty();
}

}  // namespace detail
}  // namespace mesoctl
