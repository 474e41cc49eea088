/** A new leader drops KILLs for an agent that has not re-registered. The fake cluster does the same for a silent agent. */
import { describe, expect, it } from 'vitest';
import { assertPresent } from '../../../src/base/assert.js';
import type { RunSpec } from '../../../src/services/spec/job-spec.js';
import { JobSimulation, jobSpec } from '../../sim/services/job-simulation.js';
import { appSpec } from '../../sim/services/specs.js';

const MINUTE = 60_000;

function setAway(world: JobSimulation, id: string, isAway: boolean, isWhole = false): void {
  assertPresent(world.cluster.agents.get(id), 'the agent exists').standing = isAway ? 'silent' : 'registered';
  const facts = { id, host: id, isDraining: false, isAway, attributes: [] };
  world.post({ kind: 'agents', changed: [facts], gone: [], isWhole });
  world.advance(10);
}

function runJob(world: JobSimulation, run: Partial<RunSpec> = {}) {
  world.answerTo({ type: 'put-job', spec: jobSpec([], run) });
  world.answerTo({ type: 'run-job', jobId: 'report' });
  world.advance(2_000);
  world.begin();
  return assertPresent(world.cluster.tasks.get(world.runs[0]?.taskId ?? ''), 'the run has a task');
}

function deploy(world: JobSimulation, instances: number | null): void {
  const spec = instances === null ? null : { ...appSpec('/w'), cpus: 0.5, instances };
  const basedOn = world.core.view.apps.get('/w')?.version ?? null;
  world.ask({ type: 'apps', apps: [{ id: '/w', spec, basedOn }], force: true });
  world.advance(2_000);
  for (const { id, state } of world.cluster.tasks.values())
    if (state === 'TASK_STAGING') world.cluster.update(id, 'TASK_RUNNING');
  world.settle();
}

describe('a KILL that the master has dropped', () => {
  it('is sent again as soon as the agent of a timed-out run is back', () => {
    const world = new JobSimulation();
    runJob(world, { timeoutSeconds: 5 });
    setAway(world, 'a1', true);
    world.advance(6_000);
    expect(world.ends).toEqual(['running']);
    setAway(world, 'a1', false);
    expect(world.ends).toEqual(['timed-out']);
  });

  it('is sent again when a snapshot of agents follows a gap in the event stream', () => {
    const world = new JobSimulation();
    deploy(world, 1);
    assertPresent(world.cluster.agents.get('a1'), 'the agent exists').standing = 'silent';
    deploy(world, null);
    expect(world.cluster.tasks.size).toBe(1);
    setAway(world, 'a1', false, true);
    expect(world.cluster.tasks.size).toBe(0);
  });

  it('does not delay kills on other agents', () => {
    const world = new JobSimulation();
    deploy(world, 200);
    world.cluster.addAgent('a2', 1);
    const task = runJob(world, { timeoutSeconds: 10 });
    setAway(world, 'a1', true);
    deploy(world, null);
    world.advance(9_000);
    expect(task).toMatchObject({ agentId: 'a2', state: 'TASK_KILLED' });
  });

  it('is sent again after a takeover even though the job has been deleted', () => {
    const world = new JobSimulation();
    const task = runJob(world);
    setAway(world, 'a1', true);
    world.answerTo({ type: 'delete-job', jobId: 'report', stopsRuns: true });
    world.restart();
    setAway(world, 'a1', true, true);
    setAway(world, 'a1', false);
    world.advance(6_000);
    expect(task.state).toBe('TASK_KILLED');
  });

  it('is not repeated for a run that was given up as unreachable', () => {
    const effects: string[] = [];
    const world = new JobSimulation({ onEffect: ({ kind }) => effects.push(kind) });
    const task = runJob(world, { timeoutSeconds: 5 });
    world.cluster.loseAgent('a1', 'unreachable');
    world.advance(11 * MINUTE);
    effects.length = 0;
    world.advance(10 * MINUTE);
    expect(world.ends).toEqual(['timed-out']);
    expect(effects).not.toContain('kill');
    world.cluster.returnAgent('a1');
    world.settle();
    expect(task.state).toBe('TASK_KILLED');
  });
});

it('an unreachable run is not given up while the scheduler is disconnected, because its agent may be back', () => {
  const world = new JobSimulation();
  runJob(world);
  world.cluster.loseAgent('a1', 'unreachable');
  world.advance(MINUTE);
  world.cluster.disconnect();
  world.post({ kind: 'disconnected' });
  world.cluster.returnAgent('a1');
  world.advance(20 * MINUTE);
  world.connect();
  world.advance(20 * MINUTE);
  expect(world.ends).toEqual(['running']);
});
