/**
 * Measures `mesoctl top` on a large, busy cluster: CPU time, memory, and the latency from a key press or an event to
 * the screen. Another process generates the event stream, and `top` runs in a real pseudo-terminal. Requires a built
 * dist/.
 * Run: npm run bench -- top [SECONDS] [AGENTS] [TASKS] [EVENTS] [--size 120x40]... [--keys 200]
 *   --checkout DIR    measures the built program of another checkout
 *   --memory MINUTES  measures only memory, while moving through screens whose text keeps changing
 */
import { type ChildProcess, fork } from 'node:child_process';
import { join, relative } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { mesoctlPath, projectRoot, until } from '../harness/process.mjs';
import { PtyProgram } from '../harness/pty.js';
import { usageOf } from './process-usage.js';
import { printHeader, printSamples } from './report.js';

const { values: flags, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    size: { type: 'string', multiple: true, default: ['120x40'] },
    keys: { type: 'string', default: '200' },
    checkout: { type: 'string', default: projectRoot },
    memory: { type: 'string' },
  },
});
const [seconds = 10, agents = 10_000, tasks = 100_000, events = 1_000] = positionals.map(Number);
const MARKS = 10;
/** Visits the lists, two detail screens and a panel. Tasks are paged, so that new rows keep appearing. */
const TOUR = ['1', '2', '\r', '3', '\r', '4', '5', '\u001b[6~', 'i', 'h', '\u001b[6~', '6', '7'];
const MEMORY_PERIODS = 12;

async function startMaster(): Promise<{ readonly child: ChildProcess; readonly port: number }> {
  const child = fork(join(projectRoot, 'test/bench/stream-master-process.ts'), [agents, tasks, events].map(String), {
    execArgv: ['--import', 'tsx'],
  });
  const port = await new Promise<number>((resolve, reject) => {
    child.once('message', (message: { readonly port: number }) => resolve(message.port));
    child.once('exit', () => reject(new Error('the master exited')));
  });
  return { child, port };
}

async function measureIdle(top: PtyProgram, name: string): Promise<void> {
  const before = usageOf(top.pid);
  const bytes = top.raw.length;
  let highest = before.rssMb;
  for (let second = 0; second < seconds; second++) {
    await pause(1000);
    highest = Math.max(highest, usageOf(top.pid).rssMb);
  }
  const after = usageOf(top.pid);
  const percent = ((after.cpuSeconds - before.cpuSeconds) / seconds) * 100;
  console.log(
    `${name}: ${percent.toFixed(1)} % of one core over ${seconds} s; RSS ${after.rssMb.toFixed(0)} MB, highest ${highest.toFixed(0)}, peak since start ${after.peakMb.toFixed(0)}; ${((top.raw.length - bytes) / seconds).toFixed(0)} bytes/s to the terminal`,
  );
}

/** Measures the time from a key press to the first output that moves the selection. */
async function measureKeys(top: PtyProgram, name: string): Promise<void> {
  const samples: number[] = [];
  // Move away from the first row, where the up key has no effect.
  for (let i = 0; i < 20; i++) top.type('\u001b[6~');
  await pause(1_000);
  for (let i = 0; i < Number(flags.keys); i++) {
    await pause(90 + Math.random() * 40);
    top.raw = '';
    const started = performance.now();
    top.type('j');
    while (!top.raw.includes('\u001b[7m') && performance.now() - started < 2_000) await pause(1);
    samples.push(performance.now() - started);
  }
  printSamples(name, samples, 'ms');
}

async function measureEvents(top: PtyProgram, child: ChildProcess, name: string): Promise<void> {
  const samples: number[] = [];
  for (let i = 0; i < MARKS; i++) {
    await pause(300 + Math.random() * 700);
    const mark = `mark-${i}-${Math.random().toString(36).slice(2, 6)}`;
    const answer = new Promise<number>((resolve) => {
      child.once('message', (message: { readonly atUnixMs: number }) => resolve(message.atUnixMs));
    });
    child.send({ mark });
    const atUnixMs = await answer;
    while (!top.raw.slice(-20_000).includes(mark) && Date.now() - atUnixMs < 5_000) await pause(2);
    samples.push(Date.now() - atUnixMs);
  }
  printSamples(name, samples, 'ms');
}

/** Prints the range of the RSS per period. Its minimum follows a garbage collection, so a leak would raise it. */
async function measureMemory(top: PtyProgram, minutes: number): Promise<void> {
  const periodMs = (minutes * 60_000) / MEMORY_PERIODS;
  let step = 0;
  for (let period = 1; period <= MEMORY_PERIODS; period++) {
    const samples: number[] = [];
    for (const endMs = performance.now() + periodMs; performance.now() < endMs;) {
      top.raw = '';
      top.type(TOUR[step++ % TOUR.length] ?? '');
      await pause(1_000);
      samples.push(usageOf(top.pid).rssMb);
    }
    await top.waitForText('* live');
    const minute = ((period * minutes) / MEMORY_PERIODS).toFixed(1);
    console.log(`minute ${minute}: RSS ${Math.min(...samples).toFixed(0)} to ${Math.max(...samples).toFixed(0)} MB`);
  }
}

async function measureSpeed(top: PtyProgram, child: ChildProcess, size: string): Promise<void> {
  await measureIdle(top, `${size} overview`);
  top.type('5');
  await pause(2_000);
  await measureIdle(top, `${size} tasks`);
  await measureKeys(top, `${size} tasks: key to paint`);
  top.type('7/mark-\r');
  await pause(2_000);
  await measureEvents(top, child, `${size} events: event to screen`);
}

printHeader(`top: ${agents} agents, ${tasks} tasks, ${events} events/s`);
const { child, port } = await startMaster();
try {
  for (const size of flags.size) {
    const [columns, rows] = size.split('x').map(Number);
    const started = performance.now();
    const top = new PtyProgram({
      command: process.execPath,
      args: [join(flags.checkout, relative(projectRoot, mesoctlPath)), 'top', '--master', `127.0.0.1:${port}`],
      columns,
      rows,
    });
    try {
      await until('the first frame', () => top.raw.includes('connecting to'), { pollMs: 1 });
      const first = performance.now() - started;
      await top.waitForText('live', 60_000);
      console.log(
        `${size}: first frame after ${first.toFixed(0)} ms, live after ${((performance.now() - started) / 1000).toFixed(1)} s`,
      );
      await pause(5_000);
      await (flags.memory === undefined ? measureSpeed(top, child, size) : measureMemory(top, Number(flags.memory)));
      top.type('q');
      await top.exited;
    } finally {
      await top.end();
    }
  }
} finally {
  child.kill();
}
