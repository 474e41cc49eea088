/** Handles the GET_HISTORY and RECORD_CHANGES calls of the extension API, and reads the history for FIND. */

import { assertPresent } from '../../../../base/assert.js';
import { getErrorMessage } from '../../../../base/error.js';
import { type Rejection, reject } from '../../../../base/rejection.js';
import type { Caller } from '../../../../security/caller.js';
import { DELETED_NAME_MS } from '../../../../wire/deleted-names.js';
import type * as api from '../../../../wire/gen/mesoctl-api.js';
import { topLevelRole } from '../../../../wire/validation/roles.js';
import type { ViewAuthorizer } from '../../core/validation/view-authorizer.js';
import type { HistoryViewer } from '../../history/history-log.js';
import type { MasterHandlerContext } from '../handler-context.js';
import { requireSchedulerLease } from './store-calls.js';

export function isHistoryCall({ type }: api.Call): boolean {
  return type === 'GET_HISTORY' || type === 'RECORD_CHANGES';
}

export async function handleHistoryCall(
  context: MasterHandlerContext,
  { get_history, record_changes, type }: api.Call,
  caller: Caller,
): Promise<api.Response | Rejection> {
  const { history, visibilityFilters } = context;
  const hasPayload = 'a validated call must have its payload';
  if (type === 'RECORD_CHANGES') {
    const { changes = [], lease_token } = assertPresent(record_changes, hasPayload);
    const denial = await requireSchedulerLease(context, caller, lease_token);
    if (denial !== undefined) return denial;
    return (await history.record(changes)) ? { type } : reject('unavailable', 'cannot store the history: try again');
  }
  const log = await history.load().catch(getErrorMessage);
  if (typeof log === 'string') return reject('unavailable', `cannot read the history: ${log}`);
  const view = context.view();
  const authorizer = visibilityFilters.of(caller)?.authorizerOf(view);
  const hostOf = (id: string) =>
    ((view.agents.get(id) ?? view.lostAgents.get(id))?.info ?? view.recoveredAgents.get(id))?.hostname;
  const request = assertPresent(get_history, hasPayload);
  return { type: 'GET_HISTORY', history: log.query(request, history.now, authorizer && toViewer(authorizer), hostOf) };
}

const SUBJECT_KINDS: Partial<Record<api.Kind, string>> = { AGENTS: 'agent', FRAMEWORKS: 'framework', TASKS: 'task' };

/**
 * Lists the tasks, frameworks or agents that an operator recently killed, tore down or drained. Those that still exist
 * do no harm, because they never fit a reference better than they do themselves.
 */
export async function listDeleted(
  context: MasterHandlerContext,
  { framework_id, kind }: api.Call_Find,
  caller: Caller,
): Promise<api.Response_Deleted[] | Rejection> {
  const { history, visibilityFilters } = context;
  const log = await history.load().catch(getErrorMessage);
  if (typeof log === 'string') return reject('unavailable', `cannot read the history: ${log}`);
  const authorizer = visibilityFilters.of(caller)?.authorizerOf(context.view());
  const viewer = authorizer && toViewer(authorizer);
  const scope = kind === 'TASKS' ? framework_id?.value : undefined;
  // The changes of a framework that the master has forgotten are hidden from restricted callers, except their author.
  const isOwn = (author: string | undefined) => author !== undefined && author === caller.principal;
  return log
    .changes(history.now - DELETED_NAME_MS / 1000, Number.POSITIVE_INFINITY)
    .filter((one) => one.subject.kind === SUBJECT_KINDS[kind] && (scope ?? one.framework_id) === one.framework_id)
    .filter((one) => isOwn(one.author) || viewer?.seesChange(one) !== false)
    .map(({ subject: { id, name }, time }) => ({ id, name, time }));
}

/** Returns the caller's visibility filter for the history. A change is authorized like the object that it changed. */
function toViewer(authorizer: ViewAuthorizer): HistoryViewer {
  const { seesSymptom } = authorizer;
  return {
    seesSymptom,
    seesTopLevelRole: (role) =>
      authorizer.seesRole(role) || (authorizer.boundTo ?? []).map(topLevelRole).includes(role),
    seesChange({ framework_id, kind, roles = [], users = [] }) {
      if (kind === 'secret') return authorizer.seesSecret(roles);
      if (kind === 'maintenance') return authorizer.may('get_maintenance_schedules');
      if (kind === 'quota') return roles.every((role) => authorizer.seesQuota(role));
      const all = users.length === 0 ? [''] : users;
      return roles.every((role) => all.every((user) => seesSymptom({ framework_id, role, user: user || undefined })));
    },
  };
}
