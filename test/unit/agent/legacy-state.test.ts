// Tests `GET /state` for executors that are relaunched with the same ID.
import { expect, it } from 'vitest';
import type { AgentHandlerContext } from '../../../src/daemon/agent/http/handler-context.js';
import { buildLegacyAgentState } from '../../../src/daemon/agent/http/legacy-state.js';
import type * as mesos from '../../../src/wire/gen/mesos.js';
import { CoreHarness, FRAMEWORK_ID } from './core-harness.js';

const site = {
  config: { flags: {} },
  productVersion: '1.0.0',
  sandboxPath: ({ container }: Parameters<AgentHandlerContext['sandboxPath']>[0]) => `/runs/${container.id}`,
} as unknown as AgentHandlerContext;

it('lists each group task under the executor run that holds its sandbox', () => {
  const agent = new CoreHarness();
  const executor: mesos.ExecutorInfo = {
    type: 'DEFAULT',
    executor_id: { value: 'e' },
    framework_id: { value: FRAMEWORK_ID },
  };
  const begin = (id: string) => agent.start(id, { executor }, { executor, group: true, launch_executor: true });
  const runs: (string | undefined)[] = [];
  for (const id of ['t1', 't2', 't3']) {
    const containerId = begin(id);
    runs.push(agent.launches.at(-1)?.within?.containerId);
    if (id === 't3') break;
    agent.terminate(containerId, { waitStatus: 0 });
    agent.drain();
  }
  const { view } = agent.core;
  const { completed_frameworks, frameworks } = buildLegacyAgentState(site, view, {
    view,
    flags: true,
    hasRole: () => true,
  });
  const shown = (frameworks as { executors: object[]; completed_executors: object[] }[]).flatMap((framework) => [
    ...framework.completed_executors,
    ...framework.executors,
  ]);
  expect(completed_frameworks).toEqual([]);
  expect(shown).toMatchObject([
    { directory: `/runs/${runs[0]}`, tasks: [], completed_tasks: [{ id: 't1' }] },
    { directory: `/runs/${runs[1]}`, tasks: [], completed_tasks: [{ id: 't2' }] },
    { directory: `/runs/${runs[2]}`, tasks: [{ id: 't3' }], completed_tasks: [] },
  ]);
  expect(new Set(runs).size).toBe(3);
});
