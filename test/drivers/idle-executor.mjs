// A v1 executor that exits when one of its two connections closes. It echoes messages. The executor `unused` makes no call before the first message.
import { randomBytes } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { TwoConnections } from './two-connections.mjs';

const { MESOS_AGENT_ENDPOINT, MESOS_EXECUTOR_ID, MESOS_FRAMEWORK_ID } = process.env;
const [host, port] = MESOS_AGENT_ENDPOINT.split(':');
const ids = { framework_id: { value: MESOS_FRAMEWORK_ID }, executor_id: { value: MESOS_EXECUTOR_ID } };

async function onEvent({ launch, message, type }, client) {
  if (type === 'SHUTDOWN') process.exit(0);
  if (message !== undefined) await client.call({ ...ids, type: 'MESSAGE', message });
  if (launch === undefined) return;
  const uuid = randomBytes(16).toString('base64');
  const status = { task_id: launch.task.task_id, state: 'TASK_RUNNING', source: 'SOURCE_EXECUTOR', uuid };
  if (MESOS_EXECUTOR_ID !== 'unused') await client.call({ ...ids, type: 'UPDATE', update: { status } });
  writeFileSync(process.argv[2], '');
}

await TwoConnections.subscribe(
  { host, port: Number(port), path: '/api/v1/executor' },
  { ...ids, type: 'SUBSCRIBE', subscribe: {} },
  { onEvent, onLost: () => process.exit(1) },
);
