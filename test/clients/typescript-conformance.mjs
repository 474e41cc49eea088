// The conformance program of the TypeScript SDK. See conformance-program.ts.
import { writeFile } from 'node:fs/promises';
import { createInterface } from 'node:readline';
import { setTimeout as pause } from 'node:timers/promises';
import {
  commandTask,
  connect,
  invalidFieldsOf,
  MesoError,
  OfferResources,
  OperatorClient,
  Store,
} from 'mesoctl/client';

const WAIT = { timeoutMs: 240_000 };
const print = (line) =>
  console.log(JSON.stringify(line, (_, value) => (typeof value === 'bigint' ? Number(value) : value)));
let client;

async function framework({ cmd, hang, id, name, role, tasks, user }) {
  const scheduler = await client.scheduler({ name, role, user, id: id && { value: id } });
  const waiting = id ? [] : Array.from({ length: tasks }, (_, index) => [index, 0]);
  const [running, finished] = [new Set(), new Set()];
  for await (const event of scheduler) {
    if (event.type === 'SUBSCRIBED') print({ subscribed: scheduler.frameworkId });
    while (event.type === 'OFFER' && waiting.length > 0) {
      const taken = event.take({ cpus: 0.01, mem: 32 });
      if (taken === undefined) break;
      const [index, attempt] = waiting.shift();
      running.add(`${index}-${attempt}`);
      event.launch(commandTask(`${index}-${attempt}`, `${cmd} ${index}`, taken));
    }
    if (event.type !== 'UPDATE') continue;
    const { state, task_id, uuid } = event.status;
    print({ update: task_id.value, state, uuid: uuid ? Buffer.from(uuid).toString('base64') : null });
    const [index, attempt] = task_id.value.split('-').map(Number);
    const hasEnded = event.isTerminal && running.delete(task_id.value);
    if (state === 'TASK_FINISHED') {
      if (hang) await pause(2 ** 30);
      if (finished.add(index).size === tasks) await scheduler.teardown();
    } else if (hasEnded) waiting.unshift([index, attempt + 1]);
  }
}

async function killWhenAway({ partitionAware }) {
  const capabilities = partitionAware ? [{ type: 'PARTITION_AWARE' }] : [];
  const scheduler = await client.scheduler({ name: 'kill', capabilities });
  let [isLaunched, isKilled] = [false, false];
  for await (const event of scheduler) {
    const taken = event.type === 'OFFER' && !isLaunched && event.take({ cpus: 0.01, mem: 32 });
    if (taken) event.launch(commandTask('t', 'exec sleep 1000', taken));
    isLaunched ||= Boolean(taken);
    if (event.type !== 'UPDATE') continue;
    const { state } = event.status;
    if (!isKilled && (state === 'TASK_UNREACHABLE' || state === 'TASK_LOST')) {
      scheduler.kill('t');
      isKilled = true;
    }
    print({ state });
    if (state === 'TASK_KILLED') await scheduler.teardown();
  }
}

async function applySteps({ role, steps }) {
  const scheduler = await client.scheduler({ name: 'offer', role });
  let offer;
  while (offer?.type !== 'OFFER') offer = await scheduler.poll();
  const actions = {
    reserve: ({ labels, needs }) => offer.reserve(labels, needs),
    createVolume: ({ id, labels, path, size }) => offer.createVolume(id, { path, size, reservation: labels }),
    take: ({ needs }) => offer.take(needs) !== undefined,
    destroyVolume: ({ id }) => offer.destroyVolume(id),
    unreserve: ({ labels }) => offer.unreserve(labels),
  };
  const results = steps.map((step) => actions[step.do](step));
  offer.accept();
  await scheduler.teardown();
  return results;
}

async function standby({ namespace, role }) {
  const [store, operator] = [new Store({ ...client.connection, namespace }), new OperatorClient(client.connection)];
  const lease = await store.lease('scheduler', { holder: String(process.pid), ttlMs: 60_000, value: '' });
  const [known] = await store.read(['framework']);
  const id = known && { value: String(Buffer.from(known.value)) };
  for await (const event of await client.scheduler({ name: 'standby', role, id }, [], { lease })) {
    if (event.type !== 'SUBSCRIBED') continue;
    const { framework_id } = event.subscribed;
    await store.write([{ key: 'framework', value: Buffer.from(framework_id.value) }], { lease });
    const resources = [{ name: 'cpus', type: 'SCALAR', scalar: { value: 1 } }];
    const { state } = await operator.claim({ framework_id, role, resources });
    await operator.releaseClaim({ framework_id, role });
    const keys = [];
    for await (const { key } of store.list('')) keys.push(key);
    print({ subscribed: framework_id.value, lease: lease.id, keys, claim: state });
  }
}

const OPERATIONS = {
  apply: async ({ document }) => void (await (await client.apply(document)).wait(WAIT)),
  scale: async ({ name, instances }) => void (await (await client.scale(name, instances)).wait(WAIT)),
  app: ({ name }) => client.api.getApp({ name }),
  delete: ({ name }) => client.api.deleteApp({ name }),
  run: async ({ document }) => (await client.run(document)).id,
  wait: async ({ id }) => void (await client.getRun(id).wait(WAIT)),
  log: ({ path, task }) => writeFile(path, client.log(task, { follow: true })),
  call: ({ call }) => client.call(call),
  framework,
  killWhenAway,
  offer: applySteps,
  standby,
  async events({ after, name }) {
    const events = [];
    for await (const page of client.events({ after })) {
      events.push(...page.events.filter((event) => event.name === name));
      if (page.reset || events.at(-1)?.deleted) return { events, reset: page.reset };
    }
  },
  take({ needs, resources }) {
    const offer = new OfferResources(resources);
    return needs.map((need) => offer.take(need) ?? null);
  },
};

for await (const line of createInterface({ input: process.stdin })) {
  const request = JSON.parse(line);
  try {
    if (request.op !== 'take') client ??= await connect();
    print({ result: (await OPERATIONS[request.op](request)) ?? null });
  } catch (error) {
    if (!(error instanceof MesoError)) throw error;
    const paths = invalidFieldsOf(error).map(({ path }) => path);
    print({ error: { code: error.code, message: error.message, paths, verdict: error.verdict?.code ?? null } });
  }
}
