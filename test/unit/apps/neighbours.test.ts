/** Tests what `why app` and `task show` print about a task's network, its disk and its neighbours. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { describeTask } from '../../../src/cli/inspect/show/show-task.js';
import { explainApp } from '../../../src/views/explain/explain-app.js';
import { encodeProtobuf } from '../../../src/wire/codec.js';
import * as api from '../../../src/wire/gen/mesoctl-agent.js';
import { instanceOf } from '../../harness/fake-services.js';
import { schemaErrors } from '../../harness/schemas.js';
import { taskOf } from '../commands/support/fake-cluster.js';
import { reportOf } from './fixtures.js';

const JOB = { framework_id: { value: 'services-0123456789ab' }, task_id: { value: 'etl.import.20260102T030400Z.1' } };
const FOREIGN = { ...JOB, framework_id: { value: 'spark' }, task_id: { value: 'executor-7' } };
const DISK = { task: JOB, wait_ratio: 12.2, share: 0.91, limit_name: 'disk_iops' };
const WAITS = 'web waits 12 times longer than usual for the disk of node-3.';

async function explain(response: Omit<api.Response, 'type'>, isHealthy = true) {
  const body = encodeProtobuf(api.Response, { type: 'CONTAINER_USAGE', ...response });
  const server = createServer((_, reply) => reply.setHeader('content-type', 'application/x-protobuf').end(body));
  onTestFinished(() => {
    server.closeAllConnections();
    server.close();
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const { port } = server.address() as AddressInfo;
  const agent = { agent_id: { value: 'S1' }, state: 'ACTIVE', hostname: 'node-3', ip: '127.0.0.1', port };
  const task_detail = { statuses: [{ container_status: { container_id: { value: 'c' } } }] };
  const client = {
    accessToAgent: () => undefined,
    callExtension: () => Promise.resolve({}),
    find: () => Promise.resolve({ matches: [{ agent, task_detail }] }),
  };
  const health = isHealthy ? [] : [{ isAlive: false, consecutiveFailures: 4, lastFailureCause: 'status 500' }];
  const instances = [instanceOf('/web', 0, { isReady: isHealthy, health })];
  const report = reportOf({}, { ready: Number(isHealthy), wanted: 1, instances });
  return explainApp(report, client as never, new AbortController().signal);
}

test.each([
  [DISK, 'The job etl/import causes 91% of its operations.', 'Set limits.disk_iops for that job, or move it.'],
  [
    { ...DISK, limit_name: 'disk_write' },
    'The job etl/import causes 91% of its bytes.',
    'Set limits.disk_write for that job, or move it.',
  ],
  [
    { ...DISK, task: FOREIGN },
    'The task executor-7 causes 91% of its operations.',
    'Set the label mesoctl.limits.disk_iops for that task, or move it.',
  ],
  [
    { ...DISK, task: {} },
    'A task of another role causes 91% of its operations.',
    'Ask an administrator to limit that task, or move web.',
  ],
])('names the disk neighbour of a healthy app, with the next step (%#)', async (disk_neighbour, cause, first_step) => {
  const summary = expect.stringContaining(`${WAITS} ${cause}`);
  expect(await explain({ disk_neighbour })).toMatchObject({ summary, first_step });
});

test('a disk neighbour does not replace the advice for a failing app', async () => {
  const { first_step } = await explain({}, false);
  expect(await explain({ disk_neighbour: DISK }, false)).toMatchObject({
    summary: expect.stringContaining('operations. Set limits.disk_iops for that job, or move it.'),
    first_step,
  });
});

test('lists the largest sender and receiver only while checks fail', async () => {
  const traffic = { largest_sender: { task: JOB, rate: 6e6 }, largest_receiver: { task: {}, rate: 150e6 } };
  expect(await explain(traffic)).toEqual(await explain({}));
  expect((await explain(traffic, false)).summary).toContain(
    'On node-3, the largest sender is the job etl/import (48Mbit/s), and the largest receiver is a task of another role (1.2Gbit/s).',
  );
});

test('says that a task is at its own limits, and ignores the limits of later releases', async () => {
  const limits = { net_out: 625e3, disk_iops: 500, future: 1 };
  const reached_limits = Object.entries(limits).map(([name, limit]) => ({ name, limit }));
  expect(await explain({ reached_limits })).toMatchObject({
    summary: expect.stringContaining('on node-3 is at its own limits.net_out (5Mbit) and limits.disk_iops (500).'),
    first_step: 'No action needed.',
  });
});

test('task show prints the rates that the agent measures, and null for the others in JSON', () => {
  const disk = { disk_read: 0, disk_read_ops: 0, disk_write: 1_258_291.2, disk_write_ops: 307, disk_wait_share: 0.45 };
  const shown = describeTask({ task: taskOf('web'), io: disk }, 1100);
  expect(shown.text()).toContain(
    '\nI/O\n  DISK READ   0B/s, 0 operations/s\n  DISK WRITE  1.2M/s, 307 operations/s\n  DISK WAIT   45% of the time\n',
  );
  expect(shown.record()).toMatchObject({ net_in_bytes_per_second: null, disk_writes_per_second: 307 });
  expect(schemaErrors('task-show', shown.record())).toEqual([]);
  expect(describeTask({ task: taskOf('web') }, 1100).text()).not.toContain('I/O');
});
