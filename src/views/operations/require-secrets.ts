/** Refuses a definition whose tasks could not get their secrets. The scheduler would accept it and let them wait. */

import { MesoError } from '../../base/error.js';
import { sh } from '../../base/text/shell-word.js';
import {
  DEFAULT_SECRET_ROLES,
  parseSecretReference,
  type SecretReference,
  secretAllowsRole,
} from '../../security/secrets/secret-rules.js';
import {
  type FieldPath,
  type SecretField,
  type SpecWithSecrets,
  secretReferencesOf,
} from '../../services/api/definitions.js';
import type { SecretInfo } from '../../wire/gen/mesoctl-secrets.js';
import { callSecretsApi, unwrapSecretName } from './secrets.js';
import type { MasterSession } from './session.js';

export interface SecretConsumer {
  /** A validated app or pod, or the `run` of a job. */
  readonly spec: SpecWithSecrets & { readonly role: string };
  /** Prefixes a message with the file and line of the first path that the file has. Undefined for flags. */
  readonly locate?: ((paths: readonly FieldPath[], message: string) => string) | undefined;
}

const MAX_REPORTED_PROBLEMS = 10;

/** Throws NOT_FOUND with a line for each unusable secret. Sends no request if the definitions name no secret. `pending` secrets count as set. */
export async function requireUsableSecrets(
  consumers: readonly SecretConsumer[],
  session: MasterSession<'listSecrets'>,
  pending: readonly SecretInfo[] = [],
): Promise<void> {
  const uses = consumers.flatMap(({ locate, spec }) =>
    secretReferencesOf(spec).map((field) => ({
      ...unwrapSecretName(parseSecretReference(field.source)),
      field,
      locate,
      spec,
    })),
  );
  if (uses.length === 0) return;
  const names = [...new Set(uses.map(({ name }) => name))];
  const found = await callSecretsApi(session, (options) => session.client.listSecrets({ names }, options));
  const secrets = new Map([...found, ...pending].map((secret) => [secret.name, secret]));
  const problems = uses.flatMap(({ field, locate, spec, ...reference }) => {
    // A fix names the roles of all definitions, because --role replaces the list.
    const neededRoles = () => uses.filter(({ name }) => name === reference.name).map((use) => use.spec.role);
    const problem = findProblem(reference, spec.role, secrets.get(reference.name), neededRoles);
    return problem === undefined
      ? []
      : { name: reference.name, line: locate?.(pathsOf(field, spec), problem) ?? problem };
  });
  if (problems.length === 0) return;
  const lines = [...new Set(problems.map(({ line }) => line))];
  const omitted = lines.splice(MAX_REPORTED_PROBLEMS).length;
  throw new MesoError(
    'NOT_FOUND',
    [...lines, ...(omitted > 0 ? [`and ${omitted} more`] : []), 'Nothing was changed.'].join('\n'),
    {
      details: { secrets: [...new Set(problems.map(({ name }) => name))] },
    },
  );
}

function findProblem(
  { name, version }: SecretReference,
  role: string,
  secret: SecretInfo | undefined,
  neededRoles: () => readonly string[],
): string | undefined {
  const set = sh`mesoctl secret set ${name}`;
  if (secret === undefined || !secretAllowsRole(secret.roles ?? [], role)) {
    const roles = [...new Set([...(secret?.roles ?? []), ...neededRoles()])];
    const roleFlag = sh` --role ${roles.join(',')}`;
    const create = `${set}${roles.every((one) => DEFAULT_SECRET_ROLES.includes(one)) ? '' : roleFlag}`;
    return `no secret ${name} for role ${role}. ${secret === undefined ? `Create it: ${create}` : `Allow the role: ${set} --keep-value${roleFlag}`}`;
  }
  const stored = secret.versions?.find((one) => one.version === (version ?? secret.version));
  if (stored !== undefined && stored.lost !== true) return undefined;
  if (version === undefined) return `the value of secret ${name} is lost. Set it again: ${set}`;
  return `version ${version} of secret ${name} ${stored === undefined ? 'does not exist' : 'is lost'}. See: ${sh`mesoctl secret show ${name}`}`;
}

/** Returns the fields in which a file may have written the secret's name: a declaration, the long form or a short form. */
function pathsOf({ at, key, kind }: SecretField, { id }: SpecWithSecrets): readonly FieldPath[] {
  const paths = [['secrets', key, 'source'], at, ...(kind === 'pullConfig' ? [['pull_secret']] : [])];
  return id === undefined ? paths.map((path) => ['run', ...path]) : paths;
}
