package mesoctl;

import static mesoctl.FakeServer.failureOf;
import static mesoctl.FakeServer.json;
import static mesoctl.FakeServer.start;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ForkJoinPool;
import java.util.concurrent.Semaphore;
import java.util.logging.Logger;
import mesoctl.generated.Mesos.FrameworkInfo;
import mesoctl.generated.Types.AppDocument;
import mesoctl.generated.Types.AppSummary;
import mesoctl.generated.Types.PlanRequest;
import mesoctl.generated.Types.VerdictCode;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(60)
class ClientTest {
    private static final String KEY = "Idempotency-Key";
    private static final String NOT_FOUND = "{'error':{'code':'NOT_FOUND','message':'no','try':['mesoctl app list']}}";

    @AutoClose
    private final FakeServer server = new FakeServer();

    @AutoClose
    private final FakeServer other = new FakeServer();

    @AutoClose
    private final Client client = FakeServer.connect(server);

    @Test
    void repeatsAChangeWithOneKeyAcrossATakeover() throws Exception {
        var run = start(() -> client.run("report"));
        var key = server.expect("runs").drop().header(KEY);
        for (int status : List.of(429, 503, 504)) {
            assertEquals(key, server.expect("runs").reply(status, "").header(KEY));
        }
        server.expect("runs");
        server.giveLeaseTo(other);
        assertEquals(key, other.expect("runs").reply(200, "{'name':'r'}").header(KEY));
        assertEquals("r", run.get().id());
        start(() -> client.run("report"));
        assertNotEquals(key, other.expect("runs").header(KEY));
    }

    @Test
    void onlyALookupOfTheKeyResolvesAnUnknownOutcome() throws Exception {
        var first = start(() -> client.run("report"));
        server.expect("runs").reply(504, "");
        server.expect("runs").reply(401, "");
        failureOf(MesoctlException.OutcomeUnknown.class, first);
        var second = start(() -> client.run("report"));
        server.expect("runs").reply(504, "");
        server.expect("runs").reply(409, "", "Mesoctl-Idempotency", "supported");
        failureOf(MesoctlException.Conflict.class, second);
    }

    @Test
    void followsARedirectButNeverResendsAnOperatorChange() throws Exception {
        var result = start(() -> client.call(json("{'type':'DRAIN_AGENT'}")));
        server.expect("DRAIN_AGENT").reply(307, "", "Location", "//" + other.address() + "/api/v1");
        assertEquals(
                "/api/v1",
                other.expect("DRAIN_AGENT").drop().http().getRequestURI().getPath());
        failureOf(MesoctlException.OutcomeUnknown.class, result);
    }

    @Test
    void distinguishesAMissingRouteFromAMissingObject() throws Exception {
        server.fixed.put("openapi.json", "{'paths':{'apps':{'get':{'operationId':'getApp'}}}}");
        server.fixed.put("GET_INFO", "{'info':{'version':'0.2.9'}}");
        var app = start(() -> client.api().getApp("a b/c"));
        server.expect("apps/a%20b%2Fc").reply(404, NOT_FOUND);
        assertEquals(
                List.of("mesoctl app list"),
                failureOf(MesoctlException.NotFound.class, app).suggestions());
        var jobs = start(client::jobs);
        server.expect("jobs").reply(404, NOT_FOUND);
        assertTrue(failureOf(MesoctlException.Conflict.class, jobs).getMessage().contains("0.2.9 lacks listJobs"));
    }

    @Test
    void awaitsTheVerdictsOfTheAppliedVersionAndRelease() throws Exception {
        server.fixed.put(
                "apply", "{'changes':[{'kind':'app','name':'a','version':'v'}],'project':{'name':'p','release':2}}");
        var change = client.apply(new AppDocument());
        var expired = start(() -> change.await(Duration.ZERO));
        server.expect("apps/a?version=v&wait").reply(200, "{'verdict':{'state':'pending'}}");
        failureOf(MesoctlException.Timeout.class, expired);
        var result = start(() -> change.await(Duration.ofSeconds(Long.MAX_VALUE)));
        server.expect("apps/a?version=v&wait").reply(200, "{'verdict':{'state':'pending'}}");
        server.expect("apps/a?version=v&wait").reply(200, "{'verdict':{'state':'paused'}}");
        server.expect("releases/p/2?wait").reply(200, "{'verdict':{'state':'failed','code':'crash-loop'}}");
        assertEquals(
                VerdictCode.CRASH_LOOP,
                failureOf(MesoctlException.Failed.class, result).verdict().code());
    }

    @Test
    void readsAllPages() {
        server.fixed.put("apps", "{'items':[{'name':'a'}],'next':'a'}");
        server.fixed.put("apps?after=a", "{'items':[{'name':'b'}]}");
        assertEquals(
                List.of("a", "b"), client.apps().stream().map(AppSummary::name).toList());
    }

    @Test
    void theEventCursorNeverPassesAnUnreadEvent() {
        server.fixed.put("events?wait=30000ms&after=1", "{'events':[{},{}],'cursor':'3','reset':false}");
        server.fixed.put("events?wait=30000ms&after=3", "{'events':[],'cursor':'9','reset':true}");
        var feed = client.events("1", null);
        var seen = feed.stream().map(item -> item.getClass().getSimpleName() + feed.cursor());
        assertEquals(List.of("Changed1", "Changed3", "Reset9"), seen.limit(3).toList());
    }

    @Test
    void followsTheLinesOfEveryTaskOfARun() throws Exception {
        server.fixed.put("runs/r", "{'verdict':{'state':'ok'},'tasks':[{'id':'a'}],'next':'a'}");
        server.fixed.put("runs/r?after=a", "{'tasks':[{'id':'b'}]}");
        var lines = start(() -> client.getRun("r").logs().toList());
        replyWithLog("a", 0, "one\ntw", false);
        server.expect("logs/a?stream=stdout&wait&offset=6").reply(503, "");
        replyWithLog("a", 6, "o", true);
        replyWithLog("b", 0, "1%\r2%\r\n\n", true);
        assertEquals(List.of("one", "two", "1%\r2%", ""), lines.get());
    }

    @Test
    void warnsOfOutputThatRotationHasDeleted() throws Exception {
        var warnings = new ArrayList<String>();
        var logger = Logger.getLogger("mesoctl");
        logger.setFilter(entry -> warnings.add(entry.getMessage()));
        var first = start(() -> client.log("t").read());
        server.expect("logs/t?stream=stdout&wait&offset=0")
                .reply(200, "x", "Mesoctl-Offset", "9", "Mesoctl-Next-Offset", "10", "Mesoctl-End", "true");
        assertEquals('x', (int) first.get());
        logger.setFilter(null);
        assertEquals(List.of("log rotation has deleted 9 bytes of task t"), warnings);
    }

    @Test
    void rejectsEmptyNamesAndSettings() {
        assertThrows(MesoctlException.Invalid.class, () -> client.api().getApp(""));
        assertThrows(MesoctlException.Invalid.class, Client.builder().masters()::connect);
        assertThrows(MesoctlException.Invalid.class, Client.builder().context("")::connect);
    }

    @Test
    void interruptionEndsARequestAndKeepsTheStatus() throws Exception {
        var thread = new CompletableFuture<Thread>();
        var status = start(() -> {
            thread.complete(Thread.currentThread());
            assertThrows(MesoctlException.Interrupted.class, client::apps);
            return Thread.interrupted();
        });
        server.expect("apps");
        thread.get().interrupt();
        assertTrue(status.get());
    }

    @Test
    void worksWhileTheCommonPoolIsOccupied() {
        server.fixed.put("apps", "{'items':[]}");
        var gate = new Semaphore(0);
        int threads = ForkJoinPool.getCommonPoolParallelism();
        for (int i = 0; i < threads; i++) {
            ForkJoinPool.commonPool().execute(gate::acquireUninterruptibly);
        }
        try {
            assertEquals(List.of(), client.apps());
        } finally {
            gate.release(threads);
        }
    }

    @Test
    void closingEndsARequest() throws Exception {
        var apps = start(client::apps);
        server.expect("apps");
        client.close();
        failureOf(IllegalStateException.class, apps);
    }

    @Test
    void aReadOnlyContextRefusesChanges() {
        server.fixed.put("plan", "{}");
        try (var reader = new Client(new Settings(server.address(), null, null, true), Duration.ofSeconds(30))) {
            reader.api().plan(new PlanRequest());
            assertThrows(MesoctlException.Denied.class, () -> reader.scale("web", 1));
            assertThrows(MesoctlException.Denied.class, () -> reader.call(json("{'type':'KILL_TASK'}")));
            assertThrows(MesoctlException.Denied.class, () -> reader.scheduler(new FrameworkInfo()));
        }
    }

    @Test
    void refusesATokenWithoutTls() {
        var settings = new Settings(server.address(), null, () -> "secret", false);
        assertEquals(
                "TLS_REQUIRED",
                assertThrows(MesoctlException.class, () -> new Transport(settings))
                        .code());
    }

    private void replyWithLog(String task, int offset, String text, boolean isEnd) throws Exception {
        var exchange = server.expect("logs/" + task + "?stream=stdout&wait&offset=" + offset);
        var next = "" + (offset + text.length());
        exchange.reply(
                200, text, "Mesoctl-Offset", "" + offset, "Mesoctl-Next-Offset", next, "Mesoctl-End", "" + isEnd);
    }
}
