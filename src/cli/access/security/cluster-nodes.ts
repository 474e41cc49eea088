/**
 * Implements `security show`, `rotate` and `revoke`: manages CAs and node certificates, and lists clients without TLS
 * or credentials.
 */
import { MesoError } from '../../../base/error.js';
import { pause } from '../../../base/system/pause.js';
import { formatCountWithNoun } from '../../../base/text/format.js';
import { formatRelativeTime, nodeToJson } from '../../../views/fields/access/account-records.js';
import { toJsonTimestamp } from '../../../views/fields/json.js';
import { replaceControlChars } from '../../../views/text/width.js';
import type { Authority, Node, Nodes, OpenClient } from '../../../wire/gen/mesoctl-security.js';
import { type ConfirmOptions, confirm } from '../../shared/input/confirm.js';
import { formatJsonOrYaml, type OutputFormat } from '../../shared/output/output-format.js';
import { formatTable } from '../../shared/output/table.js';
import { type AccountSession, callAccountApi } from '../../shared/sessions/account-calls.js';

const POLL_MS = 1_000;

export async function showSecurity(format: OutputFormat, session: AccountSession): Promise<void> {
  const { console, nowMs } = session;
  const found = await readNodes(session);
  if (format === 'json' || format === 'yaml') return console.print(await formatJsonOrYaml(format, recordOf(found)));
  const { authorities = [], nodes = [], open_clients: open = [] } = found;
  if (format === 'name') return console.print(authorities.map(({ fingerprint }) => `${fingerprint}\n`).join(''));
  const now = nowMs() / 1000;
  const sections = [
    authoritiesText(authorities, now),
    nodesText(nodes, now),
    ...(open.length === 0 ? [] : [openText(found, now)]),
  ];
  await console.print(`${sections.join('\n\n')}\n`);
  if (open.length > 0)
    console.hint('\nNext: once all clients use TLS and credentials, restart masters without --security optional');
  // Only masters that accept such clients report this total.
  else if (found.open_clients_total !== undefined)
    console.hint(
      '\nAll clients have used TLS and credentials since this master started. If that was long enough, restart masters without --security optional',
    );
  return undefined;
}

function authoritiesText(authorities: readonly Authority[], now: number): string {
  const rows = authorities.map(({ fingerprint, signs, valid_until }) => [
    formatFingerprint(fingerprint),
    formatRelativeTime(valid_until, now),
    signs === true ? 'yes' : '',
  ]);
  return formatTable(['CA (SHA-256)', 'EXPIRES', 'SIGNS'], rows).join('\n');
}

function nodesText(nodes: readonly Node[], now: number): string {
  const rows = nodes.map((node) => [
    node.role.toLowerCase(),
    replaceControlChars(node.hostname ?? node.address ?? ''),
    node.id,
    node.revoked_at === undefined ? (node.connected === true ? 'connected' : 'disconnected') : 'revoked',
    formatRelativeTime(node.valid_until, now),
  ]);
  return formatTable(['NODE', 'HOST', 'ID', 'STATE', 'CERTIFICATE EXPIRES'], rows).join('\n');
}

function openText({ open_clients = [], open_clients_total: total = open_clients.length }: Nodes, now: number): string {
  const cell = (is: boolean | undefined) => (is === true ? 'yes' : 'no');
  const rows = open_clients.map((client: OpenClient) => [
    client.address,
    cell(client.encrypted),
    cell(client.authenticated),
    formatRelativeTime(client.seen_at, now),
    replaceControlChars(client.what),
  ]);
  const head = `${formatCountWithNoun(total, 'client')} without TLS or credentials:`;
  return [head, ...formatTable(['ADDRESS', 'TLS', 'AUTHENTICATED', 'SEEN', 'REQUEST'], rows)].join('\n');
}

/** Formats a hex fingerprint like OpenSSL and browsers: `9F:2B:...`. */
export function formatFingerprint(fingerprint: string): string {
  return (fingerprint.toUpperCase().match(/../g) ?? []).join(':');
}

/** Returns the output that docs/schemas/security-show.json specifies. */
function recordOf({ authorities = [], nodes = [], open_clients: open = [], open_clients_total: total }: Nodes): object {
  return {
    authorities: authorities.map(({ fingerprint, signs, valid_until }) => ({
      fingerprint,
      signs: signs ?? false,
      valid_until: toJsonTimestamp(valid_until),
    })),
    nodes: nodes.map(nodeToJson),
    open_clients_total: total ?? open.length,
    open_clients: open.map((client) => ({
      address: client.address,
      encrypted: client.encrypted ?? false,
      authenticated: client.authenticated ?? false,
      seen_at: toJsonTimestamp(client.seen_at),
      what: client.what,
    })),
  };
}

export interface RotateOptions {
  /** Waits until every connected node has the new CA. */
  readonly wait: boolean;
  readonly finish: boolean;
  /** Skips cross-signing, so clients that trust only the old CA must be given the new one. */
  readonly distrust?: boolean | undefined;
}

export async function rotateClusterCa(
  { distrust, finish, wait }: RotateOptions,
  session: AccountSession,
): Promise<void> {
  const { console, nowMs, timeoutMs } = session;
  const rotated = await callAccountApi(
    { type: 'ROTATE_AUTHORITY', rotate_authority: distrust ? { distrust } : { finish } },
    'nodes',
    'the CA rotation',
    session,
  );
  if (finish) return console.print('Old CAs are no longer trusted\n');
  const { fingerprint: signer = '', vouched } = rotated?.authorities?.[0] ?? {};
  await console.print(`The cluster has a new CA: ${formatFingerprint(signer)}\n`);
  if (!wait) {
    console.hint('Next: mesoctl security show   and when all nodes have the new CA: mesoctl security rotate --finish');
    return undefined;
  }
  for (const untilMs = nowMs() + timeoutMs; ;) {
    const { nodes = [] } = await readNodes(session);
    const late = nodes.filter(({ authority, connected }) => connected === true && authority !== signer);
    if (late.length === 0)
      return console.printMessage(
        vouched === true
          ? 'All connected nodes have the new CA. Clients that trust only the old CA keep working.'
          : 'All connected nodes have the new CA. After --finish, users must log in again, and other clients need the new certificate (security/ca.pem on a master).',
      );
    if (nowMs() + POLL_MS > untilMs)
      throw new MesoError(
        'TIMEOUT',
        `${formatCountWithNoun(late.length, 'node')} did not receive the new CA in time: ${late.slice(0, 5).map(nameOf).join(', ')}`,
        {
          suggestions: ['mesoctl security show'],
        },
      );
    await pause(POLL_MS);
  }
}

export interface RevokeOptions extends ConfirmOptions {
  readonly reference: string;
}

/** Revokes a node's certificate after confirmation and returns the exit status. */
export async function revokeNode(options: RevokeOptions, session: AccountSession): Promise<number> {
  const { reference } = options;
  const items = [
    'its certificate is revoked immediately and permanently; a join token alone does not restore it',
    'to rejoin an agent, move "security" out of its work directory and use a token from: mesoctl token create --join agent --replace AGENT_ID',
  ];
  if (!(await confirm({ text: `Revoke ${reference}?`, items, hasDryRun: false }, options, session))) return 1;
  const call = { type: 'REVOKE_NODE' as const, revoke_node: { node: reference } };
  await callAccountApi(call, 'nodes', `the revocation of ${reference}`, session).catch((error: unknown) => {
    if (!(error instanceof MesoError) || error.code !== 'NOT_FOUND') throw error;
    const { details, message } = error;
    throw new MesoError('NOT_FOUND', message, { cause: error, details, suggestions: ['mesoctl security show'] });
  });
  await session.console.print(`Revoked ${reference}\n`);
  return 0;
}

async function readNodes(session: AccountSession): Promise<Nodes> {
  return (await callAccountApi({ type: 'LIST_NODES' }, 'nodes', 'the list of nodes', session)) ?? {};
}

function nameOf({ address, hostname, id }: Node): string {
  return replaceControlChars(hostname ?? address ?? id);
}
