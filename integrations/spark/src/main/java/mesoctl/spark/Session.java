package mesoctl.spark;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.databind.JsonNode;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.util.ArrayDeque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Consumer;
import mesoctl.Client;
import mesoctl.JsonObject;
import mesoctl.Lease;
import mesoctl.LogStream;
import mesoctl.MesoctlException;
import mesoctl.generated.Api.ListRunsQuery;
import mesoctl.generated.Types.ApplyRequest;
import mesoctl.generated.Types.RunSummary;
import mesoctl.generated.Types.SubmitRunRequest;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The leased job of one application. All requests to the cluster are sent here. */
final class Session implements ExecutorPool.Runs {
    private static final Logger LOG = LoggerFactory.getLogger(Session.class);
    private static final String LEASE = "60s";
    private static final int PAGE_SIZE = 500;
    private static final int STDERR_LINES = 100;
    private static final int ORDINARY_PRIORITY = 50;
    private static final int PREEMPTIBLE_PRIORITY = 10;

    private final Client client;
    private final ExecutorJob job;
    private Lease lease;
    private boolean canAvoidHosts;
    /** The priority of an ordinary run, or the highest below it that the role's limits have not refused. */
    private int priority = ORDINARY_PRIORITY;

    Session(Client client, ExecutorJob job) {
        this.client = client;
        this.job = job;
    }

    String id() {
        return job.id();
    }

    /** Returns whether the job is missing because its lease has expired, and not because a user has deleted it. */
    static boolean isLeaseExpiry(MesoctlException error) {
        return error.details().path("lease_expired").asBoolean();
    }

    /** Returns the URL of the leading master's web UI. */
    String findWebUi() {
        var address = call("GET_MASTER").at("/get_master/master_info/address");
        var host = address.path(address.has("ip") ? "ip" : "hostname").asText();
        var scheme = call("WHOAMI").at("/whoami/security").asText().equals("off") ? "http://" : "https://";
        return scheme + (host.contains(":") ? "[" + host + "]" : host) + ":" + address.path("port") + "/ui";
    }

    private JsonNode call(String type) {
        return client.call(new JsonObject().set("type", type).json());
    }

    /** Creates the job before its secrets, so that the lease covers them from the start. */
    synchronized void open(Consumer<MesoctlException> onLost) {
        client.require("leases");
        canAvoidHosts = client.api().getInfo().features().contains("avoid-hosts");
        createJob();
        renewAndSetSecrets(onLost);
    }

    /**
     * Creates the job again after its lease has expired. The call can be repeated after an outage. Throws
     * {@link IllegalStateException} if the cluster refuses the job.
     */
    synchronized void restore(Consumer<MesoctlException> onLost) {
        try {
            if (hasExpired()) {
                LOG.warn(
                        "The lease of job {} has expired, because the driver was suspended or could not reach the"
                                + " masters for {}. Creating the job again; its executors are lost",
                        id(),
                        LEASE);
                createJob();
            }
            renewAndSetSecrets(onLost);
        } catch (MesoctlException.Conflict | MesoctlException.Denied | MesoctlException.Invalid e) {
            throw new IllegalStateException(
                    "the lease of job " + id() + " has expired, and the job cannot be created again: " + e.getMessage(),
                    e);
        }
    }

    private boolean hasExpired() {
        try {
            client.api().getJob(id());
            return false;
        } catch (MesoctlException.NotFound e) {
            if (isLeaseExpiry(e)) return true;
            throw e;
        }
    }

    private void createJob() {
        client.apply(new ApplyRequest()
                .documents(List.of(job.document()))
                .lease(LEASE)
                .allowMissingSecrets(true));
    }

    private void renewAndSetSecrets(Consumer<MesoctlException> onLost) {
        if (lease != null) lease.close();
        lease = null;
        lease = client.keepJobAlive(id(), onLost);
        var roles = List.of(client.api().getJob(id()).role());
        job.secrets().forEach((name, value) -> {
            var secret = Map.of("name", name, "value", value.getBytes(UTF_8), "roles", roles, "job", id());
            client.call(new JsonObject()
                    .set("type", "SET_SECRET")
                    .set("set_secret", secret)
                    .json());
        });
    }

    /** Deletes the job with its runs and secrets. Further calls do nothing. */
    synchronized void close() {
        try (client) {
            if (lease == null) return;
            lease.close();
            lease = null;
            client.api().deleteJob(id());
        } catch (MesoctlException.NotFound e) {
            LOG.debug("Job {} is already deleted", id());
        } catch (MesoctlException e) {
            LOG.warn("Cannot delete job {}, which remains until its lease expires: {}", id(), e.getMessage());
        }
    }

    @Override
    public String submit(String executorId, Set<String> avoidedHosts) {
        var request = new SubmitRunRequest().job(id()).putEnv("SPARK_EXECUTOR_ID", executorId);
        if (canAvoidHosts && !avoidedHosts.isEmpty()) request.avoidHosts(List.copyOf(avoidedHosts));
        // The priority can also have been set by `mesoctl job priority`.
        var definition = client.api().getJob(id()).json().path("definition");
        boolean hasLowDefault = definition.path("preemptible").asBoolean() && !definition.has("priority");
        return hasLowDefault
                ? submitWithOrdinaryPriority(request)
                : client.run(request).id();
    }

    /**
     * The cluster lowers a default priority to the role's maximum, but refuses an explicit one. That maximum can come
     * from a parent role whose limits the account cannot read, so it is found by counting down.
     */
    private String submitWithOrdinaryPriority(SubmitRunRequest request) {
        for (; priority > PREEMPTIBLE_PRIORITY; priority--) {
            try {
                return client.run(request.priority(priority)).id();
            } catch (MesoctlException.Invalid e) {
                LOG.debug("A run with priority {} was refused: {}", priority, e.getMessage());
            }
        }
        request.json().remove("priority");
        return client.run(request).id();
    }

    @Override
    public Map<String, RunSummary> listActive() {
        var active = new HashMap<String, RunSummary>();
        var query = new ListRunsQuery().job(id()).limit(PAGE_SIZE);
        do {
            var page = client.api().listRuns(query);
            page.items().stream().filter(run -> run.endedAt() == null).forEach(run -> active.put(run.id(), run));
            query.after(page.next());
        } while (query.has("after"));
        return active;
    }

    @Override
    public ExecutorExit findExit(String run) {
        try {
            return ExecutorExit.of(client.api().getRun(run));
        } catch (MesoctlException.NotFound e) {
            return ExecutorExit.external("its run has left the job's history");
        }
    }

    @Override
    public void stop(String run) {
        try {
            client.getRun(run).stop();
        } catch (MesoctlException.NotFound | MesoctlException.Conflict e) {
            LOG.debug("Run {} has already ended", run);
        }
    }

    @Override
    public String readStderr(String task) {
        var bytes = client.log(task, LogStream.Source.STDERR, 0, false);
        try (var reader = new BufferedReader(new InputStreamReader(bytes, UTF_8))) {
            var tail = new ArrayDeque<String>();
            reader.lines().forEach(line -> {
                if (tail.size() == STDERR_LINES) tail.remove();
                tail.add(line);
            });
            return String.join("\n", tail);
        } catch (IOException | MesoctlException e) {
            LOG.warn("Cannot read the stderr of task {}: {}", task, e.getMessage());
            return "";
        }
    }
}
