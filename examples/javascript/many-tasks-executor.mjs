// A standalone Node executor that uses only the executor API. It runs each task's `data` as a shell command and echoes
// messages in upper case. It survives an agent restart by resubscribing with its unacknowledged tasks and updates. It
// prints one line per event to stdout.
import { spawn } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { request } from 'node:http';
import { setTimeout as pause } from 'node:timers/promises';

const { env } = process;
const url = `http://${env.MESOS_AGENT_ENDPOINT}/api/v1/executor`;
const token = env.MESOS_EXECUTOR_AUTHENTICATION_TOKEN;
const ids = { framework_id: { value: env.MESOS_FRAMEWORK_ID }, executor_id: { value: env.MESOS_EXECUTOR_ID } };
/** Milliseconds per unit, for durations such as `2secs` or `15mins`. */
const units = { ms: 1, secs: 1_000, mins: 60_000, hrs: 3_600_000 };
const msOf = (text) => Number.parseFloat(text) * units[text.replace(/[\d.]+/, '')];
const recoveryTimeoutMs = env.MESOS_CHECKPOINT === '1' ? msOf(env.MESOS_RECOVERY_TIMEOUT) : 0;
const backOffMs = msOf(env.MESOS_SUBSCRIPTION_BACKOFF_MAX ?? '1secs') / 4;

/** Unacknowledged tasks and updates, by id. */
const tasks = new Map();
const updates = new Map();
const children = new Map();
let isEnding = false;
let idleSinceMs = Date.now();

/** Sends a call and resolves as soon as the response headers arrive. */
function post(call) {
  const headers = { 'Content-Type': 'application/json', Accept: 'application/json' };
  if (token) headers.Authorization = `Bearer ${token}`;
  return new Promise((resolve, reject) => {
    const sent = request(url, { method: 'POST', headers }, resolve);
    sent.on('error', reject);
    sent.end(JSON.stringify({ ...ids, ...call }));
  });
}

function update(taskId, state, message) {
  const uuid = Buffer.from(randomUUID().replaceAll('-', ''), 'hex').toString('base64');
  const status = { task_id: taskId, state, message, uuid, source: 'SOURCE_EXECUTOR', timestamp: Date.now() / 1000 };
  updates.set(uuid, { status });
  // A lost update is resent with the next subscription.
  post({ type: 'UPDATE', update: { status } }).then(
    (answer) => answer.resume(),
    () => undefined,
  );
}

function launch(task) {
  const { task_id, data } = task;
  tasks.set(task_id.value, task);
  const child = spawn('/bin/sh', ['-c', Buffer.from(data, 'base64').toString()], {
    stdio: ['ignore', 'inherit', 'inherit'],
  });
  children.set(task_id.value, child);
  update(task_id, 'TASK_RUNNING');
  child.on('exit', (code) => {
    children.delete(task_id.value);
    if (child.killed) update(task_id, 'TASK_KILLED', 'as asked');
    else update(task_id, code === 0 ? 'TASK_FINISHED' : 'TASK_FAILED', `code ${code}`);
  });
}

function onEvent(event) {
  const { acknowledged, kill, message, type } = event;
  console.log(type, (acknowledged ?? kill ?? event.launch?.task)?.task_id.value ?? '');
  if (type === 'LAUNCH') launch(event.launch.task);
  else if (type === 'KILL') children.get(kill.task_id.value)?.kill();
  else if (type === 'ACKNOWLEDGED') {
    updates.delete(acknowledged.uuid);
    tasks.delete(acknowledged.task_id.value);
  } else if (type === 'MESSAGE') {
    const data = Buffer.from(Buffer.from(message.data, 'base64').toString().toUpperCase()).toString('base64');
    void post({ type: 'MESSAGE', message: { data } }).then((answer) => answer.resume());
  } else if (type === 'SHUTDOWN') {
    isEnding = true;
    for (const child of children.values()) child.kill();
  }
  if (isEnding && children.size === 0 && updates.size === 0) process.exit(0);
}

/** Subscribes and handles events until the stream closes. */
async function listen() {
  const subscribe = { unacknowledged_tasks: [...tasks.values()], unacknowledged_updates: [...updates.values()] };
  const stream = await post({ type: 'SUBSCRIBE', subscribe });
  if (stream.statusCode !== 200) throw new Error(`SUBSCRIBE: ${stream.statusCode}`);
  let rest = Buffer.alloc(0);
  stream.on('close', () => {
    idleSinceMs = Date.now();
  });
  for await (const chunk of stream) {
    rest = Buffer.concat([rest, chunk]);
    for (let line = rest.indexOf(10); line >= 0; line = rest.indexOf(10)) {
      const end = line + 1 + Number(rest.subarray(0, line));
      if (rest.length < end) break;
      const record = rest.subarray(line + 1, end);
      rest = rest.subarray(end);
      onEvent(JSON.parse(record));
    }
  }
}

for (;;) {
  try {
    await listen();
  } catch (error) {
    console.log('alone', error.message);
  }
  if (Date.now() - idleSinceMs > recoveryTimeoutMs) process.exit(1);
  await pause(backOffMs * Math.random());
}
