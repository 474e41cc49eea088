import static java.nio.charset.StandardCharsets.UTF_8;

import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Objects;
import java.util.UUID;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import mesoctl.Client;
import mesoctl.ExecutorDriver;
import mesoctl.ExecutorEvent;
import mesoctl.ExecutorTask;
import mesoctl.Needs;
import mesoctl.Offer;
import mesoctl.Scheduler;
import mesoctl.SchedulerEvent.Message;
import mesoctl.SchedulerEvent.Subscribed;
import mesoctl.SchedulerEvent.Update;
import mesoctl.Store;
import mesoctl.generated.Mesos.CallReconcileTask;
import mesoctl.generated.Mesos.ExecutorInfo;
import mesoctl.generated.Mesos.FrameworkInfo;
import mesoctl.generated.Mesos.TaskState;

/** A framework whose task counts until it is killed. See docs/frameworks/complete-framework.md. */
public final class Ticker {
    private static final String NAME = "ticker-java";

    private Store store;
    private String frameworkId;
    private String taskId;
    private boolean hasGreeted;

    void main(String[] args) {
        switch (String.join(" ", args)) {
            case "--executor" -> execute();
            case "run", "stop" -> {
                try (var client = Client.connect()) {
                    schedule(client, args[0].equals("stop"));
                }
            }
            default -> fail("Usage: Ticker run|stop");
        }
    }

    private static void tick(ExecutorTask task, String word) {
        var interval = Duration.ofSeconds(Long.parseLong(text(task.data())));
        try {
            for (int number = 1; ; number++) {
                task.update(TaskState.TASK_RUNNING, bytes(word + " " + number), null, null);
                Thread.sleep(interval);
            }
        } catch (InterruptedException _) {
            // A real task would save its work here, within the grace period.
            var seconds = task.killGracePeriod().orElse(Duration.ZERO).toSeconds();
            task.update(TaskState.TASK_KILLED, bytes("had " + seconds + " s to stop"), null, null);
        }
    }

    private static void execute() {
        var threads = new HashMap<ExecutorTask, Thread>();
        try (var executor = ExecutorDriver.connect()) {
            var word = text(executor.subscription().data());
            for (var event : executor) {
                switch (event) {
                    case ExecutorEvent.Launch(var task) ->
                        threads.put(task, Thread.startVirtualThread(() -> tick(task, word)));
                    case ExecutorEvent.Kill(var task) -> threads.get(task).interrupt();
                    case ExecutorEvent.SchedulerMessage(var data) -> executor.message(bytes("got " + text(data)));
                }
            }
        }
    }

    private void schedule(Client client, boolean isStopping) {
        store = client.store(NAME);
        var framework = new FrameworkInfo().name(NAME);
        List<CallReconcileTask> tasks = new ArrayList<>();
        taskId = store.get("task").map(entry -> text(entry.value())).orElse(null);
        if (taskId != null) {
            framework.id(text(store.get("framework").orElseThrow().value()));
            tasks.add(new CallReconcileTask().taskId(taskId));
            IO.println("taking over " + taskId);
        } else if (isStopping) {
            fail("Nothing to stop.");
        }

        try (var scheduler = client.scheduler(framework, tasks)) {
            for (var event : scheduler) {
                switch (event) {
                    case Subscribed _ when isStopping -> scheduler.kill(taskId, Duration.ofSeconds(5));
                    case Subscribed subscribed -> frameworkId = subscribed.frameworkId();
                    case Offer offer when taskId == null -> launchOn(offer);
                    case Update update -> onUpdate(scheduler, update, isStopping);
                    case Message message -> IO.println("message: " + text(message.data()));
                    default -> {}
                }
            }
        }
    }

    private void launchOn(Offer offer) {
        offer.take(Needs.of(0.1, 32), describeExecutor()).ifPresent(share -> {
            taskId = "ticker." + UUID.randomUUID();
            store.write(null, new Store.Write("framework", bytes(frameworkId)), new Store.Write("task", bytes(taskId)));
            offer.launch(share.task(taskId, bytes("1")));
            IO.println("launched " + taskId);
        });
    }

    private void onUpdate(Scheduler scheduler, Update update, boolean isStopping) {
        var message = Objects.requireNonNullElse(update.status().message(), "");
        IO.println(update.state() + ": " + (update.data().length > 0 ? text(update.data()) : message));
        if (update.isTerminal()) {
            store.write(null, new Store.Write("framework", null), new Store.Write("task", null));
            scheduler.teardown();
        } else if (update.state() == TaskState.TASK_RUNNING && !(hasGreeted || isStopping)) {
            scheduler.message(update.status().agentId().value(), "ticker", bytes("hello"));
            hasGreeted = true;
        }
    }

    /** Returns an executor that runs this class. Its paths are absolute, because it starts in its sandbox. */
    private static ExecutorInfo describeExecutor() {
        var java = Path.of(System.getProperty("java.home"), "bin", "java").toString();
        var classPath = Stream.of(System.getProperty("java.class.path").split(":"))
                .map(entry -> Path.of(entry).toAbsolutePath().toString())
                .collect(Collectors.joining(":"));
        var executor = Scheduler.executorInfo("ticker", java, 0.1, 256).data(bytes("tick"));
        executor.command().shell(false).arguments(List.of(java, "-Xmx64m", "-cp", classPath, "Ticker", "--executor"));
        return executor;
    }

    private static byte[] bytes(String text) {
        return text.getBytes(UTF_8);
    }

    private static String text(byte[] bytes) {
        return new String(bytes, UTF_8);
    }

    private static void fail(String message) {
        System.err.println(message);
        System.exit(1);
    }
}
