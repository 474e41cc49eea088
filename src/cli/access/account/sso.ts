/** Implements `sso set`, `show` and `delete`. */
import { MesoError } from '../../../base/error.js';
import { sh } from '../../../base/text/shell-word.js';
import { retryOnConflict } from '../../../client/conditional-write.js';
import { replaceControlChars } from '../../../views/text/width.js';
import type { Call } from '../../../wire/gen/mesoctl-api.js';
import type { SsoProvider, SsoStatus } from '../../../wire/gen/mesoctl-sso.js';
import { NO_SSO_PROVIDER } from '../../../wire/sso-protocol.js';
import { type ConfirmOptions, confirm } from '../../shared/input/confirm.js';
import { promptSecret } from '../../shared/input/prompt-secret.js';
import { formatJsonOrYaml, type OutputFormat } from '../../shared/output/output-format.js';
import { type AccountSession, callAccountApi, formatMasterAddress } from '../../shared/sessions/account-calls.js';

type SsoFlags = Partial<
  Record<'issuer' | 'client-id' | 'name-claim' | 'groups-claim', string | undefined> &
    Record<'redirect' | 'scope' | 'admin' | 'operate' | 'view', string[] | undefined> &
    Record<'secret' | 'json', boolean | undefined>
>;

/**
 * Changes the given settings and keeps the others. An empty value resets an optional setting. By default, prompts for
 * the client secret if the issuer or the client id changes.
 */
export async function setSso(flags: SsoFlags, session: AccountSession): Promise<void> {
  const { client, console } = session;
  let entered: string | undefined;
  const status = await retryOnConflict(session.timeoutMs, 'the single sign-on settings', async () => {
    const { provider: before } = await callSso({ type: 'GET_SSO' }, session);
    const provider = applySsoFlags(before ?? {}, flags);
    const needsSecret = flags.secret ?? (provider.issuer !== before?.issuer || provider.client_id !== before.client_id);
    if (needsSecret) entered ??= await promptSecret('Client secret: ', console);
    const set_sso = { provider, client_secret: flags.secret === false ? '' : entered };
    return callSso({ type: 'SET_SSO', set_sso, expected: { provider: before ?? NO_SSO_PROVIDER } }, session);
  });
  await console.print(await formatStatus(flags.json ? 'json' : 'table', status));
  if (!flags.json) console.hint(`Try: ${sh`mesoctl login ${formatMasterAddress(client)} --sso`}`);
}

function applySsoFlags(before: Partial<SsoProvider>, flags: SsoFlags): SsoProvider {
  const { issuer = before.issuer, 'client-id': client_id = before.client_id } = flags;
  if (issuer === undefined || client_id === undefined)
    throw new MesoError('BAD_INPUT', 'cannot set up single sign-on without --issuer and --client-id');
  const list = (given: string[] | undefined, stored: readonly string[] = []) => (given ?? stored).filter(Boolean);
  return {
    issuer,
    client_id,
    redirects: list(flags.redirect, before.redirects),
    scopes: list(flags.scope, before.scopes),
    name_claim: (flags['name-claim'] ?? before.name_claim) || undefined,
    groups_claim: (flags['groups-claim'] ?? before.groups_claim) || undefined,
    admin: list(flags.admin, before.admin),
    operate: list(flags.operate, before.operate),
    view: list(flags.view, before.view),
  };
}

export async function showSso(format: OutputFormat, session: AccountSession): Promise<void> {
  await session.console.print(await formatStatus(format, await callSso({ type: 'GET_SSO' }, session)));
}

/** Deletes the provider after confirmation, and returns the exit status. */
export async function deleteSso(options: ConfirmOptions, session: AccountSession): Promise<number> {
  const items = ['everyone who signed in there is logged out; local accounts and CI logins keep working'];
  if (!(await confirm({ text: 'Delete the single sign-on provider?', items, hasDryRun: false }, options, session)))
    return 1;
  await callSso({ type: 'DELETE_SSO' }, session);
  await session.console.print('Deleted the single sign-on provider\n');
  return 0;
}

async function callSso(call: Call, session: AccountSession): Promise<SsoStatus> {
  const status = await callAccountApi(call, 'sso', 'the single sign-on settings', session);
  if (status === undefined) throw new MesoError('PROTOCOL', `the ${call.type} response contains no settings`);
  return status;
}

/** Formats the single sign-on settings. The JSON is specified by docs/schemas/sso-show.json. */
async function formatStatus(
  format: OutputFormat,
  { ci_audience, provider, refresh_error }: SsoStatus,
): Promise<string> {
  const { issuer = null, client_id = null, name_claim = null, groups_claim = null } = provider ?? {};
  const { redirects = [], scopes = [], admin = [], operate = [], view = [] } = provider ?? {};
  const settings = { issuer, client_id, redirects, scopes, name_claim, groups_claim, admin, operate, view };
  const json = { ...settings, ci_audience, refresh_error: refresh_error ?? null };
  if (format === 'json' || format === 'yaml') return formatJsonOrYaml(format, json);
  if (format === 'name') return issuer === null ? '' : `${issuer}\n`;
  return Object.entries({ ...json, issuer: issuer ?? 'none' })
    .map(([key, value]) => [key.replace('_', ' '), replaceControlChars([value].flat().join(', '))] as const)
    .map(([label, text]) => (text === '' ? '' : `${label.padEnd(15)}${text}\n`))
    .join('');
}
