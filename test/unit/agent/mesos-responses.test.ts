// The agent's documents and metrics, with the values that Mesos 1.11 gives for the same tasks.
import { describe, expect, it } from 'vitest';
import { collectMetrics, type MetricSources } from '../../../src/daemon/agent/http/agent-metrics.js';
import type { AgentHandlerContext } from '../../../src/daemon/agent/http/handler-context.js';
import { buildLegacyAgentState } from '../../../src/daemon/agent/http/legacy-state.js';
import { getExecutors, getState, getTasks } from '../../../src/daemon/agent/http/snapshot.js';
import * as agentApi from '../../../src/wire/gen/agent.js';
import type * as mesos from '../../../src/wire/gen/mesos.js';
import { encodeJson } from '../../../src/wire/json/json.js';
import { CoreHarness, FRAMEWORK_ID } from './core-harness.js';

const cpus = (value: number): mesos.Resource[] => [{ name: 'cpus', type: 'SCALAR', scalar: { value } }];

describe('v1 JSON', () => {
  it('includes empty lists in GET_STATE', () => {
    expect(JSON.parse(encodeJson(agentApi.Response_GetState, getState(new CoreHarness().core.view)))).toEqual({
      get_tasks: { pending_tasks: [], queued_tasks: [], launched_tasks: [], terminated_tasks: [], completed_tasks: [] },
      get_executors: { executors: [], completed_executors: [] },
      get_frameworks: { frameworks: [], completed_frameworks: [] },
    });
  });

  it('shows the update that was sent last, also after its acknowledgement', () => {
    const agent = new CoreHarness();
    const containerId = agent.start('t1');
    const [starting] = agent.takeUpdates() as [mesos.TaskStatus];
    expect(getTasks(agent.core.view).launched_tasks).toMatchObject([
      { state: 'TASK_RUNNING', status_update_state: 'TASK_STARTING', status_update_uuid: starting.uuid },
    ]);
    agent.acknowledge(starting);
    agent.terminate(containerId, { waitStatus: 0 });
    const last = agent.drain().at(-1);
    expect(getTasks(agent.core.view).completed_tasks).toMatchObject([
      { status_update_state: 'TASK_FINISHED', status_update_uuid: last?.uuid },
    ]);
  });

  it('shortens the whole command line in the name of a command executor', () => {
    const agent = new CoreHarness();
    agent.start('t1', { command: { shell: false, value: '/bin/sleep', arguments: ['sleep', '600'] } });
    const [executor] = getExecutors(agent.core.view).executors ?? [];
    expect(executor?.executor_info.name).toBe('Command Executor (Task: t1) (Command: [/bin/sleep, ...])');
  });
});

describe('/state', () => {
  it('adds the resources of live tasks to those of their executor', () => {
    const agent = new CoreHarness();
    const ids = { executor_id: { value: 'pod' }, framework_id: { value: FRAMEWORK_ID } };
    const executor: mesos.ExecutorInfo = { type: 'DEFAULT', ...ids, resources: cpus(0.1) };
    agent.start('t1', { executor, resources: cpus(0.2) }, { executor, group: true, launch_executor: true });
    const { view } = agent.core;
    const site = {
      config: { flags: {} },
      productVersion: '1.0.0',
      sandboxPath: () => '/',
    } as unknown as AgentHandlerContext;
    expect(buildLegacyAgentState(site, view, { view, flags: true, hasRole: () => true })).toMatchObject({
      frameworks: [{ executors: [{ id: 'pod', resources: { cpus: 0.3 } }] }],
    });
  });
});

describe('metrics', () => {
  function metricsOf({ core: { view } }: CoreHarness): Readonly<Record<string, number>> {
    const images = { collect() {}, find: () => undefined };
    const sources = { view, images, collector: {}, commits: {}, fetches: {} } as unknown as MetricSources;
    return Object.fromEntries(collectMetrics(sources));
  }

  it('count an executor as terminating only during shutdown, and terminated executors cumulatively', () => {
    const agent = new CoreHarness();
    const executors = () =>
      ['running', 'terminating', 'terminated'].map((state) => metricsOf(agent)[`slave/executors_${state}`]);
    const [first, second] = [agent.start('t1'), agent.start('t2')];
    agent.kill('t1');
    expect(executors()).toEqual([2, 0, 0]);
    agent.terminate(first, { waitStatus: 15 });
    agent.drain();
    expect(executors()).toEqual([1, 0, 1]);
    agent.frame({ shutdown_framework: { framework_id: { value: FRAMEWORK_ID } } });
    expect(executors()).toEqual([0, 1, 1]);
    agent.terminate(second, { waitStatus: 15 });
    expect(executors()).toEqual([0, 0, 2]);
  });

  it('count an update as invalid while its framework is being shut down', () => {
    const agent = new CoreHarness();
    const containerId = agent.start('t1');
    agent.frame({ shutdown_framework: { framework_id: { value: FRAMEWORK_ID } } });
    agent.terminate(containerId, { waitStatus: 15 });
    expect(metricsOf(agent)).toMatchObject({ 'slave/valid_status_updates': 2, 'slave/invalid_status_updates': 1 });
  });
});
