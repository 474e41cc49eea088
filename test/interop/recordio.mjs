// Follows a master's event stream with the unmodified npm package @dcos/recordio, like the DC/OS UI. It launches a task
// once subscribed, prints one line per event, and exits with status 0 after the task's framework is removed.
// Argument: the master's host:port.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createRequire } from 'node:module';
import { mesoctlPath } from '../harness/process.mjs';

const { read } = createRequire(import.meta.url)('@dcos/recordio');
const [master] = process.argv.slice(2);

/** Contains two-, three- and four-byte characters, because the package computes byte lengths from a string. */
const TASK = 'größe € 😀';

async function* eventsOf(response) {
  const text = response.body.pipeThrough(new TextDecoderStream());
  let rest = '';
  for await (const chunk of text) {
    const [records, left] = read(rest + chunk);
    rest = left;
    for (const record of records) yield JSON.parse(record);
  }
}

function launch() {
  const args = ['task', 'launch', '--master', master, '--name', TASK, '--', 'true'];
  return once(spawn(mesoctlPath, args, { stdio: 'inherit' }), 'exit');
}

const response = await fetch(`http://${master}/api/v1`, {
  method: 'POST',
  headers: { 'content-type': 'application/json', accept: 'application/json' },
  body: '{"type":"SUBSCRIBE"}',
});
let launched;
let frameworkId;
for await (const event of eventsOf(response)) {
  const { type, subscribed, task_added, task_updated, framework_removed } = event;
  console.log(
    type,
    subscribed?.get_state.get_agents.agents.length ?? task_added?.task.name ?? task_updated?.state ?? '',
  );
  if (type === 'SUBSCRIBED') launched = launch();
  if (task_added?.task.name === TASK) frameworkId = task_added.task.framework_id.value;
  if (frameworkId !== undefined && framework_removed?.framework_info.id.value === frameworkId) break;
}
const [status] = await launched;
process.exit(status);
