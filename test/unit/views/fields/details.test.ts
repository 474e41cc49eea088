/** Tests the parts of entity descriptions that the output of `show` does not reveal: links, bars and severities. */
import { expect, it } from 'vitest';
import { taskUsageSection } from '../../../../src/views/fields/details/resources.js';
import { roleDetails } from '../../../../src/views/fields/details/role.js';
import { taskDetails } from '../../../../src/views/fields/details/task.js';
import { taskRow } from '../../../../src/views/fields/entities/task-detail.js';
import type { Framework, Task } from '../../../../src/wire/gen/mesoctl-api.js';

it.each([
  ['shop_web.instance-9f._app.2', {}, { table: 'apps', key: '/shop/web' }, 'shop/web'],
  ['pod.instance-9f.sidecar.1', {}, { table: 'apps', key: '/pod' }, 'pod'],
  ['db.backup.20260102T030400Z-ab12cd.1', {}, { table: 'jobs', key: 'db.backup' }, 'db/backup'],
  ['web.11d0', {}, undefined, undefined],
  ['web.instance-9f._app.2', { framework_id: { value: 'm1-0000' } }, undefined, undefined],
])('links the task %s of the framework %j to %j', (id, overrides, link, text) => {
  const framework: Framework = {
    framework_id: { value: 'services-0123456789ab' },
    name: 'marathon',
    state: 'ACTIVE',
    ...overrides,
  };
  const task: Task = { framework_id: framework.framework_id, task_id: { value: id }, state: 'TASK_RUNNING' };
  const { fields } = taskDetails(taskRow({ task, framework }, 0), { framework });
  expect(fields.find(({ label }) => label === 'App' || label === 'Job')?.value).toEqual(link && { text, link });
});

it('flags usage at a limit, but not CPU usage above an allocation', () => {
  const usage = { cpus: 2, cpusLimit: 1, memMb: 512 };
  expect(taskUsageSection({ resources: { cpus: 1, mem_mb: 256 }, limits: { mem_mb: 512 } }, usage)).toMatchObject({
    rows: [
      { cells: [{ text: 'CPU' }, '2', '1', '1'] },
      { cells: [{ text: 'MEM' }, { text: '512M', severity: 'bad' }, '256M', '512M'], bar: { allocated: 1 } },
    ],
  });
});

it("distinguishes a role's limit of zero from no limit, and marks its guarantee", () => {
  const role = { name: 'web', allocated: { cpus: 2, mem_mb: 64 }, guarantee: { cpus: 4 }, limit: { cpus: 8, gpus: 0 } };
  const { sections } = roleDetails({
    key: 'web',
    role,
    depth: 0,
    note: '',
    severity: 'normal',
    treeSeverity: 'normal',
  });
  expect(sections[0]).toMatchObject({
    rows: [
      { cells: [{ text: 'CPU' }, '2', '0', '0', '4', '8'], bar: { allocated: 0.25, mark: 0.5 } },
      { cells: [{ text: 'MEM' }, '64M', '0M', '0M', '-', '-'], bar: undefined },
      { cells: [{ text: 'GPU' }, '0', '0', '0', '-', '0'] },
    ],
  });
});
