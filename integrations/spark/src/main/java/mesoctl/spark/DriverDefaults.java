package mesoctl.spark;

import java.security.SecureRandom;
import java.util.HexFormat;

/**
 * Sets the defaults that must precede the driver's start. Spark opens its port before it loads a cluster manager, so
 * the jar is also a Java agent. It instruments no class.
 */
public final class DriverDefaults {
    private static final int KEY_BYTES = 32;

    private DriverDefaults() {}

    /** Sets system properties, which all other sources of Spark's configuration override. */
    public static void premain(String options) {
        var key = new byte[KEY_BYTES];
        new SecureRandom().nextBytes(key);
        var properties = System.getProperties();
        properties.putIfAbsent("spark.authenticate", "true");
        properties.putIfAbsent("spark.authenticate.secret", HexFormat.of().formatHex(key));

        // In a task, Spark could choose the address of the container bridge, which is the same on every agent.
        var agentIp = System.getenv("LIBPROCESS_IP");
        if (agentIp != null && !agentIp.equals("0.0.0.0") && System.getenv("SPARK_LOCAL_IP") == null) {
            properties.putIfAbsent("spark.driver.host", agentIp);
        }
        ExecutorMain.nameUnknownUser();
    }
}
