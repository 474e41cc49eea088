/** Implements `secret list` and `secret show`. */

import { isUtf8 } from 'node:buffer';
import { MesoError } from '../../../base/error.js';
import { formatAgeSince } from '../../../base/text/format.js';
import { sh } from '../../../base/text/shell-word.js';
import { parseSecretReference, type SecretReference } from '../../../security/secrets/secret-rules.js';
import type { SecretUse } from '../../../services/api/reports.js';
import { formatSecretUsers, secretDetails } from '../../../views/fields/details/secret.js';
import { callSecretsApi, unwrapSecretName } from '../../../views/operations/secrets.js';
import type { SecretInfo, SecretVersion } from '../../../wire/gen/mesoctl-secrets.js';
import { formatDetails } from '../../shared/output/format-details.js';
import { formatJsonOrYaml, type OutputFormat, resolveOutputFormat } from '../../shared/output/output-format.js';
import { formatTable } from '../../shared/output/table.js';
import type { ServicesSessionFlags } from '../../shared/sessions/services-session.js';
import { withSession } from '../../shared/sessions/session.js';
import { fetchSecret, fetchSecretUsage, type SecretSession } from './secret-session.js';

interface ReadSecretFlags extends ServicesSessionFlags {
  readonly json: boolean;
  readonly output?: Exclude<OutputFormat, 'wide'> | undefined;
}

const USERS_IN_LIST = 3;

export function listSecrets(prefix: string | undefined, flags: ReadSecretFlags): Promise<void> {
  const format = resolveOutputFormat(flags);
  return withSession(flags, async (session) => {
    const { client, console, nowMs } = session;
    const secrets = await callSecretsApi(session, (options) => client.listSecrets({ prefix }, options));
    if (secrets.length === 0) console.printMessage(prefix ? `No secret starts with ${prefix}.` : 'No secrets.');
    if (format === 'name') return console.print(secrets.map(({ name }) => `${name}\n`).join(''));
    const uses = secrets.length === 0 ? [] : await fetchUsesOrWarn(undefined, flags, session);
    const usesByName = uses && new Map(secrets.map(({ name }): [string, SecretUse[]] => [name, []]));
    for (const use of uses ?? []) usesByName?.get(use.name)?.push(use);
    if (format === 'json' || format === 'yaml') {
      const records = secrets.map((secret) => secretToJson(secret, usesByName?.get(secret.name)));
      return console.print(await formatJsonOrYaml(format, records));
    }
    if (secrets.length === 0) return console.hint('Create one: mesoctl secret set NAME');
    const rows = secrets.map((one) => listRow(one, usesByName?.get(one.name), nowMs() / 1000, console.isTerminal));
    const heads = ['NAME', 'VERSION', 'ROLES', { head: 'CHANGED', align: 'right' }, 'BY', 'USED BY'] as const;
    return console.print(`${formatTable(heads, rows).join('\n')}\n`);
  });
}

function listRow(secret: SecretInfo, uses: readonly SecretUse[] | undefined, now: number, isTerminal = false) {
  const { name, roles = [], version, versions: [newest] = [] } = secret;
  return [
    name,
    `${version}${newest?.lost === true ? '(lost)' : ''}`,
    roles.join(','),
    formatAgeSince(newest?.created_at, now),
    newest?.created_by ?? '',
    uses === undefined ? 'unknown' : formatSecretUsers(uses, USERS_IN_LIST, isTerminal ? undefined : String),
  ];
}

export function showSecret(text: string, flags: ReadSecretFlags & { readonly reveal: boolean }): Promise<void> {
  const format = resolveOutputFormat(flags);
  const reference = unwrapSecretName(parseSecretReference(text));
  const { name } = reference;
  if (flags.reveal && format === 'name')
    throw new MesoError('BAD_INPUT', '--reveal and -o name cannot be used together');
  if (!flags.reveal && reference.version !== undefined)
    throw new MesoError('BAD_INPUT', 'NAME@VERSION requires --reveal', {
      suggestions: [sh`mesoctl secret show ${name}`],
    });
  return withSession(flags, async (session) => {
    if (flags.reveal) return reveal(reference, format, session);
    const { console, nowMs } = session;
    const secret = await fetchSecret(name, session);
    if (format === 'name') return console.print(`${name}\n`);
    const uses = await fetchUsesOrWarn(name, flags, session);
    if (format === 'json' || format === 'yaml')
      return console.print(await formatJsonOrYaml(format, secretToJson(secret, uses)));
    return console.print(formatDetails(secretDetails(secret, uses), nowMs() / 1000));
  });
}

async function reveal(reference: SecretReference, format: OutputFormat, session: SecretSession): Promise<void> {
  const { client, console } = session;
  const { name, value, version } = await callSecretsApi(session, (options) => client.readSecret(reference, options));
  const bytes = Buffer.from(value);
  const text = isUtf8(bytes) ? bytes.toString() : null;
  if (format === 'json' || format === 'yaml')
    return console.print(
      await formatJsonOrYaml(format, { name, version, value: text, base64: bytes.toString('base64') }),
    );
  if (console.columns === undefined) return console.print(bytes);
  if (text === null)
    throw new MesoError('REFUSED', `the value of ${name} is binary: redirect it to a file, or add --json for base64`);
  return console.print(text.endsWith('\n') ? text : `${text}\n`);
}

/** Returns undefined after a warning if the scheduler cannot be queried, because the secrets are still worth printing. */
async function fetchUsesOrWarn(
  name: string | undefined,
  flags: ServicesSessionFlags,
  session: SecretSession,
): Promise<readonly SecretUse[] | undefined> {
  const usage = await fetchSecretUsage(name, flags, session);
  if (!(usage instanceof MesoError)) return usage?.uses ?? [];
  session.console.printMessage(`warning: cannot list the apps and jobs that use secrets: ${usage.message}`);
  return undefined;
}

/**
 * Returns a secret as the JSON of docs/schemas/secret-*.json. `uses` is undefined if the scheduler could not be
 * queried.
 */
function secretToJson(
  { name, roles = [], version, versions = [] }: SecretInfo,
  uses: readonly SecretUse[] | undefined,
) {
  return { name, version, roles, versions: versions.map(versionToJson), used_by: uses?.map(useToJson) ?? null };
}

function versionToJson({ created_at, created_by, from_version, lost, version }: SecretVersion) {
  return {
    version,
    created_at: new Date(created_at * 1000).toISOString(),
    created_by: created_by ?? null,
    from_version: from_version ?? null,
    lost: lost ?? false,
  };
}

function useToJson({ id, kind, onChange, role, running, update }: SecretUse) {
  return { kind, id, role, on_change: onChange, running, update: update?.state ?? null };
}
