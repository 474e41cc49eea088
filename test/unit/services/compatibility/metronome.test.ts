/** Each Metronome row of docs/reference/marathon-compatibility.md is true. */
import { describe, expect, it } from 'vitest';
import { assertPresent } from '../../../../src/base/assert.js';
import { seededRandom } from '../../../../src/base/random.js';
import { jobRequestSchema } from '../../../../src/services/formats/metronome/job-schema.js';
import { jobWarnings } from '../../../../src/services/formats/metronome/job-warnings.js';
import { withMetronomeDefaults } from '../../../../src/services/formats/metronome/metronome-job.js';
import { readJob } from '../../../../src/services/formats/metronome/read-job.js';
import { writeMetronomeJob } from '../../../../src/services/formats/metronome/write-job.js';
import { newRun } from '../../../../src/services/jobs/run.js';
import { buildRunPlacementDemand } from '../../../../src/services/jobs/run-demand.js';
import { matchOffersInTimeSlices } from '../../../../src/services/placement/matching/match-offers.js';
import { buildTaskInfo } from '../../../../src/services/placement/task/task-info.js';
import type { JobSpec } from '../../../../src/services/spec/job-spec.js';
import { isSpecErrors } from '../../../../src/services/spec/spec-errors.js';
import { JobSimulation, jobSpec } from '../../../sim/services/job-simulation.js';
import { startJobsPort } from '../http/jobs-fixture.js';
import { checkKeys } from './check-keys.js';
import { jobKeys, ownJobKeys, routes, variables } from './metronome.js';

function launch(spec: JobSpec) {
  const demand = buildRunPlacementDemand(newRun({ id: 'run', spec, dueAt: 0, startBy: 0 }), 'v1', []);
  const waiting = assertPresent(demand.waiting[0], 'a run has a task');
  const place = { agentId: 'a1', host: 'a1', ports: [] };
  return buildTaskInfo({ demand, waiting, place, resources: [], random: seededRandom(1), features: { docker: true } });
}

/** Starts a run whose task fails after 10 s, lets the schedule fire, and returns the states of all runs after each step. */
function simulate(spec: JobSpec): unknown {
  const world = new JobSimulation({ core: { match: matchOffersInTimeSlices } });
  const steps = [
    () => world.answerTo({ type: 'put-job', spec }),
    () => world.answerTo({ type: 'run-job', jobId: spec.id }),
    () => world.begin(),
    () => world.advance(10_000),
    () => world.finish('TASK_FAILED'),
    () => world.advance(120_000),
  ];
  return steps.map((step) => {
    step();
    return world.ends;
  });
}

/** Lets the job "first" succeed and a run of `spec` fail, and returns the launches. */
function simulateBatch(spec: JobSpec): unknown {
  const launches: unknown[] = [];
  const world = new JobSimulation({
    core: { match: matchOffersInTimeSlices },
    onEffect: (effect) => effect.kind === 'accept' && launches.push(effect.operations),
  });
  for (const one of [{ ...jobSpec([], { mem: 0 }), id: 'first' }, spec])
    expect(world.answerTo({ type: 'put-job', spec: one })?.type).toBe('job');
  for (const jobId of ['first', spec.id]) {
    world.answerTo({ type: 'run-job', jobId });
    world.begin();
    world.finish(jobId === 'first' ? 'TASK_FINISHED' : 'TASK_FAILED');
    world.advance(10_000);
  }
  return launches;
}

describe('the keys of a job', () => {
  checkKeys(jobRequestSchema, [...jobKeys, ...ownJobKeys], (definition, { scenario }) => {
    const spec = readJob(withMetronomeDefaults(definition));
    if (isSpecErrors(spec)) return { errors: spec.errors };
    if (scenario === 'batch') return { warnings: jobWarnings(definition, spec), effect: simulateBatch(spec) };
    // The only purpose of metadata is to be read back.
    const metadata = [writeMetronomeJob(spec).description, spec.schedules[0]?.id];
    const effect = scenario === 'metadata' ? metadata : [launch(spec), simulate(spec)];
    return { warnings: jobWarnings(definition, spec), effect };
  });
});

const JOB = { id: 'report', labels: { name: 'a' }, run: { docker: { image: 'report:1' } } };
const SCHEDULE = { id: 'nightly', cron: '0 2 * * *' };

it('serves every route that is not refused, and warns about an unknown key in every definition', async () => {
  const { ask, world } = await startJobsPort();
  for (const { name, status } of routes) {
    const request = name
      .replace('{job}', JOB.id)
      .replace('{schedule}', SCHEDULE.id)
      .replace('{run}', world.runs[0]?.id ?? '');
    const [method = '', path = ''] = request.split(' ');
    const hasBody = ['POST', 'PUT'].includes(method) && !path.includes('/runs');
    const body = hasBody ? { ...(path.includes('/schedules') ? SCHEDULE : JOB), owner: 'ann' } : undefined;
    const response = await ask(method, path, body);
    expect(status === 'refused' ? [404] : [200, 201], name).toContain(response.status);
    expect(response.headers.get('warning'), name).toEqual(hasBody ? expect.stringMatching(/^299 - "owner: /) : null);
  }
});

it('sets every listed variable', () => {
  const names = launch(readJob(JOB) as JobSpec).command?.environment?.variables?.map(({ name }) => name);
  expect(names).toEqual(expect.arrayContaining(variables.map(({ name }) => name)));
});

it.each([
  ['/v1', { schedules: [SCHEDULE] }, 'does not change schedules'],
  ['/v1', { run: { cmd: 'a', restart: { activeDeadlineSeconds: 5 } } }, 'only limits retries'],
  ['/v1', { run: { cmd: 'a', restart: { activeDeadlineSeconds: 60 } } }, 'still kills runs'],
  ['/v1', { run: { cmd: 'a', placement: { constraints: [{ attribute: 'a', operator: 'IS' }] } } }, 'is ignored'],
  ['/mesoctl/v1', { schedules: [{ cron: '0 9 1-7 * 1' }] }, 'Metronome requires both'],
])('PUT below %s warns about %j', async (base, change, text) => {
  const { ask } = await startJobsPort();
  await ask('POST', '/v1/jobs', { ...JOB, run: { cmd: 'a', timeout: 60 } });
  expect((await ask('PUT', `${base}/jobs/report`, { ...JOB, ...change })).headers.get('warning')).toContain(text);
});
