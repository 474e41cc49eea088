/**
 * examples/postgres-ha meets random faults, one at a time. It must keep every acknowledged row, and recover from each fault
 * without a command. Only the long form runs this.
 */
import { afterAll, beforeAll, test } from 'vitest';
import { seededRandom } from '../../src/base/random.js';
import { soakDurationMs } from '../harness/long.js';
import { testSeed } from '../harness/seed.js';
import { describeLong } from './long-suite.js';
import { cutPower, drain, hideFromMasters, isolate, release, untilReplicating } from './postgres-faults.js';
import { releaseFirst } from './postgres-operations.js';
import { PostgresShop, TIMEOUT } from './postgres-shop.js';
import { MACHINES } from './site.js';

const DURATION_MS = soakDurationMs('30m');
/** Partitions end before or after Patroni's lease of 20 s. */
const PARTITION_MS = [5_000, 15_000, 25_000, 45_000];

type Fault = (shop: PostgresShop, machine: string, durationMs: number) => Promise<string>;
const FAULTS: Readonly<Record<string, Fault>> = { cutPower, isolate, hideFromMasters, drain, release };

describeLong('PostgreSQL under Patroni', () => {
  let shop: PostgresShop;

  beforeAll(async () => {
    shop = new PostgresShop();
    await shop.start();
    await releaseFirst(shop);
    await shop.startClients();
    await untilReplicating(shop);
  }, TIMEOUT.timeout);
  afterAll(() => shop?.site.stop(), TIMEOUT.timeout);

  test('loses no row in random faults', { timeout: DURATION_MS + TIMEOUT.timeout }, async ({ annotate }) => {
    const random = seededRandom(testSeed());
    const pick = <T>(items: readonly T[]) => items[Math.floor(random.next() * items.length)] as T;
    for (const endMs = Date.now() + DURATION_MS; Date.now() < endMs;) {
      const [name, fault] = pick(Object.entries(FAULTS));
      const [primary, leader] = [await shop.primaryMachine(), await shop.site.schedulerMachine()];
      const [machine, durationMs] = [pick([primary, ...MACHINES]), pick(PARTITION_MS)];
      const title = `${name}(${machine}, ${durationMs} ms), with the primary on ${primary} and the scheduler on ${leader}`;
      process.stderr.write(`${new Date().toISOString()} ${title}\n`);
      const note = await fault(shop, machine, durationMs);
      process.stderr.write(`  ${note}\n`);
      await annotate(`${title}: ${note}`);
      await untilReplicating(shop);
    }
  });
});
