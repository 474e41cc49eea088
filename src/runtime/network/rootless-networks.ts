/**
 * The network `bridge` on an agent without root. The container is cloned with a network namespace, and a user-mode network process connects it
 * before the task starts. That process is persisted, so that a later agent can kill it.
 */

import { MesoError } from '../../base/error.js';
import { SIGKILL } from '../../base/signals.js';
import type * as mesos from '../../wire/gen/mesos.js';
import { namedNetworks } from '../../wire/named-networks.js';
import type { ContainerSpec } from '../containerizer.js';
import { installCommandFor } from '../host-system.js';
import { isSameProcess, readProcessStat } from '../process/process-tree.js';
import { sendSignal } from '../process/send-signal.js';
import type { ContainerStateSection, ContainerStateStore } from '../state/container-state-store.js';
import type { ContainerInterface } from './container-networks.js';
import { portMappingsOf } from './interfaces.js';
import { canOpenTun, findUserModeProgram, startUserModeNetwork, USER_MODE_ADDRESSES } from './user-mode.js';

const BRIDGE = 'bridge';

/** A container's network state, persisted as JSON while the container exists. */
interface NetworkRecord {
  readonly info: mesos.NetworkInfo;
  readonly program: string;
  readonly process?: { readonly pid: number; readonly startTicks: number; readonly bootId: string };
}

export interface RootlessNetworksOptions {
  readonly stateStore: ContainerStateStore;
  readonly bootId: string;
  readonly hasUserNamespaces: boolean;
}

export class RootlessNetworks {
  readonly #options: RootlessNetworksOptions;
  readonly #records: ContainerStateSection<NetworkRecord>;

  constructor(options: RootlessNetworksOptions) {
    this.#options = options;
    this.#records = options.stateStore.section('rootless-network', (stored) => stored as NetworkRecord | undefined);
  }

  /**
   * Validates and records the network that the container or its group requests. Throws LAUNCH_FAILED if it is
   * unavailable.
   */
  async prepare({ containerId, containerInfo }: ContainerSpec): Promise<void> {
    const [info, ...others] = namedNetworks(containerInfo);
    if (info === undefined) throw unavailable('cannot share a network between containers');
    if (info.name !== BRIDGE || others.length > 0) throw unavailable(`has only the network "${BRIDGE}"`);
    if (!this.#options.hasUserNamespaces)
      throw unavailable(
        'needs user namespaces for container networks',
        "Add namespaces/user to the agent's --isolation",
      );
    const program = await findUserModeProgram();
    if (program === undefined)
      throw unavailable(
        'needs slirp4netns or pasta for container networks',
        `Install one (${installCommandFor('slirp4netns')})`,
      );
    if (!(await canOpenTun()))
      throw unavailable('needs /dev/net/tun for container networks', 'Give its user access to that device');
    await this.#records.save(containerId, { info, program });
  }

  /**
   * Starts the container's user-mode network. Does nothing for a container on the host's network. Throws LAUNCH_FAILED.
   */
  async connect(containerId: string, initPid: number): Promise<void> {
    const record = this.#records.find(containerId);
    if (record === undefined) return;
    const onSpawned = async (pid: number) => {
      const startTicks = (await readProcessStat(pid))?.startTicks ?? 0;
      await this.#records.save(containerId, { ...record, process: { pid, startTicks, bootId: this.#options.bootId } });
    };
    // The supervisor is in the same namespace. Unlike init, it does not change its credentials or its root meanwhile.
    const pid = (await readProcessStat(initPid))?.parentPid;
    // If init has already failed, the supervisor reports why.
    if (pid === undefined) return;
    await startUserModeNetwork({ program: record.program, pid, portMappings: portMappingsOf(record.info), onSpawned });
  }

  interfacesOf(containerId: string): readonly ContainerInterface[] {
    const info = this.#records.find(containerId)?.info;
    const { container: address, dns: dnsForwarder } = USER_MODE_ADDRESSES;
    return info === undefined ? [] : [{ network: BRIDGE, info, addresses: [{ version: 4, address }], dnsForwarder }];
  }

  async release(containerId: string): Promise<void> {
    const process = this.#records.find(containerId)?.process;
    if (process?.bootId === this.#options.bootId && (await isSameProcess(process.pid, process.startTicks)))
      sendSignal(process.pid, SIGKILL);
    await this.#records.drop(containerId);
  }
}

/** The agent cannot tell which flag, key or default has selected the network, so the advice changes only the agent. */
function unavailable(reason: string, fix?: string): MesoError {
  const advice = fix === undefined ? 'Run the agent as root' : `${fix}, or run the agent as root`;
  const cause = 'An image with ports, a published port or a scope selects such a network';
  return new MesoError(
    'LAUNCH_FAILED',
    `an agent without root ${reason}. ${advice}${fix === undefined ? '' : `. ${cause}`}`,
  );
}
