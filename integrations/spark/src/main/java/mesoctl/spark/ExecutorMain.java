package mesoctl.spark;

import org.apache.hadoop.security.UserGroupInformation;
import org.apache.spark.executor.CoarseGrainedExecutorBackend;
import org.apache.spark.util.SignalUtils;
import org.slf4j.LoggerFactory;

/** Starts Spark's executor. The job carries this one class file, so it must not use any other class of the jar. */
public final class ExecutorMain {
    private ExecutorMain() {}

    /** Takes the arguments of {@code CoarseGrainedExecutorBackend}. */
    public static void main(String[] args) throws ReflectiveOperationException {
        dieOnSigterm();
        nameUnknownUser();
        CoarseGrainedExecutorBackend.main(args);
    }

    /** Replaces Hadoop's login, which fails for a user without a passwd entry, such as a team's. */
    static void nameUnknownUser() {
        if (!System.getProperty("user.name").equals("?")) return;
        var name = System.getenv().getOrDefault("USER", "spark");
        System.setProperty("user.name", name);
        System.setProperty("user.home", System.getenv().getOrDefault("HOME", "/"));
        UserGroupInformation.setLoginUser(UserGroupInformation.createRemoteUser(name));
    }

    /**
     * A preemption sends SIGTERM to the Python workers too. A JVM that handled the signal could live long enough to
     * report their deaths as task failures.
     */
    private static void dieOnSigterm() throws ReflectiveOperationException {
        // Spark installs its handlers only once, so it will not replace the default action.
        SignalUtils.registerLogger(LoggerFactory.getLogger(ExecutorMain.class));
        // A direct reference causes a compiler warning that cannot be suppressed.
        var signal = Class.forName("sun.misc.Signal");
        var handler = Class.forName("sun.misc.SignalHandler");
        var sigterm = signal.getConstructor(String.class).newInstance("TERM");
        var defaultAction = handler.getField("SIG_DFL").get(null);
        signal.getMethod("handle", signal, handler).invoke(null, sigterm, defaultAction);
    }
}
