package mesoctl;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Supplier;
import mesoctl.generated.Api;
import mesoctl.generated.Api.GetAppQuery;
import mesoctl.generated.Api.GetReleaseQuery;
import mesoctl.generated.Api.ListAppsQuery;
import mesoctl.generated.Api.ListJobsQuery;
import mesoctl.generated.Api.ListProjectsQuery;
import mesoctl.generated.Api.ListRunsQuery;
import mesoctl.generated.Api.ListVolumesQuery;
import mesoctl.generated.Mesos.CallReconcileTask;
import mesoctl.generated.Mesos.FrameworkInfo;
import mesoctl.generated.Mesos.FrameworkInfoCapability;
import mesoctl.generated.Mesos.FrameworkInfoCapabilityType;
import mesoctl.generated.Types.AnyDocument;
import mesoctl.generated.Types.AppPage;
import mesoctl.generated.Types.AppSummary;
import mesoctl.generated.Types.AppliedChangeKind;
import mesoctl.generated.Types.ApplyRequest;
import mesoctl.generated.Types.ApplyResponse;
import mesoctl.generated.Types.ChangeResponse;
import mesoctl.generated.Types.JobDocument;
import mesoctl.generated.Types.JobPage;
import mesoctl.generated.Types.JobSummary;
import mesoctl.generated.Types.PerformActionRequest;
import mesoctl.generated.Types.PerformActionRequestAction;
import mesoctl.generated.Types.PerformActionRequestKind;
import mesoctl.generated.Types.ProjectPage;
import mesoctl.generated.Types.ProjectSummary;
import mesoctl.generated.Types.RunPage;
import mesoctl.generated.Types.RunSummary;
import mesoctl.generated.Types.SubmitRunRequest;
import mesoctl.generated.Types.Volume;
import mesoctl.generated.Types.VolumePage;

/**
 * A blocking, thread-safe client of one cluster. Methods throw {@link MesoctlException}. Requests are retried across
 * failovers, and each change is applied at most once.
 */
public final class Client implements AutoCloseable {
    private final Transport transport;
    private final Masters masters;
    private final Services services;
    private final Duration timeout;
    private final Set<Scheduler> schedulers = ConcurrentHashMap.newKeySet();

    Client(Settings settings, Duration timeout) {
        this.timeout = timeout;
        transport = new Transport(settings);
        masters = new Masters(transport, settings.masters());
        services = new Services(transport, masters, timeout);
    }

    /** Creates a client of the cluster that the environment or the mesoctl command selects. */
    public static Client connect() {
        return builder().connect();
    }

    /** Returns a builder, whose settings override the environment and the context. */
    public static Builder builder() {
        return new Builder();
    }

    /** Returns a method for each route of the API for projects, apps and jobs. */
    public Api api() {
        return services;
    }

    /** Sends a call of the Mesos operator API or the extension API. A change that may have arrived is not resent. */
    public ObjectNode call(ObjectNode call) {
        return masters.call(call, Deadline.after(timeout));
    }

    /** Throws {@link MesoctlException.Conflict} unless the cluster has the feature. */
    public void require(String feature) {
        var info = services.getInfo();
        if (!info.features().contains(feature)) throw Services.unsupported("the feature " + feature, info.release());
    }

    /** Stores all documents or none, and returns before any task has started. */
    public Change<ApplyResponse> apply(AnyDocument... documents) {
        return apply(new ApplyRequest().documents(List.of(documents)));
    }

    /** Applies documents with options such as {@code force}. */
    public Change<ApplyResponse> apply(ApplyRequest request) {
        var response = services.apply(request);
        var verdicts = new ArrayList<Services.VerdictReader>();
        for (var change : response.changes()) {
            if (change.kind() == AppliedChangeKind.APP) verdicts.add(appVerdict(change.name(), change.version()));
        }
        var project = response.project();
        if (project != null) {
            long number = project.release();
            verdicts.add((api, wait) -> api.getRelease(project.name(), number, new GetReleaseQuery().waitFor(wait))
                    .verdict());
        }
        return new Change<>(services, response, verdicts);
    }

    /** Sets the number of an app's instances. */
    public Change<ChangeResponse> scale(String name, int instances) {
        var response = services.performAction(new PerformActionRequest()
                .kind(PerformActionRequestKind.APP)
                .action(PerformActionRequestAction.SCALE)
                .name(name)
                .instances(instances));
        return new Change<>(services, response, List.of(appVerdict(response.name(), response.version())));
    }

    /** Stores a job and starts it. The document needs no name. */
    public RunHandle run(JobDocument document) {
        return run(new SubmitRunRequest().document(document));
    }

    /** Starts a stored job. */
    public RunHandle run(String job) {
        return run(new SubmitRunRequest().job(job));
    }

    /** Starts a job with overrides such as {@code args} and {@code env}. */
    public RunHandle run(SubmitRunRequest request) {
        return getRun(services.submitRun(request).name());
    }

    /** Returns the handle of an existing run, without sending a request. */
    public RunHandle getRun(String id) {
        return new RunHandle(services, id);
    }

    /**
     * Renews a job that was applied with a lease: now, and then on a thread that outlasts any outage. That thread calls
     * {@code onLost} once if the job is deleted, or the account is refused for a whole lease.
     */
    public Lease keepJobAlive(String name, Consumer<MesoctlException> onLost) {
        return new Lease(services, PerformActionRequestKind.JOB, name, onLost);
    }

    /** Renews a run as {@link #keepJobAlive} renews a job. The lease is also lost when the run ends. */
    public Lease keepRunAlive(String id, Consumer<MesoctlException> onLost) {
        return new Lease(services, PerformActionRequestKind.RUN, id, onLost);
    }

    /** Follows a task's stdout from its start until the task terminates. */
    public LogStream log(String task) {
        return log(task, LogStream.Source.STDOUT, 0, true);
    }

    /** Reads a task's output from a byte offset. Without {@code follow}, the stream ends with the current output. */
    public LogStream log(String task, LogStream.Source source, long offset, boolean follow) {
        return new LogStream(services, task, source, offset, follow);
    }

    /** Follows all events, starting with the oldest that the cluster retains. */
    public EventFeed events() {
        return events(null, null);
    }

    /** Follows the events after a cursor, for one project. Either argument may be null. */
    public EventFeed events(String after, String project) {
        return new EventFeed(services, after, project);
    }

    /** Returns all apps and pods. */
    public List<AppSummary> apps() {
        return readAll(after -> services.listApps(new ListAppsQuery().after(after)), AppPage::items);
    }

    /** Returns all jobs. */
    public List<JobSummary> jobs() {
        return readAll(after -> services.listJobs(new ListJobsQuery().after(after)), JobPage::items);
    }

    /** Returns all runs. */
    public List<RunSummary> runs() {
        return readAll(after -> services.listRuns(new ListRunsQuery().after(after)), RunPage::items);
    }

    /** Returns all projects. */
    public List<ProjectSummary> projects() {
        return readAll(after -> services.listProjects(new ListProjectsQuery().after(after)), ProjectPage::items);
    }

    /** Returns all persistent volumes. */
    public List<Volume> volumes() {
        return readAll(after -> services.listVolumes(new ListVolumesQuery().after(after)), VolumePage::items);
    }

    /** Returns a namespace of the masters' key-value store, without sending a request. */
    public Store store(String namespace) {
        return new Store(masters, namespace, timeout);
    }

    /**
     * Subscribes a framework, which needs only a name. By default it uses checkpointing, a failover timeout of one
     * hour, and the role and user to which the account is bound, or else {@code *} and the current user.
     */
    public Scheduler scheduler(FrameworkInfo framework) {
        return scheduler(framework, List.of());
    }

    /** Takes over the framework with {@code framework.id()}, and reconciles the tasks of its earlier scheduler. */
    public Scheduler scheduler(FrameworkInfo framework, Collection<CallReconcileTask> tasks) {
        return scheduler(framework, tasks, null);
    }

    /** Subscribes with a lease. Once another process has taken it, the masters reject subscriptions and launches. */
    public Scheduler scheduler(FrameworkInfo framework, Collection<CallReconcileTask> tasks, StoreLease lease) {
        transport.requireWritable("SUBSCRIBE");
        var driver = new Driver(transport, masters, timeout, withDefaults(framework), tasks, lease);
        var scheduler = new Scheduler(driver, schedulers::remove);
        schedulers.add(scheduler);
        driver.start();
        return scheduler;
    }

    /** Closes the client and its schedulers. Pending and later requests throw {@link IllegalStateException}. */
    @Override
    public void close() {
        try {
            schedulers.forEach(Scheduler::close);
        } finally {
            transport.close();
        }
    }

    private FrameworkInfo withDefaults(FrameworkInfo given) {
        var info = new FrameworkInfo(given.json().deepCopy());
        if (info.role() != null && !info.has("roles")) {
            info.addRoles(info.role()).role(null);
        }
        if (info.user() == null || !info.has("roles")) {
            var account = masters.call("WHOAMI", Deadline.after(timeout)).path("whoami");
            if (info.user() == null) info.user(choose(System.getProperty("user.name"), account.path("run_as")));
            if (!info.has("roles")) info.addRoles(choose("*", account.path("roles")));
        }
        if (info.checkpoint() == null) info.checkpoint(true);
        if (info.failoverTimeout() == null) {
            info.failoverTimeout(Duration.ofHours(1).toSeconds());
        }
        var multiRole = new FrameworkInfoCapability().type(FrameworkInfoCapabilityType.MULTI_ROLE);
        return info.capabilities().contains(multiRole) ? info : info.addCapabilities(multiRole);
    }

    /** Returns {@code preferred} if the account allows it, and otherwise its first value that is not a pattern. */
    private static String choose(String preferred, JsonNode allowed) {
        var names = Json.strings(allowed).stream()
                .filter(name -> !name.endsWith("%"))
                .toList();
        return names.isEmpty() || names.contains(preferred) ? preferred : names.get(0);
    }

    private static Services.VerdictReader appVerdict(String name, String version) {
        return (api, wait) -> api.getApp(
                        name, new GetAppQuery().version(version).waitFor(wait))
                .verdict();
    }

    private static <P extends JsonObject, T> List<T> readAll(Function<String, P> read, Function<P, List<T>> items) {
        var all = new ArrayList<T>();
        String after = null;
        do {
            var page = read.apply(after);
            all.addAll(items.apply(page));
            after = page.json().path("next").textValue();
        } while (after != null);
        return all;
    }

    /** The settings of a client, all of which are optional. */
    public static final class Builder {
        private String masters;
        private Path caFile;
        private Supplier<String> token;
        private String context;
        private Duration timeout = Duration.ofSeconds(60);

        private Builder() {}

        /** Sets the masters as HOST:PORT. List all of them, so that the client can fail over. */
        public Builder masters(String... addresses) {
            masters = String.join(",", addresses);
            return this;
        }

        /** Enables TLS with the CA certificates of a PEM file, which is reread when it changes. */
        public Builder caFile(Path file) {
            caFile = file;
            return this;
        }

        /** Sets the access token. */
        public Builder token(String value) {
            Objects.requireNonNull(value, "token");
            token = () -> value;
            return this;
        }

        /** Reads the access token from a file for each request. */
        public Builder tokenFile(Path file) {
            token = Settings.contentsOf(Objects.requireNonNull(file, "tokenFile"));
            return this;
        }

        /** Selects a context of the mesoctl command, which must be on the PATH. */
        public Builder context(String name) {
            context = name;
            return this;
        }

        /** Limits each request with its retries. The default is 60 seconds. */
        public Builder timeout(Duration limit) {
            if (limit.isNegative() || limit.isZero()) throw new IllegalArgumentException("timeout must be positive");
            timeout = Deadline.min(limit, Deadline.FOREVER);
            return this;
        }

        /** Creates the client. Its first request opens a connection. */
        public Client connect() {
            var given = new Settings(masters, caFile, token, false);
            return new Client(given.resolve(context, System.getenv(), timeout), timeout);
        }
    }
}
