// A framework whose task counts until it is killed. See docs/frameworks/complete-framework.md.
import { randomUUID } from 'node:crypto';
import { connect, Executor, executorInfo, executorTask, Store } from 'mesoctl/client';

const NAME = 'ticker-javascript';
const [node, program, command] = process.argv;

function startTicking(task, word) {
  let number = 0;
  const tick = () => task.update('TASK_RUNNING', { data: `${word} ${++number}` });
  tick();
  return setInterval(tick, 1000 * Number(String(task.data)));
}

async function execute() {
  const timers = new WeakMap();
  const executor = new Executor();
  const word = String((await executor.subscription()).data);
  for await (const { type, task, data } of executor) {
    if (type === 'LAUNCH') timers.set(task, startTicking(task, word));
    else if (type === 'KILL') {
      clearInterval(timers.get(task));
      // A real task would save its work here, within the grace period.
      task.update('TASK_KILLED', { data: `had ${(task.killGraceMs ?? 0) / 1000} s to stop` });
    } else if (type === 'MESSAGE') executor.message(`got ${data}`);
  }
}

async function schedule(isStopping) {
  const client = await connect();
  const store = new Store({ ...client.connection, namespace: NAME });
  const save = (values) =>
    store.write(Object.entries(values).map(([key, value]) => ({ key, value: value && Buffer.from(value) })));
  const stored = {};
  for await (const { key, value } of store.list('')) stored[key] = String(value);
  const framework = { name: NAME };
  const tasks = [];
  if (stored.task) {
    framework.id = { value: stored.framework };
    tasks.push(stored.task);
    console.log('taking over', stored.task);
  } else if (isStopping) fail('Nothing to stop.');

  const executor = executorInfo('ticker', [node, program, '--executor'], { data: 'tick' });
  let hasGreeted = false;
  await using scheduler = await client.scheduler(framework, tasks);

  async function launchOn(offer) {
    const taken = offer.take({ cpus: 0.1, mem: 32, executor });
    if (!taken) return;
    stored.task = `ticker.${randomUUID()}`;
    await save({ framework: scheduler.frameworkId, task: stored.task });
    offer.launch(executorTask(stored.task, '1', taken));
    console.log('launched', stored.task);
  }

  async function onUpdate({ isTerminal, status }) {
    console.log(`${status.state}: ${status.data ?? status.message ?? ''}`);
    if (isTerminal) {
      await save({ framework: undefined, task: undefined });
      await scheduler.teardown();
    } else if (status.state === 'TASK_RUNNING' && !(hasGreeted || isStopping)) {
      scheduler.message(status.agent_id.value, 'ticker', 'hello');
      hasGreeted = true;
    }
  }

  for await (const event of scheduler) {
    if (event.type === 'SUBSCRIBED' && isStopping) scheduler.kill(stored.task, { graceMs: 5000 });
    else if (event.type === 'OFFER' && !stored.task) await launchOn(event);
    else if (event.type === 'UPDATE') await onUpdate(event);
    else if (event.type === 'MESSAGE') console.log(`message: ${event.message.data}`);
  }
  store.close();
}

function fail(message) {
  console.error(message);
  process.exit(1);
}

if (command === '--executor') await execute();
else if (command === 'run' || command === 'stop') await schedule(command === 'stop');
else fail('Usage: ticker.mjs run|stop');
