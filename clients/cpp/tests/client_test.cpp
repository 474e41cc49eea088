#include <sys/stat.h>

#include <fstream>

#include "fake_master.hpp"

namespace mesoctl::test {

using ClientTest = TwoMasters;

std::string log_part(const std::string& data, int offset, const std::string& end) {
  return reply(200, data, "Mesoctl-Offset: " + std::to_string(offset) + "\r\nMesoctl-End: " + end + "\r\n");
}

TEST_F(ClientTest, RepeatsAChangeWithItsIdempotencyKey) {
  master.script("runs", {reply(503), kHangUp, reply(504), ok("{'name': 'r'}")});
  EXPECT_EQ(client.run("report").id(), "r");
  client.run("report");
  const auto key = [&](int index) { return master.request("runs", index).header("Idempotency-Key"); };
  EXPECT_EQ(key(3), key(0));
  EXPECT_NE(key(4), key(0));
}

TEST_F(ClientTest, ReportsAnUnknownOutcomeUnlessTheKeyWasLookedUp) {
  master.script("runs", {reply(504), reply(401), reply(504), reply(409, "", "Mesoctl-Idempotency: supported\r\n")});
  thrown_by<OutcomeUnknownError>([&] { client.run("report"); });
  thrown_by<ConflictError>([&] { client.run("report"); });
}

TEST_F(ClientTest, StopsRetryingAtItsTimeout) {
  master.script("info", {reply(503)});
  thrown_by<UnavailableError>([&] { connect({.masters = {master.address}, .timeout = 1s}).api().get_info(); });
}

TEST_F(ClientTest, LeavesAFrozenSchedulerAfterATakeover) {
  master.script("LEASE_GET", {master.lease(), other.lease()});
  master.script("info", {kSilence});
  other.script("info", {ok("{'release': '9'}")});
  // This timeout expires before that of the first attempt.
  EXPECT_EQ(connect({.masters = {master.address}, .timeout = 29s}).api().get_info().release, "9");
}

TEST_F(ClientTest, FollowsARedirectAndRemembersTheLeader) {
  master.script("GET_AGENTS", {reply(307, "", "Location: //" + other.address + "/api/v1\r\n")});
  client = connect({.masters = {master.address}});
  client.call({{"type", "GET_AGENTS"}});
  client.call({{"type", "GET_INFO"}});
  EXPECT_EQ(other.request("GET_AGENTS").target, "/api/v1");
  EXPECT_EQ(other.request("GET_INFO").target, "/api/mesoctl/v1");
}

TEST_F(ClientTest, NeverRepeatsAnOperatorChangeEvenOnAReusedConnection) {
  master.script("CREATE_TOKEN", {kHangUp, reply(202)});
  client.call({{"type", "WHOAMI"}});
  thrown_by<OutcomeUnknownError>([&] { client.call({{"type", "CREATE_TOKEN"}}); });
  EXPECT_EQ(master.count("CREATE_TOKEN") + other.count("CREATE_TOKEN"), 1);
}

TEST_F(ClientTest, DistinguishesAMissingRouteFromAMissingObject) {
  master.script("info", {ok("{'release': '0.2.9', 'features': ['apps']}")});
  master.script("openapi.json", {ok("{'paths': {'/mesoctl/v2/apps/{name}': {'get': {}}}}")});
  master.script("apps/a", {reply(404)});
  master.script("jobs/a", {reply(404)});
  thrown_by<NotFoundError>([&] { client.api().get_app("a"); });
  EXPECT_STREQ(thrown_by<ConflictError>([&] { client.api().get_job("a"); }).what(),
               "the cluster's release (0.2.9) does not support get_job. Upgrade the masters");
  client.require("apps");
  thrown_by<ConflictError>([&] { client.require("jobs"); });
}

TEST_F(ClientTest, WaitsForTheVerdictOfItsOwnVersion) {
  const auto pending = ok("{'verdict': {'state': 'pending'}}");
  master.script("apply", {ok("{'changes': [{'kind': 'job'}, {'kind': 'app', 'name': 'a/b', 'version': '1:2'}]}")});
  master.script("apps/a%2Fb", {pending, pending, ok("{'verdict': {'state': 'failed', 'code': 'new', 'try': ['x']}}")});
  const auto change = client.apply(Job{.name = "j"}, App{.name = "a/b"});
  thrown_by<TimeoutError>([&] { change.wait(0s); });
  const auto error = thrown_by<VerdictError>([&] { change.wait(std::chrono::milliseconds::max()); });
  EXPECT_EQ(error.verdict().code, "new");
  EXPECT_EQ(error.suggestions().at(0), "x");
  EXPECT_EQ(master.request("apps/a%2Fb", 2).target, "/mesoctl/v2/apps/a%2Fb?version=1%3A2&wait=60000ms");
}

TEST_F(ClientTest, WaitsForTheReleaseOfAProject) {
  master.script("apply", {ok("{'project': {'name': 'p', 'release': 3}}")});
  master.script("releases/p/3", {ok("{'verdict': {'state': 'paused'}}")});
  EXPECT_EQ(client.apply(Project{.name = "p", .services = {{"web", {.cmd = "true"}}}}).wait(kDeadline).at(0).state,
            "paused");
}

TEST_F(ClientTest, ReadsAllPages) {
  master.script("apps", {ok("{'items': [{'name': 'a'}], 'next': 'a'}"), ok("{'items': [{'name': 'b'}]}")});
  EXPECT_EQ(client.apps().at(1).name, "b");
  EXPECT_EQ(master.request("apps", 1).target, "/mesoctl/v2/apps?after=a&limit=500");
}

TEST_F(ClientTest, FollowsTheLinesOfEveryAttempt) {
  master.script("runs/r", {ok("{'tasks': [{'id': '1'}]}"),
                           ok("{'ended_at': 'now', 'tasks': [{'id': '1'}, {'id': '2'}, {'id': '3'}]}")});
  master.script("logs/1", {log_part("a\n\nb", 0, "false"), reply(503), log_part("c\nd", 4, "true")});
  master.script("logs/2", {reply(404)});
  master.script("logs/3", {log_part("e\n", 0, "true")});
  std::string lines;
  for (const auto& line : client.get_run("r").logs()) lines += line + "|";
  EXPECT_EQ(lines, "a||bc|d|e|");
  EXPECT_EQ(master.request("logs/1", 2).target, "/mesoctl/v2/logs/1?offset=4&stream=stdout&wait=60000ms");
}

TEST_F(ClientTest, ReportsAGapInTheLinesOfARun) {
  master.script("runs/r", {ok("{'ended_at': 'now', 'tasks': [{'id': 't'}]}")});
  master.script("logs/t", {log_part("x\n", 9, "true")});
  std::string seen;
  const auto on_gap = [&](const std::string& task, std::int64_t bytes) { seen += task + std::to_string(bytes); };
  for (const auto& line : client.get_run("r").logs("stdout", on_gap)) seen += line;
  EXPECT_EQ(seen, "t9x");
}

TEST_F(ClientTest, ReportsOutputThatRotationHasDeleted) {
  master.script("logs/t", {log_part("x", 9, "false"), log_part("", 10, "false")});
  auto log = client.log("t");
  EXPECT_TRUE(log.next().value().reset);
  EXPECT_FALSE(log.next());
}

TEST_F(ClientTest, AdvancesTheCursorOnlyPastDeliveredEvents) {
  master.script("events", {ok("{'events': [{'name': 'a'}, {'name': 'b'}], 'cursor': '2'}"),
                           ok("{'cursor': '9', 'reset': true}"), ok("{'cursor': '9'}")});
  auto events = client.events({.after = "0"});
  for (const std::string expected : {"a0", "b2"}) {
    const auto name = events.next().value().name;
    EXPECT_EQ(name + events.cursor().value(), expected);
  }
  EXPECT_TRUE(events.next().value().reset);
  EXPECT_FALSE(events.poll(0s));
  EXPECT_EQ(master.request("events", 2).target, "/mesoctl/v2/events?after=9&wait=0ms");
}

TEST_F(ClientTest, RejectsInvalidOptions) {
  thrown_by<InvalidError>([&] { return connect({.masters = {master.address}, .token = "needs TLS"}); });
  thrown_by<InvalidError>([] { return connect({.masters = {"::1:5050"}}); });
  EXPECT_NO_THROW(Client({.masters = {"[::1]:5050"}}));
}

TEST_F(ClientTest, NeedsTheCommandForAContextAndAsksItForTheLoginOfGivenMasters) {
  auto directory = testing::TempDir() + "mesoctl-XXXXXX";
  const auto command = std::string(mkdtemp(directory.data())) + "/mesoctl";
  setenv("PATH", directory.c_str(), 1);
  setenv("MESOCTL_CONTEXT", "prod", 1);
  EXPECT_THROW(client = connect(), InvalidError);
  std::ofstream(command) << "#!/bin/sh\n[ $MESOCTL_CONTEXT$MESOCTL_MASTER = " << master.address << " ] && echo '"
                         << json("{'connection': {'readonly': true}}") << "'";
  chmod(command.c_str(), S_IRWXU);
  client = connect({.masters = {master.address}});
  // The command, which fails for other masters, is asked for the token even if the CA is given.
  EXPECT_THROW(client = connect({.masters = {other.address}, .ca_file = command}), InvalidError);
  unsetenv("MESOCTL_CONTEXT");
  unlink(command.c_str());
  rmdir(directory.c_str());
  thrown_by<DeniedError>([&] { client.call({{"type", "TEARDOWN"}}); });
}

TEST_F(ClientTest, UsesAReadOnlyContextOnlyForReads) {
  auto directory = testing::TempDir() + "mesoctl-XXXXXX";
  const auto command = std::string(mkdtemp(directory.data())) + "/mesoctl";
  std::ofstream(command) << "#!/bin/sh\n[ \"$*\" = 'context show prod --json' ] && echo '"
                         << json("{'connection': {'masters': ['" + other.address + "'], 'readonly': true}}") << "'";
  chmod(command.c_str(), S_IRWXU);
  setenv("PATH", directory.c_str(), 1);
  client = connect({.context = "prod"});
  thrown_by<InvalidError>([] { return connect({.context = "missing"}); });
  unlink(command.c_str());
  rmdir(directory.c_str());
  client.call({{"type", "GET_AGENTS"}});
  EXPECT_EQ(other.count("GET_AGENTS"), 1);
  thrown_by<DeniedError>([&] { client.call({{"type", "TEARDOWN"}}); });
  thrown_by<DeniedError>([&] { client.scale("web", 0); });
  thrown_by<DeniedError>([&] { return client.scheduler({.name = "test"}); });
}

}  // namespace mesoctl::test
