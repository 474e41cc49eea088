/** examples/postgres-ha keeps every acknowledged row. The pauses are annotations, because they depend on the machine. */
import { afterAll, beforeAll, describe, expect } from 'vitest';
import { CLIENTS } from '../failover/network.js';
import { isLong } from '../harness/long.js';
import { type S3Server, startS3Server } from '../harness/s3-server.js';
import { createSteps } from '../harness/steps.js';
import { describeLong } from './long-suite.js';
import { cutPower, drain, hideFromMasters, isolate, release, untilReplicating } from './postgres-faults.js';
import {
  drainPastDeadline,
  drainTwo,
  markVolumes,
  moveMembers,
  readMarks,
  releaseFirst,
  releaseWithMachineDown,
  replaceMachine,
} from './postgres-operations.js';
import { DB, expectSuccess, PostgresShop, secondsOf, TIMEOUT } from './postgres-shop.js';
import { othersThan } from './site.js';

const step = createSteps();
let shop: PostgresShop;
let s3: S3Server | undefined;

beforeAll(async () => {
  shop = new PostgresShop();
  if (isLong) s3 = await startS3Server(shop.site.cluster.network.ipOf(CLIENTS));
  await shop.start(s3?.envFile());
}, TIMEOUT.timeout);

afterAll(async () => {
  await s3?.stop();
  await shop?.site.stop();
}, TIMEOUT.timeout);

async function standbyMachine(): Promise<string> {
  return othersThan(await shop.primaryMachine())[0] ?? '';
}

describe('PostgreSQL under Patroni', TIMEOUT, () => {
  step('the first release puts one member of each service on each machine', async () => {
    const note = await releaseFirst(shop);
    await shop.startClients();
    await untilReplicating(shop);
    return note;
  });

  step('a standby takes over when the machine of the primary and the leading master loses its power', async () => {
    const machine = await shop.primaryMachine();
    await shop.site.lead(machine);
    return cutPower(shop, machine);
  });

  step('a release of both services keeps two members of each running, and changes the leader once', () =>
    release(shop),
  );

  step("a drain of the primary's machine moves the leader", async () => drain(shop, await shop.primaryMachine()));
});

describeLong('PostgreSQL under Patroni, in rarer cases', () => {
  step('a standby takes over while the primary is isolated for two minutes', async () =>
    isolate(shop, await shop.primaryMachine(), 120_000),
  );

  step('no write fails and nothing restarts while only the masters cannot reach the primary', async () =>
    hideFromMasters(shop, await shop.primaryMachine(), 30_000),
  );

  step('a release stops no member while a machine is down, and names the missing member', async () =>
    releaseWithMachineDown(shop, await standbyMachine()),
  );

  step('the second of two simultaneous drains continues once the first machine is back', async () =>
    drainTwo(shop, [await shop.primaryMachine(), await standbyMachine()]),
  );

  step('a second drain fails at its deadline without stopping a member', async () =>
    drainPastDeadline(shop, await standbyMachine(), await shop.primaryMachine()),
  );

  step('three commands replace a machine without a failed write', async () =>
    replaceMachine(shop, await standbyMachine(), 'a4'),
  );

  step('a move keeps each index with its data', () => moveMembers(shop, 'a4', 'a5'));

  step('a restore into a new cluster keeps each index with its data', async () => {
    await markVolumes(shop);
    const saved = shop.site.record('tuned').writes.map(({ id }) => id);
    const backupMs = Date.now();
    await shop.site.must('volume backup shop --init');
    const pauses = await shop.audit(backupMs);
    await shop.site.stop();

    shop = new PostgresShop();
    await shop.start(s3?.envFile());
    expectSuccess(await shop.deploy(['--no-start']));
    const restoreMs = Date.now();
    await shop.site.must('volume restore shop');
    // The example's README explains these steps.
    await shop.site.must('project start shop --detach');
    await shop.primaryMachine();
    await shop.site.cluster.until('all members run', async () => (await shop.taskIds()).length === 6);
    const tookMs = Date.now() - restoreMs;
    expect(await readMarks(shop, DB)).toEqual([0, 1, 2]);
    await shop.site.must(
      'app exec shop/db -- patronictl -c /etc/patroni/patroni.yaml reinit shop db-0 db-1 db-2 --force',
    );
    await shop.startClients();
    await untilReplicating(shop);
    const stored = new Set(await shop.storedRows('tuned'));
    expect(saved.filter((id) => !stored.has(id))).toEqual([]);
    return `during the backup, ${pauses}; the restore and the start took ${secondsOf(tookMs)}`;
  });
});
