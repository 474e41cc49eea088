/** A run with another command borrows a job's definition, and leaves the job's health as it was. */
import { expect, it } from 'vitest';
import { jobFactsOf } from '../../../src/services/core/read/job-facts.js';
import { generateSymptoms } from '../../../src/services/core/read/symptoms.js';
import { judgeJob } from '../../../src/services/diagnosis/run-verdict.js';
import type { JobSpec } from '../../../src/services/spec/job-spec.js';
import { COMPOSE_PROJECT_LABEL } from '../../../src/services/spec/project-spec.js';
import { JobSimulation, jobSpec, schedule } from './job-simulation.js';

const specOf = (cmd: string) => jobSpec([schedule('0 0 29 2 *')], { cmd });

function start(fields: Partial<JobSpec> = {}) {
  const world = new JobSimulation();
  const spec = { ...specOf('make report'), ...fields };
  world.answerTo({ type: 'put-job', spec });
  const run = (state: 'TASK_FAILED' | 'TASK_FINISHED', overrides = {}) => {
    world.answerTo({ type: 'run-job', jobId: spec.id, ...overrides });
    world.advance(1_000);
    world.begin();
    world.finish(state);
  };
  const verdict = () => judgeJob(jobFactsOf(world.core.jobs, { spec, version: '' }));
  const symptom = () => [...generateSymptoms(world.core.view, world.core.jobs, world.unixMs)].find(Boolean);
  return { run, symptom, verdict, world };
}

it.each([
  ['other arguments', false, { args: ['make', 'typo'] }],
  ['a definition with another command', false, { spec: specOf('make typo') }],
  ['the same command as arguments', true, { args: ['/bin/sh', '-c', 'make report'] }],
  ['a definition with the same command', true, { spec: specOf('make report') }],
  ['another variable', true, { env: { DAY: '1' } }],
])("a run with %s changes the job's health: %s", (_, counts, overrides) => {
  const { run, symptom, verdict } = start();
  const health = () => `${verdict().state} ${symptom()?.code ?? '-'}`;
  run('TASK_FAILED', overrides);
  expect(health()).toBe(counts ? 'failed run-failed' : 'ok -');
  run('TASK_FAILED');
  run('TASK_FINISHED', overrides);
  expect(health()).toBe(counts ? 'ok -' : 'failed run-failed');
});

it.each([
  ['is only started by hand', 'ok', {}],
  ['belongs to a project', 'failed', { [COMPOSE_PROJECT_LABEL]: 'shop' }],
])('after another command succeeds, a failed job that %s is %s', (_, state, labels) => {
  const { run, verdict } = start({ id: 'shop.report', schedules: [], labels });
  run('TASK_FAILED');
  run('TASK_FINISHED', { args: ['corrected'] });
  expect(verdict().state).toBe(state);
});

it('keeps a failed run, and advises its log, when runs of other commands fill the history', () => {
  const { run, symptom, verdict, world } = start();
  run('TASK_FAILED');
  const [failed] = world.runs;
  for (let i = 0; i < 51; i++) run('TASK_FAILED', { args: ['typo'] });
  const commands = ['mesoctl why job report', `mesoctl job logs ${failed?.id}`];
  expect(symptom()).toMatchObject({ task_id: failed?.taskId, advice: { commands } });
  expect(verdict().try).toEqual(commands);
});
