#include <atomic>

#include "fake_master.hpp"

namespace mesoctl::test {

struct ExecutorTest : testing::Test {
  Executor start(const char* recovery_timeout = "2.5mins", const char* grace_period = "0ns") const {
    setenv("MESOS_AGENT_ENDPOINT", agent.address.c_str(), 1);
    setenv("MESOS_FRAMEWORK_ID", "f", 1);
    setenv("MESOS_EXECUTOR_ID", "e", 1);
    setenv("MESOS_EXECUTOR_AUTHENTICATION_TOKEN", "secret", 1);
    setenv("MESOS_RECOVERY_TIMEOUT", recovery_timeout, 1);
    setenv("MESOS_EXECUTOR_SHUTDOWN_GRACE_PERIOD", grace_period, 1);
    return {};
  }

  ExecutorTask launch(Executor& executor, const std::string& id = "t") {
    agent.request("SUBSCRIBE");
    const auto task = json("{'task_id': {'value': '" + id + "'}, 'data': 'AAE='}");
    agent.emit(record({{"type", "LAUNCH"}, {"launch", {{"task", task}}}}));
    return receive<Launch>(executor).task;
  }

  Json status(int index) { return agent.request("UPDATE", index).body["update"]["status"]; }
  void acknowledge(int index) { agent.emit(record({{"type", "ACKNOWLEDGED"}, {"acknowledged", status(index)}})); }

  std::string failure_after(int response, const char* recovery_timeout) {
    auto executor = start(recovery_timeout, "10mins");
    launch(executor);
    agent.script("SUBSCRIBE", {reply(response)});
    agent.emit(kHangUp);
    receive<Kill>(executor).task.killed();
    return thrown_by<Error>([&] { executor.poll(0s); }).code();
  }

  FakeMaster agent;
};

TEST_F(ExecutorTest, RejectsMissingAndMalformedVariables) {
  thrown_by<InvalidError>([&] { start("15m"); });
  agent.address.clear();
  thrown_by<InvalidError>([&] { start(); });
}

TEST_F(ExecutorTest, ResubscribesWithWhatIsUnacknowledgedAfterAnUnknownOutcome) {
  auto executor = start();
  launch(executor, "done").running();
  acknowledge(0);
  const auto task = launch(executor);
  task.running();
  thrown_by<InvalidError>([&] { task.finish(std::string(std::size_t{6} << 20, 'x')); });
  thrown_by<InvalidError>([&] { task.update({.state = "TASK_STAGING"}); });
  agent.script("UPDATE", {kHangUp});
  task.finish("result");
  const auto call = agent.request("SUBSCRIBE", 1);
  EXPECT_EQ(call.header("Authorization"), "Bearer secret");
  EXPECT_EQ(call.body["subscribe"]["unacknowledged_tasks"], json("[{'task_id': {'value': 't'}, 'data': null}]"));
  EXPECT_EQ(call.body["subscribe"]["unacknowledged_updates"],
            Json::array({Json{{"status", status(1)}}, Json{{"status", status(2)}}}));
}

TEST_F(ExecutorTest, ReportsAMessageThatIsNotUtf8AndIgnoresLaterUpdates) {
  auto executor = start();
  const auto task = launch(executor);
  task.fail("gr\xf6sser");
  task.killed();
  EXPECT_EQ(status(0)["message"].string(), "gr?sser");
  EXPECT_EQ(agent.count("UPDATE"), 1);
}

TEST_F(ExecutorTest, KillsTheLiveTasksAtAShutdownAndWaitsForTheirAcknowledgements) {
  auto executor = start("1mins", "1mins");
  launch(executor, "ended").killed();
  acknowledge(0);
  const auto group = json("{'task_group': {'tasks': [{'task_id': {'value': 't'}}]}}");
  agent.emit(record(json("{'type': 'KILL', 'kill': {'task_id': {'value': 'ended'}}}")));
  agent.emit(record({{"type", "LAUNCH_GROUP"}, {"launch_group", group}}) + record({{"type", "SHUTDOWN"}}));
  const auto task = receive<Launch>(executor).task;
  EXPECT_TRUE(receive<Kill>(executor).task == task);
  EXPECT_TRUE(executor.has_ended());
  std::atomic<bool> is_acknowledged = false;
  std::thread worker([&] {
    std::this_thread::sleep_for(100ms);
    task.killed();
    agent.emit(record({{"type", "HEARTBEAT"}}));
    std::this_thread::sleep_for(100ms);
    is_acknowledged = true;
    acknowledge(1);
  });
  executor.close();
  EXPECT_TRUE(is_acknowledged);
  worker.join();
}

TEST_F(ExecutorTest, KeepsTheContentsOfSubscribed) {
  auto executor = start();
  agent.request("SUBSCRIBE");
  const auto body = json(R"({'executor_info': {'data': 'MQ=='}, 'framework_info': {}, 'agent_info': {'hostname': 'h'},
                             'container_id': {}})");
  agent.emit(record({{"type", "SUBSCRIBED"}, {"subscribed", body}}));
  launch(executor);
  EXPECT_EQ(executor.subscription().data(), "1");
  EXPECT_EQ(executor.subscription().agent_info.hostname, "h");
}

TEST_F(ExecutorTest, ThrowsItsRejectionWhenTheSubscriptionIsRead) {
  agent.script("SUBSCRIBE", {reply(401)});
  thrown_by<DeniedError>([&] { static_cast<void>(start().subscription()); });
}

TEST_F(ExecutorTest, TakesAGracePeriodFromTheKillOrTheTaskAndLimitsItAtAShutdown) {
  auto executor = start("1mins", "1ms");
  EXPECT_FALSE(launch(executor).kill_grace_period());
  const auto with_grace = [](const std::string& seconds) {
    return json("{'task_id': {'value': 't'}, 'kill_policy': {'grace_period': {'nanoseconds': " + seconds +
                "000000000}}}");
  };
  agent.emit(record({{"type", "LAUNCH"}, {"launch", {{"task", with_grace("9")}}}}));
  EXPECT_TRUE(receive<Launch>(executor).task.kill_grace_period() == 9s);
  for (const auto& kill : {with_grace("2"), json("{'task_id': {'value': 't'}}")}) {
    agent.emit(record({{"type", "KILL"}, {"kill", kill}}));
    EXPECT_TRUE(receive<Kill>(executor).task.kill_grace_period() == 2s);
  }
  agent.emit(record({{"type", "SHUTDOWN"}}));
  EXPECT_TRUE(receive<Kill>(executor).task.kill_grace_period() == 1ms);
}

TEST_F(ExecutorTest, RejectsAnUpdateOfATaskThatOutlivesIt) {
  const auto task = [&] {
    auto executor = start();
    return launch(executor);
  }();
  thrown_by<ConflictError>([&] { task.finish(); });
}

TEST_F(ExecutorTest, ThrowsAtTheRecoveryTimeout) { EXPECT_EQ(failure_after(503, "0secs"), "AGENT_UNREACHABLE"); }

TEST_F(ExecutorTest, DoesNotRetryARejection) { EXPECT_EQ(failure_after(401, "10mins"), "NOT_AUTHENTICATED"); }

}  // namespace mesoctl::test
