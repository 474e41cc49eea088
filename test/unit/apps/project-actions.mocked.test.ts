/** What project actions and `job stop` send and print, for scripted responses of the scheduler. */
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { MesoError } from '../../../src/base/error.js';
import { InterruptSignalListener } from '../../../src/cli/shared/input/interrupts.js';
import { withChangeSession } from '../../../src/cli/shared/sessions/change-session.js';
import { stopJob } from '../../../src/cli/workloads/job/stop-job.js';
import { actOnProject, deleteProject } from '../../../src/cli/workloads/project/change-project.js';
import { killTasks } from '../../../src/cli/workloads/task/kill-tasks.js';
import { reportOf } from './fixtures.js';

vi.mock('../../../src/cli/shared/sessions/change-session.js', () => ({ withChangeSession: vi.fn() }));
vi.mock('../../../src/cli/workloads/task/kill-tasks.js', () => ({ killTasks: vi.fn() }));

const JOB = { name: 'report', id: 'shop.report', kind: 'job', change: 'update', state: 'applied' };
const APP = { ...JOB, id: 'shop/report', kind: 'app' };
const FAILURE = { state: 'failed', code: 'run-failed', subject: {}, message: 'report failed.' };

/** Returns the messages of a release that stabilizes and then succeeds. The verdict of its service is a failure. */
async function act(
  action: 'rollback' | 'stop',
  { isNew = true, runs = ['failed'], step = JOB, canReadJob = true, app = {} },
) {
  const interrupts = new InterruptSignalListener(1);
  // The command never removes its listener from stdout.
  const onStdout = vi.spyOn(process.stdout, 'on').mockReturnThis();
  onTestFinished(() => {
    interrupts.close();
    onStdout.mockRestore();
  });
  const pending = isNew ? [{ state: 'stabilizing', verdict: { state: 'pending' } }] : [];
  const native = {
    info: async () => ({ features: [] }),
    act: async () => ({ name: 'shop', release: 2, new: isNew, warnings: [] }),
    project: async () => ({ services: [{ ...step, verdict: FAILURE }] }),
    release: async () => ({ action, services: [step], state: 'succeeded', verdict: { state: 'ok' }, ...pending.pop() }),
  };
  const job = async () => {
    if (!canReadJob) throw new Error('connection reset');
    return { runs: runs.map((state) => ({ state })) };
  };
  const lines: string[] = [];
  const timeoutMs = 60_000;
  const session = {
    cluster: { timeoutMs },
    console: { printMessage: (line: string) => lines.push(line) },
    services: { native, job, app: async () => ({ ...reportOf({}), ...app }) },
  };
  vi.mocked(withChangeSession).mockImplementation((_, run) => run({ session, interrupts, timeoutMs } as never));
  expect(await actOnProject({ kind: 'project', name: 'shop', action }, {} as never)).toBe(0);
  return lines.join('\n');
}

test.each([
  ['stop', { runs: ['failed', 'running'] }, true],
  ['stop', { runs: ['waiting'], isNew: false }, true],
  ['stop', { runs: ['failed'] }, false],
  ['rollback', { runs: ['running'] }, false],
] as const)('%s with %j warns of an active run: %s', async (action, scenario, warns) => {
  const output = await act(action, { ...scenario, runs: [...scenario.runs] });
  expect(output.includes('mesoctl job stop shop/report')).toBe(warns);
});

test.each([
  ['away', true],
  [undefined, false],
])('a stop with volumes on an agent that is %s says that it is unconfirmed: %s', async (obstacle, warns) => {
  const app = { wanted: 0, reservations: [{ obstacle, place: { host: 'node-1' } }] };
  expect(/unconfirmed.* node-1.* machine is off/.test(await act('stop', { step: APP, app }))).toBe(warns);
});

test('a stop succeeds with a warning if its jobs cannot be read afterwards', async () => {
  expect(await act('stop', { canReadJob: false })).toContain('cannot check shop for active job runs: connection reset');
});

test.each([
  [APP, true],
  [JOB, false],
  [{ ...APP, change: 'remove' }, false],
])('a stabilizing release reports the failure of %j: %s', async (step, reports) => {
  expect((await act('rollback', { step })).includes(FAILURE.message)).toBe(reports);
});

/** Scripts the next command's session, in which the user declines every prompt. Returns the messages. */
function scriptSession(services: object, client: object): string[] {
  const interrupts = new InterruptSignalListener(1);
  onTestFinished(() => interrupts.close());
  const lines: string[] = [];
  const printMessage = (line: string) => lines.push(line);
  const console = { printMessage, writeStderr: printMessage, canPrompt: true, readLine: async () => 'n' };
  const timeoutMs = 60_000;
  const session = { cluster: { client, console, timeoutMs }, console, services };
  vi.mocked(withChangeSession).mockImplementation((_, run) => run({ session, interrupts, timeoutMs } as never));
  return lines;
}

test.each([
  [{ keep_secrets: true }, {}],
  [{}, { 'dry-run': true }],
])('a rollback with %j and %j sends nothing to a scheduler without plans', async (options, flags) => {
  const native = { info: async () => ({ features: ['releases'] }), act: vi.fn() };
  scriptSession({ native }, {});
  const request = { kind: 'project', name: 'shop', action: 'rollback', ...options } as const;
  await expect(actOnProject(request, flags as never)).rejects.toThrow('upgrade the masters');
  expect(native.act).not.toHaveBeenCalled();
});

describe('project delete', () => {
  async function remove(flags: object, volume = {}) {
    const requests: object[] = [];
    const record = async (request: object) => requests.push(request);
    const project = async () => ({ role: 'shop', services: [JOB], definition: { secrets: { key: {} } } });
    const volumes = async () => ({ volumes: [{ role: 'shop', appId: '/shop/db', name: 'data', ...volume }] });
    const lines = scriptSession({ native: { project, delete: record }, volumes }, { deleteSecret: record });
    return { status: await deleteProject('shop', { volumes: false, ...flags } as never), requests, lines };
  }

  test.each([
    [{}, 1, []],
    [{ volumes: true }, 1, []],
    [{ yes: true }, 0, [{ name: 'shop', volumes: false }]],
    [{ volumes: true, confirm: 'shop' }, 0, [{ name: 'shop', volumes: true }, { name: 'shop/key' }]],
  ])('with %j exits with %i after the deletions %j', async (flags, status, requests) => {
    expect(await remove(flags)).toMatchObject({ status, requests });
  });

  test.each([
    [{}, 'volume shop/db:data, '],
    [{ appId: '/shop:data' }, 'volume shop:data, '],
    [{ appId: '/shop' }, ''],
    [{ appId: '/shop2/db' }, ''],
    [{ role: 'blog' }, ''],
    [{ state: 'orphaned' }, ''],
  ])('lists a volume with %j as %j', async (volume, text) => {
    const output = (await remove({ yes: true }, volume)).lines.join('\n');
    expect(output).toContain(`next deployment: ${text}secret shop/key.`);
    expect(output.includes('do not reserve the name')).toBe(text === '');
  });
});

describe('job stop', () => {
  /** Returns the runs that were stopped. `fields` change the newer of two runs. */
  async function stop(target: string | undefined, flags: object, fields = {}, whoami: object = { principal: 'ann' }) {
    const run = { id: 'sum.a', jobId: 'sum', state: 'running', account: 'ann', dueAt: 1, spec: { run: {} } };
    const job = { spec: { id: 'sum' }, runs: [run, { ...run, id: 'sum.b', dueAt: 2, ...fields }] };
    const act = vi.fn().mockResolvedValue({});
    const services = {
      native: { act },
      jobs: async () => [{ ...job, runs: [run] }],
      job: async () => job,
      deletions: async () => [],
    };
    scriptSession(services, { callExtension: async () => ({ whoami }) });
    await stopJob(target, { detach: true, yes: true, ...flags } as never);
    return act.mock.calls.map(([{ indexes, name }]) => (indexes ? `${name}[${indexes}]` : name));
  }
  const array = { spec: { run: { array: '0-3' } } };

  test.each([
    ['sum', {}, {}, ['sum.b', 'sum.a']],
    ['sum', {}, { state: 'failed' }, ['sum.a']],
    ['sum', {}, { account: 'bob' }, ['sum.b', 'sum.a']],
    ['sum', { mine: true }, { account: 'bob' }, ['sum.a']],
    [undefined, { mine: true }, { account: 'bob' }, ['sum.a']],
    [undefined, { mine: true }, {}, ['sum.b', 'sum.a']],
    ['sum', { yes: false }, {}, []],
    ['sum/a', { yes: false }, {}, ['sum.a']],
    ['sum', { index: '0' }, array, ['sum.b[0]']],
  ])('%s with %j and a run with %j stops %j', async (target, flags, fields, stopped) => {
    expect(await stop(target, flags, fields)).toEqual(stopped);
  });

  test.each([
    [undefined, {}, 'JOB is missing'],
    [undefined, { mine: true, index: '0' }, 'JOB is missing'],
    ['sum', { index: 'x' }, '--index'],
    ['sum', { index: '4' }, 'no active array'],
    ['sum', { mine: true }, 'needs a login'],
  ])('%s with %j fails for an anonymous client: %s', async (target, flags, message) => {
    await expect(stop(target, flags, array, {})).rejects.toThrow(message);
  });

  /** Runs `job stop --account ann --all` on two schedules, runs and tasks each. The request for `refused` fails with `code`. */
  async function stopAll(refused: string, code: MesoError['code']) {
    const stopped: string[] = [];
    const request = async (name: string | undefined) => {
      if (name === refused) throw new MesoError(code, 'the request failed');
      stopped.push(name ?? '');
      return 0;
    };
    const jobs = ['old', 'new'].map((id, index) => ({
      spec: { id, schedules: [{ enabled: true }] },
      account: 'ann',
      nextDueAt: 1,
      runs: [{ id: `${id}.run`, jobId: id, state: 'running', account: 'ann', dueAt: -index }],
    }));
    const tasks = jobs.map(({ account, spec: { id } }) => ({
      account,
      task_id: { value: `${id}.task` },
      framework_id: { value: id },
    }));
    const services = {
      native: { act: ({ name }: { name: string }) => request(name) },
      jobs: async () => jobs,
      job: async (id: string) => jobs.find(({ spec }) => spec.id === id),
    };
    vi.mocked(killTasks).mockImplementation(({ framework }) => request(`${framework}.task`));
    const lines = scriptSession(services, { callExtension: async () => ({ launched_tasks: { tasks } }) });
    const flags = { account: 'ann', all: true, detach: true, yes: true };
    await expect(stopJob(undefined, flags as never)).rejects.toMatchObject({ code });
    return { stopped, output: lines.join('\n') };
  }

  test.each([
    ['old', 'job old, scheduled'],
    ['old.run', 'old.run, running'],
    ['old.task', 'task old.task, from task launch'],
  ])('stops all other work if the request for %s is refused, and names what continues', async (refused, item) => {
    const { output, stopped } = await stopAll(refused, 'NOT_ALLOWED');
    const all = ['old', 'new', 'old.run', 'new.run', 'old.task', 'new.task'];
    expect(stopped).toEqual(all.filter((name) => name !== refused));
    expect(output).toContain(`This work was not stopped:\n  ${item}`);
    expect(output).not.toContain(`${refused} is `);
  });

  test('sends no further request after the master has become unreachable', async () => {
    expect((await stopAll('old.run', 'NO_MASTER')).stopped).toEqual(['old', 'new']);
  });
});
