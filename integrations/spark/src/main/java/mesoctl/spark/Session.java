package mesoctl.spark;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.util.ArrayDeque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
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

    private final Client client;
    private final ExecutorJob job;
    private Lease lease;

    Session(Client client, ExecutorJob job) {
        this.client = client;
        this.job = job;
    }

    String id() {
        return job.id();
    }

    /** Creates the job before its secrets, so that the lease covers them from the start. */
    synchronized void open(Consumer<MesoctlException> onLost) {
        client.require("leases");
        client.apply(new ApplyRequest()
                .documents(List.of(job.document()))
                .lease(LEASE)
                .allowMissingSecrets(true));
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
    public String submit(String executorId) {
        return client.run(new SubmitRunRequest().job(id()).putEnv("SPARK_EXECUTOR_ID", executorId))
                .id();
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
