/**
 * Implements `master snapshot restore FILE`: creates the work directory for the first master of a new cluster from a
 * local snapshot, without contacting any master. The old members are excluded permanently, so the command lists what is
 * lost and the user must type the name to confirm.
 */

import { resolve } from 'node:path';
import { MesoError } from '../../../base/error.js';
import { isRejection } from '../../../base/rejection.js';
import { formatCountWithNoun } from '../../../base/text/format.js';
import { defaultMemberName } from '../../../daemon/config/master-flags.js';
import { registryDirectory, registryFile } from '../../../daemon/master/registry/registry-location.js';
import {
  checkNoRegistry,
  type RegistrySnapshot,
  readSnapshot,
} from '../../../daemon/master/registry/registry-snapshot.js';
import { servicesMarkerPath, writeServicesMarker } from '../../../daemon/master/services-choice.js';
import { chownToWorkDirOwner } from '../../../daemon/master/work-dir-owner.js';
import { formatAddress, parseAddress } from '../../../net/address.js';
import { RAFT_MEMBER_NAME_PATTERN } from '../../../wire/validation/extension-limits.js';
import { confirmByName, type NameConfirmationOptions } from '../../shared/input/confirm.js';
import type { Console } from '../../shared/output/console.js';
import type { MembershipChangeOptions } from './change-members.js';

export interface RestoreOptions extends MembershipChangeOptions, NameConfirmationOptions {
  readonly file: string;
  readonly workDir: string;
  /** Member name. Undefined selects the default of `master start` on this machine. */
  readonly name: string | undefined;
  /** HOST:PORT at which joining masters will reach the restored master. */
  readonly raftAddress: string;
}

/** JSON output, specified by docs/schemas/master-snapshot-restore.json. */
interface RestoreResult {
  readonly file: string;
  readonly work_dir: string;
  readonly name: string;
  readonly raft_address: string;
  readonly index: number;
  /** ID of the new cluster, or null in a dry run. */
  readonly cluster_id: string | null;
  /** The old cluster ID and members, which are not restored. Changes after `index` are lost too. */
  readonly dropped: { readonly cluster_id: string; readonly members: readonly string[] };
  /** Number of secrets in the snapshot. */
  readonly secrets: number;
  /** Command that starts the restored master. */
  readonly start: string;
  readonly dry_run: boolean;
}

interface Plan {
  readonly file: string;
  readonly workDir: string;
  readonly name: string;
  readonly raftAddress: string;
  readonly snapshot: RegistrySnapshot;
}

/** Restores the snapshot and returns the exit status. `migrations` overrides the registry's schema migrations. */
export async function restoreRegistry(
  options: RestoreOptions,
  console: Console,
  migrations?: Parameters<typeof readSnapshot>[1],
): Promise<number> {
  const plan = planOf(options, migrations);
  if (!options.dryRun) {
    const { name, workDir } = plan;
    const text = `Bootstrap a new cluster with the master ${name} in ${workDir}?`;
    if (!(await confirmByName({ text, items: dropTexts(plan), name }, options, console))) return 1;
  }
  const restored = options.dryRun ? undefined : await restore(plan);
  const result = resultOf(plan, restored);
  await console.print(options.json ? `${JSON.stringify(result, null, 2)}\n` : textOf(plan, result));
  if (restored?.owner !== undefined)
    console.printMessage(
      `The files belong to the owner of ${plan.workDir}: start the master as user ${restored.owner}.`,
    );
  return 0;
}

/** Writes the work directory. The result has an `owner` if the files were assigned to another user. */
async function restore(plan: Plan): Promise<{ readonly clusterId: string; readonly owner: string | undefined }> {
  const { snapshot, workDir } = plan;
  const { clusterId } = snapshot.restore(plan);
  const written = [registryFile(workDir), registryDirectory(workDir)];
  if (snapshot.hasServices) {
    await writeServicesMarker(workDir);
    written.push(servicesMarkerPath(workDir));
  }
  return { clusterId, owner: chownToWorkDirOwner(workDir, written) };
}

/**
 * Plans a restore by reading and validating its inputs, without writing anything. Throws BAD_INPUT, REFUSED,
 * WORK_DIR_CORRUPT, WORK_DIR_NEWER or DISK.
 */
function planOf(options: RestoreOptions, migrations: Parameters<typeof readSnapshot>[1]): Plan {
  const workDir = resolve(options.workDir);
  const name = options.name ?? defaultMemberName();
  if (!RAFT_MEMBER_NAME_PATTERN.test(name))
    throw new MesoError('BAD_INPUT', `--name: "${name}" must be 1 to 63 letters, digits, dots, dashes and underscores`);
  const address = parseAddress(options.raftAddress);
  if (isRejection(address) || !/:\d+$/.test(options.raftAddress))
    throw new MesoError('BAD_INPUT', `--raft-address: "${options.raftAddress}" is not HOST:PORT`);
  checkNoRegistry(workDir);
  const snapshot = readSnapshot(resolve(options.file), migrations);
  return { file: options.file, workDir, name, raftAddress: formatAddress(address), snapshot };
}

const LATER_APPS =
  'app instances created after the snapshot are killed; their persistent volumes are retained: mesoctl volume list --orphaned';
const HELD_PROJECTS =
  'a project\'s service with data waits for the next "mesoctl project deploy", unless its tasks of the snapshot still run';
const EARLIER_IMAGES =
  'apps outside projects return to their images of the snapshot, even on upgraded data: stop the agents first, and scale such an app to 0 before they return';
const LOST_IMAGES =
  'built and pushed images are lost until you build or push them again, or copy image-blobs from an old work directory: mesoctl image list --cluster';

/** Lists the consequences of the restore, one per line. */
function dropTexts({ snapshot, name }: Plan): readonly string[] {
  const names = memberNames(snapshot);
  const others = names.length === 0 ? 'its masters are' : `${names.join(', ')} ${names.length === 1 ? 'is' : 'are'}`;
  return [
    `cluster ${snapshot.info.clusterId} up to log index ${snapshot.info.index}: later changes are lost`,
    snapshot.isSecured
      ? 'a new cluster ID is generated: agents re-register with their tasks if the master has the CA from "mesoctl security export"'
      : 'a new cluster ID is generated: agents re-register with their tasks once no master of the old cluster is reachable',
    'agents that have joined another restore of this cluster do not re-register: save a new snapshot once the agents are back',
    ...(snapshot.hasServices ? [LATER_APPS, HELD_PROJECTS, EARLIER_IMAGES] : []),
    ...(snapshot.hasImages ? [LOST_IMAGES] : []),
    ...(snapshot.isSecured && snapshot.secretCount > 0 ? [secretsWarning(snapshot.secretCount)] : []),
    `${others} dropped: stop them; to rejoin, each needs an empty work directory, --join and "mesoctl master add"`,
    `${name} is the only master until then, so the cluster tolerates no master failure`,
  ];
}

function secretsWarning(count: number): string {
  return `the values of ${formatCountWithNoun(count, 'secret')} are lost unless the master first starts with --security-file and the file from "mesoctl security export"`;
}

function memberNames({ info }: RegistrySnapshot): readonly string[] {
  return info.configuration.members.map((member) => member.name).sort();
}

function resultOf(plan: Plan, restored: { readonly clusterId: string } | undefined): RestoreResult {
  const { file, workDir, name, raftAddress, snapshot } = plan;
  return {
    file,
    work_dir: workDir,
    name,
    raft_address: raftAddress,
    index: snapshot.info.index,
    cluster_id: restored?.clusterId ?? null,
    dropped: { cluster_id: snapshot.info.clusterId, members: memberNames(snapshot) },
    secrets: snapshot.secretCount,
    start: startCommand(plan),
    dry_run: restored === undefined,
  };
}

function textOf(plan: Plan, { cluster_id, start, index }: RestoreResult): string {
  const { file, workDir, name } = plan;
  const list = dropTexts(plan).map((line) => `  ${line}\n`);
  if (cluster_id === null) return `would restore ${file} into ${workDir} as ${name}\n${list.join('')}Then: ${start}\n`;
  return `Restored ${file} (log index ${index}) into ${workDir}: cluster ${cluster_id}, its only master is ${name}\n${list.join('')}Next: ${start}\n`;
}

/** Builds a `master start` command that listens on the recorded Raft address. The user adds any other flags. */
function startCommand({ workDir, name, raftAddress, snapshot }: Plan): string {
  const { host, port } = parsedAddress(raftAddress);
  const isLocal = host === '::1' || host === 'localhost' || host.startsWith('127.');
  const ip = /^[\d.]+$|:/.test(host) && host !== '127.0.0.1' ? ['--raft-ip', host] : [];
  const secured = [...(ip.length > 0 ? ['--ip', host] : []), '--security-file', 'cluster.pem'];
  const listen = snapshot.isSecured ? secured : isLocal ? ip : [...ip, '--insecure'];
  return ['mesoctl master start', '--name', name, '--work-dir', quoted(workDir), ...listen, '--raft-port', port].join(
    ' ',
  );
}

function parsedAddress(text: string): { readonly host: string; readonly port: number } {
  const address = parseAddress(text);
  if (isRejection(address)) throw new MesoError('BAD_INPUT', address.message);
  return address;
}

/** Quotes a path for a shell. */
function quoted(path: string): string {
  return /^[\w./+:@-]+$/.test(path) ? path : `'${path.replaceAll("'", `'\\''`)}'`;
}
