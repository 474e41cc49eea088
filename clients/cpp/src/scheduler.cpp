#include "mesoctl/scheduler.hpp"

#include <pwd.h>
#include <unistd.h>

#include "codec.hpp"
#include "offer_plan.hpp"
#include "pending_kills.hpp"
#include "subscription.hpp"

namespace mesoctl {
namespace detail {
namespace {

constexpr std::chrono::duration<double> kDefaultFailoverTimeout = 1h;

Json to_id(const std::string& value) { return {{"value", value}}; }

std::string current_user() {
  passwd entry{};
  passwd* found = nullptr;
  std::string buffer(16384, '\0');
  getpwuid_r(geteuid(), &entry, buffer.data(), buffer.size(), &found);
  return found == nullptr ? "nobody" : found->pw_name;
}

/// Returns `preferred` unless the account is bound to other names, and then the first that is not a pattern.
std::string choose_allowed(const Json& allowed, const std::string& preferred) {
  const auto& names = allowed.items();
  if (std::ranges::contains(names, Json(preferred))) return preferred;
  for (const auto& name : names) {
    if (!name.string().ends_with('%')) return name.string();
  }
  return preferred;
}

mesos::FrameworkInfo with_defaults(mesos::FrameworkInfo framework, const Json& account) {
  if (framework.user.empty()) framework.user = choose_allowed(account["run_as"], current_user());
  if (framework.roles.empty())
    framework.roles.push_back(framework.role.value_or(choose_allowed(account["roles"], "*")));
  framework.role.reset();
  if (!framework.checkpoint) framework.checkpoint = true;
  if (!framework.failover_timeout) framework.failover_timeout = kDefaultFailoverTimeout.count();
  constexpr auto kMultiRole = mesos::FrameworkInfoCapabilityType::kMultiRole;
  for (const auto& capability : framework.capabilities) {
    if (capability.type == kMultiRole) return framework;
  }
  framework.capabilities.push_back({.type = kMultiRole});
  return framework;
}

/// Returns the agent id of each task that a call launches, by task id.
std::map<std::string, std::string> launches_of(const Json& call) {
  std::map<std::string, std::string> launches;
  for (const auto& operation : call["accept"]["operations"].items()) {
    for (const auto* tasks : {&operation["launch"]["task_infos"], &operation["launch_group"]["task_group"]["tasks"]}) {
      for (const auto& task : tasks->items()) {
        launches[task["task_id"]["value"].string()] = task["agent_id"]["value"].string();
      }
    }
  }
  return launches;
}

}  // namespace

/// The driver's mutex guards it.
struct OfferState {
  std::weak_ptr<Driver> driver;
  std::string id;
  std::string stream_id;
  OfferPlan plan;
  Json tasks{};
  bool is_held = false;
  bool is_answered = false;
};

/// Answers offers, acknowledges updates and reconciles tasks, on the threads that call it.
class Driver : public std::enable_shared_from_this<Driver> {
 public:
  Driver(const std::shared_ptr<Connection>& connection, const mesos::FrameworkInfo& framework,
         std::map<std::string, std::string> tasks, const std::optional<StoreLease>& lease)
      : connection_(connection),
        timeout_(connection->timeout()),
        account_(connection->call({{"type", "WHOAMI"}}, after(timeout_))["whoami"]),
        tasks_(std::move(tasks)),
        subscription_(connection, with_defaults(framework, account_), lease) {
    subscription_.await_stream("SUBSCRIBE", after(timeout_));
  }

  Subscription& subscription() { return subscription_; }
  RunningExecutors& executors() { return executors_; }

  /// Returns the principal that the framework's reservations and volumes must name.
  std::optional<std::string> principal() {
    for (const auto& name : {subscription_.framework()["principal"], account_["principal"]}) {
      if (!name.is_null()) return name.string();
    }
    return std::nullopt;
  }

  /// Sends a call of the extension API with the framework's id and, by default, its first role.
  Json call_for_role(const std::string& type, Json body) {
    const auto deadline = after(timeout_);
    subscription_.await_stream(type, deadline);
    const auto framework = subscription_.framework();
    if (!body.contains("role")) body.set("role", framework["roles"].items().front());
    return connection_->call(make_call(type, body.set("framework_id", framework["id"])), deadline);
  }

  std::optional<SchedulerEvent> poll(Time deadline) {
    subscription_.require_lease();
    std::unique_lock lock(mutex_);
    consumer_ = std::this_thread::get_id();
    complete_event();
    for (;;) {
      const auto wake = std::min(deadline, reconcile_if_due());
      lock.unlock();
      const auto entry = subscription_.next(wake);
      lock.lock();
      if (!entry && (has_passed(deadline) || subscription_.is_closed())) return std::nullopt;
      if (auto event = entry ? deliver(*entry) : std::nullopt) return event;
    }
  }

  /// Sends a call of the user, and repeats it after a failover if that is safe.
  void call(const Json& call) {
    const auto& type = call["type"].string();
    if (type == "SUBSCRIBE") fail("BAD_INPUT", "cannot send SUBSCRIBE: the scheduler subscribes automatically");
    for (const auto deadline = after(timeout_); subscription_.await_stream(type, deadline);) {
      const std::lock_guard lock(mutex_);
      // The master would report a task as lost if these calls overtook its launch.
      const auto& killed = call["kill"]["task_id"];
      if (type == "KILL") flush_launch(killed);
      for (const auto& task : call["reconcile"]["tasks"].items()) flush_launch(task["task_id"]);
      const auto outcome = send(call);
      for (const auto& task : call["reconcile"]["tasks"].items()) {
        tasks_.try_emplace(task["task_id"]["value"].string(), task["agent_id"]["value"].string());
      }
      if (type == "KILL") remember_kill(killed["value"].string(), call);
      if (outcome == Subscription::Outcome::kConfirmed || type == "ACCEPT") break;
      if (outcome == Subscription::Outcome::kUnknown && type == "MESSAGE") break;
    }
    if (type == "TEARDOWN") subscription_.close();
  }

  /// Gives UPDATE_FRAMEWORK the same defaults as SUBSCRIBE.
  void complete(mesos::FrameworkInfo& framework) {
    framework = with_defaults(framework, account_);
    framework.id = mesos::FrameworkID{subscription_.framework_id()};
  }

  Json locate(const std::string& task_id) {
    const std::lock_guard lock(mutex_);
    return reference_to(task_id);
  }

  void close() {
    const std::lock_guard lock(mutex_);
    if (consumer_ != std::this_thread::get_id()) acknowledgement_ = nullptr;
    try {
      complete_event();
    } catch (...) {
      subscription_.close();
      throw;
    }
    subscription_.close();
  }

  void drop_acknowledgement() {
    const std::lock_guard lock(mutex_);
    acknowledgement_ = nullptr;
  }

  /// Runs `use` with the lock held. After a close, which another thread can cause at any time, nothing is sent.
  template <class Use>
  static auto with_offer(const OfferState& offer, const Use& use) {
    const auto driver = offer.driver.lock();
    if (!driver) fail("REFUSED", "cannot use offer " + offer.id + ": its scheduler has been destroyed");
    const std::lock_guard lock(driver->mutex_);
    if (offer.is_answered && !driver->subscription_.is_closed()) {
      fail("REFUSED", "cannot use offer " + offer.id + ": it was already accepted or declined. Call hold() to keep it");
    }
    return use(*driver);
  }

  /// Accepts the offer, or declines it if there is nothing to do. The caller holds the lock.
  void answer(OfferState& offer, const Json& further = {}, const Json& filters = {}) {
    offer.is_answered = true;
    auto operations = offer.plan.operations();
    for (const auto& operation : further.items()) operations.push_back(operation);
    if (!offer.tasks.is_null()) operations.push_back(make_call("LAUNCH", {{"task_infos", offer.tasks}}));
    Json body{{"offer_ids", Json::array({to_id(offer.id)})}, {"filters", filters}};
    const auto decline = make_call("DECLINE", body);
    if (operations.items().empty()) {
      send(decline, offer.stream_id);
      return;
    }
    // What a launch leaves is offered again without delay. An unused offer is filtered, which prevents a busy loop.
    if (filters.is_null()) body.set("filters", Json{{"refuse_seconds", 0}});
    try {
      send(make_call("ACCEPT", body.set("operations", operations)), offer.stream_id);
    } catch (const InvalidError&) {
      send(decline, offer.stream_id);
      throw;
    }
  }

 private:
  Subscription::Outcome send(const Json& call, const std::string& stream_id = "") {
    const auto outcome = subscription_.send(call, stream_id);
    for (const auto& [task_id, agent_id] : launches_of(call)) {
      tasks_[task_id] = agent_id;
      kills_.forget(task_id);  // The kill was meant for an earlier task with this id.
      if (outcome != Subscription::Outcome::kConfirmed) start_reconciling(task_id);
    }
    for (const auto& id : call[to_lower(call["type"].string())]["offer_ids"].items()) {
      for (const auto& offer : offers_) offer->is_answered = offer->is_answered || offer->id == id["value"].string();
    }
    return outcome;
  }

  void complete_event() {
    for (const auto& offer : offers_) {
      const bool is_unused = offer->tasks.is_null() && offer->plan.operations().is_null();
      const bool is_kept = offer->is_held && is_unused && offer.use_count() > 1;
      if (!offer->is_answered && !is_kept) answer(*offer);
    }
    offers_.remove_if([](const auto& offer) { return offer->is_answered; });
    // If the acknowledgement is lost, the agent repeats the update.
    if (!acknowledgement_.is_null()) send(std::exchange(acknowledgement_, nullptr));
  }

  /// Sends the launch of a task now, if it is still pending.
  void flush_launch(const Json& task_id) {
    for (const auto& offer : offers_) {
      for (const auto& task : offer->tasks.items()) {
        if (!offer->is_answered && task["task_id"] == task_id) answer(*offer);
      }
    }
  }

  Json reference_to(const std::string& task_id) const {
    Json reference{{"task_id", to_id(task_id)}};
    const auto task = tasks_.find(task_id);
    if (task != tasks_.end() && !task->second.empty()) reference.set("agent_id", to_id(task->second));
    return reference;
  }

  void remember_kill(const std::string& task_id, const Json& call) {
    kills_.add(task_id, call);
    if (!tasks_.try_emplace(task_id).second) return;
    // A new leader may drop the KILL without a response, and nothing else would reconcile this task.
    if (unreconciled_.empty()) next_reconciliation_ = after(1s);
    unreconciled_.insert(task_id);
  }

  void start_reconciling(const std::string& task_id) {
    unreconciled_.insert(task_id);
    next_reconciliation_ = Clock::now();
    backoff_ = 1s;
  }

  /// Returns when it is next due. A new leader reports nothing about a task until its agent has reregistered.
  Time reconcile_if_due() {
    // Another thread may lose a launch while the consumer waits.
    if (unreconciled_.empty()) return after(1s);
    if (has_passed(next_reconciliation_)) {
      Json tasks;
      for (const auto& task_id : unreconciled_) tasks.push_back(reference_to(task_id));
      send(make_call("RECONCILE", {{"tasks", tasks}}));
      next_reconciliation_ = after(backoff_);
      backoff_ = std::min<Duration>(backoff_ * 2, 30s);
    }
    return next_reconciliation_;
  }

  /// Returns nothing for a withheld update, and for the event types of later releases.
  std::optional<SchedulerEvent> deliver(const Subscription::Entry& entry) {
    const auto& type = entry.event["type"].string();
    const auto& body = entry.event[to_lower(type)];
    if (type == "SUBSCRIBED") {
      for (const auto& task : tasks_) start_reconciling(task.first);
      for (const auto& task_id : kills_.lost()) start_reconciling(task_id);
      return Subscribed::from_json(body);
    }
    if (type == "OFFERS") return deliver_offer(entry);
    if (type == "UPDATE" && !withhold(body["status"])) return deliver_update(body["status"]);
    if (type == "UPDATE_OPERATION_STATUS") return deliver_operation_update(body["status"]);
    if (type == "INVERSE_OFFERS") return InverseOffer::from_json(entry.event["offer"]);
    if (type == "RESCIND") return Rescind{mesos::OfferID::from_json(body["offer_id"]), false};
    if (type == "RESCIND_INVERSE_OFFER") return Rescind{mesos::OfferID::from_json(body["inverse_offer_id"]), true};
    if (type == "MESSAGE") return Message::from_json(body);
    if (type == "FAILURE") {
      executors_.forget(body);
      return Failure::from_json(body);
    }
    if (type == "DISCONNECTED") return Disconnected{entry.event["reason"].string()};
    return std::nullopt;
  }

  Offer deliver_offer(const Subscription::Entry& entry) {
    auto offer = mesos::Offer::from_json(entry.event["offer"]);
    offers_.push_back(
        std::make_shared<OfferState>(OfferState{weak_from_this(), offer.id.value, entry.stream_id, OfferPlan(offer)}));
    return {std::move(offer), offers_.back()};
  }

  /// The master reconciles a task as ended only while its real update, which has the result, is unacknowledged.
  /// Reconciliation therefore continues until that update or the task's loss arrives.
  bool withhold(const Json& status) {
    const bool is_reconciled = status["reason"] == "REASON_RECONCILIATION" && !status.contains("uuid");
    if (!is_reconciled || !is_result_state(status["state"].string())) return false;
    const auto& task_id = status["task_id"]["value"].string();
    if (tasks_.contains(task_id)) unreconciled_.insert(task_id);
    return true;
  }

  std::optional<SchedulerEvent> deliver_update(const Json& status) {
    Update update{mesos::TaskStatus::from_json(status)};
    const bool was_unreconciled = unreconciled_.erase(update.task_id.value) > 0;
    const bool was_tracked = tasks_.erase(update.task_id.value) > 0;
    if (!update.is_terminal()) tasks_[update.task_id.value] = status["agent_id"]["value"].string();
    if (const auto kill = kills_.on_update(update, was_unreconciled); !kill.is_null()) send(kill);
    // This only confirms the loss of a task that was reconciled for its pending kill.
    if (update.is_terminal() && was_unreconciled && !was_tracked && !update.uuid) return std::nullopt;
    if (!status["uuid"].string().empty() && update.agent_id) {
      acknowledgement_ = make_call(
          "ACKNOWLEDGE", {{"agent_id", status["agent_id"]}, {"task_id", status["task_id"]}, {"uuid", status["uuid"]}});
    }
    return update;
  }

  OperationUpdate deliver_operation_update(const Json& status) {
    if (status.contains("uuid") && status.contains("operation_id")) {
      Json body{{"uuid", status["uuid"]["value"]}};
      for (const auto* key : {"agent_id", "resource_provider_id", "operation_id"}) body.set(key, status[key]);
      acknowledgement_ = make_call("ACKNOWLEDGE_OPERATION_STATUS", body);
    }
    return OperationUpdate::from_json(status);
  }

  const std::shared_ptr<Connection> connection_;
  const Duration timeout_;
  const Json account_;
  /// It is held during each call, so that the master receives calls in order.
  std::mutex mutex_;
  /// The agent id of each unfinished task.
  std::map<std::string, std::string> tasks_;
  PendingKills kills_;
  std::set<std::string> unreconciled_;
  Time next_reconciliation_;
  Duration backoff_ = 1s;
  std::list<std::shared_ptr<OfferState>> offers_;
  RunningExecutors executors_{connection_};
  Json acknowledgement_;
  std::thread::id consumer_;
  Subscription subscription_;
};

}  // namespace detail

using detail::Driver;
using detail::make_call;

Offer::Offer(mesos::Offer offer, std::shared_ptr<detail::OfferState> state)
    : mesos::Offer(std::move(offer)), state_(std::move(state)) {}

std::optional<Taken> Offer::take(const Needs& needs) const {
  return Driver::with_offer(*state_, [&](Driver&) { return state_->plan.take(needs); });
}

std::optional<ExecutorShare> Offer::take(const Needs& needs, const mesos::ExecutorInfo& executor) const {
  const auto take = [&](Driver& driver) { return state_->plan.take(needs, executor, *this, driver.executors()); };
  return Driver::with_offer(*state_, take);
}

bool Offer::reserve(const ReservationLabels& labels, const Needs& needs) const {
  const auto role = allocation_info.value_or({}).role;
  return Driver::with_offer(*state_, [&](Driver& driver) {
    return state_->plan.reserve(labels, needs, {.principal = driver.principal(), .role = role});
  });
}

bool Offer::unreserve(const ReservationLabels& labels) const {
  return Driver::with_offer(*state_, [&](Driver&) { return state_->plan.unreserve(labels); });
}

bool Offer::create_volume(const std::string& id, const std::string& path, double size,
                          const ReservationLabels& labels) const {
  return Driver::with_offer(*state_, [&](Driver& driver) {
    const mesos::ResourceDiskInfoPersistence persistence{.id = id, .principal = driver.principal()};
    const mesos::Volume volume{.container_path = path, .mode = "RW"};
    return state_->plan.create_volume({.persistence = persistence, .volume = volume}, size, labels);
  });
}

bool Offer::destroy_volume(const std::string& id) const {
  return Driver::with_offer(*state_, [&](Driver&) { return state_->plan.destroy_volume(id); });
}

void Offer::launch(const mesos::TaskInfo& task) const {
  Driver::with_offer(*state_, [&](Driver&) { state_->tasks.push_back(task.to_json().set("agent_id", agent_id)); });
}

void Offer::hold() const {
  Driver::with_offer(*state_, [&](Driver&) { state_->is_held = true; });
}

void Offer::accept(const std::vector<mesos::OfferOperation>& operations) const {
  auto completed = operations;
  for (auto& operation : completed) {
    if (!operation.launch && !operation.launch_group) continue;
    auto& tasks = operation.launch ? operation.launch->task_infos : operation.launch_group->task_group.tasks;
    for (auto& task : tasks) task.agent_id = agent_id;
  }
  Driver::with_offer(*state_, [&](Driver& driver) { driver.answer(*state_, detail::write(completed)); });
}

void Offer::decline(std::chrono::milliseconds duration) const {
  const Json filters{{"refuse_seconds", std::chrono::duration<double>(duration).count()}};
  Driver::with_offer(*state_, [&](Driver& driver) { driver.answer(*state_, {}, filters); });
}

bool Update::is_terminal() const {
  using State = mesos::TaskState;
  return detail::is_one_of(
      state, {State::kTaskFinished, State::kTaskFailed, State::kTaskKilled, State::kTaskError, State::kTaskLost,
              State::kTaskDropped, State::kTaskGone, State::kTaskGoneByOperator, State::kTaskUnknown});
}

Scheduler Client::scheduler(const mesos::FrameworkInfo& framework, const std::map<std::string, std::string>& tasks,
                            const std::optional<StoreLease>& lease) const {
  connection_->require_writable("SUBSCRIBE");
  return Scheduler(std::make_shared<Driver>(connection_, framework, tasks, lease));
}

Scheduler::Scheduler(std::shared_ptr<Driver> driver) : driver_(std::move(driver)) {}

Scheduler& Scheduler::operator=(Scheduler&& other) noexcept {
  const Scheduler previous(std::exchange(driver_, std::move(other.driver_)));
  return *this;
}

Scheduler::~Scheduler() {
  try {
    if (driver_ && std::uncaught_exceptions() <= exceptions_) driver_->close();
  } catch (const std::exception&) {
    // A caller that needs this error calls close() itself.
  }
}

void Scheduler::on_unwind() noexcept { driver_->drop_acknowledgement(); }

std::optional<SchedulerEvent> Scheduler::next() { return poll(std::chrono::milliseconds::max()); }

std::optional<SchedulerEvent> Scheduler::poll(std::chrono::milliseconds timeout) {
  return driver_->poll(detail::after(timeout));
}

Scheduler::iterator Scheduler::begin() { return iterator(*this); }

std::string Scheduler::framework_id() const { return driver_->subscription().framework_id(); }

bool Scheduler::is_closed() const { return driver_->subscription().is_closed(); }

void Scheduler::kill(const std::string& task_id) { driver_->call(make_call("KILL", driver_->locate(task_id))); }

void Scheduler::kill(const std::string& task_id, std::chrono::nanoseconds grace_period) {
  const mesos::KillPolicy policy{.grace_period = mesos::DurationInfo{.nanoseconds = grace_period.count()}};
  driver_->call(make_call("KILL", driver_->locate(task_id).set("kill_policy", policy)));
}

void Scheduler::suppress(const std::vector<std::string>& roles) {
  driver_->call(make_call("SUPPRESS", {{"roles", detail::write(roles)}}));
}

void Scheduler::revive(const std::vector<std::string>& roles) {
  driver_->call(make_call("REVIVE", {{"roles", detail::write(roles)}}));
}

void Scheduler::reconcile(const std::vector<std::string>& task_ids) {
  auto tasks = Json::array();
  for (const auto& task_id : task_ids) tasks.push_back(driver_->locate(task_id));
  driver_->call(make_call("RECONCILE", {{"tasks", tasks}}));
}

Json Scheduler::claim(const std::map<std::string, double>& amounts, Json fields) {
  return driver_->call_for_role("CLAIM", fields.set("resources", detail::write(detail::to_scalars(amounts))))["claim"];
}

void Scheduler::release_claim(const Json& fields) { driver_->call_for_role("RELEASE_CLAIM", fields); }

void Scheduler::message(const Message& message) { driver_->call(make_call("MESSAGE", message)); }

void Scheduler::call(const mesos::Call& call) {
  auto completed = call;
  if (completed.update_framework) driver_->complete(completed.update_framework->framework_info);
  driver_->call(completed);
}

void Scheduler::teardown() { driver_->call({{"type", "TEARDOWN"}}); }

void Scheduler::close() { driver_->close(); }

}  // namespace mesoctl
