/** Manual actions on a job and its runs: suspend, resume and retry. */
import { expect, it } from 'vitest';
import { JobSimulation, jobSpec, schedule } from './job-simulation.js';

const HOUR = 3_600_000;
const jobId = 'report';

it('a suspended job does not run, even after a takeover, and does not catch up when resumed', () => {
  const world = new JobSimulation();
  const schedules = [schedule('0 * * * *', { startingDeadlineSeconds: 86_400 }), schedule('0 2 * * *', { id: 'b' })];
  world.answerTo({ type: 'put-job', spec: jobSpec(schedules) });
  world.advance(HOUR);
  world.begin();
  const suspended = world.answerTo({ type: 'switch-job', jobId, isEnabled: false });
  expect(suspended).toMatchObject({ type: 'job', job: { nextDueAt: undefined } });
  expect(world.answerTo({ type: 'switch-job', jobId, isEnabled: false })).toEqual(suspended);
  world.advance(HOUR);
  world.restart();
  world.advance(2.5 * HOUR);
  expect(world.ends).toEqual(['running']);
  world.finish('TASK_FINISHED');
  world.answerTo({ type: 'switch-job', jobId, isEnabled: true });
  expect(world.ends).toEqual(['succeeded']);
  world.advance(HOUR);
  expect(world.runs.map(({ id }) => id)).toEqual(['report.20260101T050000Z', 'report.20260101T010000Z']);
});

it('a job without a schedule cannot be suspended', () => {
  const world = new JobSimulation();
  world.answerTo({ type: 'put-job', spec: jobSpec([]) });
  expect(world.answerTo({ type: 'switch-job', jobId, isEnabled: false })).toMatchObject({ status: 409 });
});

it("a retry uses the current job definition with the original run's overrides", () => {
  const world = new JobSimulation();
  const retryLast = () => world.answerTo({ type: 'retry-run', jobId, runId: world.runs[0]?.id ?? '' });
  world.answerTo({ type: 'put-job', spec: jobSpec([], { env: { DAY: 'today', DB: 'old' } }) });
  world.answerTo({ type: 'run-job', jobId, args: ['./again'], env: { DAY: 'monday' } });
  world.begin();
  expect(retryLast()).toMatchObject({ type: 'refused', status: 409 });
  world.finish('TASK_FAILED');
  world.answerTo({ type: 'put-job', spec: jobSpec([], { mem: 512, env: { DAY: 'today', DB: 'new' } }) });
  world.restart();
  world.settle();
  const wanted = { cmd: undefined, args: ['./again'], mem: 512, env: { DAY: 'monday', DB: 'new' } };
  for (let round = 0; round < 2; round++) {
    expect(retryLast()).toMatchObject({ type: 'run', run: { spec: { run: wanted } } });
    world.begin();
    world.finish('TASK_FAILED');
  }
  expect(world.ends).toEqual(['failed', 'failed', 'failed']);
  expect(world.answerTo({ type: 'retry-run', jobId, runId: 'none' })).toMatchObject({ type: 'unknown' });
});

it("a retry of a run without overrides uses the job's current command", () => {
  const world = new JobSimulation();
  world.answerTo({ type: 'put-job', spec: jobSpec([], { cmd: undefined, args: ['./old'] }) });
  world.answerTo({ type: 'run-job', jobId, env: {} });
  world.begin();
  world.finish('TASK_FAILED');
  world.answerTo({ type: 'put-job', spec: jobSpec([], { cmd: './mended' }) });
  const answer = world.answerTo({ type: 'retry-run', jobId, runId: world.runs[0]?.id ?? '' });
  expect(answer).toMatchObject({ run: { spec: { run: { cmd: './mended' } } } });
});

const interactive = {};

it.each<[string, object, RegExp, object, 'active'?]>([
  ['run-job', { spec: jobSpec([], { cmd: 'x' }) }, /^run$/, {}],
  ['run-job', { spec: jobSpec([], { role: 'other' }) }, /^409 .* in role other/, {}],
  ['run-job', { settings: { interactive } }, /^run$/, {}],
  ['run-job', { settings: { interactive } }, /^422 an interactive run/, { array: '1-2' }],
  ['run-job', { settings: { interactive } }, /^422 an interactive run/, { nodes: 2 }],
  ['run-job', { settings: { interactive } }, /^422 an interactive run/, { output: 'o' }],
  ['run-job', { settings: { interactive } }, /^422 an interactive run/, { error: 'e' }],
  ['run-job', { settings: { workdir: 'w' } }, /^422 must be an absolute path/, {}],
  ['retry-run', {}, /^409 .* was interactive/, { interactive }],
  ['stop-run', { indexes: '1' }, /^422 .* not an array/, {}, 'active'],
  ['stop-run', { indexes: '3' }, /^422 .* none of these/, { array: '1-2' }, 'active'],
  ['stop-run', { indexes: 'x' }, /^422 cannot stop indexes/, { array: '1-2' }, 'active'],
  ['stop-run', { indexes: '1' }, /^done$/, { array: '1-2' }],
])('%s for a job with one run (%$) has the expected result', (type, request, expected, run, state = undefined) => {
  const world = new JobSimulation();
  world.answerTo({ type: 'put-job', spec: jobSpec([], { ...run, cpus: 1000 }) });
  world.answerTo({ type: 'run-job', jobId });
  const runId = world.runs[0]?.id ?? '';
  if (state !== 'active') world.answerTo({ type: 'stop-run', jobId, runId });
  const result = world.answerTo({ type, jobId, runId, ...request } as never);
  expect(result?.type === 'refused' ? `${result.status} ${result.message}` : result?.type).toMatch(expected);
});
