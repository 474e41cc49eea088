/**
 * Three masters in separate network namespaces serve three agents with 100 tasks, a scheduler on mesos-go, and clients
 * that write to the registry. The leader is killed, stopped and partitioned, and no acknowledged write may be lost.
 */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { isLong, soakDurationMs } from '../harness/long.js';
import { createSteps } from '../harness/steps.js';
import { BUILD_DEADLINE_MS } from '../interop/go-programs.mjs';
import { findViolation } from '../sim/linearizability.js';
import { type Fault, Suite } from './suite.js';

const COUNTS = isLong ? { kills: 30, stops: 10, partitions: 10 } : { kills: 2, stops: 2, partitions: 2 };
const PARTITIONS: readonly Fault[] = ['cut both', 'cut in', 'cut out'];
const TIMEOUT_MS = (isLong ? 60 : 10) * 60_000;
const OPTIONS = { timeout: TIMEOUT_MS };

let suite: Suite;

beforeAll(async () => {
  suite = new Suite();
  await suite.startMasters();
}, BUILD_DEADLINE_MS + 120_000);

afterAll(() => suite?.stop());

// A master that gets no CPU for an election timeout is rightly replaced. This test therefore needs a known load, which
// only the long form has, because it runs one tier at a time.
if (isLong) {
  const durationMs = soakDurationMs('10m');
  const options = { timeout: durationMs + TIMEOUT_MS };
  test('holds no election while two busy loops compete with continuous writes', options, async ({ annotate }) => {
    await annotate(await suite.runUnderLoad(durationMs));
  });
}

const step = createSteps();

function repeat(count: number, faults: readonly Fault[]): readonly Fault[] {
  return Array.from({ length: count }, (_, at) => faults[at % faults.length] as Fault);
}

step('runs 100 tasks of a mesos-go scheduler on three agents', () => suite.startWorkload(), OPTIONS);

step(
  `resumes writes, offers and agents after each of ${COUNTS.kills} kills of the leader`,
  () => suite.injectFaults(repeat(COUNTS.kills, ['kill'])),
  OPTIONS,
);

step(
  `resumes writes, offers and agents after each of ${COUNTS.stops} SIGSTOPs of the leader`,
  () => suite.injectFaults(repeat(COUNTS.stops, ['stop'])),
  OPTIONS,
);

step(
  `resumes writes, offers and agents after each of ${COUNTS.partitions} partitions of the leader`,
  () => suite.injectFaults(repeat(COUNTS.partitions, PARTITIONS)),
  OPTIONS,
);

step('finishes each task exactly once after the faults', () => suite.finishWorkload(), OPTIONS);

// The audits are not steps: they also check what happened before a step failed.
test('loses no acknowledged write', OPTIONS, async ({ annotate }) => {
  const { acknowledged, lost } = await suite.auditWrites();
  expect(lost).toEqual([]);
  await annotate(`${acknowledged} writes`);
});

test('serves a linearizable history of reads and writes during the faults', OPTIONS, async ({ annotate }) => {
  const history = await suite.endHistory();
  const violation = findViolation(history);
  if (violation !== undefined)
    expect.fail(`The history of ${violation.key} is not linearizable: ${JSON.stringify(violation.operations)}`);
  const reads = history.filter(({ kind }) => kind === 'read').length;
  const unknown = history.filter(({ returnedAt }) => returnedAt === undefined).length;
  await annotate(`${history.length - reads - unknown} writes, ${reads} reads, ${unknown} writes with unknown outcome`);
});
