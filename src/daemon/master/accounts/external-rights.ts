/** Derives the rights of the accounts that single sign-on creates. */
import { type AccountRights, ALL_ROLES } from '../../../security/caller.js';
import { rightsOfMember, rightsToOperate } from '../../../security/rules/teams.js';
import { hashSecretAsMapKey } from '../../../security/tokens/tokens.js';
import type { Token, User } from '../../../wire/gen/mesoctl-security.js';
import { SsoProvider } from '../../../wire/gen/mesoctl-sso.js';
import type { CiRule, Team } from '../../../wire/gen/mesoctl-teams.js';
import { GROUP_PREFIX } from '../../../wire/validation/team-call.js';
import { TypedRecords } from '../registry/decoded-records.js';
import type { RecordStore } from '../registry/record-store.js';

export const PROVIDER_RECORDS = new TypedRecords('sso', SsoProvider);
export const PROVIDER_ID = 'provider';
/** The `ExternalIdentity.issuer` of the account of a team's CI jobs. */
export const CI_ISSUER = 'ci';
export const MAX_UNCONFIRMED_MS = 3_600_000;

export function findProvider(records: Pick<RecordStore, 'get'>): SsoProvider | undefined {
  return PROVIDER_RECORDS.find(records, PROVIDER_ID);
}

/**
 * Whether the account belongs to a single sign-on user whom the identity provider has not confirmed in the last hour.
 */
export function isUnconfirmed({ external }: User, nowMs: number): boolean {
  if (external === undefined || external.issuer === CI_ISSUER) return false;
  return nowMs - (external.confirmed_at ?? 0) * 1000 >= MAX_UNCONFIRMED_MS;
}

export function ciRuleDigest({ claims = {}, issuer }: CiRule): string {
  return hashSecretAsMapKey(JSON.stringify([issuer, Object.entries(claims).sort(([a], [b]) => (a < b ? -1 : 1))]));
}

/**
 * Returns the rights of a single sign-on or CI account, or undefined if it has none. A CI job's `token` has rights only
 * while its team still has the rule that admitted the job.
 */
export function rightsOfExternal(
  { external, name }: User,
  token: Token | undefined,
  teams: readonly Team[],
  provider: SsoProvider | undefined,
): AccountRights | undefined {
  if (external?.issuer === CI_ISSUER) {
    const team = teams.find((one) => one.name === external.subject);
    const admits = (rule: CiRule) => token === undefined || token.ci_rule === ciRuleDigest(rule);
    if (team?.ci?.some(admits)) return rightsToOperate([team]);
    return team?.deploy_ci?.some(admits) ? { ...rightsToOperate([team]), level: 'deploy' } : undefined;
  }
  if (provider === undefined || external?.issuer !== provider.issuer) return undefined;
  const { groups = [] } = external;
  const isListed = (entries: readonly string[] = []) =>
    entries.includes(name) || groups.some((group) => entries.includes(GROUP_PREFIX + group));
  if (isListed(provider.admin)) return { level: 'admin' };
  if (isListed(provider.operate)) return { level: 'operate' };
  const rights = rightsOfMember(teams, name, groups);
  if (!isListed(provider.view)) return rights;
  return rights?.level === 'operate' ? { ...rights, viewRoles: [ALL_ROLES] } : { level: 'view' };
}
