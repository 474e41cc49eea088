package mesoctl.spark;

import java.time.Duration;
import java.util.Comparator;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BiConsumer;
import java.util.function.LongSupplier;
import mesoctl.generated.Types.RunSummary;
import mesoctl.generated.Types.RunSummaryState;
import mesoctl.generated.Types.VerdictCode;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps one run for each executor that Spark wants, and stops every other run of the job.
 *
 * <p>One thread calls {@link #reconcile}, which can be repeated after any failed request. The other methods are for
 * Spark's threads, and never block.
 */
final class ExecutorPool {
    /** Dynamic allocation may request an executor for every task, which would fill the role's share of the queue. */
    static final int MAX_PENDING = 50;
    /** How long the tasks of a disconnected executor wait for the cause before Spark repeats them. */
    static final Duration EXIT_TIMEOUT = Duration.ofSeconds(30);

    /** The pause after a failed start that a replacement could repeat, while other executors are connected. */
    static final Duration RETRY_DELAY = Duration.ofSeconds(30);

    private static final int MAX_FAILED_STARTS = 3;
    private static final Logger LOG = LoggerFactory.getLogger(ExecutorPool.class);

    /** The runs of the application's job. */
    interface Runs {
        String submit(String executorId, Set<String> avoidedHosts);

        Map<String, RunSummary> listActive();

        /** Returns null unless the run's executor has ended. */
        ExecutorExit findExit(String run);

        void stop(String run);

        String readStderr(String task);
    }

    private static final class Executor {
        final String id;
        final Set<String> avoidedHosts;
        String run;
        boolean isWaiting = true;
        VerdictCode verdict;
        volatile boolean hasStarted;
        volatile Long disconnectedAtNanos;

        Executor(String id, Set<String> avoidedHosts) {
            this.id = id;
            this.avoidedHosts = avoidedHosts;
        }

        boolean isConnected() {
            return hasStarted && disconnectedAtNanos == null;
        }
    }

    private final Runs runs;
    private final AvoidedAgents avoidedAgents;
    private final BiConsumer<String, ExecutorExit> onExit;
    private final LongSupplier nanoTime;
    private final Map<String, Executor> executors = new ConcurrentHashMap<>();
    private final Set<String> stoppingRuns = new HashSet<>();
    /** Consecutive failed starts while no executor was connected. */
    private final AtomicInteger failedStarts = new AtomicInteger();
    /** Set if only avoided agents are left. Trying them leads to an executor or an error, instead of a long wait. */
    private volatile boolean triesAllAgents;

    private volatile int target;
    private ExecutorExit lastFailedStart;
    private long retryAtNanos;
    private int lastId;

    ExecutorPool(
            Runs runs, AvoidedAgents avoidedAgents, BiConsumer<String, ExecutorExit> onExit, LongSupplier nanoTime) {
        this.runs = runs;
        this.avoidedAgents = avoidedAgents;
        this.onExit = onExit;
        this.nanoTime = nanoTime;
        retryAtNanos = nanoTime.getAsLong();
    }

    /** A lower target cancels only executors that have not started. Spark chooses which of the others to kill. */
    void setTarget(int count) {
        target = count;
    }

    void onStarted(String id) {
        var executor = executors.get(id);
        if (executor == null) return;
        executor.hasStarted = true;
        failedStarts.set(0);
        triesAllAgents = false;
    }

    /** Returns whether the executor is in the pool, which then reports its exit. */
    boolean onDisconnected(String id) {
        var executor = executors.get(id);
        if (executor != null) executor.disconnectedAtNanos = nanoTime.getAsLong();
        return executor != null;
    }

    /** Spark kills executors that are idle, and then ignores the cause, and those that miss their heartbeats. */
    void kill(String id) {
        boolean isCausedByApp = executors.containsKey(id);
        remove(id, new ExecutorExit(ExecutorExit.NO_STATUS, isCausedByApp, "the driver has killed it", null, null));
    }

    /** Returns whether all wanted executors are connected. */
    boolean isSteady() {
        return executors.size() >= target && executors.values().stream().allMatch(Executor::isConnected);
    }

    /** Makes the runs match the target. Throws {@link IllegalStateException} if executors cannot start. */
    void reconcile() {
        // This precedes all requests, so that Spark continues during an outage of the masters.
        executors.values().forEach(this::expireDisconnected);
        var active = runs.listActive();
        for (var executor : executors.values()) update(executor, active.get(executor.run));
        var avoided = avoidedHosts();
        cancelOverconstrained(avoided);
        cancelSurplus();
        stopUnused(active);
        if (!maySubmit()) return;
        long pending =
                executors.values().stream().filter(each -> !each.hasStarted).count();
        for (long i = pending; i < MAX_PENDING && executors.size() < target; i++) submit(avoided);
    }

    private boolean hasConnectedExecutor() {
        return executors.values().stream().anyMatch(Executor::isConnected);
    }

    private Set<String> avoidedHosts() {
        return triesAllAgents ? Set.of() : avoidedAgents.hosts();
    }

    private void expireDisconnected(Executor executor) {
        var since = executor.disconnectedAtNanos;
        if (since != null && nanoTime.getAsLong() - since >= EXIT_TIMEOUT.toNanos()) {
            remove(executor.id, ExecutorExit.external("it has disconnected, and the cluster has reported no cause"));
        }
    }

    private void update(Executor executor, RunSummary active) {
        var exit = active == null || executor.disconnectedAtNanos != null ? runs.findExit(executor.run) : null;
        if (exit != null) {
            remove(executor.id, exit);
            if (!executor.hasStarted && exit.isCausedByApp()) onFailedStart(executor, exit);
        } else if (active != null && active.verdict().code() == VerdictCode.AGENT_UNREACHABLE) {
            // The cluster would wait ten minutes for the agent, and Spark does not watch an executor that is starting.
            LOG.warn("Replacing executor {}: {}", executor.id, active.verdict().message());
            remove(executor.id, ExecutorExit.external("its agent is unreachable"));
        } else if (active != null) {
            var verdict = active.verdict();
            executor.isWaiting = active.state() == RunSummaryState.WAITING;
            // Executors that wait for the same reason share one warning.
            if (executor.isWaiting && executors.values().stream().noneMatch(each -> each.verdict == verdict.code())) {
                LOG.warn("Executor {} is waiting: {}", executor.id, verdict.message());
            }
            executor.verdict = verdict.code();
            if (verdict.code() == VerdictCode.UNPLACED && !executor.avoidedHosts.isEmpty() && !hasConnectedExecutor()) {
                triesAllAgents = true;
            }
        }
    }

    private void onFailedStart(Executor executor, ExecutorExit exit) {
        var host = exit.host();
        LOG.warn("Executor {} could not start{}: {}", executor.id, host == null ? "" : " on " + host, exit.message());
        // Executors that were submitted together fail together on one bad agent, which counts once.
        boolean mayRepeat = host == null || executor.avoidedHosts.contains(host);
        if (!mayRepeat && avoidedHosts().contains(host)) return;
        if (host != null) avoidedAgents.onFailedStart(host);
        if (!hasConnectedExecutor()) {
            lastFailedStart = exit;
            failedStarts.incrementAndGet();
        } else if (mayRepeat) {
            retryAtNanos = nanoTime.getAsLong() + RETRY_DELAY.toNanos();
        }
    }

    /** Throws {@link IllegalStateException} after too many failed starts, unless an executor is still starting. */
    private boolean maySubmit() {
        if (failedStarts.get() < MAX_FAILED_STARTS) {
            return !hasConnectedExecutor() || nanoTime.getAsLong() - retryAtNanos >= 0;
        }
        if (executors.values().stream().anyMatch(each -> each.hasStarted || !each.isWaiting)) return false;
        var stderr = lastFailedStart.task() == null ? "" : runs.readStderr(lastFailedStart.task());
        throw new IllegalStateException(MAX_FAILED_STARTS + " executors in a row could not start: "
                + lastFailedStart.message()
                + (stderr.isBlank() ? "" : "\nThe last one's stderr ends with:\n" + stderr));
    }

    /** Cancels the waiting executors that avoid an agent which may be used again, so that they are resubmitted. */
    private void cancelOverconstrained(Set<String> avoided) {
        executors.values().stream()
                .filter(each -> each.isWaiting && !each.hasStarted && !avoided.containsAll(each.avoidedHosts))
                .forEach(each -> remove(each.id, ExecutorExit.external("it may use more agents")));
    }

    /** Cancels waiting executors before starting ones, and the newest first. */
    private void cancelSurplus() {
        var order = Comparator.<Executor, Boolean>comparing(each -> each.isWaiting)
                .thenComparingInt(each -> Integer.parseInt(each.id));
        executors.values().stream()
                .filter(each -> !each.hasStarted)
                .sorted(order.reversed())
                .limit(Math.max(0, executors.size() - target))
                .forEach(each -> remove(each.id, ExecutorExit.external("it is no longer needed")));
    }

    /** Stops waiting runs first, because they would otherwise start in the place of the others. */
    private void stopUnused(Map<String, RunSummary> active) {
        stoppingRuns.retainAll(active.keySet());
        var exempt = new HashSet<>(stoppingRuns);
        executors.values().forEach(each -> exempt.add(each.run));
        active.values().stream()
                .filter(run -> !exempt.contains(run.id()))
                .sorted(Comparator.comparing(run -> run.state() != RunSummaryState.WAITING))
                .forEach(run -> {
                    runs.stop(run.id());
                    stoppingRuns.add(run.id());
                });
    }

    private void submit(Set<String> avoided) {
        var executor = new Executor(String.valueOf(++lastId), avoided);
        // During a failover, the executor can start before the response arrives.
        executors.put(executor.id, executor);
        try {
            executor.run = runs.submit(executor.id, avoided);
        } catch (RuntimeException e) {
            remove(executor.id, ExecutorExit.external("its run was not confirmed"));
            throw e;
        }
        LOG.info("Executor {} is run {}", executor.id, executor.run);
    }

    private void remove(String id, ExecutorExit exit) {
        executors.remove(id);
        onExit.accept(id, exit);
    }
}
