/** Describes a secret, the apps and jobs that use it, and the effects of a change. No description contains a value. Pure. */

import { formatCountWithNoun, workloadName } from '../../../base/text/format.js';
import { sh } from '../../../base/text/shell-word.js';
import { formatRolesWith } from '../../../security/rules/names.js';
import { secretAllowsRole } from '../../../security/secrets/secret-rules.js';
import type { SecretUse } from '../../../services/api/reports.js';
import type { SecretInfo, SetSecret, SetSecretResult } from '../../../wire/gen/mesoctl-secrets.js';
import { type Details, detailFields, linkSpan, tableSection, timeSpan } from './details.js';

/** Lists each app and job once, such as `web, job report and 2 more`. */
export function formatSecretUsers(uses: readonly SecretUse[], limit = 10, jobName = workloadName): string {
  const names = [...new Set(uses.map(({ id, kind }) => (kind === 'app' ? workloadName(id) : `job ${jobName(id)}`)))];
  return `${names.slice(0, limit).join(', ')}${names.length > limit ? ` and ${names.length - limit} more` : ''}`;
}

const ON_CHANGE = { restart: 'restarts', none: 'new tasks only', fixed: 'fixed version' } as const;

/** `uses` is undefined if the scheduler could not be queried. */
export function secretDetails(secret: SecretInfo, uses: readonly SecretUse[] | undefined): Details {
  const { name, roles = [], version, versions = [] } = secret;
  const versionRows = versions.map(({ created_at, created_by = '', from_version, lost, version: number }) => [
    String(number),
    timeSpan(created_at),
    created_by,
    lost === true ? 'lost' : from_version === undefined ? '' : `rollback to ${from_version}`,
  ]);
  const useRows = (uses ?? []).map((use) => [
    linkSpan(`${use.kind}s`, use.id, formatSecretUsers([use])),
    use.role,
    ON_CHANGE[use.onChange],
    use.running.map((one) => `version ${one.version} in ${formatCountWithNoun(one.instances, 'instance')}`).join(', '),
    use.unavailable === undefined ? ((use.update && `update ${use.update.state}`) ?? '') : 'new tasks wait',
  ]);
  const lostText = `the masters cannot decrypt the value. Set it again: ${sh`mesoctl secret set ${name}`}`;
  const fields = detailFields([
    ['Problem', versions[0]?.lost === true && lostText],
    ['Roles', roles.join(', ')],
    ['Only for job', secret.job],
    ['Used by', uses?.length === 0 && 'no app or job'],
  ]);
  const sections = [
    tableSection('Versions', ['Version', 'Created', 'By', 'Note'], versionRows),
    tableSection('Used by', ['Name', 'Role', 'On change', 'Running', 'Note'], useRows),
  ];
  return {
    name,
    status: `version ${version}`,
    severity: versions[0]?.lost === true ? 'bad' : 'normal',
    fields,
    sections,
  };
}

export const UNSEALED_WARNING =
  "warning: this cluster is not secured, so any client can read its secrets, and the masters' snapshots contain their key.";

export function describeSetResult(
  { from_version, if_absent }: SetSecret,
  { previous, secret }: SetSecretResult,
): string {
  const [oldRoles, roles] = [previous?.roles?.join(','), secret.roles?.join(',')];
  if (previous === undefined) return `new, version ${secret.version}, roles ${roles}.`;
  const roleChange = roles === oldRoles ? '' : `, roles ${oldRoles} -> ${roles}`;
  const origin = from_version === undefined ? '' : ` (the value of version ${from_version})`;
  if (previous.version !== secret.version)
    return `version ${previous.version} -> ${secret.version}${origin}${roleChange || `, roles ${roles}`}.`;
  return `value unchanged, version ${secret.version}${roleChange}.${if_absent === true ? ' To generate a new value, add --force.' : ''}`;
}

/** Returns a warning if the call has created a secret with fewer roles than 0.3.0 gave by default. */
export function describeOmittedRoles({ previous, secret }: SetSecretResult): string | undefined {
  const { name, omitted_roles = [], roles = [] } = secret;
  if (previous !== undefined || omitted_roles.length === 0) return undefined;
  const command = sh`mesoctl secret set ${name} --keep-value --role ${formatRolesWith(roles, omitted_roles)}`;
  return `warning: only role ${roles.join(',')} can read ${name}, whereas version 0.3.0 also allowed ${omitted_roles.join(',')}. To share it with them: ${command}`;
}

/** Describes what the change means for apps and jobs, and returns the ids of the apps that it starts or restarts. */
export function secretChangeEffects(
  { previous, secret }: SetSecretResult,
  uses: readonly SecretUse[],
): { readonly lines: readonly string[]; readonly restarts: readonly string[] } {
  const lines: string[] = [];
  const isAllowed = ({ role }: SecretUse) => secretAllowsRole(secret.roles ?? [], role);
  const excluded = uses.filter((use) => !isAllowed(use));
  if (excluded.length > 0) {
    const roles = [...new Set(excluded.map(({ role }) => role))].join(', ');
    lines.push(
      `warning: new tasks of ${formatSecretUsers(excluded)} will wait, because ${secret.name} does not allow role ${roles}.`,
    );
  }
  if (previous?.version === secret.version) return { lines, restarts: [] };
  const restarted = uses.filter((use) => isAllowed(use) && use.restarts);
  const deferred = uses.filter((use) => isAllowed(use) && !use.restarts && use.onChange !== 'fixed');
  if (restarted.length > 0)
    lines.push(
      `${previous === undefined ? 'Updates' : 'Restarts'} ${formatCountWithNoun(restarted.length, 'app')}: ${formatSecretUsers(restarted)}.`,
    );
  if (deferred.length > 0) lines.push(`Only new tasks of ${formatSecretUsers(deferred)} get this version.`);
  return { lines, restarts: restarted.map(({ id }) => id) };
}
