package mesoctl;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.net.http.HttpResponse;
import java.util.List;
import java.util.Map;
import mesoctl.generated.Types.FieldError;
import mesoctl.generated.Types.Verdict;

/** A failed operation. Decide by the subclass or {@link #code()}, never by the message. */
@SuppressWarnings("serial") // The serialized form is not stable across releases.
public class MesoctlException extends RuntimeException {
    private static final int MAX_REASON_CHARS = 1000;

    private final ObjectNode error;

    private MesoctlException(ObjectNode error) {
        super(error.path("message").asText());
        this.error = error;
    }

    /** Returns the error code, such as {@code NOT_FOUND}. */
    public String code() {
        return error.path("code").asText();
    }

    /** Returns the API's details, such as the {@code reason} of a conflict, or a missing node. */
    public JsonNode details() {
        return error.path("details");
    }

    /** Returns possible remedies, most of which are commands. */
    public List<String> suggestions() {
        return Json.strings(error.path("try"));
    }

    /** Returns the invalid fields of the request, with their paths. */
    public List<FieldError> fields() {
        return JsonObject.listOf(JsonObject.objectOf(FieldError::new))
                .apply(details().path("fields"));
    }

    static MesoctlException of(String code, String message) {
        return of(error(code, message).json());
    }

    static MesoctlException of(String code, String message, Throwable cause) {
        var exception = of(code, message);
        exception.initCause(cause);
        return exception;
    }

    static MesoctlException of(ObjectNode error) {
        return switch (error.path("code").asText()) {
            case "NOT_FOUND" -> new NotFound(error);
            case "REFUSED" -> new Conflict(error);
            case "NOT_ALLOWED", "NOT_AUTHENTICATED", "AUTH_EXPIRED" -> new Denied(error);
            case "BAD_INPUT" -> new Invalid(error);
            case "NO_MASTER", "NO_LEADER", "NOT_LEADER", "AGENT_UNREACHABLE", "OVERLOADED" -> new Unavailable(error);
            case "OUTCOME_UNKNOWN" -> new OutcomeUnknown(error);
            case "TIMEOUT" -> new Timeout(error);
            case "INTERRUPTED" -> new Interrupted(error);
            default -> new MesoctlException(error);
        };
    }

    /** Converts an error response, which is JSON from the services port and text from a master. */
    static MesoctlException fromResponse(String operation, HttpResponse<byte[]> response) {
        int status = response.statusCode();
        if (Json.readOrMissing(response.body()).path("error") instanceof ObjectNode error) {
            if (status == 401 && error.path("try").isEmpty()) {
                error.putArray("try").add("mesoctl login");
            }
            return of(error);
        }
        var code = switch (status) {
            case 400, 413, 422 -> "BAD_INPUT";
            case 401 -> "NOT_AUTHENTICATED";
            case 403 -> "NOT_ALLOWED";
            case 404 -> "NOT_FOUND";
            case 409 -> "REFUSED";
            case 429 -> "OVERLOADED";
            case 307, 502, 503 -> "NO_LEADER";
            case 504 -> "OUTCOME_UNKNOWN";
            default -> "PROTOCOL";
        };
        var reason = new String(response.body(), 0, Math.min(response.body().length, MAX_REASON_CHARS), UTF_8);
        var server = response.uri().getAuthority();
        var message = operation + ": " + server + " responded with status " + status + ": " + reason.strip();
        return of(error(code, message)
                .set("try", status == 401 ? List.of("mesoctl login") : null)
                .json());
    }

    static MesoctlException outcomeUnknown(String operation, Exception cause) {
        var advice = " may or may not have taken effect. Check the state before you repeat it: ";
        return of("OUTCOME_UNKNOWN", operation + advice + cause.getMessage(), cause);
    }

    /** Restores the thread's interrupt status, and returns the exception to throw. */
    static MesoctlException interrupted(InterruptedException cause) {
        Thread.currentThread().interrupt();
        return of("INTERRUPTED", "the thread was interrupted while it waited for the cluster", cause);
    }

    private static JsonObject error(String code, String message) {
        return new JsonObject().set("code", code).set("message", message);
    }

    /** The object does not exist, or belongs to another role. */
    public static final class NotFound extends MesoctlException {
        private NotFound(ObjectNode error) {
            super(error);
        }
    }

    /** The request conflicts with the current state, or needs a later release. */
    public static final class Conflict extends MesoctlException {
        private Conflict(ObjectNode error) {
            super(error);
        }
    }

    /** The credentials are missing or invalid, or do not permit the request. */
    public static final class Denied extends MesoctlException {
        private Denied(ObjectNode error) {
            super(error);
        }
    }

    /** The request or the configuration is invalid. */
    public static final class Invalid extends MesoctlException {
        private Invalid(ObjectNode error) {
            super(error);
        }
    }

    /** The cluster could not serve the request in time. Nothing was changed. */
    public static final class Unavailable extends MesoctlException {
        private Unavailable(ObjectNode error) {
            super(error);
        }
    }

    /** A change was sent but not confirmed, and may still take effect. */
    public static final class OutcomeUnknown extends MesoctlException {
        private OutcomeUnknown(ObjectNode error) {
            super(error);
        }
    }

    /** A verdict was still pending when the wait expired. The change or run continues. */
    public static final class Timeout extends MesoctlException {
        private Timeout(ObjectNode error) {
            super(error);
        }
    }

    /** The thread was interrupted, and its interrupt status is set. A change in flight may still take effect. */
    public static final class Interrupted extends MesoctlException {
        private Interrupted(ObjectNode error) {
            super(error);
        }
    }

    /** A change or run has failed. */
    public static final class Failed extends MesoctlException {
        Failed(Verdict verdict) {
            super(error("TASK_FAILED", verdict.message())
                    .set("try", verdict.suggestions())
                    .set("details", Map.of("verdict", verdict))
                    .json());
        }

        /** Returns the verdict, which names the cause. */
        public Verdict verdict() {
            return new Verdict((ObjectNode) details().get("verdict"));
        }
    }
}
