/** What a project command prints and how it exits, for scripted responses of the scheduler (docs/reference/statuses.md). */
import { expect, onTestFinished, test, vi } from 'vitest';
import type { MesoError } from '../../../src/base/error.js';
import { InterruptSignalListener } from '../../../src/cli/shared/input/interrupts.js';
import type { ChangeSession } from '../../../src/cli/shared/sessions/change-session.js';
import { awaitRelease } from '../../../src/cli/workloads/project/wait-for-release.js';
import { STATE_OF_VERDICT_CODE, type VerdictCode } from '../../../src/services/records/verdict.js';

const TIMEOUT_MS = 500;

interface Scenario {
  /** The verdicts of the release and of its only service. */
  readonly code?: VerdictCode;
  readonly web?: VerdictCode;
  /** The verdict of the project. */
  readonly project?: VerdictCode;
  readonly subject?: object;
  readonly state?: string;
  readonly action?: string;
  readonly step?: object;
  readonly options?: object;
  /** The number of responses before --timeout expires or `signal` arrives. */
  readonly responses?: number;
  /** The state of a migration. With it, the third response reports success. */
  readonly runState?: string;
  readonly signal?: number;
  readonly deleted?: 'project' | 'release';
}

function verdictOf(name: string, code: VerdictCode, subject = {}) {
  return {
    code,
    state: STATE_OF_VERDICT_CODE[code],
    subject: { name, ...subject },
    message: `${name} is ${code}.`,
    try: ['a', 'b', 'c'],
  };
}

/** `outcome` is the exit status or the code of the error. */
async function wait(scenario: Scenario) {
  const { code = 'ready', web = 'ready', state = 'applying', action = 'deploy', responses = 2, deleted } = scenario;
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  const interrupts = new InterruptSignalListener(1);
  // The command never removes its listener from stdout.
  const onStdout = vi.spyOn(process.stdout, 'on').mockReturnThis();
  onTestFinished(() => {
    interrupts.close();
    onStdout.mockRestore();
    vi.useRealTimers();
  });
  const step = {
    name: 'web',
    id: 'shop/web',
    kind: 'app',
    change: 'update',
    state: code === 'ready' ? 'applied' : 'applying',
    ...scenario.step,
  };
  const release = { state, action, services: [step], verdict: verdictOf('shop', code, scenario.subject) };
  const service = { ...step, ready: 1, wanted: 2, images: [{ name: 'web:1' }], verdict: verdictOf('web', web) };
  const unrelated = { name: 'old', verdict: verdictOf('old', 'crash-loop') };
  const verdict = { ...verdictOf('shop', scenario.project ?? 'ready'), try: ['mesoctl project start shop'] };
  let reads = 0;
  const native = {
    project: async () => (deleted === 'project' ? undefined : { services: [unrelated, service], verdict }),
    async release(_: unknown, signal: AbortSignal) {
      // The second and third reads each take most of the timeout.
      if (scenario.runState !== undefined && reads > 0) vi.advanceTimersByTime(TIMEOUT_MS - 1);
      signal.throwIfAborted();
      if (scenario.runState !== undefined && reads === 2) return { ...release, verdict: verdictOf('shop', 'ready') };
      if (reads++ < responses) return deleted === 'release' ? undefined : release;
      if (scenario.signal === undefined) vi.advanceTimersByTime(TIMEOUT_MS);
      else interrupts.raise(scenario.signal);
      throw signal.reason;
    },
  };
  const runs = [{ id: 'r', state: scenario.runState, verdict: verdictOf('r', 'running') }];
  const lines: string[] = [];
  const session = {
    cluster: { timeoutMs: TIMEOUT_MS },
    console: { printMessage: (line: string) => lines.push(line) },
    services: { native, app: async () => service, jobWithRun: async () => ({ runs }) },
  };
  const change = { session, interrupts, timeoutMs: TIMEOUT_MS } as unknown as ChangeSession;
  return awaitRelease(change, 'shop', 2, { detach: false, isNew: true, ...scenario.options }).then(
    ({ status }) => ({ outcome: status, lines, last: lines.at(-1), error: undefined }),
    (error: MesoError) => ({ outcome: error.code, lines, last: error.message, error }),
  );
}

test.each<[Scenario, number | string, RegExp]>([
  [{}, 0, /release 2 succeeded/],
  [{ options: { isNew: false } }, 0, /nothing to do/],
  [{ options: { detach: true } }, 0, /accepted as release 2/],
  [{ code: 'paused' }, 0, /Next: a +or +b$/],
  [{ code: 'crash-loop' }, 'TASK_FAILED', /^shop is crash-loop/],
  [{ code: 'crash-loop', options: { isNew: false } }, 'TASK_FAILED', /^shop is crash-loop/],
  [{ code: 'crash-loop', options: { isAborted: true } }, 'TASK_FAILED', /^shop is crash-loop/],
  [{ code: 'cancelled' }, 'TASK_FAILED', /^shop is cancelled/],
  [{ code: 'cancelled', options: { isAborted: true } }, 0, /^shop is cancelled/],
  [{ code: 'starting', web: 'starting' }, 'TIMEOUT', /It continues.\nweb is starting/],
  [{ code: 'starting', web: 'unplaced' }, 'NO_FIT', /It continues.\nweb is unplaced/],
  [{ code: 'starting', signal: 2 }, 130, /continues in the background/],
  [{ code: 'rolling-back', state: 'rolling-back' }, 'TASK_FAILED', /It continues.\nshop is rolling-back/],
  [{ code: 'stabilizing' }, 0, /before the end of the stability period/],
  [{ code: 'stabilizing', subject: { task: 't' } }, 'TIMEOUT', /It continues/],
  [{ code: 'starting', step: { run: 'r' }, runState: 'running' }, 0, /succeeded/],
  [{ code: 'starting', step: { run: 'r' }, runState: 'queued' }, 'TIMEOUT', /It continues/],
  [{ responses: 0 }, 'TIMEOUT', /outcome of release 2 is not known/],
  [{ deleted: 'project' }, 'REFUSED', /was deleted/],
  [{ deleted: 'release' }, 'REFUSED', /was deleted/],
])('the wait for %j ends with %s', async (scenario, outcome, message) => {
  expect(await wait(scenario)).toMatchObject({ outcome, last: expect.stringMatching(message) });
});

test('says that the project is stopped again, and how to start it, only after a rollback to a stopped project', async () => {
  const failed = { code: 'crash-loop', state: 'rolled-back' } as const;
  const stopped = await wait({ ...failed, project: 'stopped' });
  expect(stopped).toMatchObject({ outcome: 'TASK_FAILED', last: 'shop is crash-loop. The project is stopped again.' });
  expect(stopped.error?.suggestions).toContain('mesoctl project start shop');
  expect((await wait(failed)).last).toBe('shop is crash-loop.');
});

const DATA_STAYS = 'rolled back, but what its runs wrote stays. To run this version: mesoctl job run shop/web';

test.each<[Scenario, string | undefined]>([
  [{}, 'updated, 1 of 2 ready.'],
  [{ web: 'completed' }, 'updated, completed.'],
  [{ web: 'stopped' }, 'updated, stopped.'],
  [{ web: 'unplaced' }, 'updated, 1 of 2 ready, unplaced.'],
  [{ step: { change: 'none' } }, undefined],
  [{ step: { change: 'none', kind: 'job', run: 'r', migrates: true } }, 'ran.'],
  [{ step: { change: 'none', state: 'waiting' }, code: 'paused' }, 'unchanged, 1 of 2 ready.'],
  [{ action: 'stop' }, 'stopped.'],
  [{ action: 'stop', step: { kind: 'job' } }, 'updated.'],
  [{ action: 'stop', code: 'starting' }, 'not finished, 1 of 2 ready.'],
  [{ action: 'rollback' }, 'restored, 1 of 2 ready.'],
  [{ action: 'rollback', step: { change: 'create' } }, 'created, 1 of 2 ready.'],
  [{ action: 'rollback', step: { kind: 'job' } }, DATA_STAYS],
  [{ action: 'rollback', step: { kind: 'job', change: 'create' } }, 'created.'],
  [{ step: { kind: 'job', run: 'r' } }, 'updated.'],
  [{ step: { kind: 'job', state: 'restored' } }, 'rolled back.'],
  [{ step: { kind: 'job', state: 'restored', run: 'r' } }, DATA_STAYS],
  [{ code: 'starting', step: { message: 'why' } }, 'not finished (why), 1 of 2 ready.'],
  [{ code: 'unhealthy', step: { message: 'why' } }, 'not finished, 1 of 2 ready, web:1.'],
  [{ code: 'unhealthy', subject: { name: 'shop/web' } }, 'failed, 1 of 2 ready, web:1.'],
  [{ code: 'paused', subject: { name: 'shop/web' } }, 'not finished, 1 of 2 ready.'],
  [
    { code: 'unhealthy', subject: { name: 'shop/web' }, step: { state: 'restored' } },
    'rolled back, 1 of 2 ready, web:1.',
  ],
])('the service of %j is summarized as %j', async (scenario, summary) => {
  const { lines } = await wait(scenario);
  expect(lines.find((line) => line.startsWith('shop/web: '))).toBe(summary && `shop/web: ${summary}`);
});

test.each<[Scenario, string[]]>([
  [{}, ['web is unhealthy.']],
  [{ web: 'over-quota' }, ['web is over-quota.']],
  [{ web: 'starting' }, []],
  [{ code: 'unhealthy' }, []],
  [{ step: { state: 'applied' } }, []],
  [{ step: { state: 'applied' }, state: 'stabilizing' }, ['web is unhealthy.']],
  [{ step: { change: 'none' }, state: 'stabilizing' }, []],
  [{ code: 'rolling-back', state: 'rolling-back' }, ['shop is rolling-back.']],
])('while it waits for %j, the command prints %j once', async (scenario, expected) => {
  const { lines } = await wait({ code: 'starting', web: 'unhealthy', ...scenario });
  expect(lines.filter((line) => !line.startsWith('shop/web: '))).toEqual(expected);
});

test('a timeout names the late app, and suggests no command that could destroy its volume', async () => {
  const { error } = await wait({ code: 'starting', web: 'volume-unavailable' });
  expect(error).toMatchObject({
    details: { project: 'shop', app: '/shop/web', ready: 1, wanted: 2 },
    suggestions: ['a'],
  });
});

test('a failure names the failed task and its app', async () => {
  const task = 'shop_web.instance-00000000-0000-0000-0000-000000000000._app.1';
  const { error } = await wait({ code: 'crash-loop', subject: { task } });
  expect(error?.details).toMatchObject({ app: '/shop/web', task, log: [] });
});
