/** What a new version of a secret does to the apps that use it. */
import { describe, expect, it } from 'vitest';
import { describeApp } from '../../../../src/cli/workloads/app/show-app.js';
import { withAppVerdict } from '../../../../src/services/compat/add-verdicts.js';
import { judgeChange } from '../../../../src/services/diagnosis/app-verdict.js';
import { podKeys } from '../specs.js';
import { DB, rollout, SecretSimulation, using, webSpec } from './secret-simulation.js';

const { running } = SecretSimulation;
const ROLLS_BACK = rollout({ onFailure: 'rollback' });
const UPDATE = 'secret shop/db: 1 to 2';

describe('a new version of a secret', () => {
  it('starts a rolling update that keeps all four instances ready, and names the secret in the history', () => {
    const sim = running(webSpec({ instances: 4 }));
    sim.fewestHealthy = 4;
    expect(sim.set('good').update).toEqual({ state: 'deploying', deploymentId: sim.report.deployments[0] });
    expect([sim.run().taskVersions, sim.fewestHealthy, sim.messages]).toEqual(['2 2 2 2', 4, [UPDATE]]);
    expect(sim.report.secrets).toEqual([
      { name: DB, onChange: 'restart', version: 2, newest: 2, running: [{ version: 2, instances: 4 }] },
    ]);
  });

  it('replaces all containers of a pod', () => {
    const sim = running(webSpec({ instances: 1, cpus: 3, mem: 512, disk: 10, ...podKeys(['main', 'side']) }));
    expect([sim.taskVersions, sim.set('good').run().taskVersions]).toEqual(['1 1', '2 2']);
  });

  it.each(['constructor', '__proto__'])('works for a secret named %s', (name) => {
    const sim = new SecretSimulation()
      .set('good', name)
      .put(webSpec(using(`/${name}`, name)))
      .run();
    expect([sim.set('good', name).run().taskVersions, sim.messages]).toEqual(['2,2 2,2', [`secret ${name}: 1 to 2`]]);
  });

  it('restarts nothing for a change of roles, a takeover or an unchanged definition', () => {
    const sim = running();
    const before = [sim.taskIds, sim.report.version];
    sim.secrets.setRoles(DB, ['db', 'web']);
    expect([sim.run().takeOver().change({}).run().taskIds, sim.report.version]).toEqual(before);
  });

  it('is recorded for an app without instances, which later starts with it', () => {
    const sim = running().change({ instances: 0 }).set('good');
    expect([sim.report.state, sim.update, sim.messages]).toEqual(['suspended', undefined, [UPDATE]]);
    expect(sim.change({ instances: 1 }).run().taskVersions).toBe('2');
  });

  it('reaches only new instances with on_secret_change: none, until that setting is removed', () => {
    const sim = running(webSpec(rollout({ onSecretChange: 'none' })));
    expect([sim.set('good').run().taskVersions, sim.crashTask().run().taskVersions]).toEqual(['1 1', '1 2']);
    expect(describeApp(sim.takeOver().report, 0)).toMatch(/shop\/db +newest +2 +1 on version 2, 1 on version 1/);
    expect(sim.change(rollout({})).run().taskVersions).toBe('2 2');
  });

  it('ends the backoff of an app with on_secret_change: none', () => {
    const sim = running(webSpec({ backoffSeconds: 300, ...rollout({ onSecretChange: 'none' }) })).crashTask();
    expect([sim.run().taskVersions, sim.set('good').taskVersions]).toEqual(['1', '1 2']);
  });

  it('is ignored by a definition that names a version', () => {
    const sim = running(webSpec(using(`${DB}@1`)))
      .set('good')
      .crashTask()
      .run();
    expect([sim.taskVersions, sim.messages]).toEqual(['1 1', []]);
    expect(sim.report.secrets).toMatchObject([{ onChange: 'fixed', running: [{ version: 1, instances: 2 }] }]);
  });

  it('is kept by a rollback of the definition, even while tasks of that definition still run', () => {
    const sim = running().change({ cmd: 'next' }).set('good').put(webSpec()).run();
    expect([sim.taskVersions, sim.messages]).toEqual(['2 2', []]);
  });
});

describe('a version that was rolled back', () => {
  const rolledBack = () => running(webSpec(ROLLS_BACK)).set('bad').run();

  it('leaves the old instances running, is not retried, and is reported', () => {
    const sim = running(webSpec(ROLLS_BACK));
    const { taskIds } = sim;
    sim.set('bad').run().takeOver().change({}).run();
    expect([sim.taskIds, sim.messages]).toEqual([taskIds, [UPDATE, 'back']]);
    expect(sim.update).toEqual({ state: 'failed', reason: expect.stringContaining('none is ready') });
    expect(sim.report.problem).toMatchObject({ code: 'secret-outdated', summary: 'is behind on secret shop/db' });
    expect(sim.why.summary).toContain('The app is behind: the rollout of version 2 of secret shop/db did not succeed');
    expect(sim.why.commands).toContain('mesoctl secret rollback shop/db');
    expect(describeApp(sim.report, 0)).toMatch(/shop\/db +1 +2 +2 on version 1 +behind: /);
  });

  it('reaches no instance through a crash or a scale-up', () => {
    const sim = rolledBack().crashTask().change({ instances: 3 }).run();
    expect([sim.taskVersions, sim.messages, sim.update?.state]).toEqual(['1 1 1', [UPDATE, 'back'], 'failed']);
  });

  it('is suggested by why if the old value does not work', () => {
    const sim = new SecretSimulation().set('bad').put(webSpec()).run().set('good').control('abort').run();
    expect(sim.why.commands).toContain('mesoctl app restart web --force');
    expect(sim.change({}, { restarts: true }).run().taskVersions).toBe('2 2');
  });

  it('is tried again by a restart, and superseded by the next version', () => {
    const sim = rolledBack();
    expect(sim.change({}, { restarts: true }).taskVersions).toBe('1 1 2 2');
    expect([sim.run().set('good').run().taskVersions, sim.report.problem]).toEqual(['3 3', undefined]);
  });

  it.each(['abort', 'revert'])('is not retried after an operator chose to %s the deployment', (action) => {
    const sim = running().set('good');
    if (action === 'abort') sim.control('abort');
    else sim.ask({ type: 'cancel', deploymentId: sim.report.deployments[0] ?? '', force: false });
    expect([sim.run().takeOver().run().taskVersions, sim.update?.state]).toEqual(['1 1', 'failed']);
  });

  it('is deployed together with a new version of another secret, as a key is with its certificate', () => {
    const sim = new SecretSimulation()
      .set('good')
      .set('good', 'crt')
      .put(webSpec(using(DB, 'crt')))
      .run();
    expect(sim.set('good').control('abort').run().set('good', 'crt').run().taskVersions).toBe('2,2 2,2');
  });

  it('goes to new instances once the pinned version is no longer kept', () => {
    const sim = running();
    for (let i = 0; i < 10; i++) sim.set('good').control('abort');
    expect(describeApp(sim.report, 0)).toContain('version 1 is no longer kept, so new instances get the newest');
    expect(sim.crashTask().run().taskVersions).toBe('1 11');
  });
});

describe('a new version during another deployment', () => {
  it('follows it, and a crashed instance restarts with the old version until then', () => {
    const sim = running().change({ cmd: 'next' }).set('good').crashTask();
    sim.world.advance(5_000);
    expect([sim.update, sim.taskVersions]).toEqual([{ state: 'queued' }, '1 1 1 1']);
    expect([sim.run().taskVersions, sim.messages]).toEqual(['2 2', [UPDATE]]);
  });

  it.each(['finishes', 'stalls'])('waits until another app of the same deployment %s', (outcome) => {
    const sim = new SecretSimulation().set('good');
    const specs = [webSpec(), webSpec({ id: '/other', cpus: 200, instances: 1, ...using() })];
    sim.ask({ type: 'apps', apps: specs.map((spec) => ({ id: spec.id, spec, basedOn: null })), force: false });
    expect(sim.run().set('good').run().update).toEqual({ state: 'queued' });
    if (outcome === 'finishes') sim.world.addAgent('large', 300);
    else sim.world.advance(300_000);
    expect(sim.run().report.secrets?.[0]?.running).toEqual([{ version: 2, instances: 2 }]);
  });

  it('does not hide the failure of that deployment from the command that waits for it', () => {
    const sim = running(webSpec(ROLLS_BACK)).change({ cmd: 'bad' });
    const { version } = sim.report;
    const { report, taskVersions } = sim.set('good').run();
    expect([report.spec.cmd, taskVersions]).toEqual(['sleep 1000', '2 2']);
    // A scheduler before 0.3.0 reports that failure only as `precedingRollout`.
    const earlier = { ...report, versions: report.versions.map((one) => ({ version: one.version })) };
    const messages = [
      judgeChange(report, version),
      judgeChange(withAppVerdict(earlier, sim.world.unixMs), report.versions[2]?.version ?? ''),
    ].map(({ message }) => message);
    for (const message of messages) expect(message).toContain('the deployment failed and was rolled back');
  });

  it('waits for the promotion of a canary, and then has a canary of its own', () => {
    const sim = running(webSpec(rollout({ canary: 1 })))
      .change({ cmd: 'next' })
      .run()
      .set('good')
      .run(400);
    expect([sim.update, sim.taskVersions]).toEqual([{ state: 'held', by: 'rollout' }, '1 1 1']);
    expect([sim.control('promote').run().taskVersions, sim.report.rollout?.state]).toEqual(['1 1 2', 'awaiting']);
    expect(sim.control('promote').run().taskVersions).toBe('2 2');
  });

  it.each(['paused', 'cancelled'])('does not continue a change that an operator has %s', (state) => {
    const sim = running().change({ cmd: 'bad' });
    if (state === 'paused') sim.control('pause');
    else sim.ask({ type: 'cancel', deploymentId: sim.report.deployments[0] ?? '', force: true });
    expect([sim.set('good').run().update?.state, sim.report.rollout?.state]).toEqual(['held', state]);
    expect(sim.control('abort').run().taskVersions).toBe('2 2');
  });

  it.each(['none', 'pause'] as const)('repairs the rollout of a bad value with on_failure: %s', (onFailure) => {
    const sim = running(webSpec(rollout({ onFailure })))
      .set('bad')
      .run()
      .takeOver();
    const { deployments } = sim.report;
    expect(sim.set('good').update).toEqual({ state: 'deploying', deploymentId: deployments[0] });
    expect([sim.run().taskVersions, sim.report.state]).toEqual(['3 3', 'running']);
  });

  it.each(['none', 'pause', 'rollback'] as const)('repairs a first deployment with on_failure: %s', (onFailure) => {
    const sim = new SecretSimulation()
      .set('bad')
      .put(webSpec(rollout({ onFailure })))
      .run();
    expect([sim.set('good').run().taskVersions, sim.report.state]).toEqual(['2 2', 'running']);
  });

  it('is taken when the operator resumes a change that the old value has paused', () => {
    const sim = running(webSpec(rollout({ onFailure: 'pause' })))
      .set('bad')
      .change({ cmd: 'next' })
      .run();
    expect(sim.set('good').update).toEqual({ state: 'held', by: 'rollout' });
    expect([sim.control('resume').run(1).taskVersions, sim.report.state]).toEqual(['3 3', 'running']);
  });

  it('follows a rollback that fails because the old value no longer works', () => {
    const sim = new SecretSimulation().set('bad').put(webSpec()).change({ cmd: 'next' }).control('abort').run();
    expect(sim.report.rollout?.state).toBe('returning');
    expect([sim.set('good').run().taskVersions, sim.report.precedingRollout?.state]).toEqual(['2 2', 'failed']);
  });

  it('joins a deployment that has made no progress for five minutes', () => {
    const sim = running().change({ cpus: 200 }).set('good');
    expect([sim.run(290).update?.state, sim.run(20).update?.state]).toEqual(['queued', 'deploying']);
  });
});
