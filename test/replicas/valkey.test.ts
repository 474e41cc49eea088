/** Runs examples/valkey-ha under constant writes. After each fault, every write that two members acknowledged must exist. */
import { appendFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect } from 'vitest';
import { assertPresent } from '../../src/base/assert.js';
import { isLong } from '../harness/long.js';
import { createSteps } from '../harness/steps.js';
import { valkeyLayers } from './install-valkey.js';
import { MACHINES, type Member, ReplicaSite } from './site.js';

const APP = 'cache/valkey';
const SLOW = { timeout: 600_000 };

const site = new ReplicaSite();
const record = site.record('valkey');
const step = createSteps();
let example = '';

beforeAll(async () => {
  await Promise.all([site.start(), site.addLayeredImage('docker.io/valkey/valkey:9.1', await valkeyLayers())]);
}, SLOW.timeout);
afterAll(() => site.stop(), SLOW.timeout);

async function valkeyCli(command: string): Promise<readonly string[]> {
  return (await site.must(`app exec writer -- valkey-cli ${command}`)).trim().split('\n');
}

async function sentinelField(index: number, name: string): Promise<string | undefined> {
  const lines = await valkeyCli(`-h valkey-${index} -p 26379 sentinel primary main`);
  return lines[lines.indexOf(name) + 1];
}

async function setDownAfter(ms: number, exceptIndex?: number): Promise<void> {
  for (const index of [0, 1, 2].filter((one) => one !== exceptIndex))
    await valkeyCli(`-h valkey-${index} -p 26379 sentinel set main down-after-milliseconds ${ms}`);
}

async function findPrimary(): Promise<Member & { readonly machine: string }> {
  const [name] = await valkeyCli('-h valkey -p 26379 sentinel get-primary-addr-by-name main');
  const member = (await site.members(APP)).find(({ index }) => name === `valkey-${index}`);
  return { ...assertPresent(member, `${name} is a member`), machine: member?.machine ?? '' };
}

/** Waits until all members are ready, and expects the primary to have every acknowledged write. Returns a note on the pause. */
async function expectNoLoss(sinceMs: number): Promise<string> {
  await site.untilReady(APP);
  await record.progress();
  const read = async () => (await valkeyCli(`-h valkey-${(await findPrimary()).index} smembers written`)).map(Number);
  expect(await record.missing(read)).toEqual([]);
  return `writes paused for ${record.longestPauseMs(sinceMs)} ms`;
}

step(
  'the first release puts one member on each machine',
  async () => {
    example = site.copy('examples/valkey-ha');
    await site.must('secret set cache/password --generate');
    await site.must('project deploy -f', join(example, 'cache.yaml'));
    expect((await site.members(APP)).map(({ machine }) => machine).sort()).toEqual(MACHINES);
    await site.deployApp(site.copy('test/replicas/valkey-client'), {
      name: 'writer',
      build: '.',
      role: 'marathon',
      scope: 'writer',
      reaches: ['cache'],
      env: { VALKEYCLI_AUTH: { secret: 'cache/password' } },
      ...site.clientKeys,
    });
    await record.progress();
  },
  SLOW,
);

step(
  'writes resume after a power cut of the primary and the leading master, and the former primary returns as a replica',
  async () => {
    const { index, machine } = await findPrimary();
    await site.lead(machine);
    const sinceMs = Date.now();
    await site.cutPower(machine);
    await record.progress();
    await site.boot(machine);
    await site.cluster.until(
      'the former primary is a replica',
      async () => (await valkeyCli(`-h valkey-${index} role`))[0] === 'slave',
    );
    return expectNoLoss(sinceMs);
  },
  SLOW,
);

if (isLong) {
  step(
    'a release changes the settings of every Sentinel, and keeps their state',
    async () => {
      const epochOf = async (index: number) => Number(await sentinelField(index, 'config-epoch'));
      const epoch = await epochOf(0);
      appendFileSync(join(example, 'valkey/sentinel.conf'), 'sentinel parallel-syncs main 2\n');
      const sinceMs = Date.now();
      await site.must('project deploy -f', join(example, 'cache.yaml'));
      for (const index of [0, 1, 2]) {
        expect(await sentinelField(index, 'parallel-syncs')).toBe('2');
        expect(await epochOf(index)).toBeGreaterThan(epoch);
      }
      return expectNoLoss(sinceMs);
    },
    SLOW,
  );

  step(
    'all members stop and start again',
    async () => {
      const sinceMs = Date.now();
      await site.must('project stop cache --yes');
      await site.must('project start cache');
      return expectNoLoss(sinceMs);
    },
    SLOW,
  );

  step(
    'a primary that restarts empty before a failover does not overwrite the replicas',
    async () => {
      const { index, taskId } = await findPrimary();
      // Without a failover, the other Sentinels still name the empty member, however long its restart takes.
      await setDownAfter(3_600_000);
      const sinceMs = Date.now();
      await site.run(`task exec ${taskId} -- sh -c`, 'rm -rf /data/*; killall -KILL valkey-server');
      await site.cluster.until('the empty member waits', async () =>
        (await site.must(`app logs ${APP} --tail 5`)).includes(`valkey-${index} is empty: waiting`),
      );
      await setDownAfter(3_000, index);
      const note = await expectNoLoss(sinceMs);
      expect(await sentinelField(index === 0 ? 1 : 0, 'num-other-sentinels')).toBe('2');
      return note;
    },
    SLOW,
  );
}
