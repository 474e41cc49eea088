// The cases that need cgroup v2 controllers: limits are enforced and reported with their values, no process outlives its
// task, and tasks outlive their agent. guest.test.ts runs this program inside the guest.
// Arguments: the names of the cases to run (default: all), or --list to print the names.
import { CaseRunner } from './case-runner.mjs';
import { addContainerizerCases } from './containerizer-cases.mjs';
import { addDaemonCases } from './daemon-cases.mjs';
import { addDevicesCases } from './devices-cases.mjs';
import { addDiskCases } from './disk-cases.mjs';
import { addDiskLimitCases } from './disk-limit-cases.mjs';
import { addDockerCases } from './docker-cases.mjs';
import { addExhaustionCases, addExhaustionDaemonCases } from './exhaustion-cases.mjs';
import { GuestCluster, GuestMaster } from './guest-cluster.mjs';
import { addLimitsCases } from './limits-cases.mjs';
import { addLxcCases } from './lxc-cases.mjs';
import { addNeighbourCases } from './neighbour-cases.mjs';
import { addOversubscriptionCases } from './oversubscription-cases.mjs';
import { addPrivilegesCases } from './privileges-cases.mjs';
import { addResizeCases } from './resize-cases.mjs';
import { addTotalLimitCases } from './total-limit-cases.mjs';
import { addUserNamespaceCases } from './user-namespace-cases.mjs';

const runner = new CaseRunner();
// Each group is torn down before the next one starts, because even idle daemons are expensive under emulation.
runner.addTeardown(addContainerizerCases(runner));
runner.addTeardown(addPrivilegesCases(runner));
runner.addTeardown(addUserNamespaceCases(runner));
runner.addTeardown(addLimitsCases(runner));
runner.addTeardown(addNeighbourCases(runner));
runner.addTeardown(addExhaustionCases(runner));
runner.addTeardown(addTotalLimitCases(runner));
runner.addTeardown(addDiskCases(runner));
runner.addTeardown(addResizeCases(runner));

const master = new GuestMaster();
runner.addTeardown(addDevicesCases(runner, master));
runner.addTeardown(addDiskLimitCases(runner, master));

const cluster = new GuestCluster(master);
addDaemonCases(runner, cluster);
addLxcCases(runner, cluster);
const closeDocker = addDockerCases(runner, cluster);
runner.addTeardown(() => cluster.close());
runner.addTeardown(closeDocker);

runner.addTeardown(addExhaustionDaemonCases(runner, master));
runner.addTeardown(addOversubscriptionCases(runner, master));
runner.addTeardown(() => master.close());

const args = process.argv.slice(2);
if (args[0] === '--list') console.log(runner.names.join('\n'));
else {
  const teardownErrors = await runner.run(args.length > 0 ? args : undefined);
  // A case that timed out can leave handles open, so the process exits explicitly.
  process.stdout.write(`${teardownErrors.join('\n')}\n`, () => process.exit(teardownErrors.length > 0 ? 1 : 0));
}
