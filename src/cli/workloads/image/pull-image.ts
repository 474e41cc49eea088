/** Implements `image pull`: downloads an image to agents before a task needs it. */
import { getErrorMessage, MesoError } from '../../../base/error.js';
import { formatBytes, formatCountWithNoun, formatPercent } from '../../../base/text/format.js';
import { parseImageReference } from '../../../runtime/provision/reference.js';
import { NON_DESTRUCTIVE } from '../../../views/operations/deleted-names.js';
import type { Agent } from '../../../wire/gen/mesoctl-api.js';
import { readFlagFile } from '../../shared/input/flag-file.js';
import { Progress } from '../../shared/output/progress.js';
import { type ClusterSession, withinTimeout } from '../../shared/sessions/session.js';
import { callAgent, callAgents, findAgents } from './call-agents.js';
import { imageRows } from './image-rows.js';
import { type ImageListFlags, printImages } from './list-images.js';

export interface PullFlags extends ImageListFlags {
  readonly 'secret-file'?: string | undefined;
}

const POLL_INTERVAL_MS = 1_000;

export async function pullImage(name: string, flags: PullFlags, session: ClusterSession): Promise<void> {
  checkName(name);
  const secretFile = flags['secret-file'];
  const docker_config = secretFile === undefined ? undefined : Buffer.from(readFlagFile('--secret-file', secretFile));
  const agents = await findAgents(flags.agent ?? [], session, NON_DESTRUCTIVE);
  if (agents.length === 0) throw new MesoError('NO_FIT', 'no agent is available to pull the image');
  const progress = new Progress(
    session.console,
    `Pulling ${name} on ${formatCountWithNoun(agents.length, 'agent')}`,
    session.nowMs,
  );
  const watch = setInterval(() => void updateProgress(session.client, agents, name, progress), POLL_INTERVAL_MS);
  try {
    const results = await withinTimeout(session.timeoutMs, `the image ${name}`, (signal) =>
      callAgents(agents, { type: 'PULL_IMAGE', pull_image: { name, docker_config } }, session, signal),
    );
    progress.end();
    await printImages(imageRows(results), flags, session);
    if (results.length < agents.length)
      throw new MesoError(
        'AGENT_REFUSED',
        `${name} is missing on ${formatCountWithNoun(agents.length - results.length, 'agent')}`,
      );
  } finally {
    clearInterval(watch);
    progress.end();
  }
}

/** Shows the download progress of the first agent, as a sample of all. */
async function updateProgress(
  cluster: ClusterSession['client'],
  [agent]: readonly Agent[],
  name: string,
  progress: Progress,
): Promise<void> {
  if (agent === undefined) return;
  const { pulls = [] } = await callAgent(
    cluster,
    agent,
    { type: 'LIST_IMAGES' },
    AbortSignal.timeout(POLL_INTERVAL_MS),
  ).catch(() => ({ pulls: [] }));
  const pull = pulls.find((one) => one.name === name);
  if (pull === undefined) return;
  const [size, total] = [Number(pull.size), pull.total_size === undefined ? undefined : Number(pull.total_size)];
  const part = total === undefined ? '' : ` of ${formatBytes(total)} (${formatPercent(size, total)})`;
  progress.update(`Pulling ${name}: ${formatBytes(size)}${part}`);
}

function checkName(name: string): void {
  try {
    parseImageReference(name);
  } catch (error) {
    throw new MesoError('BAD_INPUT', `${JSON.stringify(name)} ${getErrorMessage(error)}`);
  }
}
