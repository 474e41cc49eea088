package mesoctl.spark;

import static scala.jdk.javaapi.CollectionConverters.asJava;

import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import mesoctl.MesoctlException;
import org.apache.spark.resource.ResourceProfile;
import org.apache.spark.rpc.RpcAddress;
import org.apache.spark.rpc.RpcCallContext;
import org.apache.spark.scheduler.ExecutorExited;
import org.apache.spark.scheduler.TaskSchedulerImpl;
import org.apache.spark.scheduler.cluster.CoarseGrainedClusterMessages.LaunchedExecutor;
import org.apache.spark.scheduler.cluster.CoarseGrainedClusterMessages.RegisterExecutor;
import org.apache.spark.scheduler.cluster.CoarseGrainedClusterMessages.RemoveExecutor;
import org.apache.spark.scheduler.cluster.CoarseGrainedSchedulerBackend;
import org.apache.spark.scheduler.cluster.SchedulerBackendUtils;
import org.apache.spark.util.Utils;
import scala.Option;
import scala.PartialFunction;
import scala.collection.immutable.Map;
import scala.collection.immutable.Seq;
import scala.concurrent.Future;
import scala.runtime.BoxedUnit;

/** Connects Spark's scheduler to an {@link ExecutorPool}, and owns the thread that reconciles it. */
final class MesoctlBackend extends CoarseGrainedSchedulerBackend {
    private static final long POLL_MS = 1_000;
    private static final long STEADY_POLL_MS = 10_000;

    private final TaskSchedulerImpl scheduler;
    private final Session session;
    private final AvoidedAgents avoidedAgents;
    private final ExecutorPool pool;
    private final int initialExecutors;
    private final Thread thread = new Thread(this::reconcileUntilStopped, "mesoctl-executors");
    private final Semaphore changes = new Semaphore(0);
    private volatile boolean isStopped;
    private volatile boolean hasLeaseExpired;
    private volatile RuntimeException failure;

    MesoctlBackend(TaskSchedulerImpl scheduler, Session session) {
        super(scheduler, scheduler.sc().env().rpcEnv());
        this.scheduler = scheduler;
        this.session = session;
        avoidedAgents = new AvoidedAgents(() -> asJava(scheduler.excludedNodes()), System::nanoTime);
        pool = new ExecutorPool(session, avoidedAgents, this::reportExit, System::nanoTime);
        initialExecutors = SchedulerBackendUtils.getInitialTargetExecutorNumber(conf(), defaultExecutors());
    }

    private int defaultExecutors() {
        if (conf().contains("spark.cores.max")) {
            return Math.max(1, conf().getInt("spark.cores.max", 0) / ExecutorCommand.cores(conf()));
        }
        int count = SchedulerBackendUtils.DEFAULT_NUMBER_EXECUTORS();
        if (!conf().contains("spark.executor.instances") && !Utils.isDynamicAllocationEnabled(conf())) {
            log().warn(
                            "Using the default of {} executors. Set spark.executor.instances to change that;"
                                    + " spark-submit ignores --num-executors for this master",
                            count);
        }
        return count;
    }

    @Override
    public void start() {
        super.start();
        // The first executor may fetch the settings before SparkContext has added this one.
        conf().set("spark.app.id", applicationId());
        session.open(this::onRefused);
        requestExecutors(initialExecutors);
        thread.setDaemon(true);
        thread.start();
    }

    @Override
    public void stop() {
        isStopped = true;
        changes.release();
        try {
            super.stop();
        } finally {
            session.close();
        }
    }

    @Override
    public String applicationId() {
        return session.id();
    }

    @Override
    public boolean sufficientResourcesRegistered() {
        return failure != null || totalRegisteredExecutors().get() >= initialExecutors * minRegisteredRatio();
    }

    @Override
    public Future<Object> doRequestTotalExecutors(Map<ResourceProfile, Object> totals) {
        // Spark itself rejects other profiles for this master.
        var profile = scheduler.sc().resourceProfileManager().defaultResourceProfile();
        pool.setTarget((Integer) asJava(totals).getOrDefault(profile, 0));
        changes.release();
        return Future.successful(true);
    }

    @Override
    public Future<Object> doKillExecutors(Seq<String> ids) {
        asJava(ids).forEach(pool::kill);
        changes.release();
        return Future.successful(true);
    }

    /** Spark calls this for each new stage, so a job that starts after the failure also gets its cause. */
    @Override
    public void reviveOffers() {
        if (failure == null) super.reviveOffers();
        else abortStages();
    }

    @Override
    public DriverEndpoint createDriverEndpoint() {
        return new Endpoint();
    }

    private void reconcileUntilStopped() {
        try {
            while (!isStopped && failure == null) {
                changes.drainPermits();
                reconcile();
                changes.tryAcquire(pool.isSteady() ? STEADY_POLL_MS : POLL_MS, TimeUnit.MILLISECONDS);
            }
        } catch (InterruptedException e) {
            fail(new IllegalStateException("the thread that requests executors was interrupted", e));
        } catch (RuntimeException e) {
            fail(e);
        }
    }

    private void reconcile() {
        try {
            if (hasLeaseExpired) {
                session.restore(this::onRefused);
                hasLeaseExpired = false;
            }
            pool.reconcile();
        } catch (MesoctlException.Denied | MesoctlException.Invalid | MesoctlException.NotFound e) {
            onRefused(e);
        } catch (MesoctlException e) {
            if (isStopped) return;
            log().warn("Cannot update the executors of job {}; retrying: {}", session.id(), e.getMessage());
        }
    }

    /** Handles an error that a retry would not fix. Only an expired lease lets the session continue. */
    private void onRefused(MesoctlException cause) {
        if (Session.isLeaseExpiry(cause)) {
            hasLeaseExpired = true;
            changes.release();
        } else if (cause instanceof MesoctlException.NotFound) {
            var causes = ". The job was deleted, or its lease expired and the masters are older than 0.5.0";
            fail(new IllegalStateException(cause.getMessage() + causes + ". Start a new session", cause));
        } else {
            fail(cause);
        }
    }

    /** Leaves the context open, because its jobs would otherwise report only that it was shut down. */
    private void fail(RuntimeException cause) {
        if (isStopped || failure != null) return;
        failure = cause;
        log().error(describeFailure());
        abortStages();
        session.close();
    }

    private String describeFailure() {
        return "Cannot run executors on mesoctl: " + failure.getMessage();
    }

    private void abortStages() {
        synchronized (scheduler) {
            for (var stage : asJava(scheduler.rootPool().getSortedTaskSetQueue())) {
                stage.abort(describeFailure(), Option.empty());
            }
        }
    }

    private void reportExit(String id, ExecutorExit exit) {
        if (!isStopped) removeExecutor(id, new ExecutorExited(exit.status(), exit.isCausedByApp(), exit.message()));
    }

    private final class Endpoint extends DriverEndpoint {
        /** Spark would blame the running tasks. Instead, they wait until the pool knows the cause. */
        @Override
        public void onDisconnected(RpcAddress address) {
            var id = asJava(addressToExecutorId()).get(address);
            if (id == null || isStopped) return;
            disableExecutor(id);
            if (!pool.onDisconnected(id)) reportExit(id, ExecutorExit.external("its run was cancelled"));
            changes.release();
        }

        @Override
        public PartialFunction<Object, BoxedUnit> receive() {
            PartialFunction<Object, Object> observer = PartialFunction.fromFunction(this::observe);
            return observer.andThen(super.receive());
        }

        @Override
        public PartialFunction<Object, BoxedUnit> receiveAndReply(RpcCallContext context) {
            PartialFunction<Object, Object> observer = PartialFunction.fromFunction(this::observe);
            return observer.andThen(super.receiveAndReply(context));
        }

        private Object observe(Object message) {
            if (message instanceof RegisterExecutor executor) {
                var host = asJava(executor.attributes()).get("AGENT_HOST");
                if (host != null) avoidedAgents.onRegistered(executor.hostname(), host);
            }
            // Registration is too early to count as a start, because the executor's plug-ins can still fail.
            if (message instanceof LaunchedExecutor launched) pool.onStarted(launched.executorId());
            // Spark ignores the disconnection of an executor that has announced its own exit.
            if (message instanceof RemoveExecutor removed && pool.onDisconnected(removed.executorId())) {
                changes.release();
            }
            return message;
        }
    }
}
