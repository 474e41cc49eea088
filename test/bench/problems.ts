/**
 * Measures the leader's CPU time with emulated agents that run apps and report their usage, first healthy and then after
 * the loss of a tenth of them, which must be one problem. The figures include pings. The healthy phase lasts 45 s, and the loss
 * SECONDS, of which the master needs about 90 to declare it.
 * Run: npm run bench -- problems [AGENTS] [TASKS] [SECONDS]
 */
import { strict as assert } from 'node:assert';
import { setTimeout as pause } from 'node:timers/promises';
import { OperatorClient } from '../../src/client/operator-client.js';
import { until } from '../harness/process.mjs';
import { Emulator, scalar } from './emulator.js';
import { recordFigures } from './figures.js';
import { printHeader } from './report.js';
import { LONG_DEADLINE, ServicesBenchCluster } from './services-cluster.js';

const [agents = 50_000, tasks = 100_000, lossSeconds = 100] = process.argv.slice(2, 5).map(Number);
/** Three rounds of pings. */
const HEALTHY_SECONDS = 45;
const INSTANCES = 100;
const lost = Math.round(agents / 10);

printHeader(`problems and usage: ${agents} agents, ${tasks} tasks`);
const cluster = await ServicesBenchCluster.start(agents - lost);
const master = cluster.master.address;
const client = new OperatorClient({ masters: master });
const resources = [scalar('cpus', 64), scalar('mem', 262_144)];
const rack = new Emulator({
  master,
  agents: lost,
  firstNumber: agents,
  agentsPerConnection: 100,
  resources,
  hostname: 'rack',
});

async function measure(phase: string, seconds: number, expectedProblems: number): Promise<void> {
  const before = cluster.usage();
  await pause(seconds * 1000);
  const after = cluster.usage();
  const share = (of: 'master' | 'services') => (100 * (after[of].cpuSeconds - before[of].cpuSeconds)) / seconds;
  console.log(
    `${phase}: leader ${share('master').toFixed(1)} %, scheduler ${share('services').toFixed(1)} % of one core`,
  );
  recordFigures({
    [`CPU usage of the master ${phase}, % of a core`]: share('master'),
    [`CPU usage of the scheduler ${phase}, % of a core`]: share('services'),
  });
  const { problems } = await client.callExtension({ type: 'LIST_PROBLEMS' });
  for (const { impact, title } of problems?.problems?.slice(0, 5) ?? []) console.log(`  ${title}: ${impact}`);
  assert.equal(problems?.total, expectedProblems);
}

try {
  rack.start();
  await until('all agents are registered', () => rack.registered === lost, LONG_DEADLINE);
  for (let at = 0; at < tasks / INSTANCES; at++) {
    const constraints = [['hostname', at % 10 === 0 ? 'LIKE' : 'UNLIKE', 'rack']];
    const app = {
      id: `/app-${at}`,
      cmd: 'serve',
      cpus: 1,
      mem: 32,
      instances: INSTANCES,
      portDefinitions: [],
      constraints,
    };
    await cluster.send('POST', '/v2/apps', app);
  }
  await cluster.deployed(tasks / 2);
  await pause(15_000);
  await measure('in a healthy cluster', HEALTHY_SECONDS, 0);
  rack.close();
  await measure('while a tenth of the agents are lost', lossSeconds, 1);
} finally {
  rack.close();
  client.close();
  await cluster.stop();
}
