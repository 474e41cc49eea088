// Runs the example of docs/frameworks/failover.md that keeps its state in the masters' store, unmodified. One of two instances
// holds the lease, and the other takes over when it is killed.
import { mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { transform } from 'esbuild';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { OperatorClient } from '../../src/client/operator-client.js';
import { Store } from '../../src/client/store.js';
import { type Cluster, cleanEnvironment, startCluster } from '../harness/cluster.mjs';
import { projectRoot, StartedProcess, until } from '../harness/process.mjs';

let cluster: Cluster;
const directory = mkdtempSync(join(tmpdir(), 'mesoctl-example-'));
const running: StartedProcess[] = [];
beforeAll(async () => {
  cluster = await startCluster({ agents: 0 });
});
afterAll(async () => {
  for (const each of running) await each.end('SIGKILL');
  await cluster?.stop();
  rmSync(directory, { recursive: true, force: true });
});

function start(name: string, program: string): StartedProcess {
  const started = new StartedProcess({
    name,
    logPath: join(directory, `${name}.log`),
    command: process.execPath,
    args: [program],
    cwd: projectRoot,
    env: cleanEnvironment({ MESOS_MASTER: cluster.master.address }),
  });
  running.push(started);
  return started;
}

test('the standby scheduler takes over the same framework when the lease holder is killed', async () => {
  const page = readFileSync(join(projectRoot, 'docs/frameworks/failover.md'), 'utf8');
  const code = page.split('```').find((part) => part.startsWith('ts\n') && part.includes('store.lease('));
  const program = join(directory, 'mine.mjs');
  writeFileSync(program, (await transform(code?.slice('ts\n'.length) ?? '', { loader: 'ts' })).code);
  // The example imports `mesoctl/client`.
  mkdirSync(join(directory, 'node_modules'));
  symlinkSync(projectRoot, join(directory, 'node_modules/mesoctl'));
  const store = new Store({ masters: cluster.master.address, namespace: 'mine' });
  const client = new OperatorClient({ masters: cluster.master.address });
  const explain = () => `${running.map((each) => each.log()).join('\n')}\n${cluster.logs()}`;
  const holder = async () => (await store.holderOf('scheduler'))?.holder;
  const frameworks = async () => (await client.getFrameworks()).frameworks ?? [];
  const first = start('first', program);
  await until('the first one schedules', async () => (await holder())?.endsWith(`/${first.pid}`), { explain });
  await until('it is registered', async () => (await frameworks()).some(({ connected }) => connected), { explain });
  const known = await until('its id is stored', async () => (await store.read(['framework']))[0], { explain });
  const second = start('second', program);
  await until('both run', () => second.running, { explain });
  await first.end('SIGKILL');
  await until('the second one schedules', async () => (await holder())?.endsWith(`/${second.pid}`), { explain });
  const isBack = async () => {
    const [again] = await store.read(['framework']);
    return again !== undefined && again.revision > known.revision && again;
  };
  expect((await until('it has written', isBack, { explain })).value).toEqual(known.value);
  expect(await frameworks()).toHaveLength(1);
  store.close();
  client.close();
});
