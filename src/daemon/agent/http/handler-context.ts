/** The dependencies of the agent's HTTP handlers, created in wiring/create-handler-context.ts. */

import type { Clock } from '../../../base/clock.js';
import type { Exchange } from '../../../http/exchange.js';
import type { Containerizer } from '../../../runtime/containerizer.js';
import type { Fetcher } from '../../../runtime/fetcher/fetcher.js';
import type { FileAuthorizer, SandboxFiles } from '../../../runtime/sandbox/files.js';
import type { VolumeIdentities } from '../../../runtime/volumes/identity/volume-identities.js';
import type { ArchiveSource } from '../../../runtime/volumes/transfer/transfer-process.js';
import type { VolumeClones } from '../../../runtime/volumes/transfer/volume-clones.js';
import type { VolumeTransfers } from '../../../runtime/volumes/transfer/volume-transfers.js';
import type { Volume } from '../../../runtime/volumes/volume.js';
import type { Action } from '../../../security/rules/actions.js';
import type * as executor from '../../../wire/gen/executor.js';
import type { AgentConfig } from '../../config/agent-config.js';
import type { ReceivedCall } from '../../http/handle-call.js';
import type { LogVerbosityController } from '../../http/verbosity.js';
import type { Exposition } from '../../metrics/exposition.js';
import type { Metric } from '../../metrics/snapshot.js';
import type { ClientContainerManager } from '../containers/client-containers.js';
import type { ContainerExitTracker } from '../containers/exit-tracker.js';
import type { AgentView, ExecutorView } from '../core/model/view.js';
import type { ContainerImages } from '../images/container-images.js';
import type { AgentNetworks } from '../networks/agent-networks.js';
import type { ContainerSessionManager } from '../sessions/sessions.js';
import type { IoHistory } from '../usage/io-history.js';
import type { UsagePoint } from '../usage/usage-curve.js';
import type { ContainerWaiters } from './containers/waits.js';

export interface AgentHandlerContext {
  readonly config: AgentConfig;
  readonly clock: Clock;
  readonly productVersion: string;
  readonly startedAtUnixMs: number;
  /** The advertised HOST:PORT of this server. */
  readonly endpoint: string;
  /** Returns the core's state, or undefined during recovery. It must be read synchronously. */
  findView(): AgentView | undefined;
  /** Returns the receiver of executor calls, or undefined during recovery. */
  findExecutors(): { receive(received: ReceivedCall<executor.Call>): void } | undefined;
  readonly files: SandboxFiles;
  /** Returns a predicate for the files that the caller may read, or undefined if it may read all. */
  fileAuthorizerFor(exchange: Exchange, actions?: readonly Action[]): FileAuthorizer | undefined;
  readonly verbosity: LogVerbosityController;
  /** Statistics and status of a container. Both resolve to undefined if it is not running. */
  usage: Containerizer['usage'];
  status: Containerizer['status'];
  diagnose?: Containerizer['diagnose'];
  signal: Containerizer['signal'];
  dial: Containerizer['dial'];
  readWorkingSetBytes?(containerId: string): Promise<number | undefined>;
  /** Returns the container's usage history, which is empty for an unknown container. */
  findUsage(containerId: string): readonly UsagePoint[];
  findIoHistory?(): IoHistory | undefined;
  /** Returns a container's fetch progress, or undefined if nothing is being fetched. */
  fetchProgress: Fetcher['progressOf'];
  /** Returns the size of a volume's directory at its last periodic measurement. */
  usedBytesOf(directory: string): number | undefined;
  volumePathOf(volume: Volume): string;
  readonly transfers: VolumeTransfers;
  readonly volumeIdentities: Pick<VolumeIdentities, 'find'>;
  readonly clones: VolumeClones;
  /** Returns the archive that a backup task of `role` offers in this container. */
  findOfferedArchive(containerId: string, role: string): ArchiveSource | undefined;
  readonly images: ContainerImages;
  /** Undefined if tasks can use only the host network. */
  readonly networks?: AgentNetworks | undefined;
  readonly sessions: ContainerSessionManager;
  /** Containers launched through the agent API. */
  readonly containers: ClientContainerManager;
  /** Exit statuses of task and executor containers. */
  readonly exits: ContainerExitTracker;
  readonly waits: ContainerWaiters;
  /** Returns the host path of an executor's or task's sandbox. */
  sandboxPath(run: Pick<ExecutorView, 'frameworkId' | 'executorId' | 'container'>): string;
  /** Returns the metrics of `/metrics/snapshot`. */
  metrics(): Iterable<Metric>;
  /** Adds the agent's part of `/metrics`, without the generic process metrics. */
  expose(into: Exposition): Promise<void>;
}

export type AgentHandler = (context: AgentHandlerContext, exchange: Exchange) => void | Promise<void>;
