// Crawls one site, with a task for each page. It is both the scheduler and the executor. See ../README.md.
import { randomUUID } from 'node:crypto';
import { appendFileSync, readFileSync } from 'node:fs';
import { connect, Executor, executorInfo, executorTask } from 'mesoctl/client';

const [node, program, start, journal] = process.argv;
const executor = executorInfo('crawler', [node, program, '--executor']);

async function fetchLinks(url, signal) {
  const response = await fetch(url, { redirect: 'manual', signal });
  const page = await response.text();
  if (response.status !== 200) throw new Error(`HTTP status ${response.status}`);
  const links = Array.from(page.matchAll(/href="([^"#\s]+)/g), ([, href]) => URL.parse(href, url)?.href);
  return [...new Set(links)].filter((link) => link?.startsWith(`${new URL(url).origin}/`)).join('\n');
}

async function execute() {
  const requests = new WeakMap();
  for await (const { type, task } of new Executor()) {
    if (type === 'LAUNCH') {
      task.running();
      requests.set(task, new AbortController());
      void fetchLinks(String(task.data), requests.get(task).signal).then(task.finish).catch(task.fail);
    } else if (type === 'KILL') {
      task.killed();
      requests.get(task).abort();
    }
  }
}

// The scheduler's state. A restarted process rebuilds it from the journal.
const framework = { name: 'crawler' };
const [waiting, running, results] = [new Set(), new Map(), new Map()];

function apply([kind, id, value]) {
  const url = running.get(id);
  running.delete(id);
  if (kind === 'subscribed') framework.id = { value: id };
  else if (kind === 'launched') {
    waiting.delete(value);
    running.set(id, value);
    results.set(value, 'failed');
  } else if (kind === 'TASK_FINISHED') {
    results.set(url, value.length);
    for (const link of value) if (!results.has(link)) waiting.add(link);
  } else if (kind !== 'TASK_FAILED' && kind !== 'TASK_ERROR') waiting.add(url);
}

function record(...entry) {
  appendFileSync(journal, `${JSON.stringify(entry)}\n`);
  apply(entry);
}

function launchOn(offer) {
  for (const url of waiting) {
    const [id, taken] = [randomUUID(), offer.take({ cpus: 0.1, mem: 32, executor })];
    if (taken === undefined) return;
    record('launched', id, url);
    offer.launch(executorTask(id, url, taken));
  }
}

function recordEnd({ data = [], message, state, task_id }) {
  if (state !== 'TASK_FINISHED') console.error(running.get(task_id.value), state, message);
  record(state, task_id.value, String(Buffer.from(data)).match(/.+/g) ?? []);
}

async function schedule() {
  waiting.add(new URL(start).href);
  for (const line of String(readFileSync(journal, { flag: 'a+' })).match(/.+/g) ?? []) apply(JSON.parse(line));
  const scheduler = await (await connect()).scheduler(framework, running.keys());
  for await (const event of scheduler) {
    if (event.type === 'SUBSCRIBED') record('subscribed', scheduler.frameworkId);
    else if (event.type === 'OFFER') launchOn(event);
    else if (event.isTerminal && running.has(event.status.task_id.value)) {
      // The result is recorded before the next event acknowledges it.
      recordEnd(event.status);
      scheduler.revive();
    }
    if (waiting.size + running.size === 0) await scheduler.teardown();
  }
  for (const url of [...results.keys()].sort()) console.log(`${url} ${results.get(url)}`);
}

if (start === '--executor') await execute();
else if (journal !== undefined) await schedule();
else {
  console.error('Usage: crawler.mjs URL JOURNAL');
  process.exitCode = 1;
}
