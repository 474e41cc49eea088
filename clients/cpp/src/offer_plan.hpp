#pragma once

#include <set>

#include "connection.hpp"
#include "mesoctl/offers.hpp"

namespace mesoctl::detail {

using Resources = std::vector<mesos::Resource>;

Resources to_scalars(const std::map<std::string, double>& amounts);

/// Remembers the resources of a framework's executors, which each later task must repeat exactly.
class RunningExecutors {
 public:
  explicit RunningExecutors(std::shared_ptr<Connection> connection) : connection_(std::move(connection)) {}

  /// Returns nothing if a launch with other resources may be in flight. A later offer shows whether it was.
  std::optional<Resources> add(const mesos::Offer& offer, const std::string& id, const Resources& resources);
  /// Looks up an executor that the offer lists. After a restart, only the master knows it.
  std::optional<Resources> find(const mesos::Offer& offer, const std::string& id);
  void forget(const Json& failure);

 private:
  std::shared_ptr<Connection> connection_;
  std::map<std::string, std::map<std::string, Resources>> by_agent_;
};

/// Divides one offer among tasks, executors, reservations and volumes. Offer documents the methods.
class OfferPlan : public RemainingResources {
 public:
  explicit OfferPlan(const mesos::Offer& offer);

  using RemainingResources::take;
  std::optional<ExecutorShare> take(const Needs& needs, mesos::ExecutorInfo executor, const mesos::Offer& offer,
                                    RunningExecutors& running);
  /// `owner` has the principal and the role.
  bool reserve(const ReservationLabels& labels, Needs needs, mesos::ResourceReservationInfo owner);
  bool unreserve(const ReservationLabels& labels);
  bool create_volume(const mesos::ResourceDiskInfo& disk, double size, const ReservationLabels& labels);
  bool destroy_volume(const std::string& id);
  const Json& operations() const { return operations_; }

 private:
  bool queue(const std::string& type, const char* field, const Resources& operands, const Resources& products);

  Json operations_;
  std::set<std::string> volume_ids_;
  /// The resources of each executor that needs no further charge, or nothing if this offer cannot use it.
  std::map<std::string, std::optional<Resources>> executors_;
};

}  // namespace mesoctl::detail
