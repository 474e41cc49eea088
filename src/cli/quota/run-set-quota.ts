/** Validates the arguments of `quota set` before running the command. */

import { MesoError } from '../../base/error.js';
import { sh } from '../../base/text/shell-word.js';
import { validateRole } from '../../wire/validation/roles.js';
import { type SessionFlags, withSession } from '../cluster/session.js';
import { setQuota } from './change-quota.js';
import { parseAmountChanges } from './quota-amounts.js';

export interface SetQuotaFlags extends SessionFlags {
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
  if (Object.keys(guarantees).length + Object.keys(limits).length === 0 && flags.preemptible === undefined)
    throw new MesoError('BAD_INPUT', 'nothing to set: specify --guarantee, --limit or --preemptible', {
      suggestions: [sh`mesoctl quota set ${role} --limit cpus=8,mem=16G`, sh`mesoctl quota remove ${role}`],
    });
  const { force, json, preemptible } = flags;
  const options = { role, guarantees, limits, preemptible, force, json, dryRun: flags['dry-run'] };
  await withSession(flags, (session) => setQuota(options, session));
}
