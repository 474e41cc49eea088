"""Runs the query of spark-sql.ts, and prints its result and its duration as JSON."""

import json
import sys
import time

from pyspark.sql import SparkSession

QUERY = """
SELECT customers.id % 10 AS region, count(*), sum(orders.id % 997), bit_xor(hash(orders.id))
FROM range(0, {rows}, 1, 8) orders
JOIN range(0, {rows} DIV 10, 1, 8) customers ON pmod(xxhash64(orders.id), {rows} DIV 10) = customers.id
GROUP BY region ORDER BY region
"""

with SparkSession.builder.getOrCreate() as spark:
    started = time.monotonic()
    rows = spark.sql(QUERY.format(rows=int(sys.argv[1]))).collect()
    seconds = time.monotonic() - started
    # The list includes the driver.
    executors = len(spark.sparkContext._jsc.statusTracker().getExecutorInfos()) - 1
    print(json.dumps({"rows": rows, "seconds": seconds, "executors": executors}))
