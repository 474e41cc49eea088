"""Crawls one site, with a task for each page. It is both the scheduler and the executor. See ../README.md."""

import json
import re
import sys
import uuid
from contextlib import closing
from http.client import HTTPConnection, HTTPSConnection
from pathlib import Path
from threading import Thread
from typing import Any
from urllib.parse import urljoin, urlsplit

import mesoctl

EXECUTOR = mesoctl.executor_info("crawler", [sys.executable, __file__, "--executor"])


def fetch(task: mesoctl.Task) -> None:
    try:
        url = task.data.decode()
        root = urljoin(url, "/")
        connect = HTTPSConnection if url.startswith("https:") else HTTPConnection
        with closing(connect(urlsplit(url).netloc, timeout=300)) as http:
            http.request("GET", "/" + url.removeprefix(root))
            response = http.getresponse()
            if response.status != 200:
                return task.fail(f"HTTP status {response.status}")
            page = response.read(2**20).decode(errors="replace")
        links = {urljoin(url, href) for href in re.findall(r'href="([^"#\s]+)', page)}
        task.finish("\n".join(link for link in links if link.startswith(root)).encode())
    except Exception as error:
        task.fail(str(error))


def execute() -> None:
    with mesoctl.executor() as executor:
        for event in executor:
            match event:
                case mesoctl.Launch(task):
                    task.running()
                    Thread(target=fetch, args=(task,), daemon=True).start()
                case mesoctl.Kill(task):
                    task.killed()


class Crawl:
    """The scheduler's state. A restarted process rebuilds it from the journal."""

    def __init__(self, url: str, journal: Path) -> None:
        self.framework: mesoctl.mesos.FrameworkOptions = {"name": "crawler"}
        self.waiting = {url}
        self.running: dict[str, str] = {}
        self.results: dict[str, int | str] = {}
        self.journal = journal
        for line in journal.read_text().splitlines() if journal.exists() else []:
            self.apply(json.loads(line))

    def record(self, *entry: object) -> None:
        with self.journal.open("a") as file:
            file.write(json.dumps(entry) + "\n")
        self.apply(entry)

    def apply(self, entry: Any) -> None:
        match entry:
            case "subscribed", framework_id:
                self.framework["id"] = {"value": framework_id}
            case "launched", task_id, url:
                self.waiting.remove(url)
                self.running[task_id] = url
            case "TASK_FINISHED", task_id, links:
                self.results[self.running.pop(task_id)] = len(links)
                self.waiting |= set(links).difference(self.results, self.running.values())
            case "TASK_FAILED" | "TASK_ERROR", task_id, _:
                self.results[self.running.pop(task_id)] = "failed"
            case _, task_id, _:
                self.waiting.add(self.running.pop(task_id))


def schedule(crawl: Crawl) -> None:
    with mesoctl.connect().scheduler(crawl.framework, dict.fromkeys(crawl.running)) as scheduler:
        for event in scheduler:
            match event:
                case mesoctl.Subscribed(framework_id):
                    crawl.record("subscribed", framework_id)
                case mesoctl.Offer():
                    while crawl.waiting and (resources := event.take(cpus=0.1, mem=32, executor=EXECUTOR)):
                        task_id, url = str(uuid.uuid4()), min(crawl.waiting)
                        crawl.record("launched", task_id, url)
                        event.launch(mesoctl.executor_task(task_id, url.encode(), resources))
                # The result is recorded before the next event acknowledges it.
                case mesoctl.Update(task_id, state, status) if event.is_terminal and task_id in crawl.running:
                    if state != "TASK_FINISHED":
                        print(crawl.running[task_id], state, status.get("message"), file=sys.stderr)
                    crawl.record(state, task_id, event.data.decode().split())
                    scheduler.revive()
            if not crawl.waiting and not crawl.running:
                scheduler.teardown()
    for url, result in sorted(crawl.results.items()):
        print(url, result)


match sys.argv[1:]:
    case ["--executor"]:
        execute()
    case [start, path]:
        schedule(Crawl(start if urlsplit(start).path else f"{start}/", Path(path)))
    case _:
        sys.exit("Usage: crawler.py URL JOURNAL")
