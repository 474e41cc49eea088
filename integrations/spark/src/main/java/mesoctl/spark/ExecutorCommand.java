package mesoctl.spark;

import static java.util.stream.Collectors.joining;
import static scala.jdk.javaapi.CollectionConverters.asJava;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import org.apache.spark.SparkConf;
import org.apache.spark.rpc.RpcEndpointAddress;
import org.apache.spark.scheduler.cluster.CoarseGrainedSchedulerBackend;
import org.apache.spark.util.Utils;

/** Builds the shell command of an executor. Only the variable SPARK_EXECUTOR_ID differs between runs. */
final class ExecutorCommand {
    private static final String SCRIPT = """
            # An executor id is valid once, so the driver replaces a preempted run.
            [ "$MESOCTL_RUN_PREEMPTIONS" = 0 ] || exit 0
            set -e
            cd "$MESOS_SANDBOX"
            export SPARK_HOME="${SPARK_HOME:-$(find_spark_home.py)}"
            if [ ! -d "$SPARK_HOME/jars" ]; then
              echo "Spark is not in '$SPARK_HOME' on $HOST. Set spark.executorEnv.SPARK_HOME or spark.mesoctl.image" >&2
              exit 1
            fi
            [ "$LIBPROCESS_IP" != 0.0.0.0 ] || unset LIBPROCESS_IP
            export SPARK_LOCAL_IP="${SPARK_LOCAL_IP:-${LIBPROCESS_IP:-$HOST}}"
            # Without a locale, Java encodes file names as ASCII. LC_ALL and LC_CTYPE take precedence.
            export LANG="${LANG:-C.UTF-8}"
            # The executor sends these to the driver when it registers.
            export SPARK_EXECUTOR_ATTRIBUTE_AGENT_HOST="$HOST" SPARK_EXECUTOR_ATTRIBUTE_TASK_ID="$MESOS_TASK_ID"
            export SPARK_EXECUTOR_ATTRIBUTE_FRAMEWORK_ID="$MESOS_FRAMEWORK_ID"

            # A killed JVM leaves its shuffle files behind.
            IFS=, scratch=
            trap 'rm -rf $scratch' EXIT
            trap 'exit 143' TERM
            for dir in ${SPARK_LOCAL_DIRS:-$PWD}; do scratch="${scratch:+$scratch,}$(mktemp -d -p "$dir")"; done
            export SPARK_LOCAL_DIRS="$scratch"

            mkdir -p .classes/mesoctl/spark
            echo "$main_class" | base64 -d >.classes/mesoctl/spark/ExecutorMain.class
            class_path="$class_path:.classes:${SPARK_CONF_DIR:-$SPARK_HOME/conf}:$SPARK_HOME/jars/*"
            [ -z "$library_path" ] || export LD_LIBRARY_PATH="$library_path${LD_LIBRARY_PATH:+:$LD_LIBRARY_PATH}"
            [ -z "$JAVA_HOME" ] || PATH="$JAVA_HOME/bin:$PATH"
            java -cp "$class_path:$HADOOP_CONF_DIR:$SPARK_DIST_CLASSPATH" "$@" --hostname "$SPARK_LOCAL_IP"
            """;

    private ExecutorCommand() {}

    static String of(SparkConf conf, String appId) {
        var arguments = javaArguments(conf).stream()
                .map(argument -> quote(argument.replace("{{APP_ID}}", appId)))
                .collect(joining(" "))
                .replace("{{EXECUTOR_ID}}", "'\"$SPARK_EXECUTOR_ID\"'");
        return String.join(
                "\n",
                "set -- " + arguments,
                "class_path=" + quote(conf.get("spark.executor.extraClassPath", "")),
                "library_path=" + quote(conf.get("spark.executor.extraLibraryPath", "")),
                "main_class=" + encodeMainClass(),
                SCRIPT);
    }

    static int cores(SparkConf conf) {
        return conf.getInt("spark.executor.cores", 1);
    }

    static long heapMb(SparkConf conf) {
        return conf.getSizeAsMb("spark.executor.memory", "1g");
    }

    private static List<String> javaArguments(SparkConf conf) {
        var arguments = new ArrayList<>(List.of("-Xmx" + heapMb(conf) + "m"));
        for (var key : List.of("spark.executor.defaultJavaOptions", "spark.executor.extraJavaOptions")) {
            arguments.addAll(asJava(Utils.splitCommandString(conf.get(key, ""))));
        }
        // These settings exclude keys and passwords. The executor fetches all others from the driver.
        for (var setting : conf.getAll()) {
            if (SparkConf.isExecutorStartupConf(setting._1())) arguments.add("-D" + setting._1() + "=" + setting._2());
        }
        var driver = new RpcEndpointAddress(
                conf.get("spark.driver.host"),
                conf.getInt("spark.driver.port", 0),
                CoarseGrainedSchedulerBackend.ENDPOINT_NAME());
        arguments.add(ExecutorMain.class.getName());
        arguments.addAll(List.of("--driver-url", driver.toString(), "--cores", String.valueOf(cores(conf))));
        arguments.addAll(List.of("--app-id", "{{APP_ID}}", "--executor-id", "{{EXECUTOR_ID}}"));
        return arguments;
    }

    /** The command carries the class, because the key {@code files} needs an isolator that an agent may lack. */
    private static String encodeMainClass() {
        try (var file = ExecutorMain.class.getResourceAsStream("ExecutorMain.class")) {
            return Base64.getEncoder().encodeToString(file.readAllBytes());
        } catch (IOException e) {
            throw new UncheckedIOException("cannot read the executor's main class from the jar", e);
        }
    }

    private static String quote(String word) {
        return "'" + word.replace("'", "'\\''") + "'";
    }
}
