/** Serves the pages of secrets. A value only passes from the browser to the leader, and no response contains one. */

import { z } from 'zod';
import { MesoError } from '../../../base/error.js';
import { withinTimeout } from '../../../client/within-timeout.js';
import { DEFAULT_SECRET_ROLES, parseSecretName } from '../../../security/secrets/secret-rules.js';
import { findServicesClient } from '../../../services/api/connection/find-client.js';
import type { SecretUse } from '../../../services/api/reports.js';
import type { ListSecrets, SetSecret, SetSecretResult } from '../../../wire/gen/mesoctl-secrets.js';
import {
  formatSecretUsers,
  secretChangeEffects,
  secretDetails,
  UNSEALED_WARNING,
} from '../../fields/details/secret.js';
import { callSecretsApi, requireUnusedSecret, unwrapSecretName } from '../../operations/secrets.js';
import type { SecretListRow, SecretPayload, SetSecretRequest } from '../../web/operations-protocol.js';
import * as field from '../read-message.js';
import { defineRequest } from '../request-handler.js';
import { createPollingSubscription } from '../subscriptions/polling-subscription.js';
import type { BrowserClientContext, BrowserSubscription } from '../subscriptions/subscription.js';
import { createListSubscription, masterSessionOf, POLL_INTERVAL_MS } from './cluster-access.js';

const USERS_IN_LIST = 3;
/** This timeout is short, so that a leaked value can be replaced while the scheduler is down. */
const USES_TIMEOUT_MS = 5_000;

export const SECRET_REQUESTS = [
  defineRequest(
    'setSecret',
    {
      name: field.text,
      isNew: z.boolean().optional(),
      base64: z.base64().optional(),
      fromVersion: field.count.optional(),
      roles: field.names.optional(),
    },
    setSecret,
  ),
  defineRequest('deleteSecret', { name: field.text, force: z.boolean() }, deleteSecret),
];

export function subscribeToSecrets(context: BrowserClientContext, text: string): BrowserSubscription {
  const request = { part: 'secrets', text } as const;
  return createListSubscription<SecretListRow>(context, { request, searchable: ['key', 'roles'] }, async () => {
    const secrets = await listSecrets(context, {});
    const uses = await fetchUses(context).catch(() => undefined);
    const usesByName = new Map(secrets.map(({ name }): [string, SecretUse[]] => [name, []]));
    for (const use of uses ?? []) usesByName.get(use.name)?.push(use);
    return secrets.map(({ name, roles = [], version, versions: [newest] = [] }) => ({
      key: name,
      severity: newest?.lost === true ? 'bad' : 'normal',
      version,
      roles: roles.join(', '),
      changedAt: newest?.created_at ?? 0,
      changedBy: newest?.created_by ?? '',
      usedBy: uses === undefined ? 'unknown' : formatSecretUsers(usesByName.get(name) ?? [], USERS_IN_LIST),
    }));
  });
}

export function subscribeToSecret(context: BrowserClientContext, name: string): BrowserSubscription {
  const missing: SecretPayload = { error: '', secret: null };
  const poll = async (): Promise<SecretPayload> => {
    const [info] = await listSecrets(context, { names: [name] });
    if (info === undefined) return missing;
    const uses = await fetchUses(context, name).catch(() => undefined);
    const { roles = [], version, versions = [] } = info;
    const secret = {
      details: secretDetails(info, uses),
      roles,
      restorable: versions.slice(1).flatMap((one) => (one.lost === true ? [] : one.version)),
      usedBy: uses === undefined ? null : formatSecretUsers(uses),
      effects: secretChangeEffects({ previous: info, secret: { ...info, version: version + 1 } }, uses ?? []).lines,
    };
    return { error: '', secret };
  };
  return createPollingSubscription({ clock: context.clock, intervalMs: POLL_INTERVAL_MS }, poll, missing);
}

async function setSecret(context: BrowserClientContext, request: Omit<SetSecretRequest, 'ask'>): Promise<string> {
  const { base64, fromVersion, isNew = false, roles } = request;
  const name = unwrapSecretName(parseSecretName(request.name));
  const value = base64 === undefined ? undefined : Buffer.from(base64, 'base64');
  const change: SetSecret = {
    name,
    value,
    from_version: fromVersion,
    roles: roles?.slice(),
    if_absent: isNew,
    if_version: isNew ? 0 : undefined,
  };
  const send = async (dry_run: boolean) => {
    const result = await callSecretsApi(masterSessionOf(context), (options) =>
      context.client.setSecret({ ...change, dry_run }, options),
    );
    if (isNew && result.previous !== undefined)
      throw new MesoError('REFUSED', `secret ${name} already exists: open it to change its value`);
    return result;
  };
  // `if_absent` protects the value of an existing secret, but not its roles, and masters before 0.5.0 ignore `if_version`.
  if (isNew) await send(true);
  const result = await send(false);
  const { lines } = secretChangeEffects(result, await fetchUses(context, name).catch(() => []));
  return [
    describeSavedValue(change, result),
    describeAllowedRoles(result.secret.roles ?? []),
    ...lines,
    ...(result.unsealed === true ? [UNSEALED_WARNING] : []),
  ].join(' ');
}

function describeSavedValue({ from_version, name }: SetSecret, { previous, secret }: SetSecretResult): string {
  if (previous === undefined) return `Created the secret ${name}.`;
  if (previous.version === secret.version) return `The value of ${name} is unchanged.`;
  const origin = from_version === undefined ? '' : `, with the value of version ${from_version}`;
  return `Saved version ${secret.version} of ${name}${origin}.`;
}

function describeAllowedRoles(roles: readonly string[]): string {
  const isDefault =
    roles.length === DEFAULT_SECRET_ROLES.length && DEFAULT_SECRET_ROLES.every((role) => roles.includes(role));
  if (isDefault) return 'Apps, jobs and projects in the default roles may use it.';
  return `Only apps, jobs and projects in the ${roles.length === 1 ? 'role' : 'roles'} ${roles.join(', ')} may use it.`;
}

async function deleteSecret(
  context: BrowserClientContext,
  { force, name }: { readonly name: string; readonly force: boolean },
): Promise<string> {
  if (!force) requireUnusedSecret(name, await fetchUses(context, name));
  await callSecretsApi(masterSessionOf(context), (options) => context.client.deleteSecret({ name }, options));
  return `${name} is deleted.`;
}

function listSecrets(context: BrowserClientContext, query: ListSecrets) {
  return callSecretsApi(masterSessionOf(context), (options) => context.client.listSecrets(query, options));
}

function fetchUses(context: BrowserClientContext, name?: string): Promise<readonly SecretUse[]> {
  return withinTimeout(
    USES_TIMEOUT_MS,
    'the built-in scheduler',
    async (signal) => (await findServicesClient(context, signal))?.secretUses(name, signal) ?? [],
  );
}
