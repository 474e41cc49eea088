/**
 * Measures durable commits of three local Raft members. Each member is a process with its own
 * directory, threads and socket, and calls fdatasync before every acknowledgement. Proposers run in the leader's
 * process, and concurrent proposals share an entry, as in the registry. The baseline is raft/bare-group.ts.
 * Run: npm run bench -- raft-commits [SECONDS] [RUNS] [throughput,latency]
 */
import { bareCommits } from './raft/bare-group.js';
import { BenchGroup } from './raft/bench-group.js';
import { printHeader, printRuns, printSamples, quantile } from './report.js';

const seconds = Number(process.argv[2] ?? 5);
const runs = Number(process.argv[3] ?? 5);
const rows = (process.argv[4] ?? 'throughput,latency').split(',');
const SEQUENTIAL = 10_000;
const BARE_RECORDS = 500;

async function withGroup(use: (group: BenchGroup) => Promise<void>): Promise<void> {
  const group = new BenchGroup();
  try {
    await group.start();
    await use(group);
  } finally {
    await group.stop();
  }
}

async function measureThroughput(clients: number, bytes: number): Promise<void> {
  const rates: number[] = [];
  const p99s: number[] = [];
  await withGroup(async (group) => {
    await group.run({ clients, bytes, seconds: 1 });
    for (let at = 0; at < runs; at++) {
      const { commits, elapsedMs, latenciesMs } = await group.run({ clients, bytes, seconds });
      rates.push((commits / elapsedMs) * 1000);
      p99s.push(quantile(latenciesMs, 0.99));
    }
  });
  const what = `${clients} clients, ${bytes} bytes`;
  printRuns(`${what}: commits`, rates, '/s');
  printRuns(`${what}: p99`, p99s, 'ms');
}

async function measureLatency(): Promise<void> {
  console.log('# goal: p50 0.8 ms');
  await withGroup(async (group) => {
    await group.run({ clients: 1, bytes: 256, seconds: 2 });
    const { latenciesMs } = await group.run({ clients: 1, bytes: 256, seconds: 120, count: SEQUENTIAL });
    printSamples('one client, 256 bytes, sequential', latenciesMs, 'ms');
  });
  printSamples('bare processes, the same', await bareCommits(256, SEQUENTIAL), 'ms');
}

/** Measures the baseline throughput. Each record holds one value per client. */
async function measureBareThroughput(clients: number, bytes: number): Promise<void> {
  const latenciesMs = await bareCommits(clients * bytes, BARE_RECORDS);
  const rate = ((clients * BARE_RECORDS) / latenciesMs.reduce((sum, ms) => sum + ms)) * 1000;
  const p99 = quantile(latenciesMs, 0.99);
  console.log(`bare processes, the same: ${rate.toFixed(0)} /s, p99 ${p99.toFixed(1)} ms`);
}

printHeader(`raft commits: three members, ${seconds} s per run`);
if (rows.includes('latency')) await measureLatency();
if (rows.includes('throughput')) {
  console.log('# goal, 1000 clients: 250,000/s of 256 bytes, 100,000/s of 1024, p99 25 ms');
  for (const [clients, bytes] of [
    [100, 256],
    [1000, 256],
    [4000, 256],
    [1000, 1024],
  ] as const) {
    await measureThroughput(clients, bytes);
    await measureBareThroughput(clients, bytes);
  }
}
