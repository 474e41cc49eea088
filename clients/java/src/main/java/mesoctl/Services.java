package mesoctl;

import java.io.IOException;
import java.net.ConnectException;
import java.net.http.HttpResponse;
import java.time.Duration;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Supplier;
import mesoctl.generated.Api;
import mesoctl.generated.Types.Verdict;
import mesoctl.generated.Types.VerdictState;

/** Sends requests to the active services scheduler, and repeats them with one idempotency key across takeovers. */
final class Services extends Api {
    static final Duration LONG_POLL = Duration.ofSeconds(30);
    private static final Duration RESPONSE_TIMEOUT = Duration.ofSeconds(30);
    private static final Duration LOOKUP_TIMEOUT = Duration.ofSeconds(5);
    /** Keys are stored for ten minutes, so a later retry could apply a change twice. */
    private static final Duration MAX_RETRY_TIME = Duration.ofMinutes(9);

    private static final String KEY_STATUS = "Mesoctl-Idempotency";
    private static final JsonObject LEASE_GET = new JsonObject()
            .set("type", "LEASE_GET")
            .set("lease_get", Map.of("namespace", "services", "name", "scheduler"));

    private final Transport transport;
    private final Masters masters;
    private final Duration timeout;
    private final Set<String> knownOperations = ConcurrentHashMap.newKeySet();
    private volatile Address active;

    Services(Transport transport, Masters masters, Duration timeout) {
        this.transport = transport;
        this.masters = masters;
        this.timeout = Deadline.min(timeout, MAX_RETRY_TIME);
    }

    /** Reads a verdict, and lets the server hold the request for the given time. */
    interface VerdictReader {
        Verdict read(Api api, Duration wait);
    }

    /** Returns the routes with another deadline for each request. */
    Api until(Supplier<Deadline> deadline) {
        return new Api() {
            @Override
            protected HttpResponse<byte[]> send(Request request) {
                return sendUntil(request, deadline.get());
            }
        };
    }

    /** Waits until a verdict is not pending. Outages count against the deadline instead of the client's timeout. */
    Verdict await(VerdictReader reader, Deadline deadline) {
        // The margin lets the last response arrive.
        var margin = Deadline.min(timeout, LOOKUP_TIMEOUT);
        var api = until(() -> Deadline.after(margin.plus(deadline.remaining(Deadline.FOREVER))));
        while (true) {
            var verdict = reader.read(api, deadline.remaining(LONG_POLL));
            if (verdict.state() == VerdictState.FAILED) throw new MesoctlException.Failed(verdict);
            if (verdict.state() != VerdictState.PENDING) return verdict;
            if (deadline.hasPassed()) throw MesoctlException.of("TIMEOUT", "the wait timed out: " + verdict.message());
        }
    }

    static MesoctlException unsupported(String name, String release) {
        return MesoctlException.of(
                "REFUSED", "the cluster's release " + release + " lacks " + name + ". Upgrade its masters and agents");
    }

    @Override
    protected HttpResponse<byte[]> send(Request request) {
        return sendUntil(request, Deadline.after(timeout.plus(request.holdTime())));
    }

    private HttpResponse<byte[]> sendUntil(Request request, Deadline deadline) {
        var operation = request.operation();
        if (request.isChange()) transport.requireWritable(operation);
        Map<String, String> headers =
                request.isChange() ? Map.of("Idempotency-Key", UUID.randomUUID().toString()) : Map.of();
        var message = new Transport.Message(request.method(), request.target(), request.body(), headers);
        boolean mayHaveApplied = false;
        MesoctlException failure = null;
        do {
            HttpResponse<byte[]> response;
            try {
                response = attempt(message, request.holdTime(), deadline);
            } catch (IOException e) {
                mayHaveApplied |= Transport.mayHaveArrived(e);
                failure = MesoctlException.of("NO_LEADER", operation + ": cannot reach the scheduler: " + e, e);
                continue;
            } catch (MesoctlException.Interrupted e) {
                throw e;
            } catch (MesoctlException e) {
                // A lookup that the deadline cut short explains less than the failure before it.
                if (failure == null || !deadline.hasPassed()) failure = e;
                break;
            }
            if (response.statusCode() < 300) return requireBody(operation, response);
            failure = toError(request, response);
            mayHaveApplied |= response.statusCode() == 504;
            if (isTransient(response.statusCode())) continue;
            // With this header, the scheduler has looked up the key, so no earlier attempt was applied.
            mayHaveApplied &= response.headers().firstValue(KEY_STATUS).isEmpty();
            break;
        } while (deadline.pause());
        throw request.isChange() && mayHaveApplied ? MesoctlException.outcomeUnknown(operation, failure) : failure;
    }

    private static boolean isTransient(int status) {
        return status == 429 || status >= 502;
    }

    private HttpResponse<byte[]> attempt(Transport.Message message, Duration holdTime, Deadline deadline)
            throws IOException {
        var server = Optional.ofNullable(active)
                .or(() -> lookUp(deadline))
                .orElseThrow(() -> new ConnectException(
                        "none is running; start the masters with --services, or use mesoctl dev --services"));
        active = server;
        try {
            var check = new OverdueCheck(Deadline.min(holdTime, LOOKUP_TIMEOUT), () -> isReplaced(server, deadline));
            var response = transport.send(server, message, deadline.remaining(RESPONSE_TIMEOUT.plus(holdTime)), check);
            if (response.statusCode() >= 500) active = null;
            return response;
        } catch (IOException e) {
            active = null;
            throw e;
        }
    }

    private Optional<Address> lookUp(Deadline deadline) {
        try {
            var lease = masters.call(LEASE_GET.json(), deadline).path("lease");
            return Optional.ofNullable(lease.path("value").textValue()).map(Address::parse);
        } catch (MesoctlException.NotFound e) {
            throw MesoctlException.of(
                    "BAD_INPUT", e.getMessage() + ". Use the master's port, not the services port", e);
        }
    }

    private boolean isReplaced(Address server, Deadline deadline) {
        try {
            return !lookUp(Deadline.after(deadline.remaining(LOOKUP_TIMEOUT)))
                    .orElse(server)
                    .equals(server);
        } catch (MesoctlException e) {
            // The request may still succeed. After an interruption, the wait for it throws again.
            return false;
        }
    }

    /** Rejects the replay of a response that was too large to store. */
    private static HttpResponse<byte[]> requireBody(String operation, HttpResponse<byte[]> response) {
        if (response.body().length > 0
                || !response.headers().allValues(KEY_STATUS).contains("replayed")) {
            return response;
        }
        throw MesoctlException.of("OUTCOME_UNKNOWN", operation + " was applied, but its response was lost");
    }

    /** Converts an error response. Only the cluster's list of routes tells a missing route from a missing object. */
    private MesoctlException toError(Request request, HttpResponse<byte[]> response) {
        var operation = request.operation();
        var error = MesoctlException.fromResponse(operation, response);
        if (response.statusCode() != 404 && response.statusCode() != 405) return error;
        try {
            if (Json.readOrMissing(response.body()).has("error") && !operation.equals("getOpenApi")) {
                if (!knownOperations.contains(operation)) {
                    knownOperations.addAll(getOpenApi().findValuesAsText("operationId"));
                }
                if (knownOperations.contains(operation)) return error;
            }
            var info = masters.call("GET_INFO", Deadline.after(timeout));
            return unsupported(operation, info.at("/info/version").asText());
        } catch (MesoctlException e) {
            error.addSuppressed(e);
            return error;
        }
    }
}
