import java.io.IOException;
import java.lang.ProcessBuilder.Redirect;
import java.util.concurrent.ConcurrentHashMap;
import mesoctl.ExecutorDriver;
import mesoctl.ExecutorEvent;
import mesoctl.ExecutorTask;

/** An executor that runs each task's data as a shell command, and returns its output. */
public final class ShellExecutor {
    private static final ConcurrentHashMap<ExecutorTask, Process> CHILDREN = new ConcurrentHashMap<>();

    /** Serves the agent that has started this process. */
    public static void main(String[] args) throws IOException {
        try (var executor = ExecutorDriver.connect()) {
            for (var event : executor) {
                if (event instanceof ExecutorEvent.Launch launch) {
                    var task = launch.task();
                    // The command goes through stdin, because the JVM recodes arguments for its locale.
                    var shell = new ProcessBuilder("sh", "-c", "eval \"$(cat)\"");
                    CHILDREN.put(task, shell.redirectError(Redirect.INHERIT).start());
                    new Thread(() -> report(task, CHILDREN.get(task))).start();
                } else if (event instanceof ExecutorEvent.Kill kill) {
                    kill.task().killed();
                    CHILDREN.computeIfPresent(kill.task(), (task, child) -> child.destroyForcibly());
                } else if (event instanceof ExecutorEvent.SchedulerMessage message) {
                    executor.message(message.data());
                }
            }
        }
    }

    private static void report(ExecutorTask task, Process child) {
        try {
            task.running();
            child.getOutputStream().write(task.data());
            child.getOutputStream().close();
            var output = child.getInputStream().readAllBytes();
            if (child.waitFor() == 0) task.finish(output);
            else task.fail("exit status " + child.exitValue());
        } catch (IOException | InterruptedException | RuntimeException e) {
            task.fail(e.getMessage());
        }
        CHILDREN.remove(task);
    }
}
