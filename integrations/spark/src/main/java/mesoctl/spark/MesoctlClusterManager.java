package mesoctl.spark;

import java.time.Duration;
import mesoctl.Client;
import org.apache.spark.SparkContext;
import org.apache.spark.scheduler.ExternalClusterManager;
import org.apache.spark.scheduler.SchedulerBackend;
import org.apache.spark.scheduler.TaskScheduler;
import org.apache.spark.scheduler.TaskSchedulerImpl;

/** The service that Spark loads for the master URL {@code spark+mesoctl://[HOST:PORT,...]}. */
public final class MesoctlClusterManager implements ExternalClusterManager {
    /** spark-submit rejects an unknown URL unless it starts with "spark". */
    private static final String SCHEME = "spark+mesoctl://";
    /** The pattern of the links to executor logs in Spark's UI. */
    private static final String LOG_URL = "spark.ui.custom.executor.log.url";
    /** Outlasts a failover, and fits into the 30 seconds of Spark's shutdown hook. */
    private static final Duration REQUEST_TIMEOUT = Duration.ofSeconds(20);

    @Override
    public boolean canCreate(String url) {
        return url.startsWith(SCHEME);
    }

    @Override
    public TaskScheduler createTaskScheduler(SparkContext context, String url) {
        var conf = context.conf();
        if (!conf.contains("spark.authenticate")) {
            throw new IllegalArgumentException("cannot start Spark on mesoctl: the driver's port has no authentication."
                    + " Load the jar with --driver-java-options -javaagent:JAR, or set spark.authenticate");
        }
        // An executor cannot read the sandbox of another one on its host.
        conf.setIfMissing("spark.shuffle.readHostLocalDisk", "false");
        // Each preemption can lose shuffle files, and thereby use up one of a stage's attempts. Spark allows four.
        conf.setIfMissing("spark.stage.maxConsecutiveAttempts", "20");
        return new TaskSchedulerImpl(context);
    }

    @Override
    public SchedulerBackend createSchedulerBackend(SparkContext context, String url, TaskScheduler scheduler) {
        var job = ExecutorJob.of(context);
        var masters = url.substring(SCHEME.length());
        var builder = Client.builder().timeout(REQUEST_TIMEOUT);
        if (!masters.isEmpty()) builder.masters(masters);
        var session = new Session(builder.connect(), job);
        // The backend reads this setting when it is constructed.
        if (!context.conf().contains(LOG_URL)) {
            context.conf().set(LOG_URL, session.findWebUi() + "/tasks/{{FRAMEWORK_ID}}/{{TASK_ID}}");
        }
        return new MesoctlBackend((TaskSchedulerImpl) scheduler, session);
    }

    @Override
    public void initialize(TaskScheduler scheduler, SchedulerBackend backend) {
        ((TaskSchedulerImpl) scheduler).initialize(backend);
    }
}
