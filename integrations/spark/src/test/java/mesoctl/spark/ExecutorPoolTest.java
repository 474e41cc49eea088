package mesoctl.spark;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import mesoctl.generated.Types.Run;
import mesoctl.generated.Types.RunSummary;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class ExecutorPoolTest {
    private final FakeRuns runs = new FakeRuns();
    private final Map<String, ExecutorExit> exits = new HashMap<>();
    private long nanos;
    private final Set<String> excluded = new HashSet<>();
    private final AvoidedAgents agents = new AvoidedAgents(() -> excluded, () -> nanos);
    private final ExecutorPool pool = new ExecutorPool(runs, agents, exits::put, () -> nanos);

    @Test
    void limitsPendingRuns() {
        scale(1000);
        start("1");
        assertEquals(ExecutorPool.MAX_PENDING + 1, runs.all.size());
    }

    @Test
    void cancelsWaitingRunsFirstAndKeepsStartedExecutors() {
        scale(4);
        start("1");
        runs.setState("4", "starting", "starting");
        scale(3);
        scale(0);
        assertEquals(List.of("3", "2", "4"), runs.stopped);
        assertTrue(pool.isSteady());
    }

    @ParameterizedTest
    @CsvSource({"exited,true", "memory,true", "preempted,false", "killed,false", "agent-lost,false", "future,false"})
    void awaitsTheCauseOfADisconnectionAndReplacesTheExecutor(String cause, boolean isCausedByApp) {
        scale(1);
        start("1");
        assertTrue(pool.onDisconnected("1"));
        pool.reconcile();
        assertEquals(Map.of(), exits);
        assertFalse(pool.isSteady());

        runs.all.get("1").set("tasks", List.of(Map.of("cause", "launch-failed"), Map.of("cause", cause), Map.of()));
        pool.reconcile();
        assertEquals(isCausedByApp, exits.get("1").isCausedByApp());
        assertEquals(List.of("1"), runs.stopped);
        assertEquals(Set.of("1", "2"), runs.all.keySet());
        assertFalse(pool.onDisconnected("1"));
    }

    @Test
    void releasesTheTasksOfADisconnectedExecutorDuringAnOutage() {
        scale(2);
        start("1");
        start("2");
        pool.onDisconnected("1");
        runs.isDown = true;
        nanos += ExecutorPool.EXIT_TIMEOUT.toNanos();
        assertThrows(Outage.class, pool::reconcile);
        assertEquals(Set.of("1"), exits.keySet());
        assertFalse(exits.get("1").isCausedByApp());
    }

    @ParameterizedTest
    @CsvSource({"running,true", "agent-unreachable,false"})
    void blamesMissedHeartbeatsOnTheAppUnlessTheAgentIsUnreachable(String verdict, boolean isCausedByApp) {
        scale(1);
        start("1");
        runs.setState("1", "running", verdict);
        pool.reconcile();
        pool.kill("1");
        assertEquals(isCausedByApp, exits.get("1").isCausedByApp());
    }

    @Test
    void replacesStartingAndConnectedExecutorsOfAnUnreachableAgent() {
        scale(2);
        start("1");
        runs.setState("1", "running", "agent-unreachable");
        runs.setState("2", "starting", "agent-unreachable");
        pool.reconcile();
        assertEquals(Set.of("1", "2"), Set.copyOf(runs.stopped));
        assertEquals(Set.of("1", "2", "3", "4"), runs.all.keySet());
        assertFalse(exits.values().stream().anyMatch(ExecutorExit::isCausedByApp));
    }

    @Test
    void countsExecutorsThatFailTogetherOnOneAgentOnceAndAvoidsThatAgentForAWhile() {
        scale(3);
        for (var id : List.of("1", "2", "3")) failOn(id, "bad");
        assertEquals(Set.of("bad"), runs.avoided.get("6"));

        start("4");
        nanos += AvoidedAgents.FAILURE_TIMEOUT.toNanos();
        pool.reconcile();
        assertEquals(Set.of("5", "6"), Set.copyOf(runs.stopped));
        assertEquals(Set.of(), runs.avoided.get("8"));
    }

    @Test
    void retriesSlowlyAndNeverGivesUpWhileAnExecutorIsConnected() {
        scale(2);
        start("1");
        failOn("2", "bad");
        // An earlier release ignores the avoided hosts.
        for (int id = 3; id < 9; id++) {
            failOn(String.valueOf(id), "bad");
            assertEquals(id, runs.all.size());
            nanos += ExecutorPool.RETRY_DELAY.toNanos();
            pool.reconcile();
        }
        end("1", "preempted");
        assertEquals(10, runs.all.size());
    }

    @Test
    void awaitsAStartingExecutorBeforeItGivesUp() {
        scale(2);
        runs.setState("1", "running", "running");
        for (var id : List.of("2", "3", "4")) failOn(id, "bad" + id);
        assertEquals(4, runs.all.size());
        start("1");
        assertEquals(Set.of("bad2", "bad3", "bad4"), runs.avoided.get("5"));
    }

    @Test
    void triesAvoidedAgentsAndGivesUpIfNoOtherIsLeft() {
        scale(1);
        failOn("1", "only");
        runs.setState("2", "waiting", "unplaced");
        pool.reconcile();
        assertEquals(Set.of(), runs.avoided.get("3"));
        failOn("3", "only");
        assertThrows(IllegalStateException.class, () -> failOn("4", "only"));
    }

    @Test
    void avoidsTheAgentOfAnAddressWhileSparkExcludesIt() {
        agents.onRegistered("127.0.0.2", "flaky");
        excluded.addAll(Set.of("127.0.0.2", "unknown"));
        scale(1);
        assertEquals(Set.of("flaky"), runs.avoided.get("1"));
        excluded.clear();
        pool.reconcile();
        assertEquals(Set.of(), runs.avoided.get("2"));
    }

    @Test
    void stopsARunWhoseSubmissionWasNotConfirmed() {
        runs.losesResponses = true;
        assertThrows(Outage.class, () -> scale(1));
        runs.losesResponses = false;
        pool.reconcile();
        assertEquals(List.of("1"), runs.stopped);
        assertEquals(Set.of("1", "2"), runs.all.keySet());
    }

    @Test
    void failsWithStderrOnlyAfterThreeConsecutiveFailedStarts() {
        scale(1);
        end("1", "exited");
        end("2", "exited");
        start("3");
        end("3", "exited");
        end("4", "launch-failed");
        end("5", "preempted");
        end("6", "memory");
        var error = assertThrows(IllegalStateException.class, () -> end("7", "exited"));
        assertTrue(error.getMessage().endsWith("\nstderr of 7.1"), error.getMessage());
    }

    private void scale(int target) {
        pool.setTarget(target);
        pool.reconcile();
    }

    private void start(String id) {
        runs.setState(id, "running", "running");
        pool.onStarted(id);
        pool.reconcile();
    }

    private void end(String id, String cause) {
        runs.all.get(id).set("ended_at", "now").set("tasks", List.of(Map.of("id", id + ".1", "cause", cause)));
        pool.reconcile();
    }

    private void failOn(String id, String host) {
        runs.all.get(id).set("ended_at", "now").set("tasks", List.of(Map.of("cause", "exited", "host", host)));
        pool.reconcile();
    }

    @SuppressWarnings("serial")
    private static final class Outage extends RuntimeException {}

    /** Each run has the id of its executor, and stays active after a stop, as during a grace period. */
    private static final class FakeRuns implements ExecutorPool.Runs {
        final Map<String, Run> all = new HashMap<>();
        final Map<String, Set<String>> avoided = new HashMap<>();
        final List<String> stopped = new ArrayList<>();
        boolean isDown;
        boolean losesResponses;

        void setState(String id, String state, String verdict) {
            all.get(id).set("id", id).set("state", state).set("verdict", Map.of("code", verdict, "subject", Map.of()));
        }

        @Override
        public String submit(String id, Set<String> avoidedHosts) {
            avoided.put(id, avoidedHosts);
            all.put(id, new Run());
            setState(id, "waiting", "queued");
            if (losesResponses) throw new Outage();
            return id;
        }

        @Override
        public Map<String, RunSummary> listActive() {
            if (isDown) throw new Outage();
            var active = new HashMap<String, RunSummary>();
            all.forEach((id, run) -> active.put(id, new RunSummary(run.json())));
            active.values().removeIf(run -> run.endedAt() != null);
            return active;
        }

        @Override
        public ExecutorExit findExit(String run) {
            return ExecutorExit.of(all.get(run));
        }

        @Override
        public void stop(String run) {
            stopped.add(run);
        }

        @Override
        public String readStderr(String task) {
            return "stderr of " + task;
        }
    }
}
