"""Two clients that each insert five rows a second, and record the acknowledged ones in /records. PG* variables name the server."""

import sys
import threading
import time

import psycopg2

INTERVAL_SECONDS = 0.2
CLIENTS = {
    "tuned": {"connect_timeout": 2, "tcp_user_timeout": 5000, "keepalives_idle": 2, "keepalives_interval": 1},
    "default": {},
}


def write(name, settings):
    connection = None
    # A restarted client must not reuse a number.
    number = int(time.time() / INTERVAL_SECONDS)
    with open(f"/records/{name}", "a", buffering=1) as record:
        while True:
            number += 1
            try:
                if connection is None:
                    connection = psycopg2.connect(**settings)
                    connection.autocommit = True
                    connection.cursor().execute(f"create table if not exists {name}_rows (id bigint primary key)")
                connection.cursor().execute(f"insert into {name}_rows values ({number})")
                record.write(f"{number} {int(time.time() * 1000)}\n")
            except psycopg2.Error as error:
                print(time.strftime("%T"), name, str(error).strip(), file=sys.stderr, flush=True)
                if connection is not None:
                    connection.close()
                connection = None
            time.sleep(INTERVAL_SECONDS)


for client in CLIENTS.items():
    threading.Thread(target=write, args=client).start()
