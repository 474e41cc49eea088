/** Finds the lost tasks of other frameworks that batch work keeps from being replaced. `why` gives the same cause. */

import { formatCountWithNoun } from '../../../base/text/format.js';
import { sh } from '../../../base/text/shell-word.js';
import { Resources } from '../../../offers/resources/resources.js';
import type { SharingState } from '../../../offers/sharing/types.js';
import { isBuiltInFrameworkId } from '../../../wire/app-reservations.js';
import type { Symptom } from '../../../wire/gen/mesoctl-problems.js';
import { isTerminal } from '../../../wire/task-state.js';
import { jobIdOfTask } from '../core/model/task-evidence.js';
import type { AgentView, MasterView } from '../core/model/view.js';
import type { Observation } from './observation.js';

export type LostTask = SharingState['lost'][number];

const UNREPLACED_SECONDS = 300;
const MAX_NAMED = 3;
/** The most lost tasks of a framework and role that are examined. Each may take a scan of the agents. */
export const MAX_EXAMINED = 20;
const SCALARS = ['cpus', 'mem', 'disk', 'gpus'];

export const BATCH_REMEDY =
  'Keep a run from starting more tasks with "mesoctl job suspend JOB/RUN", and wait for its tasks, or end them with "mesoctl job stop JOB/RUN". To prevent this, run batch work with --preemptible and give the services\' role a quota guarantee, or reserve agents for that role.';
export const BATCH_COMMANDS = ['mesoctl job queue --all', 'mesoctl help migrate/share-with-batch'];

/** Finds active agents on which a role's lost task fits. Constraints and quota are ignored. Results are cached by size. */
export class RoomFinder {
  readonly #found = new Map<string, AgentView | undefined>();

  constructor(
    private readonly view: MasterView,
    private readonly role: string,
  ) {}

  /** Offered, held and kept resources count as room. */
  now(task: LostTask): AgentView | undefined {
    return this.#find(task, false);
  }

  withoutRuns(task: LostTask): AgentView | undefined {
    return this.#find(task, true);
  }

  #find({ resources }: LostTask, ignoresRuns: boolean): AgentView | undefined {
    const key = `${ignoresRuns} ${SCALARS.map((name) => resources.scalarMilli(name))}`;
    if (this.#found.has(key)) return this.#found.get(key);
    const fits = (total: Resources, used = Resources.empty) =>
      SCALARS.every((name) => resources.scalarMilli(name) <= total.scalarMilli(name) - used.scalarMilli(name));
    const found = this.view.agents.values().find((agent) => {
      if (!agent.active || !fits(agent.total)) return false;
      const used = ignoresRuns ? agent.allocated().subtract(usedByRuns(agent)) : agent.allocated();
      return (
        fits(agent.total, used) &&
        fits(agent.total.subtract(used.unallocated()).nonRevocable().allocatableTo(this.role))
      );
    });
    this.#found.set(key, found);
    return found;
  }
}

function usedByRuns({ allocations }: AgentView): Resources {
  const tasks = [...allocations].flatMap(([id, { tasks }]) => (isBuiltInFrameworkId(id) ? [...tasks.values()] : []));
  const runs = tasks.filter(({ id, state }) => !isTerminal(state) && jobIdOfTask(id) !== undefined);
  return Resources.sum(runs.map(({ resources }) => resources));
}

export function wantsOffers({ frameworks }: MasterView, frameworkId: string, role: string): boolean {
  const framework = frameworks.get(frameworkId);
  return framework?.active === true && !framework.suppressedRoles.has(role);
}

/** Formats the names of the first tasks. */
export function formatLostNames(lost: readonly LostTask[]): string {
  const names = [...new Set(lost.map(({ name }) => name || 'unnamed'))];
  return `${names.slice(0, MAX_NAMED).join(', ')}${names.length > MAX_NAMED ? ' and others' : ''}`;
}

export function* listUnreplacedTasks(observation: Observation): Generator<Symptom> {
  const { view } = observation;
  for (const { id, info } of view.frameworks.values())
    for (const state of isBuiltInFrameworkId(id) ? [] : view.sharingOf(id)) {
      const { role } = state;
      const { since, tasks } = findBlocked(observation, id, state);
      if (tasks.length === 0 || !wantsOffers(view, id, role)) continue;
      const count = `${tasks.length === MAX_EXAMINED ? 'at least ' : ''}${formatCountWithNoun(tasks.length, 'lost task')}`;
      yield {
        id: `unreplaced/${id}/${role}`,
        subject: { kind: 'framework', id, name: info.name },
        code: 'unreplaced',
        severity: 'WARNING',
        title: `framework ${info.name} has no room to replace ${count}`,
        since,
        framework_id: id,
        role,
        reason: `batch work uses the resources that ${formatLostNames(tasks)} would need; the master cannot see the framework's queue, so check that a replacement is waiting`,
        advice: { text: BATCH_REMEDY, commands: [sh`mesoctl why framework ${id}`, ...BATCH_COMMANDS] },
      };
    }
}

/** Returns the failed or drained tasks that have had no room for five minutes, and would have some without the runs. */
function findBlocked({ now, onsets, view }: Observation, frameworkId: string, { lost, role }: SharingState) {
  const room = new RoomFinder(view, role);
  const tasks: LostTask[] = [];
  let since = now;
  let examined = 0;
  for (const task of lost) {
    if (task.cause !== 'failed' && task.cause !== 'removed') continue;
    const key = [frameworkId, role, task.agentId, task.cause, task.name].join('/');
    // A framework that has left room unused for that long does not want the task back, even if runs take the room later.
    if (onsets.has(`unwanted/${key}`)) onsets.of(`unwanted/${key}`, now);
    else if (++examined > MAX_EXAMINED) continue;
    else if (room.now(task) !== undefined) {
      if (now - onsets.of(`room/${key}`, now) >= UNREPLACED_SECONDS) onsets.of(`unwanted/${key}`, now);
    } else {
      const onset = onsets.of(`no-room/${key}`, now);
      if (now - onset < UNREPLACED_SECONDS || room.withoutRuns(task) === undefined) continue;
      tasks.push(task);
      since = Math.min(since, onset);
    }
  }
  return { since, tasks };
}
