// Runs the unmodified npm packages marathon-node and marathon-event-bus-client against a real cluster. Arguments: the
// services API URLs of two masters.
import { setTimeout as sleep } from 'node:timers/promises';
import MarathonEventBusClient from 'marathon-event-bus-client';
import createMarathon from 'marathon-node';

const DEADLINE_MS = 60_000;
const [url, eventsUrl] = process.argv.slice(2);
const marathon = createMarathon(url);
const heard = [];

async function until(what, condition) {
  for (const end = Date.now() + DEADLINE_MS; Date.now() < end; await sleep(100)) {
    const found = await condition();
    if (found) {
      console.log(what);
      return found;
    }
  }
  throw new Error(`waited until ${what}; heard ${heard}`);
}

const { hostname, port } = new URL(eventsUrl);
const types = ['deployment_info', 'deployment_success', 'status_update_event', 'instance_changed_event'];
const bus = new MarathonEventBusClient({ marathonHost: hostname, marathonPort: port, eventTypes: types });
for (const type of types) bus.on(type, ({ eventType }) => heard.push(eventType));
bus.on('error', () => undefined);
const subscribed = new Promise((resolve) => bus.once('subscribed', resolve));
bus.subscribe();
await subscribed;

const running = async (id) => (await marathon.app.getTasks(id)).tasks.filter(({ startedAt }) => startedAt).length;
const isQuiet = async () => (await marathon.deployments.getList()).length === 0;

console.log('info', (await marathon.info.get()).name, (await marathon.misc.ping()) ?? '');
const created = await marathon.app.create({ id: 'node/web', cmd: 'sleep 1000', cpus: 0.1, mem: 32, instances: 1 });
console.log('created', created.id);
await until('a task runs', async () => (await running('node/web')) === 1);
await until('no deployment is left', isQuiet);
await marathon.app.update('node/web', { instances: 2 });
await until('two tasks run', async () => (await running('node/web')) === 2);
await until('no deployment is left', isQuiet);
const { versions } = await marathon.app.getVersions('node/web');
console.log('versions', versions.length, (await marathon.app.getVersion('node/web', versions.at(-1))).instances);
await marathon.app.restart('node/web');
await until('it is restarted', isQuiet);
const [task] = (await marathon.app.getTasks('node/web')).tasks;
console.log('killed', (await marathon.app.killTask('node/web', task.id, true)).deploymentId.length);
await until('one task is left', async () => (await isQuiet()) && (await running('node/web')) === 1);
console.log('groups', (await marathon.groups.getList()).groups.map(({ id }) => id).join());
console.log('queue', (await marathon.queue.get()).queue.length);
// Sends `force=undefined`.
await marathon.app.destroy('node/web');
await until('everything is gone', async () => (await marathon.app.getList()).apps.length === 0 && (await isQuiet()));
await until('all kinds of events came', () => types.every((type) => heard.includes(type)));
bus.unsubscribe();
