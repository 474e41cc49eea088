#pragma once

#include <chrono>

#include "mesoctl/error.hpp"
#include "mesoctl/offers.hpp"
#include "mesoctl/stream.hpp"

namespace mesoctl {

namespace detail {
class Driver;
struct OfferState;
}  // namespace detail

/// The resources of one agent. Copies refer to the same offer. When the next event is requested, the offer is accepted
/// if it has tasks or operations, and otherwise declined unless it is held. Using it after that throws ConflictError.
class Offer : public mesos::Offer {
 public:
  /// Takes resources from what earlier calls have left: all that is needed, or nothing.
  [[nodiscard]] std::optional<Taken> take(const Needs& needs) const;
  /// Also takes the resources of the executor, unless the agent already runs it.
  [[nodiscard]] std::optional<ExecutorShare> take(const Needs& needs, const mesos::ExecutorInfo& executor) const;
  /// Adds a task to the offer's ACCEPT call, and fills in its agent id. A lost launch results in a terminal Update.
  void launch(const mesos::TaskInfo& task) const;
  /// Keeps the offer until it is used, or until its last copy is destroyed.
  void hold() const;
  /// Sends the ACCEPT call now. `operations` precede the launches, which may therefore use their results.
  void accept(const std::vector<mesos::OfferOperation>& operations = {}) const;
  /// Declines the resources that no launched task uses, and asks not to be offered them for that long.
  void decline(std::chrono::milliseconds duration = std::chrono::seconds(5)) const;

  // These add an operation to the ACCEPT call and its product to the offer, or return false if resources are missing.
  /// Reserves unreserved resources for the offer's role. They outlast the framework until unreserve().
  bool reserve(const ReservationLabels& labels, const Needs& needs) const;
  /// Unreserves all remaining resources with these labels, except volumes.
  bool unreserve(const ReservationLabels& labels) const;
  /// Creates a volume from `size` MB of a reservation's disk, unless the offer has it. `path` is in the sandbox.
  bool create_volume(const std::string& id, const std::string& path, double size,
                     const ReservationLabels& labels) const;
  /// Deletes a volume and its data. Its disk stays reserved.
  bool destroy_volume(const std::string& id) const;

 private:
  friend class detail::Driver;
  Offer(mesos::Offer offer, std::shared_ptr<detail::OfferState> state);

  std::shared_ptr<detail::OfferState> state_;
};

/// The status of a task. Requesting the next event acknowledges it. It can arrive more than once.
struct Update : mesos::TaskStatus {
  /// Returns true if the task has ended, or is unknown to the cluster.
  [[nodiscard]] bool is_terminal() const;
};

/// An offer or inverse offer is no longer valid.
struct Rescind {
  mesos::OfferID offer_id{};  ///< The id of the offer or inverse offer.
  bool is_inverse = false;    ///< True if `offer_id` names an inverse offer.
};

/// The subscription was lost, and with it all offers. The scheduler resubscribes automatically.
struct Disconnected {
  std::string reason{};  ///< A description for logs.
};

/// The first event of each subscription.
using Subscribed = mesos::EventSubscribed;
/// A request to vacate an agent. Respond with Scheduler::call.
using InverseOffer = mesos::InverseOffer;
/// The status of an operation that has an id. Requesting the next event acknowledges it.
using OperationUpdate = mesos::OperationStatus;
/// Data from an executor, or for one: `agent_id.value`, `executor_id.value` and the bytes in `data.value`.
using Message = mesos::EventMessage;
/// An agent was lost, or an executor has exited.
using Failure = mesos::EventFailure;

/// An event of a Scheduler.
using SchedulerEvent =
    std::variant<Subscribed, Offer, Update, Rescind, InverseOffer, OperationUpdate, Message, Failure, Disconnected>;

/// A subscribed framework, as a range of events that continues across failovers.
/// One thread reads the events. Any thread may make calls, which wait for a leader until the client's timeout.
class Scheduler {
 public:
  /// Incrementing it requests the next event.
  using iterator = StreamIterator<Scheduler, SchedulerEvent>;

  /// Takes over the subscription.
  Scheduler(Scheduler&&) noexcept = default;
  /// Closes this scheduler, and takes over the subscription of `other`.
  Scheduler& operator=(Scheduler&& other) noexcept;
  /// Closes the scheduler. During stack unwinding, it acknowledges and launches nothing.
  ~Scheduler();

  /// Completes the previous event, and waits for the next. Returns `std::nullopt` once the scheduler is closed.
  /// Throws ConflictError if the framework was removed or taken over, or if its lease is lost.
  std::optional<SchedulerEvent> next();
  /// Like next(), but also returns `std::nullopt` after `timeout`.
  std::optional<SchedulerEvent> poll(std::chrono::milliseconds timeout);
  /// Waits for the first event, and returns an input iterator.
  iterator begin();
  /// Returns the sentinel of the range.
  static std::default_sentinel_t end() { return {}; }

  /// Returns the id to store for a restart.
  [[nodiscard]] std::string framework_id() const;
  /// Returns true after close() or teardown().
  [[nodiscard]] bool is_closed() const;

  /// Kills a task. Its terminal state arrives as an Update. The scheduler repeats the kill after a failover, and when
  /// an unreachable or lost task runs again.
  void kill(const std::string& task_id);
  /// Kills a task, and replaces the grace period of its `kill_policy`.
  void kill(const std::string& task_id, std::chrono::nanoseconds grace_period);
  /// Stops offers for the roles, by default all. It remains in effect after a failover.
  void suppress(const std::vector<std::string>& roles = {});
  /// Resumes offers and clears the filters of the roles, by default all.
  void revive(const std::vector<std::string>& roles = {});
  /// Requests an Update for each task, by default for all that the master knows.
  void reconcile(const std::vector<std::string>& task_ids = {});
  /// Makes the master collect resources, and returns the claim's status. Repeat it every 5 seconds.
  /// `fields` are further fields of the call, such as `count`, `together` and `role`.
  Json claim(const std::map<std::string, double>& amounts, Json fields = {});
  /// Removes a claim. The fields `role` and `id` select one of several.
  void release_claim(const Json& fields = {});
  /// Sends data to an executor. Delivery is not confirmed.
  void message(const Message& message);
  /// Sends any call except SUBSCRIBE, and fills in the framework id.
  void call(const mesos::Call& call);

  /// Removes the framework, which kills its tasks, and closes the scheduler.
  void teardown();
  /// Ends the subscription. Tasks keep running for `failover_timeout`.
  /// The current update is acknowledged only if the calling thread has received it.
  void close();

 private:
  friend class Client;
  friend iterator;
  explicit Scheduler(std::shared_ptr<detail::Driver> driver);
  void on_unwind() noexcept;

  std::shared_ptr<detail::Driver> driver_;
  int exceptions_ = std::uncaught_exceptions();
};

}  // namespace mesoctl
