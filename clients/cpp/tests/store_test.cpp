#include "fake_master.hpp"

namespace mesoctl::test {

struct StoreTest : testing::Test {
  FakeMaster master;
  Client client = connect({.masters = {master.address}});
  Store store = client.store("n");
  const std::string granted = ok("{'lease': {'token': 7}}");
};

TEST_F(StoreTest, ReadsAllPages) {
  master.script("STORE_READ", {ok("{'store_entries': {'entries': [{'key': 'a'}], 'more': true}}"),
                               ok("{'store_entries': {'entries': [{'key': 'b', 'revision': 2}]}}")});
  EXPECT_EQ(store.entries().at(1).revision, 2);
  EXPECT_EQ(master.request("STORE_READ", 1).body["store_read"]["after"].string(), "a");
}

TEST_F(StoreTest, FencesWritesAndSchedulerCallsAndReleasesTheLeaseWithItsLastCopy) {
  master.script("LEASE_TAKE", {reply(409), granted});
  master.script("STORE_WRITE", {ok("{'store_written': {'revision': 8}}")});
  {
    const auto lease = store.lease("l", kDeadline, {.ttl = 60s});
    EXPECT_EQ(store.write({{.key = "k", .if_revision = 3}}, lease), 8);
    client.scheduler({}, {}, lease).revive();
    EXPECT_TRUE(lease.is_held());
  }
  EXPECT_EQ(master.request("STORE_WRITE").body["store_write"],
            json("{'namespace': 'n', 'lease': 'n/l/7', 'changes': [{'key': 'k', 'delete': true, 'if_revision': 3}]}"));
  for (const auto* type : {"SUBSCRIBE", "REVIVE"}) EXPECT_EQ(master.request(type).header("Mesoctl-Lease"), "n/l/7");
  EXPECT_EQ(master.count("LEASE_RELEASE"), 1);
}

TEST_F(StoreTest, StopsTheSchedulerOfALeaseThatItCannotRenew) {
  master.script("LEASE_TAKE", {granted});
  const auto lease = store.lease("l", kDeadline, {.ttl = 2s});
  master.script("LEASE_TAKE", {kSilence});
  thrown_by<ConflictError>([&] {
    auto scheduler = client.scheduler({}, {}, lease);
    receive<Subscribed>(scheduler);
    scheduler.poll(kDeadline);
  });
}

TEST_F(StoreTest, StopsWaitingForALeaseAtTheTimeout) {
  master.script("LEASE_TAKE", {reply(409)});
  thrown_by<TimeoutError>([&] { store.lease("l", 0s).release(); });
}

}  // namespace mesoctl::test
