/** Checks progress: once the faults have ended, drains and releases end, all members are ready, and every name is right. */
import { isReleaseActive } from '../../../../src/services/records/projects.js';
import type { Operator } from './operator.js';
import { Violation } from './oracle.js';
import type { MemberProgram } from './project-file.js';

/** Exceeds the deadlines of a release and of its rollback together. */
const LIMIT_MS = 3_600_000;

export async function recover(operator: Operator): Promise<void> {
  const { cluster, covered } = operator;
  operator.note('recover');
  cluster.crashesBefore = undefined;
  cluster.databases.sick.clear();
  for (const machine of cluster.machines) if (machine.state !== 'up') cluster.heal(machine);
  await waitFor(operator, () => {
    reactivateDrained(operator);
    return operator.drains[0] && `the drain of ${operator.drains[0].machine.host} does not end`;
  });
  await deleteOldCopies(operator);
  const findActiveRelease = () =>
    operator.release && isReleaseActive(operator.release) ? 'the release does not end' : undefined;
  const isBroken = () => listPrograms(operator).some(({ crashes, hangs }) => crashes || hangs);
  const mustDeploy = () => isBroken() || operator.release?.state !== 'succeeded' || covered.has('snapshot restore');
  if (!isBroken()) await waitFor(operator, findActiveRelease);
  if (mustDeploy()) {
    if (isBroken()) covered.add('correction');
    const file = { ...operator.file, crashing: undefined, hanging: undefined };
    const options = covered.has('snapshot restore') ? ({ accept_data_risk: true } as const) : {};
    const before = operator.release?.number;
    if (!(await operator.deploy(file, options))) {
      await waitFor(operator, findActiveRelease);
      await operator.deploy(file, options);
    }
    await waitFor(operator, findActiveRelease);
    // The file to which the project has been rolled back begins no release.
    if (operator.release?.number !== before && operator.release?.state !== 'succeeded')
      throw new Violation(
        'progress',
        `a correct file fails in a healthy cluster: ${JSON.stringify(operator.release?.failure)}`,
      );
  }
  if (operator.release?.plan.isStopped) await operator.changeProject('start');
  await waitFor(operator, () => findActiveRelease() ?? findDefect(operator));
}

async function waitFor(operator: Operator, findObstacle: () => string | undefined): Promise<void> {
  if (!(await operator.wait(LIMIT_MS, () => findObstacle() === undefined)))
    throw new Violation('progress', `${findObstacle()}`);
}

function reactivateDrained(operator: Operator): void {
  const { cluster, drains } = operator;
  for (const machine of cluster.machines) {
    if (cluster.conditionOf(machine.host).mode === 'active' || drains.some((one) => one.machine === machine)) continue;
    operator.note('reactivate', machine.host);
    cluster.setMode(machine, 'active');
  }
}

/** Frees the machines that hold a copy which no member can use. */
async function deleteOldCopies(operator: Operator): Promise<void> {
  if (!['agent gone', 'snapshot restore', 'volume export'].some((event) => operator.covered.has(event))) return;
  await operator.wait(10_000);
  for (const row of await operator.listVolumes())
    if (['importing', 'lost', 'orphaned', 'outdated'].includes(row.state)) await operator.deleteVolume(row);
}

function listPrograms({ cluster }: Operator) {
  return cluster.deployed as readonly (MemberProgram & { readonly instances: number })[];
}

function findDefect(operator: Operator): string | undefined {
  const { cluster, oracle } = operator;
  const { databases } = cluster;
  for (const { instances, service, version } of listPrograms(operator)) {
    if (instances === 0) return `${service} stays stopped`;
    const [missing] = oracle.listMissing(service, cluster);
    if (missing !== undefined) return `${missing} is not ready`;
    const tasks = databases.membersOf(service);
    if (tasks.length !== instances) return `${service} has ${tasks.length} of ${instances} members`;
    if (cluster.core.view.deployments.size > 0) return 'an update does not end';
    for (const { id, name, program } of tasks) {
      if (program.version !== version) return `${name} runs version ${program.version} instead of ${version}`;
      if (oracle.backendsOf(name)[0] !== id) return `the name ${name} does not lead to its member`;
    }
  }
  if (databases.primary === undefined || oracle.holder !== databases.primary)
    return `db-leader leads to ${oracle.holder?.name} instead of ${databases.primary?.name}`;
  return undefined;
}
