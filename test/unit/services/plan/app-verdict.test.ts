/** The rules of docs/reference/statuses.md for apps and their changes. */
import { describe, expect, it } from 'vitest';
import { judgeChange, rolloutFailureOf } from '../../../../src/services/diagnosis/app-verdict.js';
import { assessApp } from '../../../../src/services/diagnosis/assess-app.js';
import { extendStreak, isInCrashLoop, preemptionDelayMs } from '../../../../src/services/diagnosis/failure-streak.js';
import { podKeys } from '../../../sim/services/specs.js';
import { factsOf, failure, instances, NOW, policy, rollout, spec, streak, TASK, wait } from './app-facts.js';

const judge = (parts: object[]) => assessApp(factsOf(parts), NOW).verdict;
const DOWN = instances({});
const LOOP = instances(streak(3));
const LATE = { reason: 'too late' };
const LOCKED = { deployments: ['d1'] };

describe('the verdict of an app', () => {
  const done = { isReady: true, finished: { outcome: 'completed' } };
  const rollsBack = policy({ onFailure: 'rollback' });

  it.each<[string, string, ...object[]]>([
    ['stopping', 'it is deleted during a loop', LOOP, { isDeleting: true }],
    ['stopped', 'it is scaled to 0', spec({ instances: 0 }), instances(), { wanted: 0 }],
    ['ready', 'it has no agent to run on', spec({ allAgents: true }), instances(), { wanted: 0, isUnproven: true }],
    ['completed', 'all instances have completed', instances(done, done)],
    ['ready', 'one instance has completed', instances(done, { isReady: true })],
    ['starting', 'a ready instance is outdated', { outdated: 1 }],
    ['ready', 'only a full agent lacks an instance', wait({ fullAgents: { count: 1, first: [] } }), { wanted: 2 }],
    ['stabilizing', 'its version is unproven', { isUnproven: true }],
    ['ready', 'a ready instance has failed once', instances({ isReady: true, ...streak(1) })],
    ['stabilizing', 'a ready instance has failed twice', instances({ isReady: true, ...streak(2) })],
    ['starting', 'two tasks have failed', instances(streak(2))],
    ['crash-loop', 'one instance has failed three times', instances(streak(1), streak(3), streak(2))],
    ['run-failed', 'one failure is final', instances(streak(3), streak(1, 'run-failed'))],
    [
      'secret-unavailable',
      'a secret causes the loop',
      LOOP,
      { awaitedSecret: { name: 's', role: 'r', reason: 'lost' } },
    ],
    ['starting', 'only the old version loops', LOOP, rollout('rolling', { from: 'v2', to: 'v3' })],
    ['crash-loop', 'an update without a policy loops', LOOP, rollout('rolling')],
    ['starting', 'the update will be rolled back', LOOP, rollsBack, rollout('rolling')],
    ['crash-loop', 'that update has finished', LOOP, rollsBack, rollout('done')],
    ['crash-loop', 'its first version loops', LOOP, rollsBack, rollout('rolling', { from: undefined })],
    ['crash-loop', 'it loops while it scales', LOOP, rollsBack, rollout('rolling', { from: 'v2' })],
    ['paused', 'an operator has paused it', rollout('paused')],
    ['deadline-exceeded', 'a failure has paused it', rollout('paused', LATE)],
    ['ready', 'a cancelled update is complete', rollout('cancelled')],
    ['cancelled', 'a cancelled update lacks an instance', rollout('cancelled'), DOWN],
    ['cancelled', 'a cancelled update has left an old instance', rollout('cancelled'), { outdated: 1 }],
    ['ready', 'a failed update is complete', rollout('failed', LATE)],
    ['deadline-exceeded', 'a failed update lacks an instance', rollout('failed', LATE), DOWN],
    ['rolling-back', 'a failed update is being undone', rollout('returning', LATE), DOWN],
    ['awaiting-dependency', 'it is blocked', rollout('blocked')],
    ['refused', 'its dependency has failed', rollout('blocked', LATE)],
    ['awaiting-promotion', 'its canaries are ready', rollout('awaiting')],
  ])('is %s if %s', (code, _, ...parts) => expect(judge(parts).code).toBe(code));

  it.each<[string, ...object[]]>([
    ['web is deploying, with 1 of 1 instance ready.', rollout('rolling')],
    ['ready, with 1 on an earlier definition', { outdated: 1 }],
    ['ready: too late.', rollout('returning', LATE)],
    ['1 new instance is ready', rollout('awaiting'), policy({ canary: 2 })],
    ['failed and is paused: too late. Last failure: exit 1.', rollout('paused', LATE), failure()],
    ['a replacement is waiting for an agent: no agent', wait()],
    ['a replacement is waiting for an agent: it would exceed', wait({ quotaLimit: '' })],
    ['web has 1 of 1 instance ready.', wait({ since: NOW })],
    ['has 1 of 1 instance ready.', wait(), spec({ allAgents: true })],
  ])('says "%s"', (text, ...parts) => expect(judge(parts).message).toContain(text));

  it.each([DOWN, LOOP, instances({ isReady: true, ...streak(2) })])('names the task that explains it (%#)', (part) => {
    expect(judge([part]).subject).toEqual({ kind: 'app', name: 'web', task: TASK });
  });

  it('names the running task that is not ready if the obstacle has none', () => {
    const all = instances({ id: 'a', isReady: true }, { id: 'b', phase: 'waiting' }, {});
    expect(judge([all, wait(), { wanted: 3 }])).toMatchObject({ code: 'unplaced', subject: { task: TASK } });
  });

  it.each(['image-unavailable', 'launch-failed'] as const)('names --pull only for a missing image: %s', (code) => {
    const { advice } = judge([instances(streak(3, code)), failure({ cause: 'launch' })]);
    expect(advice?.includes('--pull')).toBe(code === 'image-unavailable');
  });

  const first = { isFirstVersion: true };
  const noImage = { ...instances(streak(3, 'image-unavailable')), ...failure() };
  const stored = spec({ container: { volumes: [], docker: { image: 'cluster.internal/web:1' } } as never });
  it.each<[string, string, ...object[]]>([
    ['app rollback web', 'after an update', rollout('done')],
    ['app abort web', 'during an update', rollout('rolling'), LOCKED],
    ['app rollback web', 'during scaling', rollout('rolling', { from: 'v2' }), LOCKED],
    ['app set web -- COMMAND', 'of a first version', first],
    ['app set web --force -- COMMAND', 'of a first deployment', first, LOCKED],
    ['app set web --image IMAGE', 'of a first pull', first, noImage],
    ['app deploy FILE --force', 'of the first deployment of a pod', first, LOCKED, spec(podKeys(['a']))],
    ['app deploy FILE', 'of the first pull of a pod', first, noImage, spec(podKeys(['a']))],
    ['project abort shop', 'in a project', first, { projectUndo: ['mesoctl project abort shop'] }],
    ['image list --cluster', 'to pull a stored image', noImage, stored],
    ['image list --cluster', 'to pull a first stored image', noImage, stored, first, LOCKED],
    ['app abort web', 'to pull the stored image of an update', noImage, stored, rollout('rolling'), LOCKED],
    ['app rollback web', 'that follows a failed pull', noImage, stored, failure({ taskId: 'later' })],
    ['app rollback web', 'of the command of a stored image', failure(), stored],
    ['app restart web', 'that is final', instances(streak(1, 'run-failed'))],
    ['app restart web --force', 'that is final during a deployment', instances(streak(1, 'run-failed')), LOCKED],
  ])('suggests "%s" for a failure %s', (command, _, ...parts) => {
    const commands = judge([LOOP, ...parts]).try;
    expect([commands[0], commands.at(-1)]).toEqual(['mesoctl why app web', `mesoctl ${command}`]);
  });

  const oom = failure({ cause: 'memory-limit' });
  const limited = spec({ resourceLimits: { mem: 500 } });
  it.each<[RegExp, ...object[]]>([
    [/raise --mem .* app set web --mem 200$/, oom],
    [/--mem 200 --force$/, oom, LOCKED],
    [/raise "limits.mem" \("mem_limit" in Compose\), now \w+\.$/, oom, limited],
    [/^Memory ran out on a1.*"mem_reservation".* mesoctl agent show a1$/, failure({ cause: 'host-memory' })],
    [/Raise "mem" of that container/, oom, spec(podKeys(['a']))],
    [/raise --disk .* app set web --disk 60$/, failure({ cause: 'disk-limit' }), limited],
    [/--pids-limit of the agent on a1. mesoctl agent show a1$/, failure({ cause: 'pids-limit' })],
    [/^Check its logs.* why app web/, instances({ isReady: true, ...streak(2) })],
    [/deploy it with --force/, noImage, stored, LOCKED],
    [/raise --mem/, oom, DOWN, rollout('failed', LATE)],
    [/^Deploy a corrected definition, or return/, oom, DOWN, rollout('failed', { ...LATE, to: 'v3' })],
    [/^Deploy a corrected definition/, failure(), DOWN, rollout('failed', LATE)],
    [/^Finish the deployment.* app resume web .* app abort web$/, DOWN, rollout('cancelled')],
  ])('advises %s', (expected, ...parts) => {
    const verdict = judge(parts);
    expect([verdict.advice, ...verdict.try].join(' ')).toMatch(expected);
  });

  it.each([{}, { cause: 'launch' }, { cause: 'docker-engine' }, { cause: 'memory-limit', version: 'v1' }])(
    'has no advice once the app has recovered from the failure %j',
    (more) => expect(judge([failure(more)])).toMatchObject({ advice: undefined, try: [] }),
  );
});

describe('the verdict of a change', () => {
  const scaled = { isContinuation: true };
  const failed = { failure: { code: 'crash-loop' } };
  const undone = { failure: { code: 'crash-loop', isRolledBack: true } };

  // The versions are listed newest first, and the change created the oldest.
  it.each<[string, object[], ...object[]]>([
    ['1 instance ready', [{}]],
    ['superseded', [{}, {}]],
    ['1 instance ready', [scaled, scaled, {}]],
    ['superseded', [{}, scaled, {}]],
    ['superseded', [scaled, {}, {}]],
    ['deployment failed.', [{}, failed], rollout('returning')],
    ['superseded', [{}, { ...scaled, ...failed }, {}]],
    ['deployment failed.', [{}, { ...scaled, ...failed }, { isUnproven: true }]],
    ['is rolling back', [{}, undone], rollout('returning')],
    ['rollback has not succeeded', [{}, undone], rollout('returning'), LOOP],
    ['rollback has not succeeded', [{}, undone], rollout('failed'), DOWN],
    ['failed and was rolled back', [{}, undone], rollout('returned')],
    ['failed and was rolled back', [{}, {}, undone], rollout('returning')],
  ])('says "%s" for the versions %j (%#)', (text, history, ...parts) => {
    const versions = history.map((one, at) => ({ ...one, version: `v${history.length - at}` }));
    expect(judgeChange({ ...factsOf(parts), verdict: judge(parts), versions }, 'v1').message).toContain(text);
  });

  it.each([
    ['failed', {}, 'crash-loop', undefined],
    ['failed', { cause: 'launch' }, 'launch-failed', undefined],
    ['failed', { state: 'TASK_ERROR' }, 'launch-failed', undefined],
    ['failed', { state: 'TASK_KILLED' }, 'unhealthy', undefined],
    ['failed', { version: 'v1' }, 'deadline-exceeded', undefined],
    ['returning', { version: 'v1' }, 'crash-loop', true],
    ['returned', {}, 'deadline-exceeded', true],
  ])('derives the code of a %s rollout of 0.2.0 from the failure %j', (state, more, code, isRolledBack) => {
    const facts = factsOf([rollout(state, LATE), failure(more)]);
    expect(rolloutFailureOf(facts.rollout as never, facts.lastFailure)).toMatchObject({ ...LATE, code, isRolledBack });
  });
});

describe('a failure streak', () => {
  it.each([
    [0, 3, 10_000],
    [20_000, 3, 40_000],
    [59_999, 3, 60_000],
    [60_000, 1, 10_000],
  ])('of 2, after a task that ran for %i ms, is %i and lasts for %i ms', (uptimeMs, count, recoveryMs) => {
    const task = { code: 'unhealthy', taskId: 't', message: 'killed' } as const;
    expect(extendStreak(streak(2).failures as never, task, uptimeMs, 10_000)).toEqual({ ...task, count, recoveryMs });
  });

  it.each([
    [{}, true],
    [streak(2), false],
    [{ phase: 'stopping' }, false],
    [{ phase: 'unreachable' }, false],
    [{ phase: 'replaced' }, false],
    [{ hasBeenReady: true, phaseSince: NOW - 9_999 }, true],
    [{ hasBeenReady: true, phaseSince: NOW - 10_000 }, false],
  ])('of an instance with %j is a crash loop: %s', (more, expected) => {
    expect(isInCrashLoop({ ...LOOP.instances[0], ...more } as never, NOW)).toBe(expected);
  });

  it('delays preemption from the second failure on, for at most a day', () => {
    expect([1, 2, 3, 50].map((count) => preemptionDelayMs({ count }) / 60_000)).toEqual([0, 10, 20, 1440]);
  });
});
