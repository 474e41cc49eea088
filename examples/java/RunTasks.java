import java.util.ArrayDeque;
import java.util.HashMap;
import java.util.UUID;
import java.util.stream.IntStream;
import mesoctl.Client;
import mesoctl.Offer;
import mesoctl.SchedulerEvent.Update;
import mesoctl.generated.Mesos.FrameworkInfo;

/** A framework that survives master failovers, and relaunches tasks that fail or are lost. */
public final class RunTasks {
    private static final int COUNT = 100;

    /** Runs the tasks on the cluster that the mesoctl command uses. */
    void main() {
        var waiting = new ArrayDeque<>(IntStream.range(0, COUNT).boxed().toList());
        var active = new HashMap<String, Integer>();
        try (var client = Client.connect();
                var scheduler = client.scheduler(new FrameworkInfo().name("run-tasks-java"))) {
            for (var event : scheduler) {
                if (event instanceof Offer offer) {
                    while (!waiting.isEmpty()) {
                        var taken = offer.take(0.1, 32);
                        if (taken.isEmpty()) break;
                        int index = waiting.remove();
                        var id = index + "-" + UUID.randomUUID();
                        active.put(id, index);
                        offer.launch(taken.get().commandTask(id, "echo task " + index));
                    }
                } else if (event instanceof Update update && update.isTerminal()) {
                    var index = active.remove(update.taskId()); // Null for a duplicate update.
                    if (index != null && !update.isFinished()) {
                        System.err.println("Relaunching: " + update.status().message());
                        waiting.add(index);
                    }
                    if (waiting.isEmpty() && active.isEmpty()) scheduler.teardown();
                }
            }
        }
        System.out.println(COUNT + " tasks finished");
    }
}
