/** Warns of what draining or removing an agent does to frameworks and volumes. */

import { MesoError } from '../../../base/error.js';
import { formatCountWithNoun } from '../../../base/text/format.js';
import { sh } from '../../../base/text/shell-word.js';
import { withinTimeout } from '../../../client/within-timeout.js';
import type { ServicesClient } from '../../../services/api/services-client.js';
import { isBuiltInFrameworkId } from '../../../wire/app-reservations.js';
import type * as api from '../../../wire/gen/mesoctl-api.js';
import { isTerminal } from '../../../wire/task-state.js';
import { toVolumeRows } from '../../fields/services/volume-rows.js';
import { replaceControlChars } from '../../text/width.js';
import { type AgentSession, type Notice, type NoticeListener, warning } from './agent-session.js';
import { executorShareOf, findTasksWithoutRoom } from './drain-room.js';

/**
 * Matches the framework name that Singularity's documentation and image use. Its enum includes every reason that
 * masters and agents send except REASON_AGENT_DRAINING.
 */
const AFFECTED_NAME = /singularity/i;

const MAX_NAMED = 5;

/**
 * Warns of the other frameworks whose tasks on the agent fit nowhere else, or that cannot parse REASON_AGENT_DRAINING. A
 * failed lookup does not prevent the drain.
 */
export async function warnAboutDrain(agent: api.Agent, onNotice: NoticeListener, session: AgentSession): Promise<void> {
  if ((agent.usage?.tasks ?? 0) === 0) return;
  try {
    const frameworks = await readMatching(session, 'FRAMEWORKS', ({ frameworks: all = [] }) =>
      all.filter(
        ({ detached, framework_id, state }) =>
          state !== 'COMPLETED' && detached !== true && !isBuiltInFrameworkId(framework_id.value),
      ),
    );
    if (frameworks.length === 0) return;
    const tasks = await readMatching(session, 'TASKS', ({ tasks: all = [] }) =>
      all.filter((task) => task.agent_id?.value === agent.agent_id.value && isRunning(task)),
    );
    const tasksOf = (all: readonly api.Task[], { framework_id }: api.Framework) =>
      all.filter((task) => task.framework_id.value === framework_id.value);
    for (const framework of frameworks) {
      const { length } = tasksOf(tasks, framework);
      const { name = '' } = framework;
      if (length > 0 && AFFECTED_NAME.test(name)) onNotice(warning(warningText(name, length)));
    }
    const foreign = frameworks.flatMap((framework) => tasksOf(tasks, framework));
    if (foreign.length === 0) return;
    const others = await readMatching(session, 'AGENTS', ({ agents = [] }) =>
      agents.filter(({ agent_id, state }) => state === 'ACTIVE' && agent_id.value !== agent.agent_id.value),
    );
    const unfit = findTasksWithoutRoom(foreign, executorShareOf(agent, tasks), others);
    for (const framework of frameworks) {
      const own = tasksOf(unfit, framework);
      if (own.length > 0) onNotice(warning(noRoomText(framework.name ?? '', own)));
    }
  } catch (error) {
    if (!(error instanceof MesoError)) throw error;
    onNotice(warning(`cannot check which frameworks the drain affects: ${error.message}`));
  }
}

/**
 * Names the local volumes that are lost when the agent is marked gone, and returns the names of its network volumes. A
 * failed lookup does not prevent the change.
 */
export async function warnAboutVolumes(
  { agent_id: { value: id } }: api.Agent,
  findScheduler: (() => Promise<Pick<ServicesClient, 'volumes'> | undefined>) | undefined,
  onNotice: NoticeListener,
  { timeoutMs }: AgentSession,
): Promise<readonly string[]> {
  try {
    const report = await withinTimeout(timeoutMs, 'the built-in scheduler', async (signal) =>
      (await findScheduler?.())?.volumes(signal),
    );
    const rows = toVolumeRows(report?.volumes ?? []).filter(({ agentId }) => agentId === id);
    const names = rows.flatMap(({ reference, storage }) => (storage === undefined ? reference : []));
    if (names.length > 0)
      onNotice(
        warning(
          `these volumes are lost with the agent, unless its disk returns: ${names.join(', ')}. A project's service waits until you restore or delete its volume. Other apps start on empty ones.`,
        ),
      );
    return rows.flatMap(({ reference, storage }) => (storage?.state === undefined ? [] : reference));
  } catch (error) {
    if (!(error instanceof MesoError)) throw error;
    onNotice(
      warning(`cannot check the agent for volumes: ${error.message}. See: ${sh`mesoctl volume list --agent ${id}`}`),
    );
    return [];
  }
}

/** Warns that marking the agent gone does not release the network volumes with these names. */
export function strandedWarning({ agent_id }: api.Agent, names: readonly string[], isDrain: boolean): Notice {
  const release = sh`mesoctl agent gone ${agent_id.value} --powered-off`;
  return warning(
    `unless their class has automatic failover, these volumes stay stranded ${isDrain ? 'if the drain does not move them' : 'while the machine may have them mounted'}: ${names.join(', ')}. Their data is still at the provider. To release them, switch the machine off and run: ${release}`,
  );
}

function isRunning({ place, state }: api.Task): boolean {
  return place === 'LIVE' && (state === undefined || !isTerminal(state));
}

function noRoomText(framework: string, tasks: readonly api.Task[]): string {
  const names = tasks.slice(0, MAX_NAMED).map(({ name, task_id }) => name || task_id.value);
  const more = tasks.length > MAX_NAMED ? ` and ${tasks.length - MAX_NAMED} more` : '';
  return replaceControlChars(
    `no other agent has room now for ${formatCountWithNoun(tasks.length, 'task')} of framework '${framework}': ${names.join(', ')}${more}. ` +
      'A replacement waits until other tasks finish. Add an agent first, or make room: "mesoctl job suspend JOB/RUN" keeps a run from starting more tasks.',
  );
}

function warningText(name: string, tasks: number): string {
  return (
    `framework '${replaceControlChars(name)}' has ${formatCountWithNoun(tasks, 'task')} on this agent. ` +
    'Singularity cannot parse REASON_AGENT_DRAINING and goes into a crash loop when a drain kills its tasks. ' +
    'Decommission the agent in Singularity first, and drain it when those tasks are gone.'
  );
}

/** Reads one snapshot and keeps only what `select` returns, because a cluster may have a million tasks. */
function readMatching<Item>(
  { client, timeoutMs }: AgentSession,
  kind: api.Kind,
  select: (snapshot: NonNullable<api.Event['snapshot']>) => readonly Item[],
): Promise<readonly Item[]> {
  return withinTimeout(timeoutMs, `the ${kind.toLowerCase()}`, async (signal) => {
    let items: Item[] = [];
    for await (const event of client.watch({ kinds: [kind], snapshot_only: true }, signal)) {
      // The snapshot starts again after a reconnection.
      if (event.type === 'DISCONNECTED') items = [];
      else if (event.snapshot !== undefined) items.push(...select(event.snapshot));
    }
    signal.throwIfAborted();
    return items;
  });
}
