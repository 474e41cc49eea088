"""Runs one command with avmesos."""

import sys

from avmesos.client import MesosClient

SIZE = {"cpus": 0.1, "mem": 32}
pending = ["avmesos"]


def on_offers(offers):
    for offer in offers:
        offered = {one["name"]: one["scalar"]["value"] for one in offer.get_offer()["resources"] if "scalar" in one}
        if not pending or any(offered.get(name, 0) < SIZE[name] for name in SIZE):
            offer.decline()
            continue
        task = {
            "name": "avmesos",
            "task_id": {"value": pending.pop()},
            "agent_id": offer.get_offer()["agent_id"],
            "command": {"value": "true"},
            "resources": [{"name": name, "type": "SCALAR", "scalar": {"value": SIZE[name]}} for name in SIZE],
        }
        offer.accept([task])


def on_update(update):
    print("update:", update["status"]["state"])
    if update["status"]["state"] not in ("TASK_STARTING", "TASK_RUNNING"):
        client.tearDown()


client = MesosClient(mesos_urls=[sys.argv[1]], frameworkName="airflow", max_reconnect=10)
client.set_credentials("airflow", "unused")
client.set_role("airflow")
client.on(MesosClient.OFFERS, on_offers)
client.on(MesosClient.UPDATE, on_update)
client.register()
