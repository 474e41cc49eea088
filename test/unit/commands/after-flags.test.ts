/** The conditions that `--after` and its variants send for a label, checked against the real scheduler. */
import { expect, it } from 'vitest';
import type { ServicesSession } from '../../../src/cli/shared/sessions/services-session.js';
import { type RunConditionFlags, resolveRunConditions } from '../../../src/cli/workloads/job/after-flags.js';
import { MAX_PARENTS } from '../../../src/services/spec/job-spec.js';
import { ROLE } from '../../sim/services/reserving-cluster.js';
import { startNativePort } from '../services/http/native-fixture.js';

const JOB = { kind: 'job', cmd: './train', role: ROLE };

async function startLab() {
  const lab = await startNativePort();
  const { ask } = lab.as('ann');
  const get = async (path: string) =>
    (await lab.port.ask('GET', `/mesoctl/v1/${path}`, undefined, { authorization: 'ann' })).json;
  const services = {
    archivedJobs: async () => ({ items: [] }),
    job: (id: string) => get(`jobs/${id}`),
    jobs: async (_: AbortSignal, [name]: readonly string[]) => (await get(`jobs?name=${name}`)).jobs,
    native: { info: async () => (await ask('GET', 'info')).json },
  };
  /** Submits suspended runs, and returns their IDs with the newest first. */
  const submit = async (label: string, count: number, { isChain = false } = {}) => {
    const runs: string[] = [];
    let after: object[] | undefined;
    while (runs.length < count) {
      const document = { ...JOB, labels: { 'mesoctl.name': label } };
      const { json } = await ask('POST', 'runs', { document, after, paused: true });
      runs.unshift(json.name);
      if (isChain) after = [{ job: json.job }];
    }
    return runs;
  };
  /** Expects the scheduler to accept a run with these flags. */
  const submitAfter = async (flags: RunConditionFlags) => {
    const messages: string[] = [];
    const console = { printMessage: (text: string) => messages.push(text) };
    const session = { cluster: { timeoutMs: 60_000 }, console, services } as unknown as ServicesSession;
    const after = (await resolveRunConditions(flags, session)) ?? [];
    const { json } = await ask('POST', 'runs', { document: JOB, after });
    expect(json.error).toBeUndefined();
    const { state } = (await get(`jobs/${json.job}`)).runs[0];
    return { runs: after.map(({ run }) => run), state, warnings: messages.filter((text) => text.includes('warning')) };
  };
  return { ...lab, submit, submitAfter };
}

it.each(['after', 'after-any', 'after-failure'])(
  '--%s waits for the newest runs of a label that exceeds the limit, and warns',
  async (flag) => {
    const { submit, submitAfter } = await startLab();
    const runs = await submit('shard', MAX_PARENTS + 1);
    expect(await submitAfter({ [flag]: ['shard'] })).toEqual({
      runs: runs.slice(0, MAX_PARENTS),
      state: 'waiting',
      warnings: [expect.stringContaining(`--${flag} shard applies only to 100 of the 101 runs`)],
    });
  },
);

it('shares the limit between several flags, and keeps the newest run of each', async () => {
  const { submit, submitAfter } = await startLab();
  const [a, b, few] = [await submit('a', 60), await submit('b', 60), await submit('few', 4)];
  const shared = await submitAfter({ after: ['a'], 'after-any': ['few'], 'after-failure': ['b'] });
  expect(shared.runs).toEqual([...few, ...a.slice(0, 48), ...b.slice(0, 48)]);
  expect(shared.warnings).toHaveLength(2);
  const full = await submitAfter({ after: ['a', ...b.slice(1), ...a.slice(20)] });
  expect(full.runs).toHaveLength(MAX_PARENTS);
  expect(full.runs).toContain(a[0]);
});

it('does not let the limit hide a run that has failed', async () => {
  const { act, submit, submitAfter } = await startLab();
  const runs = await submit('shard', MAX_PARENTS + 2);
  await act('run', runs.at(-1) ?? '', 'stop');
  expect(await submitAfter({ after: ['shard'] })).toMatchObject({ state: 'skipped' });
});

it('waits for a chain that is longer than the limit without a warning', async () => {
  const { submit, submitAfter } = await startLab();
  await submit('step', MAX_PARENTS + 1, { isChain: true });
  expect(await submitAfter({ after: ['step'] })).toMatchObject({ state: 'waiting', warnings: [] });
});

it.each([
  ['runs 0.4.0', 7],
  ['is down', undefined],
])('--after-failure uses only the newest run while a master %s, and --after uses all', async (_, features) => {
  const { masters, submit, submitAfter } = await startLab();
  const runs = await submit('shard', 2);
  expect(await submitAfter({ 'after-failure': ['shard'] })).toMatchObject({ runs, warnings: [] });
  masters.push({ name: 'm2', features: features as number });
  expect(await submitAfter({ 'after-failure': ['shard'] })).toMatchObject({
    runs: runs.slice(0, 1),
    warnings: [expect.stringContaining(`applies only to ${runs[0]}, the newest of 2 runs`)],
  });
  expect(await submitAfter({ after: ['shard'] })).toMatchObject({ runs, warnings: [] });
});
