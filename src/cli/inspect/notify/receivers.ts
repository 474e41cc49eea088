/** Implements the `notify` commands. */
import { formatAgeSince } from '../../../base/text/format.js';
import { sh } from '../../../base/text/shell-word.js';
import type { Call } from '../../../wire/gen/mesoctl-api.js';
import type { NotificationSettings, SetDestination } from '../../../wire/gen/mesoctl-history.js';
import { formatJsonOrYaml, resolveOutputFormat } from '../../shared/output/output-format.js';
import { formatTable } from '../../shared/output/table.js';
import { type AccountSession, callAccountApi } from '../../shared/sessions/account-calls.js';

interface ReceiverFlags {
  readonly json?: boolean | undefined;
  readonly role?: string | undefined;
}

/** How long the leader waits for a receiver to respond to a notification. */
const DELIVERY_TIMEOUT_MS = 10_000;

export async function addReceiver(
  name: string,
  flags: ReceiverFlags & { readonly format: string; readonly 'url-secret': string },
  session: AccountSession,
): Promise<void> {
  const { format, role, 'url-secret': url_secret } = flags;
  await change({ type: 'ADD_RECEIVER', add_receiver: { name, role, format, url_secret } }, 'Added', flags, session);
  const next = role ? sh`mesoctl notify test ${name} --role ${role}` : sh`mesoctl notify test ${name}`;
  if (!flags.json) session.console.hint(`Try: ${next}`);
}

export function removeReceiver(name: string, flags: ReceiverFlags, session: AccountSession): Promise<void> {
  return change({ type: 'REMOVE_RECEIVER', remove_receiver: { name, role: flags.role } }, 'Removed', flags, session);
}

export function testReceiver(name: string, flags: ReceiverFlags, session: AccountSession): Promise<void> {
  const call: Call = { type: 'TEST_RECEIVER', test_receiver: { name, role: flags.role } };
  const timeoutMs = session.timeoutMs + DELIVERY_TIMEOUT_MS;
  return change(call, 'Delivered a test message to', flags, { ...session, timeoutMs });
}

export function setDestination(entry: SetDestination, flags: ReceiverFlags, session: AccountSession): Promise<void> {
  const done = entry.allowed ? 'Allowed' : 'Disallowed';
  return change({ type: 'SET_DESTINATION', set_destination: entry }, done, flags, session);
}

export async function listReceivers(
  flags: Parameters<typeof resolveOutputFormat>[0],
  session: AccountSession,
): Promise<void> {
  const { console } = session;
  const output = resolveOutputFormat(flags);
  const settings = await send({ type: 'LIST_RECEIVERS' }, session);
  if (output === 'json' || output === 'yaml') return console.print(await formatJsonOrYaml(output, toJson(settings)));
  const { destinations = [], receivers = [] } = settings;
  if (output === 'name') return console.print(receivers.map(({ name }) => `${name}\n`).join(''));
  const age = (time: number | undefined) => formatAgeSince(time, Date.now() / 1000);
  const rows = receivers.map(({ delivery: { delivered_at, error, failing_since } = {}, ...one }) => [
    ...[one.name, one.role ?? '', one.format, one.url_secret, age(delivered_at)],
    error === undefined ? 'ok' : `failing for ${age(failing_since)}: ${error}`,
  ]);
  if (rows.length === 0) console.printMessage('No receivers. Try: mesoctl notify add --help');
  else
    await console.print(
      `${formatTable(['NAME', 'ROLE', 'FORMAT', 'SECRET', 'DELIVERED', 'STATE'], rows).join('\n')}\n`,
    );
  if (destinations.length > 0) console.printMessage(`Allowed destinations: ${destinations.join(' ')}`);
}

async function change(call: Call, done: string, { json }: ReceiverFlags, session: AccountSession): Promise<void> {
  const changed = await send(call, session);
  const [one] = changed.receivers ?? [];
  const what = one
    ? `receiver ${one.name} of ${one.role ? `role ${one.role}` : 'the whole cluster'}`
    : `notifications to ${changed.destinations?.[0]}`;
  await session.console.print(json ? await formatJsonOrYaml('json', toJson(changed)) : `${done} ${what}\n`);
}

async function send(call: Call, session: AccountSession): Promise<NotificationSettings> {
  return (await callAccountApi(call, 'notifications', 'the notification settings', session)) ?? {};
}

function toJson({ destinations = [], receivers = [] }: NotificationSettings) {
  return {
    receivers: receivers.map(({ delivery = {}, format, name, role = null, url_secret }) => {
      const { delivered_at = null, error = null, failing_since = null } = delivery;
      return { name, role, format, url_secret, delivered_at, failing_since, error };
    }),
    destinations,
  };
}
