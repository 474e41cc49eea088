package mesoctl;

import static mesoctl.FakeServer.failureOf;
import static mesoctl.FakeServer.json;
import static mesoctl.FakeServer.start;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;

import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(60)
class LeaseTest {
    private static final String NO_LEASE = "{'lease_seconds':0}";

    private final CompletableFuture<MesoctlException> lost = new CompletableFuture<>();

    @AutoClose
    private final FakeServer server = new FakeServer();

    @AutoClose
    private final Client client = FakeServer.connect(server);

    @Test
    void outlastsOutagesAndEarlierReleasesUntilItIsLost() throws Exception {
        keep();
        server.expect("actions");
        for (int status : List.of(400, 401, 503, 200)) server.expect("actions").reply(status, "{}");
        server.expect("actions");
        assertFalse(lost.isDone());
        server.fixed.put("actions", NO_LEASE);
        assertInstanceOf(MesoctlException.Conflict.class, lost.get());
        failureOf(MesoctlException.Conflict.class, start(() -> client.keepRunAlive("r", lost::complete)));
    }

    @Test
    void reportsNoLossOnceItIsClosed() throws Exception {
        var lease = keep();
        var renewal = server.expect("actions");
        lease.close();
        renewal.reply(200, NO_LEASE);
        for (var thread : Thread.getAllStackTraces().keySet()) {
            if (thread.getName().equals("mesoctl-lease")) thread.join();
        }
        assertFalse(lost.isDone());
    }

    private Lease keep() throws Exception {
        var lease = start(() -> client.keepJobAlive("etl", lost::complete));
        var first = server.expect("actions").reply(200, "{'lease_seconds':2}");
        assertEquals(json("{'kind':'job','name':'etl','action':'renew'}"), first.body());
        return lease.get();
    }
}
