/** Implements `secret set`, `rollback` and `delete`. */

import { MesoError } from '../../../base/error.js';
import { invalidFlagError } from '../../../base/flags/bad-flag.js';
import { sh } from '../../../base/text/shell-word.js';
import { retryOnConflict } from '../../../client/conditional-write.js';
import { soleTeamName } from '../../../security/rules/teams.js';
import { parseSecretName } from '../../../security/secrets/secret-rules.js';
import type { SecretUse } from '../../../services/api/reports.js';
import {
  describeOmittedRoles,
  describeSetResult,
  formatSecretUsers,
  secretChangeEffects,
  UNSEALED_WARNING,
} from '../../../views/fields/details/secret.js';
import { callSecretsApi, requireUnusedSecret, unwrapSecretName } from '../../../views/operations/secrets.js';
import type { SetSecret, SetSecretResult } from '../../../wire/gen/mesoctl-secrets.js';
import { confirm } from '../../shared/input/confirm.js';
import { formatJsonOrYaml } from '../../shared/output/output-format.js';
import type { ServicesSessionFlags } from '../../shared/sessions/services-session.js';
import { withSession } from '../../shared/sessions/session.js';
import { waitForSecretRollouts } from './secret-rollouts.js';
import { fetchSecret, fetchSecretUsage, type SecretSession } from './secret-session.js';
import { readSecretValue, type SecretValueFlags } from './secret-value.js';
import { valueAsArgumentError } from './value-argument.js';

interface ChangeSecretFlags extends ServicesSessionFlags {
  readonly 'dry-run': boolean;
  readonly json: boolean;
  readonly detach?: boolean | undefined;
  readonly force?: boolean | undefined;
}

interface SetSecretFlags extends ChangeSecretFlags, SecretValueFlags {
  readonly role?: readonly string[] | undefined;
  readonly 'keep-value'?: boolean | undefined;
}

interface DeleteSecretFlags extends ChangeSecretFlags {
  readonly yes: boolean;
  readonly confirm?: string | undefined;
  readonly 'no-input': boolean;
}

/** Runs `secret set` and returns the exit status. */
export function setSecret(text: string, flags: SetSecretFlags): Promise<number> {
  if (/[=\s]/.test(text)) throw valueAsArgumentError('the name contains "=" or whitespace');
  const name = unwrapSecretName(parseSecretName(text));
  const roles = flags.role?.flatMap((list) => list.split(',')).map((role) => role.trim());
  if (roles?.includes('') === true) throw invalidFlagError('--role', 'a role must not be empty');
  const keepsValue = flags['keep-value'] === true;
  if (keepsValue && roles === undefined) throw invalidFlagError('--keep-value', 'requires --role');
  return withSession(flags, async (session) => {
    const value = keepsValue ? undefined : await readSecretValue(name, flags, process.stdin, session.console);
    const request = { name, value, roles, if_absent: flags.generate === true && flags.force !== true };
    return followChange(await store(request, flags, session), flags, session);
  });
}

/** Stores the value of `version`, by default the one before the newest, as a new version. Returns the exit status. */
export function rollBackSecret(text: string, version: number | undefined, flags: ChangeSecretFlags): Promise<number> {
  const name = unwrapSecretName(parseSecretName(text));
  return withSession(flags, async (session) => {
    const change = await retryOnConflict(session.timeoutMs, `secret ${name}`, async () => {
      const { version: newest, versions = [] } = await fetchSecret(name, session);
      const target = version === undefined ? versions[1] : versions.find((one) => one.version === version);
      if (target !== undefined)
        return store({ name, from_version: target.version, if_version: newest }, flags, session);
      throw new MesoError(
        'NOT_FOUND',
        `secret ${name} has no ${version === undefined ? 'older version' : `version ${version}`}`,
        { suggestions: [sh`mesoctl secret show ${name}`] },
      );
    });
    return followChange(change, flags, session);
  });
}

interface StoredChange {
  readonly request: SetSecret;
  readonly result: SetSecretResult;
}

/** Needs no scheduler, so that a leaked value can be replaced while the scheduler is down. */
async function store(request: SetSecret, flags: ChangeSecretFlags, session: SecretSession): Promise<StoredChange> {
  const call = { ...request, dry_run: flags['dry-run'] };
  return { request, result: await callSecretsApi(session, (options) => session.client.setSecret(call, options)) };
}

/** Reports a change, and waits for the apps that it restarts. Returns the exit status. */
async function followChange(
  { request, result }: StoredChange,
  flags: ChangeSecretFlags,
  session: SecretSession,
): Promise<number> {
  const { console } = session;
  const dry_run = flags['dry-run'];
  const { name, roles = [], version } = result.secret;
  if (result.unsealed === true) console.printMessage(UNSEALED_WARNING);
  console.printMessage(`${name}: ${describeSetResult(request, result)}`);
  if (request.roles === undefined) warnIfSubrolesCanRead(name, roles, session);
  const omitted = describeOmittedRoles(result);
  if (omitted !== undefined) console.printMessage(omitted);
  const usage = await fetchSecretUsage(name, flags, session);
  let restarts: readonly string[] | null = [];
  if (usage instanceof MesoError) {
    restarts = null;
    console.printMessage(`warning: cannot list or wait for the apps that use ${name}: ${usage.message}`);
  } else if (usage !== undefined) {
    const effects = secretChangeEffects(result, usage.uses);
    for (const line of effects.lines) console.printMessage(line);
    restarts = effects.restarts;
    // Repeating an interrupted or failed command must not report success before the apps have the value.
    const namesValue = request.if_absent !== true && (request.value ?? request.from_version) !== undefined;
    const behind = usage.uses.filter(({ update }) => namesValue && update !== undefined).map(({ id }) => id);
    const awaited = dry_run || flags.detach === true ? [] : [...new Set([...restarts, ...behind])];
    const status = await waitForSecretRollouts(result.secret, awaited, usage.session);
    if (status !== 0) return status;
  }
  if (dry_run) console.printMessage('Dry run: nothing was changed.');
  const record = { name, version, previous_version: result.previous?.version ?? null, roles, restarts, dry_run };
  if (flags.json) await console.print(await formatJsonOrYaml('json', record));
  return 0;
}

function warnIfSubrolesCanRead(name: string, roles: readonly string[], { console }: SecretSession): void {
  const parent = soleTeamName(roles);
  if (parent !== undefined)
    console.printMessage(
      `warning: every role below ${parent} can read ${name}. To prevent that: ${sh`mesoctl secret set ${name} --keep-value --role ${parent}`}`,
    );
}

/** Runs `secret delete` and returns the exit status. */
export function deleteSecret(text: string, flags: DeleteSecretFlags): Promise<number> {
  const name = unwrapSecretName(parseSecretName(text));
  return withSession(flags, async (session) => {
    const { client, console, context } = session;
    const send = (dry_run: boolean) =>
      callSecretsApi(session, (options) => client.deleteSecret({ name, dry_run }, options));
    // Report a missing secret or permission first, because --force does not help with either.
    await send(true);
    const uses = await requireUnusedUnlessForced(name, flags, session);
    const isDryRun = flags['dry-run'];
    if (!isDryRun) {
      const prompt = { text: `Delete secret ${name} with all its versions?`, items: [] };
      if (context?.confirm === 'name' && !(await confirm(prompt, { ...flags, noInput: flags['no-input'] }, session)))
        return 1;
      await send(false);
    }
    console.printMessage(`${name} ${isDryRun ? 'would be' : 'is'} deleted.`);
    if (uses.length > 0)
      console.printMessage(
        `warning: tasks of ${formatSecretUsers(uses)} keep running, but new ones wait for: ${sh`mesoctl secret set ${name}`}`,
      );
    if (flags.json) await console.print(await formatJsonOrYaml('json', { name, dry_run: isDryRun }));
    return 0;
  });
}

async function requireUnusedUnlessForced(
  name: string,
  flags: ChangeSecretFlags,
  session: SecretSession,
): Promise<readonly SecretUse[]> {
  const usage = await fetchSecretUsage(name, flags, session);
  const uses = usage instanceof MesoError ? [] : (usage?.uses ?? []);
  if (flags.force === true) return uses;
  const suggestions = [sh`mesoctl secret show ${name}`, sh`mesoctl secret delete ${name} --force`];
  if (usage instanceof MesoError)
    throw new MesoError(
      usage.code,
      `secret ${name} was not deleted, because apps and jobs may use it: ${usage.message}`,
      { cause: usage, suggestions },
    );
  requireUnusedSecret(name, uses, suggestions);
  return uses;
}
