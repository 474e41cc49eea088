/** Resolves the targets of `task kill` from references or a filter, without killing anything. */
import { MesoError } from '../../../base/error.js';
import { sh } from '../../../base/text/shell-word.js';
import { taskStateLabel } from '../../../views/fields/entities/task.js';
import { DESTRUCTIVE } from '../../../views/operations/deleted-names.js';
import { replaceControlChars } from '../../../views/text/width.js';
import type * as api from '../../../wire/gen/mesoctl-api.js';
import { isTerminal } from '../../../wire/task-state.js';
import { joinFailures } from '../../shared/errors/join-failures.js';
import type { EntityReferenceArg } from '../../shared/input/references.js';
import { openListView } from '../../shared/list/rows.js';
import { TASK_ENTITY_TYPE } from '../../shared/sessions/entity-types.js';
import { loadModel } from '../../shared/sessions/load-model.js';
import {
  type ResolveReferenceOptions,
  resolveFrameworkId,
  resolveReference,
  TASK_REFERENCE_KIND,
} from '../../shared/sessions/resolve-reference.js';
import { type ClusterSession, withinTimeout } from '../../shared/sessions/session.js';
import { formatTaskKey } from '../../shared/tasks/termination-tracker.js';

export interface KillTarget {
  readonly key: string;
  readonly task: api.Task;
  readonly hostname: string;
  readonly frameworkName: string;
  /** The reference, if it matched only a prefix or suffix of the task ID. Undefined for an exact match or a filter. */
  readonly partialReference?: string | undefined;
}

export interface KillRequest {
  /** The user's references, with `-` already expanded. */
  readonly references: readonly EntityReferenceArg[];
  readonly filter: string | undefined;
  readonly framework: string | undefined;
}

/**
 * Returns the distinct targets in the given order. Rejects if any reference does not match exactly one task, so nothing
 * is killed.
 */
export function findKillTargets(request: KillRequest, session: ClusterSession): Promise<readonly KillTarget[]> {
  return request.filter === undefined ? findNamed(request, session) : findFitting(request.filter, session);
}

/** Describes a task, such as `web.7f3a RUNNING node-17`. */
export function describeTarget({ task, hostname }: KillTarget): string {
  return replaceControlChars(
    [task.task_id.value, taskStateLabel(task.state), hostname].filter((word) => word !== '').join(' '),
  );
}

export function stopAppCommand(app: string): string {
  return sh`mesoctl app scale ${app} 0`;
}

function findNamed({ references, framework }: KillRequest, session: ClusterSession): Promise<readonly KillTarget[]> {
  return withinTimeout(session.timeoutMs, 'the tasks', async (signal) => {
    const frameworkId = await resolveFrameworkId(session, framework, { ...DESTRUCTIVE, signal });
    const options = { ...DESTRUCTIVE, signal, frameworkId, isStrict: true, suggestForApp: stopAppCommand };
    const results = await Promise.allSettled(references.map((reference) => findNamedTask(reference, session, options)));
    const failures = results.flatMap((result) => (result.status === 'rejected' ? [result.reason as unknown] : []));
    if (failures.length > 0) throw joinFailures(failures);
    const targets = results.flatMap((result) => (result.status === 'fulfilled' ? [result.value] : []));
    return [...new Map(targets.map((target) => [target.key, target])).values()];
  });
}

async function findNamedTask(
  { text, isWhole }: EntityReferenceArg,
  { client }: ClusterSession,
  options: ResolveReferenceOptions,
): Promise<KillTarget> {
  const { task, agent, framework } = await resolveReference(client, TASK_REFERENCE_KIND, text, options);
  if (task === undefined) throw new MesoError('PROTOCOL', 'the FIND response contains no task');
  const partialReference = refersToRegistry(text, task) ? undefined : text;
  if (partialReference !== undefined && isWhole)
    throw new MesoError(
      'NOT_FOUND',
      `task "${text}" not found: IDs from stdin must match exactly, and ${task.task_id.value} matches only partially`,
      {
        details: { reference: text, candidate: task.task_id.value },
        suggestions: ['mesoctl task list'],
      },
    );
  return {
    key: formatTaskKey(task),
    task,
    hostname: agent?.hostname ?? '',
    frameworkName: framework?.name ?? '',
    partialReference,
  };
}

/**
 * Whether `text` is exactly the task's ID, the ID's last segment, or its name. Any other match is a guess: once `web.1`
 * is evicted, that reference is a prefix of `web.10`.
 */
function refersToRegistry(text: string, { task_id, name }: api.Task): boolean {
  return text === task_id.value || text === name || text === task_id.value.split(/[-./]/).at(-1);
}

async function findFitting(filter: string, session: ClusterSession): Promise<readonly KillTarget[]> {
  const model = await loadModel(session, TASK_ENTITY_TYPE.kinds, 'the list of tasks');
  const view = openListView(model, TASK_ENTITY_TYPE, { filter, order: undefined });
  return view
    .window(0, Number.POSITIVE_INFINITY)
    .filter(({ task }) => !isTerminal(task.state) && task.place !== 'COMPLETED')
    .map(({ task, hostname, frameworkName }) => ({ key: formatTaskKey(task), task, hostname, frameworkName }));
}
