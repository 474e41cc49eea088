/** Enforces the run limit `runs_only`, which keeps bound accounts from bypassing the queue with their own frameworks. */
import { sh } from '../../../../base/text/shell-word.js';
import type { Caller } from '../../../../security/caller.js';
import type * as mesos from '../../../../wire/gen/mesos.js';
import { findRunsOnlyRole } from '../../../../wire/run-limits.js';
import { rolesOfFramework } from '../../../../wire/validation/framework-info.js';
import type { Context } from '../step/context.js';

/** Returns an error message if the caller may use the resources of the role only through runs. */
export function validateRunsOnly({ runLimits }: Context, caller: Caller, role: string): string | undefined {
  const { principal, roles, runAs } = caller;
  if (principal === undefined || (roles ?? runAs) === undefined) return undefined;
  const limited = findRunsOnlyRole(runLimits, role, principal);
  if (limited === undefined) return undefined;
  const exemption = sh`mesoctl quota set ${limited} --account ${principal} --no-runs-only`;
  return `Cannot launch tasks in role ${role}: it accepts only runs from ${principal}, so that all work waits in its queue. Use "mesoctl job run", or ask an administrator for an exemption: ${exemption}`;
}

/**
 * Checks the roles that a framework would gain. It keeps its present roles, so that it can still manage the tasks that
 * it launched before the limit was set. Only its launches and claims are refused there.
 */
export function validateNewRunsOnlyRoles(
  context: Context,
  caller: Caller,
  info: mesos.FrameworkInfo,
): string | undefined {
  const present = context.state.frameworks.get(info.id?.value ?? '')?.roles ?? [];
  return rolesOfFramework(info)
    .map((role) => (present.includes(role) ? undefined : validateRunsOnly(context, caller, role)))
    .find((error) => error !== undefined);
}
