#!/bin/bash
# integrations/spark/README.md: spark-submit computes on runs with the default settings, and deletes its job at the end.
. "$LIBRARY"

export SPARK_LOCAL_IP=127.0.0.1
SPARK_HOME=$("$PYSPARK_PYTHON" "${PYSPARK_PYTHON%/*}/find_spark_home.py")
export SPARK_HOME
# These options save CPU time in short-lived JVMs.
quick='-XX:TieredStopAtLevel=1 -XX:+UseSerialGC'

# Maven would need the network, so this builds the jar of pom.xml directly.
find "$SOURCE"/{clients/java,integrations/spark}/src/main/java -name '*.java' >sources
JDK_JAVA_OPTIONS=$quick java com.sun.tools.javac.Main -encoding UTF-8 -proc:none -cp "$(printf %s: "$SPARK_HOME"/jars/*)" -d classes @sources
echo 'Premain-Class: mesoctl.spark.DriverDefaults' >manifest
jar -c -f mesoctl-spark.jar -m manifest -C classes . -C "$SOURCE/integrations/spark/src/main/resources" .

cat >total.py <<'END'
import subprocess

from pyspark.sql import SparkSession

with SparkSession.builder.getOrCreate() as spark:
    context = spark.sparkContext
    print(context.range(1001).sum(), context.applicationId, context.getConf().get("spark.authenticate"))
    with open("job.json", "w") as job:
        subprocess.run(["mesoctl", "job", "show", context.applicationId, "--json"], stdout=job, check=True)
END
"$SPARK_HOME/bin/spark-submit" --master spark+mesoctl:// --driver-java-options "-javaagent:mesoctl-spark.jar $quick" \
  --conf spark.executor.instances=1 --conf spark.mesoctl.user="$(id -un)" --conf spark.ui.enabled=false \
  --conf spark.executorEnv.SPARK_LOCAL_IP=127.0.0.1 --conf spark.executor.extraJavaOptions="$quick" total.py >output
job=$(jq -r .id job.json)
prints "500500 $job true" cat output
satisfies '(.id | startswith("spark-")) and (.runs | length == 1) and (.definition.run | .cpus == 1 and .mem == 1408 and .preemptible)' <job.json
eventually exits 3 mesoctl job show "$job"
