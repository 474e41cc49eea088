package mesoctl.spark;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.apache.spark.SparkConf;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class ExecutorJobTest {
    private final SparkConf conf = new SparkConf(false).setAppName("test").set("spark.driver.host", "127.0.0.1");

    @TempDir
    Path sandbox;

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            executor.cores               | 4            | cpus        | 4
            executor.memory              | 512m         | mem         | "896M"
            executor.memory              | 10g          | mem         | "11264M"
            executor.memoryOverhead      | 100          | mem         | "1124M"
            executor.pyspark.memory      | 1g           | mem         | "2432M"
            executor.resource.gpu.amount | 2            | gpus        | 2
            mesoctl.mem                  | 4G           | mem         | "4G"
            mesoctl.cpus                 | 0.5          | cpus        | 0.5
            mesoctl.preemptible          | false        | preemptible | false
            mesoctl.image                | 10.0.0.1/a:4 | image       | "10.0.0.1/a:4"
            mesoctl.user                 | "185"        | user        | "185"
            mesoctl.where                | {"rack":"1"} | where       | {"rack":"1"}
            """)
    void convertsSettingsToKeys(String setting, String value, String key, String json) {
        conf.set("spark." + setting, value);
        assertEquals(json, job(Map.of()).document().json().get(key).toString());
    }

    @ParameterizedTest
    @CsvSource({"spark.mesoctl.retries,3", "spark.mesoctl.where,{rack: 1}"})
    void namesARejectedSetting(String setting, String value) {
        conf.set(setting, value);
        var error = assertThrows(IllegalArgumentException.class, () -> job(Map.of()));
        assertTrue(error.getMessage().contains(setting));
    }

    @Test
    void keepsCredentialsOutOfTheDocument() {
        conf.set("spark.authenticate.secret", "hidden-1").set("spark.ssl.rpc.keyStorePassword", "hidden-2");
        var job = job(Map.of("_SPARK_AUTH_SECRET", "hidden-1", "API_KEY", "hidden-3", "TZ", "UTC"));
        assertFalse(job.document().toString().contains("hidden"));
        assertEquals(Set.of("hidden-1", "hidden-3"), Set.copyOf(job.secrets().values()));
    }

    @Test
    void usesTheDriversPathsOnlyAsADefaultWithoutAnImage() {
        assertEquals("/driver", sparkHomeOf(job(Map.of())));
        assertEquals("/agent", sparkHomeOf(job(Map.of("SPARK_HOME", "/agent"))));
        conf.set("spark.mesoctl.image", "spark");
        assertEquals("", sparkHomeOf(job(Map.of())));
    }

    @Test
    void passesArgumentsUnchangedAndRemovesOnlyItsOwnScratchFiles() throws IOException {
        conf.set("spark.executor.extraJavaOptions", "\"-Da=it's $HOME,*\" -Db={{APP_ID}}-{{EXECUTOR_ID}}");
        var disks = List.of(Files.createDirectory(sandbox.resolve("a b")), Files.createDirectory(sandbox.resolve("c")));
        var output = runCommand(Map.of("SPARK_LOCAL_DIRS", disks.get(0) + "," + disks.get(1)));
        assertTrue(output.contains("\n-Da=it's $HOME,*\n-Db=app-7\n"), output);
        assertTrue(output.contains("," + disks.get(1) + "/tmp."), output);
        for (var disk : disks) assertEquals(0, disk.toFile().list().length);
    }

    @ParameterizedTest
    @CsvSource({"127.0.0.2,127.0.0.2", "0.0.0.0,agent", "'',agent"})
    void passesTheAgentsAddress(String agentIp, String expected) throws IOException {
        assertTrue(runCommand(Map.of("LIBPROCESS_IP", agentIp)).endsWith("--hostname\n" + expected + "\n"));
    }

    @ParameterizedTest
    @CsvSource({"TZ,UTC,C.UTF-8", "LANG,de_DE.ISO-8859-1,de_DE.ISO-8859-1"})
    void setsALocaleUnlessTheTaskHasOne(String name, String value, String expected) throws IOException {
        assertTrue(runCommand(Map.of(name, value)).startsWith(expected + "\n"));
    }

    @Test
    void doesNotReuseAnIdAfterAPreemption() throws IOException {
        assertEquals("", runCommand(Map.of("MESOCTL_RUN_PREEMPTIONS", "1")));
    }

    private ExecutorJob job(Map<String, String> executorEnv) {
        return ExecutorJob.of(conf, executorEnv, Map.of("SPARK_HOME", "/driver"));
    }

    private static String sparkHomeOf(ExecutorJob job) {
        return job.document().json().at("/env/SPARK_HOME").asText();
    }

    /** Runs the command with a {@code java} that prints its locale, its scratch directories and its arguments. */
    private String runCommand(Map<String, String> variables) throws IOException {
        Files.createDirectory(sandbox.resolve("jars"));
        var java = "java() { printf '%s\\n' \"$LANG\" \"$SPARK_LOCAL_DIRS\" \"$@\"; }\n";
        var builder = new ProcessBuilder("sh", "-c", java + ExecutorCommand.of(conf, "app")).redirectErrorStream(true);
        var env = builder.environment();
        env.keySet().retainAll(Set.of("PATH"));
        env.putAll(Map.of("MESOS_SANDBOX", sandbox.toString(), "SPARK_HOME", sandbox.toString(), "HOST", "agent"));
        env.putAll(Map.of("MESOCTL_RUN_PREEMPTIONS", "0", "SPARK_EXECUTOR_ID", "7"));
        env.putAll(variables);
        return new String(builder.start().getInputStream().readAllBytes());
    }
}
