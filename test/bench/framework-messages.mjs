// Measures the master's CPU time for each MiB of framework messages, in each format and direction. This process is both
// the scheduler and the executor. Usage: node test/bench/framework-messages.mjs [KIB_PER_MESSAGE...]
// MASTER_BIN names the bin/run.js of another build.
import { randomBytes } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { userInfo } from 'node:os';
import { setTimeout as pause } from 'node:timers/promises';
import { execa } from 'execa';
import { SchedulerClient, takeScalars } from 'mesoctl/client';
import { startCluster } from '../harness/cluster.mjs';
import { until } from '../harness/process.mjs';

const TOTAL_MIB = 64;
const sizes = process.argv.length > 2 ? process.argv.slice(2).map(Number) : [128, 1024];
const cluster = await startCluster({ master: { binPath: process.env.MASTER_BIN } });

/** Returns the CPU time of the master's main thread and of all its threads, in ms. */
function readCpuMs() {
  const { pid } = cluster.master;
  return [`${pid}/task/${pid}`, pid].map((path) => {
    const fields = readFileSync(`/proc/${path}/stat`, 'utf8').split(') ')[1].split(' ');
    return (Number(fields[11]) + Number(fields[12])) * 10;
  });
}

/** Resolves with the longest response time of /health during `work`, in ms. */
async function watchHealth(work) {
  const args = ['--silent', '--rate', '50/s', '--write-out', '%{stderr}%{time_total}\\n'];
  const curl = execa('curl', [...args, `${cluster.master.url}/health?[1-100000]`], { reject: false, lines: true });
  await work();
  curl.kill();
  return Math.round(1000 * Math.max(...(await curl).stderr.map(Number)));
}

async function measure(name, kib, transfer) {
  for (let i = 0; i < 3; i++) await transfer();
  const before = readCpuMs();
  for (let sent = 0; sent < TOTAL_MIB * 1024; sent += kib) await transfer();
  const [main, all] = readCpuMs().map((ms, i) => ((ms - before[i]) / TOTAL_MIB).toFixed(1));
  const healthMs = await watchHealth(async () => {
    for (let sent = 0; sent < (TOTAL_MIB / 2) * 1024; sent += kib) await transfer();
  });
  console.log(`${name}, ${kib} KiB: ${all} ms/MiB, ${main} on the main thread; /health within ${healthMs} ms`);
}

async function run(format) {
  const framework = { name: format, user: userInfo().username };
  const scheduler = new SchedulerClient({ masters: cluster.master.address, format, framework });
  const events = scheduler.events();
  const next = async (type) => {
    const { value } = await events.next();
    return value.type === type ? value : next(type);
  };
  const [{ agent_id, id, resources }] = (await next('OFFERS')).offers;
  const executor_id = { value: 'e' };
  const executor = { executor_id, command: { value: 'sleep 600' } };
  const task = { name: 't', task_id: { value: 't' }, agent_id, executor };
  await scheduler.launch([id], [{ ...task, resources: takeScalars(resources, { cpus: 0.1, mem: 32 }) }]);
  const post = (call) =>
    fetch(`${cluster.agents[0].url}/api/v1/executor`, {
      method: 'POST',
      headers: { 'Content-Type': 'application/json', Accept: 'application/x-protobuf' },
      body: JSON.stringify({ framework_id: scheduler.frameworkId, executor_id, ...call }),
    });
  const stream = await until('the executor has subscribed', async () => {
    const response = await post({ type: 'SUBSCRIBE', subscribe: {} });
    return response.ok && response.body.getReader();
  });
  let missing = 0;
  for (const kib of sizes) {
    const data = randomBytes(kib * 1024);
    await measure(`${format} from the scheduler`, kib, async () => {
      await scheduler.message(agent_id, executor_id, data);
      for (missing += data.length; missing > 0; ) missing -= (await stream.read()).value.length;
    });
    const message = { data: data.toString('base64') };
    await measure(`${format} to the scheduler`, kib, () =>
      Promise.all([post({ type: 'MESSAGE', message }), next('MESSAGE')]),
    );
  }
  await scheduler.teardown();
}

try {
  // V8 compacts the heap of each thread some seconds after its start.
  await pause(12_000);
  for (const format of ['json', 'protobuf']) await run(format);
} finally {
  await cluster.stop();
}
