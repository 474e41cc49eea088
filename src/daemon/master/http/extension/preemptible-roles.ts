/** SET_PREEMPTIBLE. The mark is a registry record of its own, because UPDATE_QUOTA replaces a role's whole quota. */
import { assertPresent } from '../../../../base/assert.js';
import { type Rejection, reject } from '../../../../base/rejection.js';
import type { Exchange } from '../../../../http/exchange.js';
import { FORBIDDEN } from '../../../../security/rules/approver.js';
import type * as api from '../../../../wire/gen/mesoctl-api.js';
import { validateRolesListed } from '../../core/validation/listed-roles.js';
import { describeOlderMaster, PREEMPTION_FEATURE_LEVEL } from '../../registry/registry-codec.js';
import { failedResultToRejection, proposalErrorToRejection } from '../../registry/registry-result.js';
import type { MasterHandlerContext } from '../handler-context.js';

const KIND = 'preemptible-role';
const MAX_PREEMPTIBLE_ROLES = 10_000;

type PreemptibleContext = Pick<MasterHandlerContext, 'approver'> & {
  readonly config: Pick<MasterHandlerContext['config'], 'roles'>;
  readonly registry: Pick<MasterHandlerContext['registry'], 'members' | 'records'>;
};

export async function setPreemptible(
  context: PreemptibleContext,
  call: api.Call,
  exchange: Pick<Exchange, 'caller' | 'extendAuditLine'>,
): Promise<api.Response | Rejection> {
  const { dry_run, preemptible, role } = assertPresent(call.set_preemptible, 'a validated call must have its payload');
  const { records } = context.registry;
  const done: api.Response = { type: 'SET_PREEMPTIBLE' };
  exchange.extendAuditLine({ preemptible, dry_run: dry_run || undefined });
  if (!context.approver.approves(exchange.caller, 'update_quotas', { value: role })) return FORBIDDEN;
  if (records.all(KIND).has(role) === preemptible) return done;
  try {
    const error = preemptible ? await validateMark(context, role) : undefined;
    if (error !== undefined || dry_run === true) return error ?? done;
    const result = await records.change([{ kind: KIND, id: role, value: preemptible ? Uint8Array.of(1) : undefined }]);
    return result.ok ? done : failedResultToRejection(result);
  } catch (error) {
    return proposalErrorToRejection(error);
  }
}

async function validateMark({ config, registry }: PreemptibleContext, role: string): Promise<Rejection | undefined> {
  const conflict = (cause: string) => reject('conflict', `cannot make role ${role} preemptible: ${cause}`);
  const marked = registry.records.all(KIND).size;
  if (marked >= MAX_PREEMPTIBLE_ROLES)
    return conflict(`${marked} roles are already marked. Mark a parent role instead`);
  const older = describeOlderMaster(await registry.members(), PREEMPTION_FEATURE_LEVEL, 'preemption');
  return older === undefined ? validateRolesListed(config, [role]) : conflict(older);
}
