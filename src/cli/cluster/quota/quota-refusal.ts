/**
 * Determines why the master rejected a quota, and suggests a fix. It applies the rules of the role hierarchy and
 * dry-runs parts of the change. It never classifies by the master's message.
 */

import { MesoError } from '../../../base/error.js';
import { roundToThousandths } from '../../../base/text/format.js';
import { sh } from '../../../base/text/shell-word.js';
import { formatExactAmounts } from '../../../offers/resources/amount-text.js';
import { isStrictSubroleOf, parentRole } from '../../../offers/resources/roles.js';
import { type Quota, type QuotaAmounts, toQuotaConfigs } from '../../../views/fields/cluster/quota.js';
import type * as master from '../../../wire/gen/master.js';
import { type ClusterSession, withinTimeout } from '../../shared/sessions/session.js';

export interface RejectedQuotaChange {
  /** All quotas before the change. */
  readonly quotas: ReadonlyMap<string, Quota>;
  /** The requested quotas. An empty quota is a removal. */
  readonly wanted: ReadonlyMap<string, Quota>;
  readonly force: boolean;
}

export type QuotaRejectionReason =
  'LIMIT_ABOVE_PARENT' | 'GUARANTEE_BELOW_CHILDREN' | 'LIMIT_BELOW_USE' | 'BEYOND_CLUSTER' | 'ROLE_NOT_LISTED';

interface Explanation {
  readonly reason: QuotaRejectionReason;
  /** Undefined keeps the master's message. */
  readonly message?: string;
  readonly suggestions: readonly string[];
}

const NONE: Quota = { guarantees: {}, limits: {} };

export async function explainQuotaRejection(
  error: MesoError,
  change: RejectedQuotaChange,
  session: ClusterSession,
): Promise<MesoError> {
  const { reason, message, suggestions } =
    limitContradiction(change) ?? guaranteeContradiction(change) ?? (await probeReason(change, session));
  // Like Mesos, the master prefixes the error with a protobuf message name, which users of this command never see.
  const words = message ?? String(error.details.reason ?? error.message).replace(/^Invalid QuotaConfig: /, '');
  return new MesoError('REFUSED', words, { cause: error, details: { ...error.details, why: reason }, suggestions });
}

/** Detects a role whose limit exceeds that of an ancestor. */
function limitContradiction(change: RejectedQuotaChange): Explanation | undefined {
  const after = quotasAfter(change);
  for (const [role, { limits }] of after)
    for (const [above, { limits: upper }] of after)
      if (isStrictSubroleOf(role, above))
        for (const [name, parentLimit] of Object.entries(upper)) {
          const limit = limits[name];
          if (limit === undefined || limit <= parentLimit) continue;
          const texts = formatExactAmounts(name, limit, parentLimit);
          return {
            reason: 'LIMIT_ABOVE_PARENT',
            message: `the limit of ${texts[0]} ${name} for role ${role} exceeds the limit of ${texts[1]} for its ancestor role ${above}`,
            suggestions: change.wanted.has(role)
              ? [sh`mesoctl quota set ${above} --limit ${name}=${limit}`, `--limit ${name}=${parentLimit}`]
              : [sh`mesoctl quota set ${role} --limit ${name}=${parentLimit}`, `--limit ${name}=${limit}`],
          };
        }
  return undefined;
}

/** Detects a role whose guarantee is less than the sum of its children's. */
function guaranteeContradiction(change: RejectedQuotaChange): Explanation | undefined {
  const after = quotasAfter(change);
  const parents = new Set([...after.keys()].map(parentRole).filter((role) => role !== undefined));
  for (const parent of parents) {
    const children = [...after].filter(([role]) => parentRole(role) === parent);
    const sums = sumOf(children.map(([, { guarantees }]) => guarantees));
    for (const [name, sum] of Object.entries(sums)) {
      const own = after.get(parent)?.guarantees[name] ?? 0;
      if (sum <= own) continue;
      const texts = formatExactAmounts(name, own, sum);
      const names = children.map(([role]) => role);
      return {
        reason: 'GUARANTEE_BELOW_CHILDREN',
        message: `role ${parent} would guarantee ${texts[0]} ${name}, less than the ${texts[1]} guaranteed to its child roles (${names.join(' ')})`,
        suggestions: [
          Object.keys(change.wanted.get(parent)?.guarantees ?? { [name]: sum }).length > 0
            ? sh`mesoctl quota set ${parent} --guarantee ${name}=${sum}`
            : `${sh`mesoctl quota remove ${names}`}, or with ${parent} in one command`,
        ],
      };
    }
  }
  return undefined;
}

/**
 * For a consistent hierarchy, uses dry runs to find whether usage, capacity or the role whitelist caused the rejection.
 */
async function probeReason({ wanted, force }: RejectedQuotaChange, session: ClusterSession): Promise<Explanation> {
  const [role = ''] = wanted.keys();
  if (force || !(await isAccepted(wanted, true, session)))
    return {
      reason: 'ROLE_NOT_LISTED',
      suggestions: [`add ${role} to the masters' --roles`, 'mesoctl role list'],
    };
  const guarantees = new Map(Array.from(wanted, ([name, one]) => [name, { ...NONE, guarantees: one.guarantees }]));
  if (await isAccepted(guarantees, false, session))
    return {
      reason: 'LIMIT_BELOW_USE',
      suggestions: [
        '--force (running tasks continue, but no new ones start)',
        sh`mesoctl task list --filter role=${role}`,
      ],
    };
  return {
    reason: 'BEYOND_CLUSTER',
    suggestions: ['--force (the guarantee is met as agents are added)', 'mesoctl agent list'],
  };
}

async function isAccepted(
  wanted: ReadonlyMap<string, Quota>,
  force: boolean,
  { client, timeoutMs }: ClusterSession,
): Promise<boolean> {
  const call: master.Call = { type: 'UPDATE_QUOTA', update_quota: { force, quota_configs: toQuotaConfigs(wanted) } };
  try {
    await withinTimeout(timeoutMs, 'the response to CHECK', (signal) => client.check(call, { signal }));
    return true;
  } catch (error) {
    if (error instanceof MesoError && (error.code === 'BAD_INPUT' || error.code === 'REFUSED')) return false;
    throw error;
  }
}

function quotasAfter({ quotas, wanted }: RejectedQuotaChange): ReadonlyMap<string, Quota> {
  return new Map([...quotas, ...wanted]);
}

function sumOf(amounts: readonly QuotaAmounts[]): QuotaAmounts {
  const sums: Record<string, number> = {};
  for (const one of amounts)
    for (const [name, amount] of Object.entries(one)) sums[name] = roundToThousandths((sums[name] ?? 0) + amount);
  return sums;
}
