import java.io.IOException;
import java.lang.ProcessBuilder.Redirect;
import java.util.concurrent.ConcurrentHashMap;
import mesoctl.ExecutorDriver;
import mesoctl.ExecutorEvent;
import mesoctl.ExecutorTask;

/** An executor that runs each task's data as a shell command, and returns its output. */
public final class ShellExecutor {
    private static final ConcurrentHashMap<ExecutorTask, Process> CHILDREN = new ConcurrentHashMap<>();

    void main() throws IOException {
        try (var executor = ExecutorDriver.connect()) {
            for (var event : executor) {
                switch (event) {
                    case ExecutorEvent.Launch(var task) -> {
                        // The command goes through stdin, because the JVM recodes arguments for its locale.
                        var shell = new ProcessBuilder("sh", "-c", "eval \"$(cat)\"");
                        CHILDREN.put(task, shell.redirectError(Redirect.INHERIT).start());
                        new Thread(() -> report(task, CHILDREN.get(task))).start();
                    }
                    case ExecutorEvent.Kill(var task) -> {
                        task.killed();
                        CHILDREN.computeIfPresent(task, (_, child) -> child.destroyForcibly());
                    }
                    case ExecutorEvent.SchedulerMessage(var data) -> executor.message(data);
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
