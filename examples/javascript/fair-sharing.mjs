// Two frameworks compete for one machine. `early` fills it, and `late` gets every freed slot until both have half.
// Neither knows of the other: the master offers resources to the framework with the lowest share.
//
//   npx mesoctl dev --local -- node examples/javascript/fair-sharing.mjs
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { availableScalar, commandTask, connect } from 'mesoctl/client';

const SLOTS = 20;
const client = await connect();
const frameworks = new Map();
let cpusPerSlot;
let launched = 0;

/** Launches a sleeping task in each slot that is offered. The library declines an offer that has no free slot. */
async function runFramework(name, onOffer = () => {}) {
  const scheduler = await client.scheduler({ name, failover_timeout: 0 });
  const running = new Set();
  frameworks.set(name, running);
  for await (const event of scheduler) {
    if (event.type === 'UPDATE' && event.isTerminal) running.delete(event.status.task_id.value);
    if (event.type !== 'OFFER') continue;
    cpusPerSlot ??= Math.floor((1000 * availableScalar(event.info.resources, 'cpus')) / SLOTS) / 1000;
    while (running.size < SLOTS) {
      const taken = event.take({ cpus: cpusPerSlot, mem: 16 });
      if (taken === undefined) break;
      // The first tasks have different durations, so that a slot becomes free every two seconds.
      const seconds = launched < SLOTS ? 8 + 2 * launched : 2 * SLOTS;
      const id = `${name}-${launched++}`;
      running.add(id);
      event.launch(commandTask(id, `sleep ${seconds}`, taken));
    }
    onOffer();
  }
}

async function showTop() {
  const mesoctl = fileURLToPath(new URL('../../bin/run.js', import.meta.url));
  await once(spawn(process.execPath, [mesoctl, 'top', '--screen', 'offers'], { stdio: 'inherit' }), 'exit');
}

async function printUntilFair() {
  do {
    await sleep(2000);
    console.log(Array.from(frameworks, ([name, { size }]) => `${name} ${(100 * size) / SLOTS}%`).join('  '));
  } while ((frameworks.get('late')?.size ?? 0) < SLOTS / 2);
}

await new Promise((resolve) => void runFramework('early', resolve));
void sleep(5000).then(() => runFramework('late'));
await (process.stdin.isTTY && process.stdout.isTTY && !process.env.CI ? showTop() : printUntilFair());
// Without a failover timeout, the master removes both frameworks and their tasks when they disconnect.
process.exit();
