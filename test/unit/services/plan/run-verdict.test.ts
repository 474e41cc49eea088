/** The rules of docs/reference/statuses.md for runs. */
import { describe, expect, it } from 'vitest';
import { adviseOnEarlierFailure } from '../../../../src/services/diagnosis/run-advice.js';
import { judgeRun } from '../../../../src/services/diagnosis/run-verdict.js';
import { newRun } from '../../../../src/services/jobs/run.js';
import { scheduledRunId } from '../../../../src/services/records/run-id.js';
import { jobSpec } from '../../../sim/services/job-simulation.js';

const RUN = newRun({ id: scheduledRunId('report', 0), spec: jobSpec([]), dueAt: 0, startBy: 10 });
const SIZE = { cpus: 1, mem: 32, disk: 0, gpus: 0 };
const runWith = (more: object) => ({ ...RUN, place: { agentId: 'a1', host: 'a1' }, ...more }) as typeof RUN;

function expectVerdict(more: object, code: string, text: RegExp): void {
  const verdict = judgeRun(runWith(more));
  expect(verdict.code).toBe(code);
  expect([verdict.message, verdict.advice, ...verdict.try].join(' ').trim()).toMatch(text);
}

describe('the verdict of a run', () => {
  const blockedBy = [{ jobId: 'load' }];

  it.each<[string, object, string, RegExp]>([
    ['waiting', { isAgentLost: true }, 'queued', /Wait. mesoctl why job report mesoctl job show report$/],
    ['waiting', { blockedBy }, 'awaiting-dependency', /is waiting/],
    ['starting', {}, 'starting', /Wait. mesoctl job logs -f report$/],
    ['running', { members: {} }, 'running', /Wait. mesoctl job show report$/],
    ['running', { isAgentLost: true }, 'agent-unreachable', /task on a1/],
    ['succeeded', { message: 'exit 0' }, 'completed', /^report succeeded\.$/],
    ['failed', { message: 'exit 1' }, 'run-failed', /failed: exit 1. Check its logs.* job logs report$/],
    ['failed', { cause: 'launch' }, 'launch-failed', /no log.* job run report$/],
    ['stopped', { cause: 'launch' }, 'cancelled', /was stopped/],
    ['failed', { cause: 'launch', isImageUnavailable: true }, 'image-unavailable', /no log/],
    ['failed', { cause: 'docker-engine' }, 'launch-failed', /Docker engine on a1.* job run report$/],
    ['failed', { cause: 'docker-engine', startedAt: 1 }, 'run-failed', /job logs report$/],
    ['failed', { cause: 'drain' }, 'run-failed', /--preemptible.* job retry report$/],
    ['failed', { isAgentLost: true }, 'run-failed', /was lost.* job retry report$/],
    ['failed', { failedIndex: 0 }, 'run-failed', /logs of index 0 .* --index 0 mesoctl job retry/],
    ['failed', { failedIndex: 1, spec: { run: { nodes: 2 } } }, 'run-failed', /--rank 1/],
    ['timed-out', { killedAfterGraceSeconds: 3 }, 'deadline-exceeded', /--kill-after.* of 3s.* raise --grace/],
    ['missed', {}, 'deadline-exceeded', /raise --catch-up/],
    ['missed', { id: 'report.manual' }, 'deadline-exceeded', /raise --max-wait/],
    ['missed', { isUnschedulable: true }, 'deadline-exceeded', /would not help/],
    ['skipped', { place: undefined }, 'refused', /Run it now.* job run report$/],
    ['skipped', { blockedBy }, 'refused', /why job load mesoctl job retry report$/],
    ['stopped', { blockedBy, place: undefined }, 'cancelled', /job run report$/],
  ])('that is %s with %j is %s', (state, more, code, text) => expectVerdict({ state, ...more }, code, text));

  const claim = { type: 'claim', state: 'holding', held: 0, awaited: [] };
  const large = { type: 'too-large', agents: 1, largest: SIZE };
  it.each<[object, string, RegExp, object?]>([
    [{ type: 'parent', runIds: [scheduledRunId('load', 0)] }, 'awaiting-dependency', /why job load$/],
    [{ type: 'secret', message: 'x' }, 'secret-unavailable', /job queue --role ml$/],
    [{ type: 'volume', message: 'x' }, 'volume-unavailable', /job queue --role ml$/],
    [{ type: 'backoff', until: 1 }, 'queued', /raise --mem/, { cause: 'memory-limit' }],
    [{ type: 'limit' }, 'over-quota', /Wait for other work.* quota list$/],
    [{ type: 'limit', isPermanent: true }, 'over-quota', /Request less.* quota list$/],
    [{ type: 'account-limit', role: 'ml', resource: 'cpus', limit: 1 }, 'over-quota', /waits because.* quota list$/],
    [{ type: 'account-limit', role: 'ml', resource: 'cpus', limit: 0.9 }, 'over-quota', /needs more than/],
    [{ ...large, suitable: 0 }, 'unplaced', /--where/],
    [{ ...large, suitable: 1 }, 'unplaced', /requests less/],
    [{ type: 'no-claims', message: 'x' }, 'queued', /upgrade check$/],
    [{ type: 'offers' }, 'queued', /Wait\. /],
    [{ type: 'offers', isOutage: true }, 'queued', /active again/],
    [claim, 'queued', /Wait\. /],
    [{ ...claim, state: 'no-agents' }, 'queued', /Wait, add agents/],
    [{ ...claim, state: 'no-agents', cause: 'AGENTS_CLAIMED' }, 'queued', /Idle resources .*gang.*job suspend/],
    [{ ...claim, state: 'over-share', cause: 'ABOVE_FAIR_SHARE' }, 'queued', /If idle .*gang.*job suspend/],
    [{ ...claim, cause: 'LONG_RUNNING' }, 'queued', /Wait, add agents/],
    [{ ...claim, cause: 'QUOTA_HEADROOM' }, 'queued', /Wait for other tasks.* may borrow.* role list$/],
    [{ ...claim, cause: 'QUOTA_HEADROOM', state: 'pending' }, 'queued', /Add agents, request less/],
    [{ ...claim, cause: 'QUOTA_HEADROOM' }, 'queued', /not lent/, { spec: jobSpec([], { preemptible: true }) }],
  ])('that waits for %j is %s and matches %s', (reason, code, text, more = {}) => {
    const queued = { jobId: 'report', role: 'ml', since: 0, needs: { ...SIZE, count: 2, isGang: false }, reason };
    expectVerdict({ queued, ...more }, code, text);
  });

  it('names a task only if the run has placed its only one', () => {
    const tasks = [{}, { members: {} }, { place: undefined }].map((more) => judgeRun(runWith(more)).subject.task);
    expect(tasks).toEqual([RUN.taskId, undefined, undefined]);
  });
});

it.each([
  [{}, 'logs'],
  [{ isAgentLost: true }, 'show'],
  [{ cause: 'launch' }, 'show'],
])('the advice on an earlier failure with %j is "job %s" with the id of that run', (more, verb) => {
  expect(adviseOnEarlierFailure(runWith(more)).commands).toContain(`mesoctl job ${verb} ${RUN.id}`);
});
