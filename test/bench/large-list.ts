/**
 * Times `mesoctl task list --limit 20` against a real master with many running tasks, ten on each emulated agent. The
 * baselines are the same command before any agent has joined, and an empty Node program.
 * Run: npm run bench -- large-list [TASKS]
 */
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { startMaster } from '../harness/cluster.mjs';
import { mesoctlPath, StartedProcess, sweep, until } from '../harness/process.mjs';
import { compare, parseCount, timed } from './compare.js';
import { callJson } from './peers/call-json.js';
import { printHeader } from './report.js';

const RUNS = 11;
const FILL_DEADLINE_MS = 600_000;
const tasks = parseCount('TASKS', process.argv[2] ?? '100000');

printHeader(`task list --limit 20 with ${tasks} tasks`);
const master = await startMaster();
const env = { PATH: process.env.PATH, HOME: master.scratchDir };

function compareWithEmptyProgram(label: string): Promise<void> {
  const time =
    (program: string, ...args: readonly string[]) =>
    async () => ({
      [label]: await timed(() => execFileSync(program, args, { env, stdio: 'pipe' })),
    });
  const list = time(mesoctlPath, 'task', 'list', '--limit', '20', '--master', master.address);
  return compare(new Map(Object.entries({ mesoctl: list, 'An empty Node program': time('node', '/dev/null') })), RUNS);
}

async function countRunning(): Promise<number | undefined> {
  return (await callJson<Record<string, number>>('GET', `${master.url}/metrics/snapshot`))['master/tasks_running'];
}

try {
  await compareWithEmptyProgram('Time without tasks, ms');
  const workload = `--agents ${Math.ceil(tasks / 10)} --tasks ${tasks} --task-resources cpus:0.8;mem:2048`;
  const emulator = new StartedProcess({
    name: 'emulator',
    logPath: join(master.scratchDir, 'emulator.log'),
    command: mesoctlPath,
    args: `emulate --master ${master.address} ${workload} --task-length forever --duration 1hrs`.split(' '),
    env,
  });
  try {
    const options = { deadlineMs: FILL_DEADLINE_MS, pollMs: 1000, explain: () => emulator.log() };
    await until('all tasks are running', async () => (await countRunning()) === tasks, options);
    await compareWithEmptyProgram(`Time with ${tasks.toLocaleString('en-US')} tasks, ms`);
  } finally {
    await emulator.end('SIGKILL');
  }
} finally {
  await master.stop();
  await sweep(master.scratchDir);
}
