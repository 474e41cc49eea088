/**
 * The state and checkpoint row of a container launched through the agent API. The lifecycle logic is in
 * client-containers.ts.
 */

import { type Deferred, deferred } from '../../../base/system/deferred.js';
import type { ContainerCheckpoint, ContainerVolume } from '../../../runtime/containerizer.js';
import type { ConfinedTeam } from '../../../security/rules/team-policy.js';
import type * as agent from '../../../wire/gen/agent.js';
import type * as checkpoint from '../../../wire/gen/mesoctl-checkpoint.js';
import type * as mesos from '../../../wire/gen/mesos.js';
import { toContainerRow } from '../core/model/container-row.js';
import type { ClientSandboxLocation } from './client-sandboxes.js';
import type { ContainerExit } from './container-exit.js';

export type LaunchCall = agent.Call_LaunchContainer;

/** The properties that a nested container inherits from its parent. */
export interface ParentContainer {
  /** The id used by the containerizer. */
  readonly containerId: string;
  readonly sandbox: ClientSandboxLocation;
  readonly user?: string | undefined;
  /** Persistent volumes in the parent's sandbox, which nested containers may request. */
  readonly volumes?: readonly ContainerVolume[] | undefined;
}

export interface ClientContainer {
  /** The id chosen by the client. */
  readonly id: mesos.ContainerID;
  /** The id used by the containerizer. */
  readonly containerId: string;
  /** The user that the container runs as. Undefined means the agent's own user. */
  readonly user?: string | undefined;
  readonly phase: 'launching' | 'running' | 'over';
  /** Resolves on exit, or to undefined if the container never ran. */
  readonly ended: Promise<ContainerExit | undefined>;
}

export interface ClientContainerRun extends ClientContainer, ParentContainer {
  phase: ClientContainer['phase'];
  /** The parent's containerizer id. Undefined for a standalone container. */
  readonly outerId: string | undefined;
  readonly outerVolumes?: ParentContainer['volumes'];
  /** The roles and the team of the task that the container is nested in. They are known only during the launch. */
  readonly roles?: readonly string[] | undefined;
  readonly team?: ConfinedTeam | undefined;
  /** Aborts the launch. */
  readonly launching: AbortController;
  readonly end: Deferred<ContainerExit | undefined>;
  /** The checkpoint row, once written. */
  row: checkpoint.Container | undefined;
}

export type ClientContainerRunInit = Pick<
  ClientContainerRun,
  'id' | 'containerId' | 'outerId' | 'outerVolumes' | 'roles' | 'sandbox' | 'team' | 'user'
>;

export function createClientContainerRun(run: ClientContainerRunInit): ClientContainerRun {
  const end = deferred<ContainerExit | undefined>();
  return { ...run, phase: 'launching', ended: end.promise, launching: new AbortController(), end, row: undefined };
}

export function toClientContainerRow(
  run: ClientContainerRun,
  call: LaunchCall,
  container: ContainerCheckpoint,
): checkpoint.Container {
  const { outerId, sandbox, user } = run;
  return {
    ...toContainerRow(container),
    client: {
      launch: call,
      outer_id: outerId === undefined ? undefined : { value: outerId },
      user,
      sandbox_top: sandbox.top,
    },
  };
}

/**
 * Restores a client container, or returns undefined for other rows. Without a recorded exit, it is assumed to run until
 * the containerizer reports otherwise.
 */
export function fromClientContainerRow(row: checkpoint.Container): ClientContainerRun | undefined {
  const { client, container_id, sandbox_dir: path } = row;
  if (client === undefined) return undefined;
  const run = createClientContainerRun({
    id: client.launch.container_id,
    containerId: container_id.value,
    outerId: client.outer_id?.value,
    sandbox: { path, top: client.sandbox_top ?? path },
    user: client.user,
  });
  run.row = row;
  run.phase = client.end === undefined ? 'running' : 'over';
  return run;
}
