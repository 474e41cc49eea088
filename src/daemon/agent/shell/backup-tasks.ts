/**
 * Prepares backup tasks, which run the agent's backup worker and exchange archives with it through a socket. See
 * src/runtime/volumes/backup/DESIGN.md.
 */

import { isSea } from 'node:sea';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { buildNodeArgsAndEnv } from '../../../base/system/node-command.js';
import type { ContainerSpec, ContainerTermination } from '../../../runtime/containerizer.js';
import type { Owner } from '../../../runtime/sandbox/mkdir-beneath.js';
import { awaitArchive } from '../../../runtime/volumes/backup/archive-socket.js';
import { serveClone } from '../../../runtime/volumes/backup/clone-socket.js';
import type { VolumeIdentities } from '../../../runtime/volumes/identity/volume-identities.js';
import { requireSearchPermission } from '../../../runtime/volumes/search-permission.js';
import type { ArchiveSource } from '../../../runtime/volumes/transfer/transfer-process.js';
import type { VolumeClones } from '../../../runtime/volumes/transfer/volume-clones.js';
import type { Volume } from '../../../runtime/volumes/volume.js';
import {
  BACKUP_INIT_VARIABLE,
  BACKUP_PLAN_VARIABLE,
  BACKUP_READ_SECRET_VARIABLE,
  BACKUP_READ_VARIABLE,
  BACKUP_SECRET_VARIABLE,
  BACKUP_SHRINK_VARIABLE,
  type BackupPlan,
} from '../../../wire/backup-task.js';
import type * as mesos from '../../../wire/gen/mesos.js';
import type { ExpectedVolume } from '../../../wire/volume-identity.js';
import type { AgentView } from '../core/model/view.js';
import type { LaunchRequest } from '../core/protocol.js';
import { volumesIn } from './expected-volumes.js';

/**
 * The path by which the backup process reaches its sandbox. It bypasses the parent directories of the sandbox and of
 * mesoctl's files, which the process's user may be unable to traverse.
 */
const SANDBOX = '/proc/self/cwd';

interface TaskSocket {
  readonly role: string;
  /** Set if the task reads the repository. */
  readonly read?: ArchiveSource;
  readonly close: () => void;
}

export class BackupTasks {
  /** The tasks' sockets, by container id. */
  readonly #sockets = new Map<string, TaskSocket>();
  /** The losses that the tasks have reported, by container id. */
  readonly #losses = new Map<string, string>();

  constructor(
    private readonly clones: Pick<VolumeClones, 'with'>,
    private readonly view: Pick<AgentView, 'total'>,
    private readonly identities: Pick<VolumeIdentities, 'admit'>,
  ) {}

  /**
   * Opens the task's volume socket, and returns a spec that runs the backup worker instead of the task's command. Only
   * the backup variables are taken from that command, and the plan in them is untrusted. Throws RefusedVolumesError.
   */
  async prepare(
    { framework }: Pick<LaunchRequest, 'framework'>,
    spec: ContainerSpec,
    owner: Owner | undefined,
    isolation: readonly string[],
    expected: readonly ExpectedVolume[] = [],
  ): Promise<ContainerSpec> {
    const { containerId, role = '', sandboxDir, team } = spec;
    const { [BACKUP_PLAN_VARIABLE]: plan = '', [BACKUP_READ_VARIABLE]: read = '' } = spec.environment;
    const secret = spec.environment[read ? BACKUP_READ_SECRET_VARIABLE : BACKUP_SECRET_VARIABLE] ?? '';
    this.release(containerId);
    const socket = read
      ? await awaitArchive(sandboxDir, owner)
      : { close: await this.#serveClone(framework, spec, owner, expected) };
    this.#sockets.set(containerId, { ...socket, role });
    const dist = fileURLToPath(new URL('../../../../dist', import.meta.url));
    // The single executable resolves symlinks, so it uses the real `dist` path instead of the sandbox path. That works
    // because it unpacks its files where every user can read them.
    const worker = pathToFileURL(`${isSea() ? dist : `${SANDBOX}/dist`}/runtime/volumes/backup/backup-worker.cjs`);
    const { args, environment } = buildNodeArgsAndEnv(worker, ['--preserve-symlinks-main'], {
      [BACKUP_PLAN_VARIABLE]: plan,
      [BACKUP_READ_VARIABLE]: read,
      [BACKUP_SECRET_VARIABLE]: secret,
      [BACKUP_INIT_VARIABLE]: spec.environment[BACKUP_INIT_VARIABLE] ?? '',
      [BACKUP_SHRINK_VARIABLE]: spec.environment[BACKUP_SHRINK_VARIABLE] ?? '',
      PATH: process.env.PATH ?? '/usr/bin:/bin',
      HOME: SANDBOX,
      TMPDIR: SANDBOX,
      ROLE: role,
      ...(team && { TEAM: team.name }),
    });
    const hasMounts = isolation.includes('namespaces/mnt');
    // Node is mounted only if necessary, because some builds find their libraries relative to their own path.
    const mountsNode = hasMounts && owner !== undefined && !(await canReach(process.execPath, owner));
    return {
      ...spec,
      argv: [mountsNode ? `${SANDBOX}/node` : process.execPath, ...args],
      program: undefined,
      docker: undefined,
      environment,
      volumes: [
        { source: dist, containerPath: 'dist', readOnly: hasMounts },
        ...(mountsNode ? [{ source: process.execPath, containerPath: 'node', readOnly: true }] : []),
      ],
      // Use a unique host name: restic treats a lock from its own host as stale if it cannot see the process, which may
      // be in another PID namespace.
      hostname: isolation.includes('namespaces/uts') ? containerId : undefined,
    };
  }

  /** Returns the archive that a task of `role` offers in this container. A repository's data never leaves its role. */
  findArchive(containerId: string, role: string): ArchiveSource | undefined {
    const socket = this.#sockets.get(containerId);
    return socket?.role === role ? socket.read : undefined;
  }

  has(containerId: string): boolean {
    return this.#sockets.has(containerId);
  }

  /** Releases the container's socket, and returns its termination with the loss that it has reported as the cause. */
  finish(termination: ContainerTermination): ContainerTermination {
    const loss = this.#losses.get(termination.containerId);
    this.release(termination.containerId);
    return loss === undefined ? termination : { ...termination, cause: termination.cause ?? loss };
  }

  release(containerId: string): void {
    this.#losses.delete(containerId);
    this.#sockets.get(containerId)?.close();
    this.#sockets.delete(containerId);
  }

  close(): void {
    for (const containerId of this.#sockets.keys()) this.release(containerId);
  }

  async #serveClone(
    framework: mesos.FrameworkInfo,
    spec: ContainerSpec,
    owner: Owner | undefined,
    expected: readonly ExpectedVolume[],
  ): Promise<() => void> {
    const { containerId, sandboxDir, user } = spec;
    const admit = (sources: readonly { readonly volume: Volume }[], access: 'clone' | 'read') =>
      this.identities.admit(
        sources.map(({ volume }) => ({ volume, access })),
        expected,
      );
    if (expected.length > 0) await admit(this.#readPlan(framework, spec).sources, 'read');
    const withClone: Parameters<typeof serveClone>[2] = (signal, use) => {
      const { maxPauseMs, sources } = this.#readPlan(framework, spec);
      const runAs = user === undefined || owner?.uid === 0 ? undefined : [user];
      return this.clones.with({ sources, maxPauseMs, runAs, signal }, async (clone) =>
        use({ ...clone, identities: await admit(sources, 'clone') }),
      );
    };
    return serveClone(sandboxDir, owner, withClone, (text) => this.#losses.set(containerId, text));
  }

  /** Throws if the plan names a volume that the task may not clone. */
  #readPlan(framework: mesos.FrameworkInfo, { environment, role = '' }: ContainerSpec) {
    const { maxPauseMs, volumes } = JSON.parse(environment[BACKUP_PLAN_VARIABLE] ?? '') as BackupPlan;
    const own = volumesIn(this.view.total.toWire().filter((one) => isReservedBy(one, framework)));
    const sources = volumes.map(({ id, user: named }) => {
      const volume = own.find((one) => one.id === id && one.role === role);
      if (volume === undefined) throw new Error(`this agent has no volume ${id} of the task's role and framework`);
      return { volume, user: named && { ...named, name: named.name || framework.user } };
    });
    return { maxPauseMs, sources };
  }
}

const SEARCH_TIMEOUT_MS = 10_000;

function canReach(path: string, owner: Owner): Promise<boolean> {
  const signal = AbortSignal.timeout(SEARCH_TIMEOUT_MS);
  return requireSearchPermission(path, { groups: [], ...owner }, path, { signal }).then(
    () => true,
    () => false,
  );
}

function isReservedBy({ reservations }: mesos.Resource, { id }: mesos.FrameworkInfo): boolean {
  const labels = reservations?.at(-1)?.labels?.labels ?? [];
  return labels.some(({ key, value }) => key === 'marathon_framework_id' && value === id?.value);
}
