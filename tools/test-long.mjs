// `npm run test:long [-- PART...]`: the long forms of the tiers of which CI runs a sample, one after the other; hours in all.
// Ends with one closing line `N passed, N failed, N skipped` for all parts.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { dirname, join } from 'node:path';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';

const root = join(dirname(fileURLToPath(import.meta.url)), '..');

const PARTS = {
  soak: ['test/sim/run.ts', '--soak', '2h'],
  crowds: ['test/reference/run.ts', '--soak', '20m'],
  founding: ['test/founding/run.ts', '--rounds', '10'],
  kills: ['test/kills/run.ts', '--sequences', '500'],
  upgrade: ['test/upgrade/run.ts', '--full'],
  mixed: ['test/upgrade/mixed.ts', '--duration', '1h'],
  release: ['test/release/run.ts', '--full'],
  failover: ['test/failover/run.ts', '--full'],
  secured: ['test/secured/run.ts', '--full'],
  services: ['test/services/run.ts', '--full'],
  drivers: ['test/drivers/soak/run.ts'],
};

const chosen = process.argv.slice(2);
const unknown = chosen.filter((name) => !Object.hasOwn(PARTS, name));
if (unknown.length > 0) {
  console.error(`no part ${unknown.join(', ')}: there are ${Object.keys(PARTS).join(', ')}`);
  process.exit(2);
}

/** Each part cleans up behind itself. */
let interrupt = (signal) => process.exit(signal === 'SIGINT' ? 130 : 143);
let isInterrupted = false;
for (const name of ['SIGINT', 'SIGTERM'])
  process.on(name, () => {
    isInterrupted = true;
    interrupt(name);
  });

/** Counts of the part's closing line; a part without one has failed. */
async function run(args) {
  const child = spawn(process.execPath, ['--import', 'tsx', ...args], {
    cwd: root,
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  const ended = once(child, 'close');
  interrupt = (signal) => child.kill(signal);
  let counts = [0, 1, 0];
  for await (const line of createInterface({ input: child.stdout })) {
    console.log(line);
    const closing = /^(\d+) passed, (\d+) failed, (\d+) skipped$/.exec(line);
    if (closing !== null) counts = closing.slice(1).map(Number);
  }
  const [status] = await ended;
  if (status !== 0 && counts[1] === 0) counts[1] = 1;
  return counts;
}

const totals = [0, 0, 0];
for (const name of chosen.length > 0 ? chosen : Object.keys(PARTS)) {
  if (isInterrupted) break;
  console.log(`== ${name}`);
  const counts = await run(PARTS[name]);
  for (const [at, count] of counts.entries()) totals[at] += count;
}
const [passed, failed, skipped] = totals;
console.log(`${passed} passed, ${failed} failed, ${skipped} skipped`);
process.exitCode = failed > 0 ? 1 : 0;
