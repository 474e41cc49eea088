/** Reads who owns the name of a secret or image repository. See "Names and rights" in src/security/DESIGN.md. */
import { whyNameIsReserved } from '../../../security/rules/names.js';
import { decodeSecretClaim, SECRET_CLAIM_PREFIX, type SecretClaim } from '../../../security/secrets/project-claims.js';
import { SERVICES_NAMESPACE } from '../../../wire/validation/store-call.js';
import { publicUser, readTeams, USER_RECORD_TABLE } from '../accounts/account-records.js';
import type { RecordStore } from '../registry/record-store.js';
import type { Registry } from '../registry/registry.js';

/**
 * For a name `PROJECT/...`, reads the claims that the services scheduler has stored for that project. All of them have
 * the project's role. `after` is the pagination cursor.
 */
export async function readProjectClaims(
  registry: Pick<Registry, 'queryStore'>,
  name: string,
  after?: string,
): Promise<readonly SecretClaim[]> {
  if (!name.includes('/')) return [];
  const read = { namespace: SERVICES_NAMESPACE, prefix: `${SECRET_CLAIM_PREFIX}${name.split('/')[0]}/`, after };
  const { entries = [], more } = (await registry.queryStore({ read })).entries ?? {};
  const rest = more === true ? await readProjectClaims(registry, name, entries.at(-1)?.key) : [];
  return [...entries.map(({ value }) => decodeSecretClaim(value)), ...rest];
}

/** Whether `account` exists and could not create an object of this name today. */
export function isOutsider(
  records: RecordStore,
  account: string | undefined,
  name: string,
  projectRole: string | undefined,
): boolean {
  const stored = USER_RECORD_TABLE.find(records, account ?? '');
  const roles = (stored && publicUser(records, stored).roles) ?? [];
  return roles.length > 0 && whyNameIsReserved(readTeams(records), roles, name, projectRole) !== undefined;
}
