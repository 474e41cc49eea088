/** Wires `ClientContainerManager` to the agent's sandboxes, fetcher, images, containerizer and checkpoint. */

import { systemClock } from '../../../base/system/clock.js';
import type { Logger } from '../../../base/system/logger.js';
import type { Containerizer, ContainerSpec } from '../../../runtime/containerizer.js';
import type { Fetcher } from '../../../runtime/fetcher/fetcher.js';
import type { SandboxCollector } from '../../../runtime/sandbox/collector.js';
import type { SandboxFiles } from '../../../runtime/sandbox/files.js';
import { Users } from '../../../runtime/users/users.js';
import { formatIgnoredField } from '../../../wire/ignored-fields.js';
import type { AgentConfig } from '../../config/agent-config.js';
import type { CheckpointStore } from '../checkpoint/checkpoint-store.js';
import type { ContainerImages } from '../images/container-images.js';
import type { ClientContainerRun, LaunchCall } from './client-container.js';
import { ClientContainerManager, type ClientContainerManagerOptions } from './client-containers.js';
import { ClientSandboxes } from './client-sandboxes.js';
import { buildClientContainerSpec, computeLaunchRequestsAndLimits, stripIgnoredLaunchFields } from './launch-spec.js';

/**
 * The resources of the process that fetches files for a team's container. They are fixed, because the resources in a
 * launch call are not subject to any quota.
 */
const TEAM_FETCH_SIZE = { requests: { cpus: 0.1, memMb: 32, diskMb: 0 }, limits: { cpus: 1, memMb: 128 } };

export interface ClientContainerManagerDeps extends Pick<ClientContainerManagerOptions, 'findTaskContainer'> {
  readonly config: Pick<AgentConfig, 'switchUser' | 'workDir'>;
  readonly containerizer: Containerizer;
  readonly store: CheckpointStore;
  readonly collector: SandboxCollector;
  readonly files: SandboxFiles;
  readonly fetcher: Fetcher;
  readonly images: ContainerImages;
  readonly logger: Logger;
}

export function createClientContainerManager(deps: ClientContainerManagerDeps): ClientContainerManager {
  const { collector, config, containerizer, fetcher, files, images, logger } = deps;
  const sandboxes = new ClientSandboxes({ workDir: config.workDir, collector, files });
  const users = new Users(systemClock);

  async function prepare(requested: LaunchCall, run: ClientContainerRun): Promise<ContainerSpec> {
    const { containerId, launching, roles, sandbox, team, user } = run;
    const { call, ignored } = stripIgnoredLaunchFields(requested, containerizer.featuresFor(undefined).isolation);
    if (ignored.length > 0)
      logger.warn(
        { containerId, fields: ignored.map(formatIgnoredField).join('; ') },
        'container has fields that have no effect on this agent',
      );
    // Only root can change a directory's owner.
    const ids = user === undefined || process.getuid?.() !== 0 ? undefined : await users.resolve(user);
    const { toHostUser } = containerizer.featuresFor(call.container);
    const owner = toHostUser === undefined ? ids : toHostUser(ids);
    const { uris = [] } = call.command ?? {};
    const image = await images.provide(containerId, call.container, launching.signal, { roles });
    const spec = { ...buildClientContainerSpec(call, run, image), imageVolumes: images.findVolumes(containerId) };
    // The fetcher runs outside the parent container, so it needs its own limits.
    const size = team === undefined ? computeLaunchRequestsAndLimits(call, false) : TEAM_FETCH_SIZE;
    const confine = (pid: number) => containerizer.confine(pid, size);
    await sandboxes.create(sandbox, owner, async (sandboxDir) => {
      if (uris.length === 0) fetcher.recordEmptyFetch();
      else
        await fetcher.fetch(
          { containerId, uris, sandboxDir, user: owner, teamPolicy: team?.policy, confine },
          launching.signal,
        );
    });
    return spec;
  }

  return new ClientContainerManager({
    ...deps,
    sandboxes,
    userOf: ({ command }, outer) =>
      config.switchUser ? [command?.user, outer?.user].find((user) => user !== undefined && user !== '') : undefined,
    prepare,
  });
}
