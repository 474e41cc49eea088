// The v1 API counterpart of ../go for the soak test. It reads the same commands (launch, fill, stop) and writes the
// same event log (../framework.ts). It may be killed at any time. It uses plain JSON over node:http and no product
// code.
import { appendFileSync, readFileSync } from 'node:fs';
import { Agent } from 'node:http';
import { userInfo } from 'node:os';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { scalars, TERMINAL_STATES, TestScheduler } from '../../harness/api.mjs';

const RECONCILE_AFTER_MS = 3_000;
const POLL_MS = 50;

const text = { type: 'string' };
const { values: flags } = parseArgs({ options: { masters: text, dir: text, name: text, role: text, mem: text } });

let frameworkId;
/** Maps the id of every task ever launched to its agent id. */
const agentOf = new Map();
const live = new Set();
/** Reconciliation time for each task that has had no update since its launch or since the subscription. */
const unheard = new Map();
const waiting = [];
let filler = '';
let obeyed = 0;

function readLines(file) {
  const lines = readFileSync(join(flags.dir, file), 'utf8').split('\n');
  return lines.slice(0, -1).map((line) => JSON.parse(line));
}

function write(entry) {
  appendFileSync(join(flags.dir, 'diary'), `${JSON.stringify(entry)}\n`);
  apply(entry);
}

function apply({ kind, id, agent, state }) {
  if (kind === 'registered') {
    frameworkId = id;
    for (const taskId of live) unheard.set(taskId, 0);
  } else if (kind === 'launch') {
    agentOf.set(id, agent);
    live.add(id);
    unheard.set(id, performance.now() + RECONCILE_AFTER_MS);
  } else if (kind === 'status') {
    unheard.delete(id);
    if (TERMINAL_STATES.has(state)) live.delete(id);
  }
}

/** Launches one task per offer, so that the master decides which framework gets the remainder. */
function onOffer(scheduler, offer) {
  const { id, text: command } = waiting.shift() ?? { id: `${flags.name}.${agentOf.size}`, text: filler };
  if (command === '') return scheduler.launch(offer, [], { refuse_seconds: 3600 });
  write({ kind: 'launch', id, agent: offer.agent_id.value });
  const task = {
    name: id,
    task_id: { value: id },
    resources: scalars({ cpus: 1, mem: Number(flags.mem) }),
    command: { value: `MESOS_TASK_ID=${id}; ${command}` },
  };
  return scheduler.launch(offer, [task], { refuse_seconds: 0 });
}

async function onEvent(scheduler, { type, offers, update, error }) {
  if (type === 'OFFERS') for (const offer of offers.offers) await onOffer(scheduler, offer);
  if (type === 'ERROR') write({ kind: 'error', text: error.message });
  if (type !== 'UPDATE') return;
  const { task_id, state, reason, message } = update.status;
  // Record the update first, because an acknowledged update is never resent.
  write({ kind: 'status', id: task_id.value, state, reason, text: message });
  await scheduler.acknowledge(update.status);
}

async function obey(scheduler, order) {
  if (order.kind === 'stop') {
    if ((await scheduler.call({ type: 'TEARDOWN' })).status === 202) process.exit(0);
    throw new Error('not torn down');
  }
  if (order.kind === 'fill') filler = order.text;
  else if (!agentOf.has(order.id) && !waiting.some(({ id }) => id === order.id)) waiting.push(order);
  await scheduler.call({ type: 'REVIVE' });
}

async function reconcile(scheduler) {
  const due = [...unheard].filter(([, at]) => at <= performance.now()).map(([id]) => id);
  for (const id of due) unheard.set(id, performance.now() + RECONCILE_AFTER_MS);
  const tasks = due.map((id) => ({ task_id: { value: id }, agent_id: { value: agentOf.get(id) } }));
  if (tasks.length > 0) await scheduler.call({ type: 'RECONCILE', reconcile: { tasks } });
}

/** Runs one subscription until its stream closes or a call fails. Calls are sent sequentially. */
async function serve(master) {
  const scheduler = await TestScheduler.subscribe(master, {
    user: userInfo().username,
    name: flags.name,
    role: flags.role,
    failover_timeout: 3600,
    checkpoint: true,
    capabilities: [{ type: 'PARTITION_AWARE' }],
    ...(frameworkId === undefined ? {} : { id: { value: frameworkId } }),
  });
  scheduler.callAgent = new Agent({ keepAlive: true });
  try {
    write({ kind: 'registered', id: scheduler.frameworkId.value, text: master });
    for (; !scheduler.closed; await pause(POLL_MS)) {
      for (const order of readLines('orders').slice(obeyed)) {
        await obey(scheduler, order);
        obeyed += 1;
      }
      for (const event of scheduler.events.splice(0)) await onEvent(scheduler, event);
      await reconcile(scheduler);
    }
  } finally {
    scheduler.close();
    scheduler.callAgent.destroy();
  }
}

readLines('diary').forEach(apply);
for (;;)
  for (const master of flags.masters.split(',')) {
    await serve(master).catch((error) => console.error(`${master}: ${error.message}`));
    await pause(POLL_MS);
  }
