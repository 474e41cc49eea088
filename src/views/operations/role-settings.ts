/**
 * Reads and changes the `preemptible` flags and run limits of roles, which the master stores separately from quotas.
 */
import { MesoError } from '../../base/error.js';
import { withinTimeout } from '../../client/within-timeout.js';
import type * as api from '../../wire/gen/mesoctl-api.js';
import type { RunLimits } from '../../wire/gen/mesoctl-claims.js';
import type { MasterSession } from './session.js';

type Session = MasterSession<'callExtension'>;

const RUNS_ONLY_API_VERSION = 15;

export interface RoleSettings {
  readonly marked: ReadonlySet<string>;
  readonly runLimits: readonly RunLimits[];
}

export async function readRoleSettings({ client, timeoutMs }: Session): Promise<RoleSettings> {
  try {
    const { preemptible_roles, run_limits = [] } = await withinTimeout(timeoutMs, 'the settings of roles', (signal) =>
      client.callExtension({ type: 'LIST_CLAIMS' }, { signal }),
    );
    return { marked: new Set(preemptible_roles), runLimits: run_limits };
  } catch (error) {
    if (isUnsupported(error)) return { marked: new Set(), runLimits: [] };
    throw error;
  }
}

export function sendPreemptible(role: string, preemptible: boolean, dry_run: boolean, session: Session): Promise<void> {
  const unsupported = `cannot change whether role ${role} is preemptible: the leader runs a version without preemption`;
  return send({ type: 'SET_PREEMPTIBLE', set_preemptible: { role, preemptible, dry_run } }, unsupported, session);
}

/** Throws REFUSED if the limits have `runs_only` and the leader would silently omit it. */
export async function checkRunsOnlySupport(limits: RunLimits | undefined, session: Session): Promise<void> {
  if (limits?.runs_only === undefined) return;
  const { info } = await withinTimeout(session.timeoutMs, 'the version of the leader', (signal) =>
    session.client.callExtension({ type: 'GET_INFO' }, { signal }),
  );
  if ((info?.api_version ?? 0) >= RUNS_ONLY_API_VERSION) return;
  const message = `cannot restrict role ${limits.role} to runs: the leader is older than 0.5.0. Upgrade all masters first`;
  throw new MesoError('REFUSED', message, { suggestions: ['mesoctl upgrade check'] });
}

export async function sendRunLimits(
  limits: RunLimits,
  dry_run: boolean,
  session: Session,
  expected?: api.Expected,
): Promise<void> {
  await checkRunsOnlySupport(limits, session);
  const unsupported = `cannot limit the runs of role ${limits.role}: the leader runs a version without run limits`;
  const set_run_limits = { limits, dry_run, replace_runs_only: true };
  return send({ type: 'SET_RUN_LIMITS', set_run_limits, expected }, unsupported, session);
}

async function send(call: api.Call, unsupported: string, { client, timeoutMs }: Session): Promise<void> {
  try {
    await withinTimeout(timeoutMs, `the response to ${call.type}`, (signal) => client.callExtension(call, { signal }));
  } catch (error) {
    if (!isUnsupported(error)) throw error;
    const message = `${unsupported}. Upgrade all masters first`;
    throw new MesoError('REFUSED', message, { cause: error, suggestions: ['mesoctl upgrade check'] });
  }
}

/** Whether the master does not support the call. An earlier release responds with 501, and Mesos with 404. */
function isUnsupported(error: unknown): boolean {
  return error instanceof MesoError && (error.details.status === 501 || error.details.status === 404);
}
