/**
 * Masters, each on its own loopback address, lose their disks and restart with their usual command line. A second
 * cluster must never form, and no acknowledged write may be lost.
 */
import { createServer, type Server } from 'node:net';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { Semaphore } from '../../src/base/system/semaphore.js';
import { isLong } from '../harness/long.js';
import { CASES } from './cases.js';
import { DiskLossCluster } from './disk-loss-cluster.js';

const ROUNDS = isLong ? 10 : 1;
const OPTIONS = { timeout: 20 * 60_000 };
/** A case mostly waits. Three together keep two cores busy. */
const CONCURRENT_CASES = 3;
const SUBNETS = 250;

/** Claims the addresses 127.N.0.0/16 against concurrent runs of this file, until `lock` is closed. */
async function claimAddresses(): Promise<{ readonly prefix: string; readonly lock: Server }> {
  for (let at = 0; at < SUBNETS; at++) {
    const prefix = `127.${1 + ((process.pid + at) % SUBNETS)}`;
    const lock = createServer();
    const isClaimed = await new Promise<boolean>((resolve) => {
      lock.once('error', () => resolve(false));
      lock.listen(5050, `${prefix}.0.1`, () => resolve(true));
    });
    if (isClaimed) return { prefix, lock };
  }
  throw new Error('No range of loopback addresses is free. Is a master listening on 0.0.0.0:5050?');
}

const slots = new Semaphore(CONCURRENT_CASES);
/** The cluster of each case, by test title. */
const sites = new Map<string, DiskLossCluster>();
let addresses: Awaited<ReturnType<typeof claimAddresses>>;

beforeAll(async () => {
  addresses = await claimAddresses();
});

afterAll(() => {
  addresses?.lock.close();
});

for (let round = 1; round <= ROUNDS; round++)
  for (const { title, run } of CASES)
    test.concurrent(isLong ? `${title} (round ${round})` : title, OPTIONS, async (context) => {
      context.onTestFinished(await slots.take(context.signal));
      const site = new DiskLossCluster(`${addresses.prefix}.${1 + (sites.size % SUBNETS)}`);
      sites.set(context.task.name, site);
      context.onTestFinished(() => site.end());
      const note = await run(site, round);
      if (note !== undefined) await context.annotate(note);
    });

// A case that merely timed out may be rerun. This test makes a safety violation final.
test('no case forms a second cluster or loses an acknowledged write', () => {
  const violations = [...sites].flatMap(([title, site]) => site.violations.map((text) => `${title}: ${text}`));
  expect(violations).toEqual([]);
});
