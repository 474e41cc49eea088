#include <future>

#include "fake_master.hpp"

namespace mesoctl::test {

/// The fields of an update from the master itself.
constexpr auto kReconciled = "'reason': 'REASON_RECONCILIATION'";

std::string update_record(const std::string& state, const std::string& fields = "'uuid': 'AAE='") {
  auto status = json("{'task_id': {'value': 't'}, 'agent_id': {'value': 'a'}, " + fields + "}");
  return record({{"type", "UPDATE"}, {"update", {{"status", status.set("state", state)}}}});
}

struct SchedulerTest : TwoMasters {
  Scheduler subscribe(const std::map<std::string, std::string>& tasks = {}) {
    auto scheduler = client.scheduler({.name = "test"}, tasks);
    receive<Subscribed>(scheduler);
    return scheduler;
  }

  Offer receive_offer(Scheduler& scheduler, const std::string& fields = "") {
    master.emit(record(json("{'type': 'OFFERS', 'offers': {'offers': [{'agent_id': {'value': 'a'}, 'id': {'value': '" +
                            std::to_string(++offers) + "'}" + fields + "}]}}")));
    return receive<Offer>(scheduler);
  }

  Offer offer_three_cpus(Scheduler& scheduler, const std::string& role, const std::string& fields = "") {
    const auto cpus = "{'name': 'cpus', 'type': 'SCALAR', 'scalar': {'value': 3}, 'role': '" + role + "'}";
    return receive_offer(scheduler, ", 'resources': [" + cpus + "]" + fields);
  }

  /// Returns the role of the executor's resources, or "" if the task does not fit.
  static std::string take(const Offer& offer, double cpus) {
    const auto share = offer.take({.cpus = cpus}, executor_info("e", "run", 1, 0));
    return share ? share->executor.resources.at(0).role.value() : "";
  }

  static void expect_resubscription(Scheduler& scheduler) {
    receive<Disconnected>(scheduler);
    receive<Subscribed>(scheduler);
    EXPECT_FALSE(scheduler.poll(0s));
  }

  int offers = 0;
  const Json task_reference = json("[{'task_id': {'value': 't'}, 'agent_id': {'value': 'a'}}]");
  const std::string error_record = record(json("{'type': 'ERROR', 'error': {'message': 'removed'}}"));
};

TEST_F(SchedulerTest, TakesItsDefaultsFromABoundAccount) {
  master.script("WHOAMI", {ok("{'whoami': {'roles': ['web/%', 'web'], 'run_as': ['team-a']}}")});
  subscribe();
  EXPECT_EQ(master.request("SUBSCRIBE").body["subscribe"]["framework_info"],
            json(R"({'name': 'test', 'user': 'team-a', 'roles': ['web'], 'checkpoint': true, 'failover_timeout': 3600,
                'capabilities': [{'type': 'MULTI_ROLE'}]})"));
}

TEST_F(SchedulerTest, ReadsSplitRecordsAndAcknowledgesAtTheNextRequest) {
  auto scheduler = subscribe();
  for (const char byte : record({{"type", "LATER"}}) + update_record("TASK_RUNNING")) {
    master.emit({byte});
    std::this_thread::sleep_for(1ms);
  }
  EXPECT_FALSE(receive<Update>(scheduler).is_terminal());
  EXPECT_EQ(master.count("ACKNOWLEDGE"), 0);
  scheduler.poll(0s);
  EXPECT_EQ(master.request("ACKNOWLEDGE").body["acknowledge"]["uuid"].string(), "AAE=");
  EXPECT_EQ(master.request("ACKNOWLEDGE").header("Mesos-Stream-Id"), master.address + "/1");
}

TEST_F(SchedulerTest, AcknowledgesAnOperationWhenItIsDestroyed) {
  {
    auto scheduler = subscribe();
    master.emit(record(json(R"({'type': 'UPDATE_OPERATION_STATUS',
        'update_operation_status': {'status': {'operation_id': {'value': 'o'}, 'uuid': {'value': 'AAE='}}}})")));
    receive<OperationUpdate>(scheduler);
  }
  EXPECT_EQ(master.request("ACKNOWLEDGE_OPERATION_STATUS").body["acknowledge_operation_status"]["uuid"].string(),
            "AAE=");
}

TEST_F(SchedulerTest, AcknowledgesNothingIfAnExceptionDestroysIt) {
  thrown_by<std::range_error>([&] {
    auto scheduler = subscribe();
    master.emit(update_record("TASK_FINISHED"));
    throw std::range_error(receive<Update>(scheduler).state);
  });
  EXPECT_EQ(master.count("ACKNOWLEDGE"), 0);
}

TEST_F(SchedulerTest, AcknowledgesNothingIfAnExceptionLeavesTheLoop) {
  auto scheduler = subscribe();
  master.emit(update_record("TASK_FINISHED"));
  thrown_by<std::range_error>([&] {
    for (const auto& event : scheduler) throw std::range_error(std::get<Update>(event).state);
  });
  scheduler.close();
  EXPECT_EQ(master.count("ACKNOWLEDGE"), 0);
}

TEST_F(SchedulerTest, EndsWithoutAcknowledgingIfAnotherThreadClosesIt) {
  auto scheduler = subscribe();
  master.emit(update_record("TASK_FINISHED"));
  receive<Update>(scheduler);
  std::thread([&] { scheduler.close(); }).join();
  EXPECT_FALSE(scheduler.next());
  EXPECT_EQ(master.count("ACKNOWLEDGE"), 0);
}

TEST_F(SchedulerTest, CombinesLaunchesAndDeclinesOffersThatAreNotHeld) {
  auto scheduler = subscribe();
  const auto held = receive_offer(scheduler);
  held.hold();
  const auto unused = receive_offer(scheduler);
  receive_offer(scheduler).hold();  // Its last copy is destroyed.
  for (const auto* id : {"t", "u"}) held.launch(command_task(id, "true", {}));
  scheduler.poll(0s);
  EXPECT_EQ(master.count("DECLINE"), 2);
  const auto operation = master.request("ACCEPT").body["accept"]["operations"].items().at(0);
  EXPECT_EQ(operation["launch"]["task_infos"].items().at(1)["agent_id"], json("{'value': 'a'}"));
  thrown_by<ConflictError>([&] { unused.accept(); });
}

TEST_F(SchedulerTest, SendsAPendingLaunchBeforeItsKill) {
  auto scheduler = subscribe();
  receive_offer(scheduler).launch(command_task("t", "true", {}));
  scheduler.kill("t");
  EXPECT_EQ(master.count("ACCEPT"), 1);
}

TEST_F(SchedulerTest, RepeatsAKillOnceTheNewLeaderKnowsTheTask) {
  auto scheduler = subscribe();
  scheduler.kill("t");
  master.emit(kHangUp);
  expect_resubscription(scheduler);
  for (const auto* state : {"TASK_RUNNING", "TASK_KILLING"}) {
    other.emit(update_record(state));
    receive<Update>(scheduler);
    EXPECT_EQ(other.count("KILL"), 1);
  }
}

TEST_F(SchedulerTest, RepeatsAKillWithItsGracePeriodWhenTheMasterFindsTheTaskAgain) {
  auto scheduler = subscribe();
  scheduler.kill("t", 2s);
  for (const auto* away : {"TASK_UNREACHABLE", "TASK_LOST", "TASK_UNKNOWN"}) {
    master.emit(update_record(away, kReconciled) + update_record("TASK_RUNNING", kReconciled));
    master.emit(update_record("TASK_RUNNING"));
    for (int i = 0; i < 3; ++i) receive<Update>(scheduler);
  }
  EXPECT_EQ(master.count("KILL"), 4);
  EXPECT_EQ(master.request("KILL", 3).body["kill"]["kill_policy"]["grace_period"]["nanoseconds"].integer(), 2e9);
}

TEST_F(SchedulerTest, ReconcilesAnUnknownOrLostTaskForItsKillWithoutReportingTheLossAgain) {
  auto scheduler = subscribe();
  scheduler.kill("t");
  auto loss = std::async(std::launch::async, [&] { receive<Update>(scheduler); });
  master.request("RECONCILE");
  master.emit(update_record("TASK_LOST", kReconciled));
  loss.get();
  master.emit(kHangUp);
  expect_resubscription(scheduler);
  EXPECT_EQ(other.request("RECONCILE").body["reconcile"]["tasks"], json("[{'task_id': {'value': 't'}}]"));
  other.emit(update_record("TASK_LOST", kReconciled) + update_record("TASK_RUNNING", kReconciled));
  EXPECT_EQ(receive<Update>(scheduler).state, "TASK_RUNNING");
  EXPECT_EQ(other.count("KILL"), 1);
}

TEST_F(SchedulerTest, DoesNotKillANewTaskWithTheIdOfALostOne) {
  auto scheduler = subscribe();
  scheduler.kill("t");
  master.emit(update_record("TASK_LOST", kReconciled));
  receive<Update>(scheduler);
  receive_offer(scheduler).launch(command_task("t", "true", {}));
  master.emit(update_record("TASK_RUNNING", kReconciled));
  receive<Update>(scheduler);
  EXPECT_EQ(master.count("KILL"), 1);
}

TEST_F(SchedulerTest, FiltersWhatALaunchLeavesOnlyAfterADecline) {
  auto scheduler = subscribe();
  receive_offer(scheduler).launch(command_task("t", "true", {}));
  const auto offer = receive_offer(scheduler);
  offer.launch(command_task("u", "true", {}));
  offer.decline(9s);
  EXPECT_EQ(master.request("ACCEPT", 0).body["accept"]["filters"], json("{'refuse_seconds': 0}"));
  EXPECT_EQ(master.request("ACCEPT", 1).body["accept"]["filters"]["refuse_seconds"].number(), 9);
}

TEST_F(SchedulerTest, ReconcilesALostLaunchInsteadOfRepeatingIt) {
  auto scheduler = subscribe();
  scheduler.suppress();
  master.script("ACCEPT", {kHangUp});
  receive_offer(scheduler).launch(command_task("t", "true", {}));
  expect_resubscription(scheduler);
  EXPECT_EQ(other.request("SUBSCRIBE").body["subscribe"]["framework_info"]["id"], json("{'value': 'f'}"));
  EXPECT_EQ(other.request("SUBSCRIBE").body["subscribe"]["suppressed_roles"], json("['*']"));
  EXPECT_EQ(other.request("RECONCILE").body["reconcile"]["tasks"], task_reference);
  EXPECT_EQ(master.count("ACCEPT") + other.count("ACCEPT"), 1);
}

TEST_F(SchedulerTest, ReconcilesALaunchOnAnOfferOfAnEarlierLeader) {
  auto scheduler = subscribe();
  const auto offer = receive_offer(scheduler);
  offer.hold();
  master.emit(kHangUp);
  expect_resubscription(scheduler);
  offer.launch(command_task("t", "true", {}));
  scheduler.poll(0s);
  EXPECT_EQ(other.request("RECONCILE").body["reconcile"]["tasks"], task_reference);
  EXPECT_EQ(other.count("ACCEPT"), 0);
}

TEST_F(SchedulerTest, ReconcilesRestoredTasksUntilEachIsReported) {
  auto scheduler = subscribe({{"t", "a"}, {"u", ""}});
  master.emit(update_record("TASK_RUNNING"));
  receive<Update>(scheduler);
  const int count = master.count("RECONCILE");
  for (int i = 0; i < 600 && master.count("RECONCILE") == count; ++i) scheduler.poll(100ms);
  EXPECT_EQ(master.request("RECONCILE", count).body["reconcile"]["tasks"], json("[{'task_id': {'value': 'u'}}]"));
}

TEST_F(SchedulerTest, LeavesAFrozenLeaderOnceItHasASuccessorAndRepeatsAKill) {
  auto scheduler = subscribe();
  master.script("KILL", {kSilence});
  other.script("/leader", {ok("{'leader': {'id': '" + master.address + "'}}"), ok("{'self': true}")});
  scheduler.kill("t");
  EXPECT_EQ(receive<Disconnected>(scheduler).reason, master.address + " is no longer the leader");
  EXPECT_GE(other.count("/leader"), 2);
  EXPECT_EQ(other.count("KILL"), 1);
}

TEST_F(SchedulerTest, ResubscribesAfterMissedHeartbeatsWhileTheHandlerIsBusy) {
  master.heartbeat_seconds = 0.1;
  auto scheduler = subscribe();
  other.request("SUBSCRIBE");
  EXPECT_EQ(receive<Disconnected>(scheduler).reason, master.address + " has stopped sending heartbeats");
}

TEST_F(SchedulerTest, ThrowsRejectionsAndErrorEvents) {
  auto scheduler = subscribe();
  master.script("REVIVE", {reply(400)});
  thrown_by<InvalidError>([&] { scheduler.revive(); });
  master.emit(error_record);
  thrown_by<ConflictError>([&] { scheduler.poll(kDeadline); });
}

TEST_F(SchedulerTest, CompletesATeardownWhoseResponseIsLost) {
  auto scheduler = subscribe();
  master.script("TEARDOWN", {kHangUp});
  other.script("SUBSCRIBE", {reply(200, error_record)});
  scheduler.teardown();
  EXPECT_TRUE(scheduler.is_closed());
}

TEST_F(SchedulerTest, WithholdsAReconciledEndUntilTheRealUpdateOrTheLossArrives) {
  const auto* reason = "'reason': 'REASON_RECONCILIATION'";
  auto scheduler = subscribe();
  scheduler.reconcile({"t"});
  master.emit(update_record("TASK_FINISHED", reason) + update_record("TASK_FINISHED"));
  EXPECT_TRUE(receive<Update>(scheduler).uuid);
  EXPECT_GE(master.count("RECONCILE"), 2);
  master.emit(update_record("TASK_FAILED", reason) + update_record("TASK_LOST", reason));
  EXPECT_EQ(receive<Update>(scheduler).state, "TASK_LOST");
}

TEST_F(SchedulerTest, ChargesAnExecutorOnceAndRepeatsItsResourcesUntilItExits) {
  auto scheduler = subscribe();
  const auto first = offer_three_cpus(scheduler, "web");
  EXPECT_EQ(take(first, 3), "");
  for (const auto* role : {"web", "web", ""}) EXPECT_EQ(take(first, 1), role);
  EXPECT_EQ(take(offer_three_cpus(scheduler, "*", ", 'executor_ids': [{'value': 'e'}]"), 3), "web");
  const auto failure = json("{'agent_id': {'value': 'a'}, 'executor_id': {'value': 'e'}}");
  master.emit(record({{"type", "FAILURE"}, {"failure", failure}}));
  receive<Failure>(scheduler);
  EXPECT_EQ(take(offer_three_cpus(scheduler, "*"), 2), "*");
}

TEST_F(SchedulerTest, SkipsOneOfferWhileAnExecutorWithOtherResourcesMayBeStarting) {
  auto scheduler = subscribe();
  take(offer_three_cpus(scheduler, "web"), 1);
  const auto second = offer_three_cpus(scheduler, "*");
  for (const double cpus : {1, 2}) EXPECT_EQ(take(second, cpus), "");
  EXPECT_TRUE(second.take({.cpus = 3}));
  EXPECT_EQ(take(offer_three_cpus(scheduler, "*"), 1), "*");
}

TEST_F(SchedulerTest, SendsTheReservationOfAHeldOfferAndRequiresLabels) {
  auto scheduler = subscribe();
  const auto offer = offer_three_cpus(scheduler, "*", ", 'allocation_info': {'role': 'web'}");
  offer.hold();
  thrown_by<InvalidError>([&] { offer.reserve({}, {.cpus = 1}); });
  thrown_by<InvalidError>([&] { offer.unreserve({}); });
  EXPECT_TRUE(offer.reserve({{"k", "v"}}, {.cpus = 1}));
  scheduler.poll(0s);
  EXPECT_EQ(master.request("ACCEPT").body["accept"]["operations"].items().at(0)["type"].string(), "RESERVE");
}

}  // namespace mesoctl::test
