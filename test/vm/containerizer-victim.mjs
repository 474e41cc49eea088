// Launches one long-running and one short container, or two long-running nested ones. Prints their checkpoints and
// waits to be killed.
// Arguments: a directory, and optionally the id of the parent container.
import { exitWhenExists } from './guest-checks.mjs';
import { groupOf, openContainerizer, specOf } from './guest-containers.mjs';

const [dir, outerId] = process.argv.slice(2);
const { containerizer } = await openContainerizer(dir);
console.log(`launcher ${containerizer.launcherPid}`);
await containerizer.recover([]);
const processes = [];
const within = outerId === undefined ? undefined : groupOf(96, outerId);
for (const command of ['exec sleep 10000', within === undefined ? exitWhenExists(`${dir}/exit`) : 'exec sleep 10000'])
  processes.push(await containerizer.launch(specOf(dir, command, { within }), () => Promise.resolve()));
console.log(JSON.stringify(processes.map((one) => one.checkpoint)));
setInterval(() => undefined, 1000);
