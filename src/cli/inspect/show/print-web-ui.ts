/** Implements `mesoctl ui`: prints the URL of the web UI. */
import type { OperatorClient } from '../../../client/operator-client.js';
import { formatJsonOrYaml, resolveOutputFormat } from '../../shared/output/output-format.js';
import { type ClusterSession, type SessionFlags, withinTimeout, withSession } from '../../shared/sessions/session.js';

type FormFlags = Parameters<typeof resolveOutputFormat>[0];
type UiSession = Pick<ClusterSession<Pick<OperatorClient, 'findWebUi'>>, 'client' | 'console' | 'timeoutMs'>;

export function runWebUiCommand(flags: SessionFlags & FormFlags): Promise<void> {
  return withSession(flags, (session) => printWebUiUrl(flags, session));
}

export async function printWebUiUrl(flags: FormFlags, { client, console, timeoutMs }: UiSession): Promise<void> {
  const { expiresAt, url } = await withinTimeout(timeoutMs, 'the address of the web UI', (signal) =>
    client.findWebUi({ signal }),
  );
  const format = resolveOutputFormat(flags);
  if (format === 'json' || format === 'yaml') {
    const expires_at = expiresAt === undefined ? null : new Date(expiresAt * 1000).toISOString();
    return console.print(await formatJsonOrYaml(format, { url, expires_at }));
  }
  await console.print(`${url}\n`);
  if (expiresAt !== undefined) console.printMessage('This sign-in link works once and expires in a minute.');
}
