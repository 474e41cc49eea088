/** Tests the names that `top` and the web UI show for agents and for the tasks of apps and jobs. */
import { expect, it, onTestFinished, vi } from 'vitest';
import { assertPresent } from '../../../../src/base/assert.js';
import type { AppReport } from '../../../../src/services/api/reports.js';
import { ServicesClient } from '../../../../src/services/api/services-client.js';
import { findDisplayServicesClient } from '../../../../src/views/control/display-services.js';
import { getDisplayFields } from '../../../../src/views/fields/display-fields.js';
import { TASK_FIELDS } from '../../../../src/views/fields/entities/task.js';
import { getTableFields } from '../../../../src/views/fields/index.js';
import { instanceRows } from '../../../../src/views/fields/services/app-rows.js';
import { parseFilter } from '../../../../src/views/model/filter.js';
import type { Naming } from '../../../../src/views/model/model-state.js';
import { createClusterModel } from '../../../../src/views/model/stream-model.js';
import { toCommandFilter } from '../../../../src/views/web/table/command-filter.js';
import { RowSerializer } from '../../../../src/views/web-backend/row-serializer.js';
import type * as api from '../../../../src/wire/gen/mesoctl-api.js';

const INSTANCE = 'shop_web.instance-7f3a11d0-0000-4000-8000-00000000000a';

/** Creates a cluster with one task on agent 1, which advertises 10.0.0.1 and runs on the machine `oak`. */
function createCluster(naming: Naming = 'display', taskId = `${INSTANCE}._app.1`) {
  const model = createClusterModel(undefined, naming);
  const apply = (event: Omit<api.Event, 'time'>) => model.apply({ ...event, time: 1 }, 1000);
  const putAgent = (id: string, overrides: Partial<api.Agent> = {}) => {
    const agent: api.Agent = {
      agent_id: { value: id },
      state: 'ACTIVE',
      hostname: `10.0.0.${id}`,
      machine_name: 'oak',
      ...overrides,
    };
    apply({ type: 'AGENTS_UPDATED', agents_updated: { reason: 'REGISTERED', agents: [agent] } });
  };
  const removeAgent = (value: string) =>
    apply({ type: 'AGENT_REMOVED', agent_removed: { agent_id: { value }, reason: 'GONE' } });
  const framework_id = { value: 'services-0123456789ab' };
  const task: api.Task = { framework_id, agent_id: { value: '1' }, task_id: { value: taskId }, state: 'TASK_RUNNING' };
  const framework: api.Framework = { framework_id, name: 'marathon', state: 'ACTIVE' };
  // The task arrives first, so its row must follow both names.
  apply({ type: 'TASKS_UPDATED', tasks_updated: [task] });
  apply({ type: 'FRAMEWORKS_UPDATED', frameworks_updated: { reason: 'SUBSCRIBED', frameworks: [framework] } });
  putAgent('1');
  const row = () =>
    assertPresent(model.tables.tasks.get(`${framework_id.value}/${taskId}`), 'the task must have a row');
  return { model, putAgent, removeAgent, row, shown: () => new RowSerializer('tasks', { facts: 'all' }).write(row()) };
}

it('shows a machine with the address that constraints and list commands use', () => {
  const { model, putAgent, shown } = createCluster();
  expect(shown().cells.host).toBe('oak@10.0.0.1');
  putAgent('2', { hostname: 'fd00::2', port: 5052 });
  expect(model.tables.agents.get('2')?.displayName).toBe('oak@[fd00::2]:5052');
});

it('keeps the name during a failover and after removal, but not after a downgrade of the agent', () => {
  const { putAgent, removeAgent, shown } = createCluster();
  putAgent('1', { state: 'RECOVERED', machine_name: undefined });
  expect(shown().cells.host).toBe('oak@10.0.0.1');
  putAgent('1', { machine_name: undefined });
  expect(shown().cells.host).toBe('10.0.0.1');
  putAgent('1');
  removeAgent('1');
  expect(shown().cells.host).toBe('oak@10.0.0.1');
});

it.each([
  ['display', 'oak@10.0.0.1'],
  ['advertised', '10.0.0.1'],
] as const)('uses %s names in events, and leaves JSON values unchanged', (naming, name) => {
  const { model, putAgent, shown } = createCluster(naming);
  expect(model.events[0]?.text).toContain(`agent ${name} `);
  putAgent('1', { state: 'UNREACHABLE' });
  expect(model.events[0]?.text).toContain(name);
  expect(shown().facts).toMatchObject({ id: `${INSTANCE}._app.1`, hostname: '10.0.0.1', framework_name: 'marathon' });
});

it.each([
  [`${INSTANCE}._app.1`, 'shop/web 7f3a11d0', 'shop/web'],
  [`${INSTANCE}.proxy.3`, 'shop/web 7f3a11d0 proxy #3', 'shop/web'],
  ['backup.20260102T030400Z.1', 'backup 20260102T030400Z', 'backup'],
  ['shop.render.20260102T030400Z_17.2', 'shop/render 20260102T030400Z_17 #2', 'shop/render'],
  ['other.11d0', 'other.11d0', 'marathon'],
])('lists the task %s as %s of %s', (id, task, owner) => {
  expect(createCluster('display', id).shown().cells).toMatchObject({ task, owner });
});

it.each([
  [`host==oak host==10.0.0.1 owner==/shop/web framework==marathon task=${INSTANCE}`, true],
  ['owner==shop/web', true],
  ['built_in==true', true],
  ['host!=oak', false],
  ['!host:oak', false],
  ["Hostname = 'oak'", true],
  ['framework=shop', false],
])('evaluates the filter %s alike in a view and in the command that it offers', (text, expected) => {
  for (const filter of [
    parseFilter(toCommandFilter(text), TASK_FIELDS),
    parseFilter(text, getDisplayFields('tasks')),
  ]) {
    expect([filter.error, filter.matches(createCluster().row(), () => '', 1)]).toEqual(['', expected]);
  }
});

it('leaves words, values and phrases unchanged in the offered command', () => {
  const text = `host name=host:1 "a host=b" 'a host=b'`;
  expect(toCommandFilter(text)).toBe(text);
});

it.each(['tasks', 'agents', 'offers'] as const)('matches only the advertised host of %s in commands', (table) => {
  const { model, row } = createCluster('advertised');
  const anyRow = { ...row(), ...model.tables.agents.get('1') } as never;
  const matches = (text: string) => parseFilter(text, getTableFields(table)).matches(anyRow, () => '', 1);
  expect(['host=oak', 'host==oak', 'host!=oak', 'host==10.0.0.1'].filter(matches)).toEqual([
    'host!=oak',
    'host==10.0.0.1',
  ]);
});

it("names agents in an app's report, and keeps the addresses that clients connect to", async () => {
  const request = vi.spyOn(ServicesClient.prototype, 'app').mockResolvedValue({
    instances: [{ id: INSTANCE, phase: 'staging', place: { agentId: '1', host: '10.0.0.1', ports: [80] } }],
    events: [{ host: '10.0.0.1' }, { host: '10.0.0.11' }],
    verdict: { message: 'shop/web has 0 of 1 instance ready: 10.0.0.1 is unreachable.' },
    problem: { summary: 'is down', cause: 'it is on 10.0.0.1, not 10.0.0.11; 10.0.0.1:80 refused' },
  } as unknown as AppReport);
  onTestFinished(() => request.mockRestore());
  const { signal } = new AbortController();
  const client = { callExtension: vi.fn().mockResolvedValue({ lease: { value: '127.0.0.1:1' } }) };
  const services = await findDisplayServicesClient({ client, model: createCluster().model }, signal);
  const report = assertPresent(await services?.app('/shop/web', signal), 'the app must exist');
  expect(instanceRows(report, 'f')).toMatchObject([{ host: 'oak@10.0.0.1', address: '10.0.0.1:80' }]);
  expect(report.events).toEqual([{ host: 'oak@10.0.0.1' }, { host: '10.0.0.11' }]);
  expect(report.verdict.message).toContain('oak@10.0.0.1 is unreachable');
  expect(report.problem?.cause).toBe('it is on oak@10.0.0.1, not 10.0.0.11; 10.0.0.1:80 refused');
});
