package mesoctl.spark;

import static scala.jdk.javaapi.CollectionConverters.asJava;

import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.DeserializationFeature;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.UUID;
import java.util.regex.Pattern;
import mesoctl.generated.Types.JobDocument;
import org.apache.spark.SparkConf;
import org.apache.spark.SparkContext;

/**
 * The job whose runs are the executors of one application.
 *
 * @param secrets the values of the secrets that must be created for the document, by name
 */
record ExecutorJob(JobDocument document, Map<String, String> secrets) {
    private static final String PREFIX = "spark.mesoctl.";
    private static final Set<String> RESERVED_KEYS =
            Set.of("kind", "cmd", "args", "array", "nodes", "retries", "schedule", "after");
    /** Without an image, executors look for Spark, Java and Python where the driver has them. */
    private static final List<String> INHERITED_VARIABLES = List.of("SPARK_HOME", "JAVA_HOME", "PATH");

    private static final Pattern SECRET_VARIABLE = Pattern.compile("(?i)secret|password|token|key");
    private static final ObjectMapper JSON = new ObjectMapper().enable(DeserializationFeature.FAIL_ON_TRAILING_TOKENS);

    static ExecutorJob of(SparkContext context) {
        var security = context.env().securityManager();
        var variables = new HashMap<>(asJava(context.executorEnvs()));
        variables.putAll(asJava(security.getEnvironmentForSslRpcPasswords()));
        if (security.isAuthenticationEnabled()) variables.put("_SPARK_AUTH_SECRET", security.getSecretKey());
        return of(context.conf(), variables, System.getenv());
    }

    static ExecutorJob of(SparkConf conf, Map<String, String> executorEnv, Map<String, String> driverEnv) {
        var document = new JobDocument()
                .name("spark")
                .cpus(ExecutorCommand.cores(conf))
                .mem(memoryMb(conf) + "M")
                .gpus(conf.getLong("spark.executor.resource.gpu.amount", 0))
                .network("host")
                .preemptible(true);
        for (var setting : conf.getAllWithPrefix(PREFIX)) document.set(setting._1(), parse(setting._1(), setting._2()));
        document.name(document.name() + "-" + UUID.randomUUID().toString().substring(24));
        document.putLabels("SPARK_APP_NAME", conf.get("spark.app.name"));

        var job = new ExecutorJob(document, new HashMap<>());
        document.cmd(ExecutorCommand.of(conf, job.id()));
        executorEnv.forEach(job::addVariable);
        if (!document.has("image")) INHERITED_VARIABLES.forEach(name -> job.addVariable(name, driverEnv.get(name)));
        return job;
    }

    /** Returns the id of the job, which is also that of the application. */
    String id() {
        return document.name().replace('/', '.');
    }

    private void addVariable(String name, String value) {
        var env = document.json().withObject("/env");
        if (value == null || env.has(name)) return;
        if (value.isEmpty() || !SECRET_VARIABLE.matcher(name).find()) {
            env.put(name, value);
        } else {
            var secret = document.name() + "/" + name;
            env.putObject(name).put("secret", secret);
            secrets.put(secret, value);
        }
    }

    private static Object parse(String key, String text) {
        var prefix = "cannot use " + PREFIX + key + ": ";
        if (RESERVED_KEYS.contains(key)) {
            throw new IllegalArgumentException(prefix + "the driver decides how executors start. Remove the setting");
        }
        try {
            return JSON.readValue(text, Object.class);
        } catch (JsonProcessingException e) {
            if (!text.startsWith("{") && !text.startsWith("[")) return text;
            throw new IllegalArgumentException(prefix + "it is not valid JSON: " + e.getOriginalMessage(), e);
        }
    }

    /** Returns the size of a container, as Spark computes it for YARN. */
    private static long memoryMb(SparkConf conf) {
        long heap = ExecutorCommand.heapMb(conf);
        long overhead = Math.max(
                (long) (heap * conf.getDouble("spark.executor.memoryOverheadFactor", 0.1)),
                conf.getSizeAsMb("spark.executor.minMemoryOverhead", "384m"));
        boolean hasOffHeap = conf.getBoolean("spark.memory.offHeap.enabled", false);
        return heap
                + conf.getSizeAsMb("spark.executor.memoryOverhead", overhead + "m")
                + conf.getSizeAsMb("spark.executor.pyspark.memory", "0")
                + (hasOffHeap ? conf.getSizeAsBytes("spark.memory.offHeap.size", "0") >> 20 : 0);
    }
}
