/** Implements `notify silence` and `notify unsilence`. */
import { MesoError } from '../../../base/error.js';
import { formatLocalDateTime } from '../../../base/text/format.js';
import { sh } from '../../../base/text/shell-word.js';
import { absoluteId } from '../../../services/spec/app-id.js';
import { fetchNotificationSettings, setSilence } from '../../../views/operations/access/receivers.js';
import { NON_DESTRUCTIVE } from '../../../views/operations/deleted-names.js';
import { fetchProject } from '../../../views/operations/projects/session.js';
import { resolveApp } from '../../../views/operations/resolve-app.js';
import { MAX_SILENCE_SECONDS } from '../../../wire/validation/extension-limits.js';
import { parseDurationFlag } from '../../shared/args/client-flags.js';
import { type AccountSession, toAccessSession } from '../../shared/sessions/account-calls.js';
import {
  type ServicesSession,
  type ServicesSessionFlags,
  send,
  withServicesSession,
} from '../../shared/sessions/services-session.js';
import { nameOfSilence, printChange } from './receivers.js';

interface Target {
  readonly kind: string;
  readonly name: string;
}

interface SilenceFlags extends ServicesSessionFlags {
  readonly for: string;
  readonly json?: boolean | undefined;
  readonly reason?: string | undefined;
}

export function silence(target: Target, flags: SilenceFlags): Promise<void> {
  const seconds = Math.round(parseDurationFlag('--for', flags.for) / 1000);
  if (seconds < 1 || seconds > MAX_SILENCE_SECONDS)
    throw new MesoError('BAD_INPUT', `--for: a silence lasts from 1 second to ${MAX_SILENCE_SECONDS / 86_400} days`);
  return withServicesSession(flags, async (session) => {
    const { id, role } = await resolve(target, session);
    const subject = { kind: target.kind, id };
    const changed = await setSilence(
      { subject, role, seconds, reason: flags.reason },
      toAccessSession(session.cluster),
    );
    const [name, until] = [nameOfSilence({ subject }), formatLocalDateTime(changed.silences?.[0]?.until)];
    await printChange({ changed, summary: `Silenced ${target.kind} ${name} until ${until}` }, flags, session.cluster);
    if (!flags.json) session.console.hint(`To end it earlier: ${sh`mesoctl notify unsilence ${target.kind} ${name}`}`);
  });
}

/** Needs no scheduler, so that it also ends the silence of a project or app that has been deleted. */
export async function unsilence(
  { kind, name }: Target,
  flags: Pick<SilenceFlags, 'json'>,
  session: AccountSession,
): Promise<void> {
  const subject = { kind, id: kind === 'app' ? absoluteId(name) : name };
  const access = toAccessSession(session);
  // The history records the change for the role that the call names. A call without a role ends those of all roles.
  const { silences = [] } = await fetchNotificationSettings(access);
  const matches = silences.filter((one) => one.subject.kind === kind && one.subject.id === subject.id);
  const role = matches.length === 1 ? matches[0]?.role : undefined;
  const changed = await setSilence({ subject, role, seconds: 0 }, access);
  await printChange({ changed, summary: `Ended the silence of ${kind} ${nameOfSilence({ subject })}` }, flags, session);
}

async function resolve({ kind, name }: Target, session: ServicesSession) {
  if (kind === 'project') return { id: name, role: (await fetchProject(name, session)).role };
  const { id, spec } = await send(session, (signal) =>
    resolveApp(session.services, name, { ...NON_DESTRUCTIVE, signal }),
  );
  return { id, role: spec.role };
}
