/**
 * Master, agent and scheduler are killed with SIGKILL in turn while 50 tasks run. Each task has its own exit status, and
 * exits either during a downtime or just before a kill, so that a lost or an invented status is detected.
 */
import { execFileSync } from 'node:child_process';
import { closeSync, mkdtempSync, openSync, readFileSync, writeFileSync, writeSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { afterAll, expect, it } from 'vitest';
import { TERMINAL_STATES } from '../harness/api.mjs';
import { type Cluster, startCluster } from '../harness/cluster.mjs';
import { isLong } from '../harness/long.js';
import { StartedProcess, sweep, until } from '../harness/process.mjs';

/** The short form kills each of the three processes twice. */
const ROUNDS = isLong ? 20 : 6;
const TASKS = 50;
/** The time for a released task to exit while the killed process is down. */
const DOWN_MS = 300;
const MAX_KILL_DELAY_MS = 40;
const schedulerPath = fileURLToPath(new URL('durable-scheduler.mjs', import.meta.url));

interface Expected {
  readonly taskId: string;
  readonly command: string;
  readonly state: string;
  readonly message: string;
}
interface Line {
  readonly kind: string;
  readonly taskId?: string;
  readonly state?: string;
  readonly uuid?: string;
  readonly message?: string;
  readonly source?: string;
  readonly reason?: string;
}

/**
 * Task i waits for a line on its FIFO. Then every tenth task kills itself with SIGKILL, one exits with 137 (which must
 * not be reported as a signal), and the others exit with i mod 7.
 */
function plan(fifos: readonly string[]): Expected[] {
  return fifos.map((fifo, i) => {
    const taskId = `task-${i}`;
    const wait = `read line < ${fifo}`;
    if (i % 10 === 9)
      return {
        taskId,
        command: `${wait}; kill -9 $$`,
        state: 'TASK_FAILED',
        message: 'Command terminated with signal Killed',
      };
    const code = i === 20 ? 137 : i % 7;
    return {
      taskId,
      command: `${wait}; exit ${code}`,
      state: code === 0 ? 'TASK_FINISHED' : 'TASK_FAILED',
      message: `Command exited with status ${code}`,
    };
  });
}

let cluster: Cluster | undefined;
let scheduler: StartedProcess | undefined;
let scratch: string | undefined;
let gates: number[] = [];

afterAll(async () => {
  await scheduler?.end('SIGKILL');
  await cluster?.stop();
  for (const gate of gates) closeSync(gate);
  if (scratch !== undefined) await sweep(scratch);
});

it(`${ROUNDS} rounds of kill -9 lose no task and invent none`, { timeout: 400_000 }, async () => {
  scratch = mkdtempSync(join(tmpdir(), 'mesoctl-kill-'));
  const logPath = join(scratch, 'scheduler.jsonl');
  const tasksPath = join(scratch, 'tasks.json');
  cluster = await startCluster({ agents: 1, agent: { resources: 'cpus:8;mem:8192;disk:1024' } });
  const running = cluster;
  const fifos = Array.from({ length: TASKS }, (_, i) => `${scratch}/gate-${i}`);
  execFileSync('mkfifo', fifos);
  // Opening a FIFO for both reading and writing does not block, and keeps a line until the task reads it.
  gates = fifos.map((fifo) => openSync(fifo, 'r+'));
  const tasks = plan(fifos);
  writeFileSync(tasksPath, JSON.stringify(tasks));

  const startScheduler = () => {
    scheduler = new StartedProcess({
      name: 'scheduler',
      logPath: join(scratch as string, 'scheduler.log'),
      command: process.execPath,
      args: [schedulerPath, running.master.url, logPath, tasksPath],
    });
    return scheduler;
  };
  startScheduler();
  const lines = () => readLog(logPath);
  const statuses = () => lines().filter((line) => line.kind === 'status');
  await until(
    'all tasks run',
    () =>
      new Set(
        statuses()
          .filter((one) => one.state === 'TASK_RUNNING')
          .map((one) => one.taskId),
      ).size === TASKS,
    { deadlineMs: 120_000, pollMs: 100, explain: () => `${running.logs()}\n${scheduler?.log()}` },
  );

  const waitForExits = (indexes: readonly number[]) => {
    const open = () => {
      const exited = statuses().filter((one) => TERMINAL_STATES.has(one.state ?? ''));
      return indexes.filter((i) => !exited.some((one) => one.taskId === tasks[i]?.taskId));
    };
    return until('the released tasks are reported', () => open().length === 0, {
      deadlineMs: 90_000,
      pollMs: 100,
      explain: () => `open: ${open()}\n${running.logs()}`,
    });
  };
  const release = (indexes: readonly number[]) => {
    for (const i of indexes) writeSync(gates[i] as number, '\n');
  };
  const all = [...tasks.keys()];

  for (let round = 0; round < ROUNDS; round++) {
    const [duringDowntime = 0, ...beforeKill] = all.filter((i) => Math.floor((i * ROUNDS) / TASKS) === round);
    release(beforeKill);
    // The delay varies, so that the kill hits the status updates of these tasks at different stages.
    await pause((MAX_KILL_DELAY_MS * round) / ROUNDS);
    const victim = round % 3;
    if (victim === 0) await running.master.kill();
    else if (victim === 1) await running.agents[0]?.kill();
    else await scheduler?.end('SIGKILL');
    release([duringDowntime]);
    await pause(DOWN_MS);
    if (victim === 0) await running.master.restart();
    else if (victim === 1) await running.agents[0]?.restart();
    else startScheduler();
    await waitForExits([duringDowntime]);
  }
  await waitForExits(all);

  expect(lines().filter((line) => line.kind === 'error')).toEqual([]);
  for (const task of tasks) {
    const ends = dedupe(statuses().filter((one) => one.taskId === task.taskId && TERMINAL_STATES.has(one.state ?? '')));
    expect(ends, `terminal states of ${task.taskId}`).toEqual([`${task.state} ${task.message}`]);
  }
});

/** The terminal states of one task, each once: redeliveries and reconciliation answers repeat them. */
function dedupe(ends: readonly Line[]): string[] {
  const told = ends.filter((one) => one.reason !== 'REASON_RECONCILIATION');
  return [...new Set((told.length > 0 ? told : ends).map((one) => `${one.state} ${one.message}`))];
}

function readLog(path: string): Line[] {
  try {
    return readFileSync(path, 'utf8')
      .split('\n')
      .filter((line) => line.endsWith('}'))
      .map((line) => JSON.parse(line) as Line);
  } catch {
    return [];
  }
}
