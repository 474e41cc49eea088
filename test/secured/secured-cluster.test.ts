/**
 * Three masters and five agents in separate network namespaces, secured from their first start. Leaders are killed,
 * certificates are renewed, the CA is rotated and all masters are lost. Agents keep their ids, tasks keep running, and
 * a packet capture of all of this contains no task name or token.
 */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { Network } from '../failover/network.js';
import { isLong } from '../harness/long.js';
import { createSteps } from '../harness/steps.js';
import { AGENTS, CLOCK_VARIABLE, MASTERS } from './namespaced-cluster.js';
import { Suite } from './suite.js';

const ROUNDS = isLong ? 10 : 1;
const OPTIONS = { timeout: 5 * 60_000 };

let suite: Suite;

/**
 * Loads the adjustable clock into this process, which must agree with the daemons on which certificates are valid.
 * The patch affects no other test file, because each file of this tier has a worker of its own.
 */
function installClock(): { readonly file: string; remove(): void } {
  const directory = mkdtempSync(join(tmpdir(), 'mesoctl-clock-'));
  const file = join(directory, 'ahead');
  writeFileSync(file, '0');
  vi.stubEnv(CLOCK_VARIABLE, file);
  const clock: { stopReading(): void } = createRequire(import.meta.url)('./clock.cjs');
  const remove = () => {
    clock.stopReading();
    rmSync(directory, { recursive: true });
  };
  return { file, remove };
}

let clock: ReturnType<typeof installClock> | undefined;

beforeAll(() => {
  const network = Network.createAroundTest([...MASTERS, ...AGENTS]);
  clock = installClock();
  suite = new Suite(network, clock.file);
});

afterAll(async () => {
  await suite?.stop();
  clock?.remove();
});

test('bootstraps a cluster of three masters that share a CA file', OPTIONS, () => suite.found());

const step = createSteps();

step('admits masters and agents by join token, and runs tasks', () => suite.build(), OPTIONS);

for (let round = 1; round <= ROUNDS; round++) {
  const suffix = isLong ? ` (round ${round})` : '';
  step(`keeps all agents and tasks when the leader is killed${suffix}`, () => suite.loseLeader(), OPTIONS);
  step(
    `renews certificates without closing a stream, and readmits an agent whose certificate expired${suffix}`,
    () => suite.renew(),
    OPTIONS,
  );
  step(
    `rotates the CA without closing a stream, and stops trusting the old CA${suffix}`,
    () => suite.rotate(),
    OPTIONS,
  );
}

step('keeps agents and tasks when all masters are lost and one is restored', () => suite.loseMasters(), OPTIONS);

step('disconnects an agent whose certificate is revoked', () => suite.revoke(), OPTIONS);

step('captures the traffic of all steps without dropping a packet', () => suite.endCapture(), OPTIONS);

// This is not a step: it also checks the traffic from before a step failed.
test('sends no task name, password or token in plaintext', () => {
  expect(suite.findSecretsInCapture()).toEqual([]);
});

test('finds the task name in a capture of an insecure cluster', OPTIONS, () => suite.readOpenTraffic());
