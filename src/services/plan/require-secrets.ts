/** Refuses definitions whose tasks could not get their secrets. The core would accept them and let the tasks wait. Pure. */
import { MesoError } from '../../base/error.js';
import { isRejection } from '../../base/rejection.js';
import { sh } from '../../base/text/shell-word.js';
import { describeJobTie, jobTieOf } from '../../security/secrets/job-tie.js';
import {
  DEFAULT_SECRET_ROLES,
  parseSecretReference,
  type SecretReference,
  secretAllowsRole,
} from '../../security/secrets/secret-rules.js';
import type { SecretInfo } from '../../wire/gen/mesoctl-secrets.js';
import { topLevelRole } from '../../wire/validation/roles.js';
import type { PlanRequest } from '../api/changes.js';
import { invalidFieldsError } from '../api/invalid-fields.js';
import { secretReferencesOf } from '../spec/secrets/secret-references.js';
import type { FieldPath } from '../spec/spec-errors.js';
import type { PlannedObject } from './plan-state.js';

/**
 * Depth limit of the search for a secret reference. No format nests one deeper, but an `x-` key may be arbitrarily
 * deep.
 */
const MAX_DEPTH = 6;

interface SecretUse extends SecretReference {
  /** The reference as written in the definition. */
  readonly source: string;
  readonly role: string;
  readonly planned: PlannedObject;
}

/** Returns the names of the secrets that `requireUsableSecrets` needs to know. */
export function secretNamesOf(objects: readonly PlannedObject[]): readonly string[] {
  return [...new Set(objects.flatMap(usesOf).map(({ name }) => name))];
}

/**
 * Throws NOT_FOUND with a field error for each use of an unusable secret. `visible` must contain only the secrets that
 * the caller may see, so that a hidden secret is reported like a missing one. `pending` secrets are treated as already
 * stored.
 */
export function requireUsableSecrets(
  objects: readonly PlannedObject[],
  visible: readonly SecretInfo[],
  pending: PlanRequest['pending_secrets'] = [],
): void {
  const secrets = new Map(visible.map((secret) => [secret.name, secret]));
  for (const { name, roles, version: given } of pending) {
    const { version: newest = 0, versions = [] } = secrets.get(name) ?? {};
    // Prefer the version that the client supplies. `newest + 1` is wrong for a secret that was deleted, because its
    // numbering continues when it is created again.
    const version = given ?? newest + 1;
    secrets.set(name, { name, roles, version, versions: [{ version, created_at: 0 }, ...versions] });
  }
  const uses = objects.flatMap(usesOf);
  // Collect all roles that use each secret. The suggested command must list them all, because --role replaces the
  // secret's role list.
  const rolesByName = new Map<string, Set<string>>();
  for (const { name, role } of uses) rolesByName.set(name, (rolesByName.get(name) ?? new Set<string>()).add(role));
  const problems = uses.flatMap((use) => {
    const why = findProblem(use, secrets.get(use.name), rolesByName.get(use.name) ?? []);
    const { at, written } = use.planned.definition;
    return why === undefined ? [] : { name: use.name, at: [...at, ...(findReference(written, use.source) ?? [])], why };
  });
  if (problems.length === 0) return;
  const { details, message } = invalidFieldsError(problems);
  const names = [...new Set(problems.map(({ name }) => name))];
  throw new MesoError('NOT_FOUND', `${message}\nNothing was changed.`, { details: { ...details, secrets: names } });
}

function usesOf(planned: PlannedObject): readonly SecretUse[] {
  const spec = planned.kind === 'app' ? planned.spec : planned.spec.run;
  return [...new Set(secretReferencesOf(spec).map(({ source }) => source))].map((source) => {
    const reference = parseSecretReference(source);
    if (isRejection(reference)) throw invalidFieldsError([{ at: planned.definition.at, why: reference.message }]);
    return { ...reference, source, role: spec.role, planned };
  });
}

function findProblem(
  { name, planned, role, version }: SecretUse,
  secret: SecretInfo | undefined,
  neededRoles: Iterable<string>,
): string | undefined {
  const set = sh`mesoctl secret set ${name}`;
  if (secret === undefined || !secretAllowsRole(secret.roles ?? [], role)) {
    const roles = [...new Set([...(secret?.roles ?? []), ...neededRoles])];
    const roleFlag = sh` --role ${roles.join(',')}`;
    const create = `${set}${roles.every((one) => DEFAULT_SECRET_ROLES.includes(one)) ? '' : roleFlag}`;
    const missing = `no secret ${name} for role ${role}.`;
    if (secret === undefined) return `${missing} ${describeHiddenSecret(name, role)}Create it: ${create}`;
    const wasAllowed = secretAllowsRole(secret.omitted_roles ?? [], role);
    const change = wasAllowed ? ' Its default roles omit that one, unlike those of version 0.3.0.' : '';
    return `${missing}${change} To share it with the roles that can read it now: ${set} --keep-value${roleFlag}`;
  }
  const tie = jobTieOf(secret);
  // The core checks the author of a job.
  if (tie !== undefined && (planned.kind !== 'job' || planned.spec.id !== tie.job))
    return `${describeJobTie(name, tie)}. Use a secret of your own`;
  const stored = secret.versions?.find((one) => one.version === (version ?? secret.version));
  if (stored !== undefined && stored.lost !== true) return undefined;
  if (version === undefined) return `the value of secret ${name} is lost. Set it again: ${set}`;
  return `version ${version} of secret ${name} ${stored === undefined ? 'does not exist' : 'is lost'}. See: ${sh`mesoctl secret show ${name}`}`;
}

/** An account of a subrole does not see the secrets of its team's role. The text does not depend on whether one exists. */
function describeHiddenSecret(name: string, role: string): string {
  const parent = topLevelRole(role);
  if (parent === role || !name.startsWith(`${parent}/`)) return '';
  return `If it exists for role ${parent}, whose subroles get no access by default since version 0.4.0, ask a member to add yours with --keep-value --role. `;
}

/** Returns the path at which a document of any format names the secret. A use is preferred to a declaration. */
function findReference(written: unknown, source: string): FieldPath | undefined {
  const search = (value: unknown, keys: readonly string[], depth: number): FieldPath | undefined => {
    if (typeof value !== 'object' || value === null || depth === 0) return undefined;
    for (const [key, item] of Object.entries(value)) {
      if (item === source && keys.includes(key)) return key === 'secret' ? [] : [key];
      const below = search(item, keys, depth - 1);
      if (below !== undefined) return [Array.isArray(value) ? Number(key) : key, ...below];
    }
    return undefined;
  };
  return search(written, ['secret', 'pull_secret'], MAX_DEPTH) ?? search(written, ['source'], MAX_DEPTH);
}
