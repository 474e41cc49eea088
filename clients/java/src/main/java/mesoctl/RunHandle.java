package mesoctl;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.ByteArrayOutputStream;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.HashSet;
import java.util.Queue;
import java.util.Set;
import java.util.function.Supplier;
import java.util.stream.Stream;
import mesoctl.generated.Api.GetRunQuery;
import mesoctl.generated.Types;
import mesoctl.generated.Types.PerformActionRequest;
import mesoctl.generated.Types.PerformActionRequestAction;
import mesoctl.generated.Types.PerformActionRequestKind;
import mesoctl.generated.Types.Run;
import mesoctl.generated.Types.Task;
import mesoctl.generated.Types.Verdict;
import mesoctl.generated.Types.VerdictState;

/** One run of a job. It is thread-safe. */
public final class RunHandle {
    private static final Duration TASK_POLL_INTERVAL = Duration.ofMillis(500);

    private final Services services;
    private final String id;

    RunHandle(Services services, String id) {
        this.services = services;
        this.id = id;
    }

    /** Returns the id that {@link Client#getRun} takes. */
    public String id() {
        return id;
    }

    /** Returns the current state, with the tasks of all pages. */
    public Run report() {
        var report = services.getRun(id);
        while (report.next() != null) {
            var page = services.getRun(id, new GetRunQuery().after(report.next()));
            page.tasks().forEach(task -> report.appendItem("tasks", task));
            report.set("next", page.next());
        }
        return report;
    }

    /**
     * Waits for the run to finish, and returns its verdict.
     *
     * @throws MesoctlException.Failed if the run fails
     * @throws MesoctlException.Timeout if it is still active after {@code timeout}
     */
    public Verdict await(Duration timeout) {
        return services.await(
                (api, wait) ->
                        api.getRun(id, new GetRunQuery().limit(1).waitFor(wait)).verdict(),
                Deadline.after(timeout));
    }

    /** Follows the lines of stdout until the run finishes. Attempts and array tasks are read sequentially. */
    public Stream<String> logs() {
        return logs(LogStream.Source.STDOUT);
    }

    /** Follows the lines of stdout or stderr, as {@link #logs()} does. */
    public Stream<String> logs(LogStream.Source source) {
        return Streams.untilNull(new Lines(source));
    }

    /** Stops the run, without waiting for its tasks to exit. */
    public void stop() {
        services.performAction(new PerformActionRequest()
                .kind(PerformActionRequestKind.RUN)
                .action(PerformActionRequestAction.STOP)
                .name(id));
    }

    private final class Lines implements Supplier<String> {
        private final LogStream.Source source;
        private final Set<String> seen = new HashSet<>();
        private final Queue<Task> unread = new ArrayDeque<>();
        private final ByteArrayOutputStream line = new ByteArrayOutputStream();
        private LogStream bytes;

        Lines(LogStream.Source source) {
            this.source = source;
        }

        @Override
        public String get() {
            while (awaitTask()) {
                var task = unread.element();
                if (bytes == null) bytes = new LogStream(services, task.id(), source, 0, true);
                try {
                    var text = readLine();
                    if (text != null) return text;
                } catch (MesoctlException.NotFound e) {
                    // A task that never started has no log.
                    if (task.startedAt() != null) throw e;
                }
                bytes = null;
                unread.remove();
            }
            return null;
        }

        /** Returns null at the end. Unlike BufferedReader, this keeps the carriage returns of a progress bar. */
        private String readLine() {
            int next;
            while ((next = bytes.read()) >= 0 && next != '\n') line.write(next);
            var text = line.toString(UTF_8);
            line.reset();
            if (next < 0) return text.isEmpty() ? null : text;
            return text.endsWith("\r") ? text.substring(0, text.length() - 1) : text;
        }

        private boolean awaitTask() {
            while (unread.isEmpty()) {
                var report = report();
                for (var task : report.tasks()) {
                    if (task.state() != Types.TaskState.WAITING && seen.add(task.id())) unread.add(task);
                }
                if (!unread.isEmpty()) break;
                if (report.verdict().state() != VerdictState.PENDING) return false;
                Deadline.sleep(TASK_POLL_INTERVAL);
            }
            return true;
        }
    }
}
