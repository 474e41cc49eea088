package mesoctl;

import static mesoctl.FakeServer.failureOf;
import static mesoctl.FakeServer.json;
import static mesoctl.FakeServer.runInThread;
import static mesoctl.FakeServer.start;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import java.time.Duration;
import java.util.List;
import mesoctl.generated.Mesos.FrameworkInfo;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(60)
class StoreTest {
    @AutoClose
    private final FakeServer master = new FakeServer();

    @AutoClose
    private final Client client = FakeServer.connect(master);

    private final Store store = client.store("n");

    @Test
    void readsAllPages() throws Exception {
        var entries = start(() -> store.entries(""));
        master.expect("STORE_READ").reply(200, "{'store_entries':{'entries':[{'key':'a'}],'more':true}}");
        var last = master.expect("STORE_READ").reply(200, "{'store_entries':{'entries':[{'key':'b','revision':2}]}}");
        assertEquals("a", last.at("/store_read/after"));
        assertEquals(2, entries.get().get(1).revision());
    }

    @Test
    void fencesWritesAndSchedulerCallsAndReleasesTheLease() throws Exception {
        var lease = take(60);
        var revision = start(() -> store.write(lease, new Store.Write("k", null, 3L)));
        var write = master.expect("STORE_WRITE").reply(200, "{'store_written':{'revision':8}}");
        var expected = json("{'namespace':'n','lease':'n/l/7','changes':[{'key':'k','delete':true,'if_revision':3}]}");
        assertEquals(expected, write.body().get("store_write"));
        assertEquals(8, revision.get());

        var scheduler = client.scheduler(new FrameworkInfo(), List.of(), lease);
        var stream = master.expect("SUBSCRIBE").begin(200, "Mesos-Stream-Id", "s");
        assertEquals("n/l/7", stream.header("Mesoctl-Lease"));
        stream.emit("{'type':'SUBSCRIBED','subscribed':{'framework_id':{'value':'f'}}}");
        runInThread(scheduler::revive);
        assertEquals("n/l/7", master.expect("REVIVE").reply(202, "").header("Mesoctl-Lease"));
        runInThread(lease::close);
        assertEquals("7", master.expect("LEASE_RELEASE").at("/lease_release/token"));
        assertThrows(MesoctlException.Conflict.class, () -> scheduler.poll(Duration.ZERO));
    }

    @Test
    void losesALeaseThatItCannotRenew() {
        var lease = take(2);
        master.fixed.remove("LEASE_TAKE");
        while (lease.isHeld()) Deadline.sleep(Deadline.TICK);
        var scheduler = client.scheduler(new FrameworkInfo(), List.of(), lease);
        assertThrows(MesoctlException.Conflict.class, scheduler::revive);
    }

    @Test
    void stopsWaitingForALeaseAtTheTimeout() throws Exception {
        var lease = start(() -> store.lease("l", Duration.ZERO));
        master.expect("LEASE_TAKE").reply(409, "held");
        failureOf(MesoctlException.Timeout.class, lease);
    }

    private StoreLease take(int seconds) {
        master.fixed.put("LEASE_TAKE", "{'lease':{'token':7}}");
        return store.lease("l", "me", "", Duration.ofSeconds(seconds), Duration.ofMinutes(1));
    }
}
