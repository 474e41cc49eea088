/**
 * Measures listing all apps with their tasks, which load balancers do after each event. The client is a separate
 * process. Prints the time of the first response, of later ones after one change each, and the longest event loop tick,
 * which is in CPU time because the machine may be busy.
 * Run: node --import tsx test/bench/services-list.ts [APPS] [TASKS]
 */
import { execFile } from 'node:child_process';
import { openSync, readSync } from 'node:fs';
import { promisify } from 'node:util';
import type { App } from '../../src/services/api/records/apps.js';
import type { Instance } from '../../src/services/api/records/instances.js';
import { startHttp } from '../../src/services/http/server/server.js';
import { FakeMaster } from '../unit/services/http/fake-master.js';
import { FakeServices } from '../unit/services/http/fake-services.js';

const apps = Number(process.argv[2] ?? 10_000);
const tasks = Number(process.argv[3] ?? 100_000);
const ROUNDS = 10;

const silent = { debug: () => undefined, info: () => undefined, warn: () => undefined, error: console.error };
const logger = { ...silent, child: () => logger };
const services = new FakeServices();
const template = services.run({
  id: '/template',
  cmd: './serve --port $PORT',
  cpus: 0.5,
  mem: 64,
  labels: { team: 'web' },
});
const one = services.start('/template');
for (let i = 0; i < apps; i++) {
  const id = `/group${i % 100}/app${i}`;
  const app: App = { ...template, spec: { ...template.spec, id } };
  services.apps.set(id, app);
  const instances = new Map<string, Instance>();
  for (let n = 0; n < tasks / apps; n++) {
    const instance = { ...one, id: `group${i % 100}_app${i}.instance-${crypto.randomUUID()}`, appId: id };
    instances.set(instance.id, instance);
  }
  services.instances.set(id, instances);
}

const master = await FakeMaster.start();
const port = await startHttp({
  services: () => services,
  holder: () => undefined,
  ip: '127.0.0.1',
  port: 0,
  hostname: '127.0.0.1',
  masters: [master.address],
  defaultUser: 'nobody',
  logger,
});

const stat = openSync('/proc/thread-self/schedstat', 'r');
const buffer = Buffer.alloc(64);
/** Returns the CPU time of this thread alone. */
function cpuTimeMs(): number {
  const length = readSync(stat, buffer, 0, buffer.length, 0);
  return Number(buffer.toString('latin1', 0, length).split(' ')[0]) / 1e6;
}

/** Longest event loop tick during the current request. */
let longestMs = 0;
let isWatching = true;
function watch(sinceMs: number): void {
  longestMs = Math.max(longestMs, cpuTimeMs() - sinceMs);
  if (isWatching) setImmediate(watch, cpuTimeMs());
}

const run = promisify(execFile);
async function ask(): Promise<{ seconds: number; bytes: number; longestMs: number; cpuMs: number }> {
  isWatching = true;
  longestMs = 0;
  setImmediate(watch, cpuTimeMs());
  const url = `http://127.0.0.1:${port.port}/v2/apps?embed=apps.tasks`;
  const before = process.cpuUsage();
  const { stdout } = await run('curl', ['-s', '-o', '/dev/null', '-w', '%{time_total} %{size_download}', url]);
  isWatching = false;
  const { system, user } = process.cpuUsage(before);
  const [seconds = 0, bytes = 0] = stdout.split(' ').map(Number);
  return { seconds, bytes, longestMs, cpuMs: (system + user) / 1e3 };
}

const first = await ask();
const later: Awaited<ReturnType<typeof ask>>[] = [];
for (let i = 0; i < ROUNDS; i++) {
  services.touch(`/group${i}/app${i}`);
  later.push(await ask());
}
later.sort((a, b) => a.seconds - b.seconds);
const middle = later[ROUNDS >> 1] ?? first;
const show = ({ cpuMs, longestMs, seconds }: typeof first) =>
  `${Math.round(seconds * 1000)} ms, ${Math.round(cpuMs)} ms of CPU time, longest step ${longestMs.toFixed(1)} ms`;
console.log(`${apps} apps, ${tasks} tasks, ${(first.bytes / 2 ** 20).toFixed(1)} MiB`);
console.log(`first: ${show(first)}`);
console.log(`after one change, median of ${ROUNDS}: ${show(middle)}`);
console.log(`heap: ${Math.round(process.memoryUsage().heapUsed / 2 ** 20)} MiB`);
await port.close();
await master.close();
