/** Apps and jobs whose secrets are unavailable. The simulation fails any launch that the master would refuse. */

import { describe, expect, it } from 'vitest';
import { assertPresent } from '../../../../src/base/assert.js';
import { describeApp } from '../../../../src/cli/workloads/app/show-app.js';
import { withJobVerdict } from '../../../../src/services/compat/add-verdicts.js';
import { findJobProblem } from '../../../../src/services/core/read/problems.js';
import { findSecretAwaitedByRuns } from '../../../../src/services/core/read/secret-reports.js';
import type { Schedule } from '../../../../src/services/spec/job-spec.js';
import { explainJobState } from '../../../../src/views/explain/explain-job.js';
import type { FakeSecrets } from '../fake-secrets.js';
import { jobSpec, schedule } from '../job-simulation.js';
import { ROLE } from '../reserving-cluster.js';
import { residentSpec } from '../resident-simulation.js';
import { DB, rollout, SecretSimulation, using, webSpec } from './secret-simulation.js';

const { running } = SecretSimulation;
const MISSING = 'no secret shop/db for role db';
const STOP_FIRST = { upgradeStrategy: { minimumHealthCapacity: 0, maximumOverCapacity: 0 } };

describe('an app whose secret is unavailable', () => {
  it('waits with a reason, without offers, backoff or deadline, and starts as soon as the secret is set', () => {
    const sim = new SecretSimulation().put(webSpec(rollout({ onFailure: 'rollback', deadlineSeconds: 5 }))).run(60);
    const offerCalls = sim.effects.map(({ kind }) => kind).filter((kind) => /revive|suppress|accept/.test(kind));
    expect(offerCalls).toEqual(['suppress']);
    expect(sim.report).toMatchObject({
      rollout: { state: 'rolling' },
      wait: { count: 2, delayLeftMs: 0 },
      problem: { code: 'down', cause: MISSING },
    });
    expect(sim.why.summary).toBe(`web is deploying, with 0 of 2 instances ready: ${MISSING}.`);
    expect(sim.why.commands).toContain('mesoctl secret set shop/db --role db');
    expect(describeApp(sim.report, 0)).toMatch(new RegExp(`STATUS .* 0 of 2 instances ready: ${MISSING}`));
    expect(sim.set('good').taskVersions).toBe('1 1');
    expect([sim.run().report.state, sim.report.versions.length]).toEqual(['running', 1]);
  });

  it.each([
    ['deleted', (secrets: FakeSecrets) => secrets.delete(DB), MISSING, undefined],
    ['forbidden', (secrets: FakeSecrets) => secrets.setRoles(DB, ['web']), MISSING, undefined],
    ['lost', (secrets: FakeSecrets) => secrets.lose(DB), 'the value of secret shop/db is lost', 1],
  ])('keeps its tasks when the secret is %s, and a scale-up waits until it is set again', (_, act, cause, newest) => {
    const sim = running();
    const { taskIds } = sim;
    act(sim.secrets);
    expect(sim.run().report).toMatchObject({ problem: { code: 'secret-unavailable' }, secrets: [{ newest }] });
    expect(sim.why.summary).toContain(`New instances cannot start: ${cause}`);
    expect(sim.change({ instances: 3 }).run().takeOver().run().taskIds).toEqual(taskIds);
    expect(sim.report.problem?.cause).toContain(cause);
    expect([sim.set('good').run().taskVersions, sim.report.problem]).toEqual(['2 2 2', undefined]);
  });

  it('waits for a named version that the masters do not have', () => {
    const sim = running(webSpec(using(`${DB}@2`)));
    expect(sim.why.summary).toContain('secret shop/db has no version 2');
    expect(sim.set('good').taskVersions).toBe('2 2');
  });

  it('holds the update of its other secret', () => {
    const sim = new SecretSimulation()
      .set('good')
      .set('good', 'crt')
      .put(webSpec(using(DB, 'crt')))
      .run();
    sim.secrets.setRoles('crt', ['web']);
    expect(sim.set('good').update).toEqual({ state: 'held', by: 'secret' });
    sim.secrets.setRoles('crt', [ROLE]);
    expect(sim.run().taskVersions).toBe('2,1 2,1');
  });

  it('can still be aborted, scaled down and deleted', () => {
    const sim = running(webSpec(rollout({ canary: 1 })))
      .set('good')
      .run();
    sim.secrets.delete(DB);
    expect([sim.control('abort').taskVersions, sim.change({ instances: 1 }).taskVersions]).toEqual(['1 1', '1']);
    expect([sim.change({}, { spec: null }).taskIds, sim.view.apps.size]).toEqual([[], 0]);
  });
});

describe.each([
  ['stop-first', webSpec({ instances: 1, ...STOP_FIRST })],
  ['single-instance', webSpec({ instances: 1, labels: { MARATHON_SINGLE_INSTANCE_APP: 'true' }, ...STOP_FIRST })],
  ['one-per-agent', webSpec({ instances: 1, allAgents: true, ...STOP_FIRST })],
  ['stateful', residentSpec('/web', using(DB))],
])('a %s app', (_, spec) => {
  it.each([{ cmd: 'next' }, { mem: 128 }])('is not stopped for the change %j while its secret is deleted', (fields) => {
    const sim = running(spec);
    const { taskIds } = sim;
    sim.secrets.delete(DB);
    expect(sim.change(fields).run().takeOver().run().taskIds).toEqual(taskIds);
    expect(sim.why.summary).toContain(MISSING);
    expect([sim.set('good').run().taskVersions, sim.report.state]).toEqual(['2', 'running']);
  });

  it('keeps and restarts its old definition while the new one lacks a secret', () => {
    const sim = running(spec);
    const { taskIds } = sim;
    expect(sim.change(using(DB, 'crt')).run().taskIds).toEqual(taskIds);
    expect(sim.crashTask().run().taskVersions).toBe('1');
    expect(sim.set('good', 'crt').run().taskVersions).toBe('1,1');
  });
});

describe('the list of secrets', () => {
  it('is not requested for apps without secrets', () => {
    expect(running(webSpec(using())).effects.map(({ kind }) => kind)).not.toContain('watch-secrets');
  });

  it('delays only the apps with secrets after a takeover, and stops none of their tasks', () => {
    const sim = running(webSpec(STOP_FIRST));
    sim.secrets.setSilent(true);
    sim
      .set('good')
      .takeOver()
      .change({ cmd: 'next' })
      .put(webSpec({ id: '/plain', ...using() }))
      .run();
    expect([sim.taskVersions, sim.report.awaitedSecret?.reason]).toEqual(['- - 1 1', 'unknown']);
    sim.secrets.setSilent(false);
    expect([sim.run().taskVersions, sim.messages]).toEqual(['- - 2 2', []]);
  });
});

describe('a job with a secret', () => {
  function start(schedules: readonly Schedule[] = []) {
    const sim = new SecretSimulation();
    const spec = jobSpec(schedules, { role: ROLE, maxLaunchDelaySeconds: 60, ...using(DB) });
    sim.world.submitJobChange({ type: 'put-job', spec });
    const runJob = () => {
      sim.world.submitJobChange({ type: 'run-job', jobId: 'report' });
      return sim.run();
    };
    return { sim, runJob, runs: () => sim.world.core.jobs.runsOf('report') };
  }

  it('waits with a reason and without using an attempt, and each run gets the newest version', () => {
    const { runJob, runs, sim } = start();
    const { view, world } = runJob().takeOver();
    const job = assertPresent(world.core.jobs.jobs.get('report'), 'the job');
    expect(findJobProblem(job, world.core.jobs, view.secrets, world.unixMs)).toMatchObject({
      code: 'secret-unavailable',
      cause: MISSING,
    });
    const report = { ...job, runs: runs(), awaitedSecret: findSecretAwaitedByRuns(view.secrets, runs()) };
    expect(explainJobState(withJobVerdict(report), world.unixMs).summary).toContain(
      `Its run cannot start: ${MISSING}.`,
    );
    expect([sim.set('good').taskVersions, runs()[0]?.attempt]).toEqual(['1', 1]);
    sim.set('good');
    expect(runJob().taskVersions).toBe('1 2');
  });

  it('holds the remaining indexes of an array while the secret is missing', () => {
    const { runs, sim } = start();
    sim.set('good').world.submitJobChange({ type: 'run-job', jobId: 'report', settings: { array: '0-1%1' } });
    sim.run().secrets.delete(DB);
    const { cluster } = sim.run().world;
    for (const taskId of cluster.tasks.keys()) cluster.update(taskId, 'TASK_FINISHED');
    expect(sim.run(120).takeOver().taskVersions).toBe('');
    expect(findSecretAwaitedByRuns(sim.view.secrets, runs())).toBeDefined();
    expect(sim.set('good').taskVersions).toBe('2');
  });

  it('misses its run at the start deadline, and names the secret', () => {
    const { runJob, runs } = start();
    runJob().run(60);
    expect(runs()).toMatchObject([{ state: 'missed', message: expect.stringContaining(MISSING) }]);
  });

  it('replaces a running task only once the next run can start', () => {
    const { runs, sim } = start([schedule('* * * * *', { concurrencyPolicy: 'REPLACE' })]);
    sim.set('good').run(65).secrets.delete(DB);
    expect(sim.run(120).takeOver().taskVersions).toBe('1');
    expect(runs().map(({ state }) => state)).toEqual(['waiting', 'running', 'stopped']);
    expect(sim.set('good').taskVersions).toBe('2');
  });
});
