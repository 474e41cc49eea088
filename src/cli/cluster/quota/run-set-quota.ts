/** Validates the arguments of `quota set` before running the command. */

import { MesoError } from '../../../base/error.js';
import { sh } from '../../../base/text/shell-word.js';
import { parseAmountChanges } from '../../../views/fields/cluster/quota-amounts.js';
import { validateRole } from '../../../wire/validation/roles.js';
import { type SessionFlags, withSession } from '../../shared/sessions/session.js';
import { setQuota } from './change-quota.js';
import { RUN_LIMIT_FLAGS, type RunLimitFlags } from './run-limits.js';

export interface SetQuotaFlags extends SessionFlags, RunLimitFlags {
  readonly guarantee?: readonly string[] | undefined;
  readonly limit?: readonly string[] | undefined;
  readonly preemptible?: boolean | undefined;
  readonly force: boolean;
  readonly 'dry-run': boolean;
  readonly json: boolean;
}

export async function runSetQuota(role: string, flags: SetQuotaFlags): Promise<void> {
  const rejection = validateRole(role);
  if (rejection !== undefined)
    throw new MesoError('BAD_INPUT', rejection.message, { suggestions: ['mesoctl role list'] });
  const guarantees = parseAmountChanges('--guarantee', flags.guarantee);
  const limits = parseAmountChanges('--limit', flags.limit);
  const runLimits = RUN_LIMIT_FLAGS.some((flag) => flags[flag] !== undefined) ? flags : undefined;
  if (Object.keys({ ...guarantees, ...limits }).length === 0 && (flags.preemptible ?? runLimits) === undefined)
    throw new MesoError('BAD_INPUT', 'nothing to set: specify --guarantee, --limit or --preemptible, or a run limit', {
      suggestions: [sh`mesoctl quota set ${role} --limit cpus=8,mem=16G`, sh`mesoctl quota remove ${role}`],
    });
  const { force, json, preemptible } = flags;
  const options = { role, guarantees, limits, runLimits, preemptible, force, json, dryRun: flags['dry-run'] };
  await withSession(flags, (session) => setQuota(options, session));
}
