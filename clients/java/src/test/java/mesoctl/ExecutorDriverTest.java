package mesoctl;

import static mesoctl.FakeServer.json;
import static mesoctl.FakeServer.runInThread;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.fasterxml.jackson.databind.JsonNode;
import java.io.IOException;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import mesoctl.ExecutorEvent.Kill;
import mesoctl.ExecutorEvent.Launch;
import mesoctl.generated.Mesos.TaskState;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(60)
class ExecutorDriverTest {
    @AutoClose
    private final FakeServer agent = new FakeServer();

    private ExecutorDriver executor;
    private FakeServer.Exchange stream;

    @AfterEach
    void close() {
        if (executor != null) executor.close();
    }

    @Test
    void rejectsMissingAndMalformedVariables() {
        assertThrows(MesoctlException.Invalid.class, () -> new ExecutorDriver(Map.of()));
        assertThrows(MesoctlException.Invalid.class, () -> connect("15m", "0secs"));
    }

    @Test
    void resubscribesWithWhatIsUnacknowledgedAfterAnUnknownOutcome() throws Exception {
        connect("2.5mins", "0ns");
        acknowledge(sends(launch("done")::running));
        var task = launch("t");
        var sent = runInThread(task::running);
        var lost = agent.expect("UPDATE").drop();
        sent.get();
        var attempt = agent.expect("SUBSCRIBE");
        task.finish(new byte[] {1, 2});
        task.killed();
        attempt.reply(503, "");

        var call = agent.expect("SUBSCRIBE");
        assertEquals("Bearer secret", call.header("Authorization"));
        assertEquals(
                "[" + json("{'task_id':{'value':'t'}}") + "]",
                call.body().at("/subscribe/unacknowledged_tasks").toString());
        var updates = call.body().at("/subscribe/unacknowledged_updates");
        assertEquals(List.of("TASK_RUNNING", "TASK_FINISHED"), updates.findValuesAsText("state"));
        assertEquals(lost.body().get("update"), updates.get(0));
    }

    @Test
    void keepsTheContentsOfSubscribed() throws Exception {
        connect("1mins", "0secs");
        var subscription = FakeServer.start(executor::subscription);
        stream.emit(
                "{'type':'SUBSCRIBED','subscribed':{'executor_info':{'data':'MQ=='},'agent_info':{'hostname':'h'}}}");
        assertEquals('1', subscription.get().data()[0]);
        assertEquals("h", subscription.get().agentInfo().hostname());
    }

    @Test
    void aShutdownEndsTheWaitForSubscribed() throws Exception {
        connect("1mins", "0secs");
        stream.emit("{'type':'SHUTDOWN'}");
        assertThrows(MesoctlException.Conflict.class, executor::subscription);
    }

    @Test
    void aGracePeriodComesFromTheKillOrTheTaskAndAShutdownLimitsIt() throws Exception {
        connect("1mins", "1ms");
        assertTrue(launch("t").killGracePeriod().isEmpty());
        var body = "{'task_id':{'value':'t'},'kill_policy':{'grace_period':{'nanoseconds':%d000000000}}}";
        stream.emit("{'type':'LAUNCH','launch':{'task':" + body.formatted(9) + "}}");
        assertEquals(
                Duration.ofSeconds(9),
                next(Launch.class).task().killGracePeriod().get());
        for (var kill : List.of(body.formatted(2), "{'task_id':{'value':'t'}}")) {
            stream.emit("{'type':'KILL','kill':" + kill + "}");
            assertEquals(
                    Duration.ofSeconds(2),
                    next(Kill.class).task().killGracePeriod().get());
        }
        stream.emit("{'type':'SHUTDOWN'}");
        assertEquals(
                Duration.ofMillis(1), next(Kill.class).task().killGracePeriod().get());
    }

    @Test
    void storesNoInvalidUpdate() throws Exception {
        connect("1mins", "0secs");
        var task = launch("t");
        assertThrows(MesoctlException.Invalid.class, () -> task.finish(new byte[6 << 20]));
        assertThrows(IllegalArgumentException.class, () -> task.update(TaskState.TASK_STAGING, null, null, null));
        assertFalse(task.isTerminal());
        stream.drop();
        assertEquals(List.of(), agent.expect("SUBSCRIBE").body().findValues("status"));
    }

    @Test
    void anInterruptedWorkerReportsItsTaskAndStaysInterrupted() throws Exception {
        connect("1mins", "0secs");
        var task = launch("t");
        sends(() -> {
            Thread.currentThread().interrupt();
            task.killed();
            assertTrue(Thread.interrupted());
        });
    }

    @Test
    void aShutdownKillsTheLiveTasksAndCloseWaitsForTheirAcknowledgements() throws Exception {
        connect("1mins", "10mins");
        acknowledge(sends(launch("ended")::killed));
        stream.emit("{'type':'KILL','kill':{'task_id':{'value':'ended'}}}");
        stream.emit("{'type':'LAUNCH_GROUP','launch_group':{'task_group':{'tasks':[{'task_id':{'value':'t'}}]}}}");
        stream.emit("{'type':'SHUTDOWN'}");
        var task = next(Launch.class).task();
        assertEquals(task, next(Kill.class).task());
        assertFalse(executor.iterator().hasNext());
        assertTrue(executor.hasEnded());

        var closed = runInThread(executor::close);
        assertThrows(TimeoutException.class, () -> closed.get(100, TimeUnit.MILLISECONDS));
        var update = sends(task::killed);
        stream.emit("{'type':'HEARTBEAT'}");
        assertThrows(TimeoutException.class, () -> closed.get(100, TimeUnit.MILLISECONDS));
        acknowledge(update);
        closed.get();
        assertThrows(IllegalStateException.class, () -> executor.message(new byte[0]));
    }

    @Test
    void killsItsTasksAndThrowsAtTheRecoveryTimeout() throws Exception {
        connect("0secs", "10mins");
        expectFailure(503, MesoctlException.Unavailable.class);
    }

    @Test
    void doesNotRetryARejectedSubscription() throws Exception {
        connect("10mins", "10mins");
        expectFailure(401, MesoctlException.Denied.class);
    }

    private void expectFailure(int status, Class<? extends MesoctlException> type) throws Exception {
        launch("t");
        stream.drop();
        agent.expect("SUBSCRIBE").reply(status, "");
        next(Kill.class).task().killed();
        assertThrows(type, () -> executor.poll(Duration.ZERO));
    }

    private void connect(String recoveryTimeout, String gracePeriod) throws Exception {
        var environment = new HashMap<>(Map.of("MESOS_FRAMEWORK_ID", "f", "MESOS_EXECUTOR_ID", "e"));
        environment.put("MESOS_AGENT_ENDPOINT", agent.address());
        environment.put("MESOS_EXECUTOR_AUTHENTICATION_TOKEN", "secret");
        environment.put("MESOS_SUBSCRIPTION_BACKOFF_MAX", "10ms");
        environment.put("MESOS_RECOVERY_TIMEOUT", recoveryTimeout);
        environment.put("MESOS_EXECUTOR_SHUTDOWN_GRACE_PERIOD", gracePeriod);
        executor = new ExecutorDriver(environment);
        stream = agent.expect("SUBSCRIBE").begin(200);
    }

    private <T> T next(Class<T> type) {
        return assertInstanceOf(type, executor.iterator().next());
    }

    private ExecutorTask launch(String id) throws IOException {
        stream.emit("{'type':'LAUNCH','launch':{'task':{'task_id':{'value':'" + id + "'},'data':'AQI='}}}");
        return next(Launch.class).task();
    }

    private JsonNode sends(Runnable report) throws Exception {
        var sent = runInThread(report);
        var call = agent.expect("UPDATE").reply(202, "");
        sent.get();
        return call.body().at("/update/status");
    }

    private void acknowledge(JsonNode status) throws IOException {
        stream.emit("{'type':'ACKNOWLEDGED','acknowledged':" + status + "}");
    }
}
