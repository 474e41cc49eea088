/** Checks that Docker responds and which limits it cannot enforce. Used at agent startup and by `mesoctl doctor`. */

import { findErrno, getErrorMessage } from '../../base/error.js';
import { unsupportedLimitIn } from './engine/docker-messages.js';
import type { DockerEngine } from './engine/engine.js';

export interface DockerCheckResult {
  readonly state: 'ok' | 'warning' | 'missing';
  readonly found: string;
  readonly remedy?: string | undefined;
}

/** Checks Docker's availability and cgroup support. Never throws. */
export async function checkDockerEngine(engine: Pick<DockerEngine, 'info' | 'version'>): Promise<DockerCheckResult> {
  try {
    const [{ Version }, { CgroupVersion, Warnings }] = await Promise.all([engine.version(), engine.info()]);
    const missing = (Warnings ?? []).flatMap((warning) => unsupportedLimitIn(warning) ?? []);
    const found = `Docker ${Version}`;
    if (missing.length === 0) return { state: 'ok', found: `${found}, cgroups v${CgroupVersion ?? 1}` };
    const remedy = 'enable the missing cgroup controllers for Docker; until then, these limits are not enforced';
    return { state: 'warning', found: `${found} does not support ${missing.join(', ')} on this host`, remedy };
  } catch (error) {
    const found = getErrorMessage(error);
    const remedy =
      findErrno(error) === 'EACCES'
        ? 'run the agent as root, or as a user in the group of the socket'
        : 'start the Docker daemon, or set its address with --docker-socket=PATH';
    return { state: 'missing', found, remedy };
  }
}
