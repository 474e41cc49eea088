/** Presents the secrets of an app or job in `show` and `why`. Pure. */

import {
  adviseOnSecret,
  describeSecretUpdate,
  describeUnavailableSecret,
} from '../../../services/api/messages/secret-messages.js';
import type { SecretStatus, UnavailableSecret } from '../../../services/records/secrets.js';
import type { DetailSection } from '../details/details.js';
import { tableSection } from '../details/details.js';
import type { WhyExplanation } from '../health/problems.js';

/** Explains the secret that keeps `subject`, such as `New runs`, from starting. Returns undefined if there is none. */
export function explainUnavailableSecret(
  subject: string,
  statuses: readonly SecretStatus[] | undefined,
  role: string,
  secret = firstUnavailableSecret(statuses, role),
): WhyExplanation | undefined {
  if (secret === undefined) return undefined;
  const { commands, text } = adviseOnSecret(secret);
  return {
    summary: `${subject} cannot start: ${describeUnavailableSecret(secret)}.`,
    first_step: text,
    commands: [...commands],
  };
}

/** Returns the first secret that the next task would have to wait for. */
export function firstUnavailableSecret(
  statuses: readonly SecretStatus[] | undefined,
  role: string,
): UnavailableSecret | undefined {
  return statuses?.flatMap((status) => unavailableOf(status, role) ?? []).find(({ reason }) => reason !== 'unknown');
}

function unavailableOf(
  { name, onChange, tie, unavailable, version }: SecretStatus,
  role: string,
): UnavailableSecret | undefined {
  return unavailable && { name, role, reason: unavailable, tie, version: onChange === 'fixed' ? version : undefined };
}

function noteOf(status: SecretStatus, role: string): string {
  const unavailable = unavailableOf(status, role);
  if (unavailable !== undefined) return describeUnavailableSecret(unavailable);
  if (status.onChange === 'fixed') return 'the definition names this version';
  if (status.onChange === 'none') return 'a new version restarts nothing';
  const update = describeSecretUpdate(status);
  const notes = [
    update && `${status.version === status.newest ? '' : 'behind: '}${update}`,
    status.isPinExpired && `version ${status.version} is no longer kept, so new instances get the newest`,
  ];
  return notes.filter(Boolean).join('; ');
}

/** Returns an element of `secrets` as specified by docs/schemas/app-show.json. */
export function secretStatusToJson(status: SecretStatus): Readonly<Record<string, unknown>> {
  const { isPinExpired = false, name, newest, onChange, running, unavailable, update, version } = status;
  return {
    name,
    on_change: onChange,
    version: version ?? null,
    newest: newest ?? null,
    unavailable: unavailable ?? null,
    version_expired: isPinExpired,
    running,
    update: update?.state ?? null,
  };
}

/** Formats the table of an app's secrets. */
export function secretSection(statuses: readonly SecretStatus[] | undefined, role: string): DetailSection {
  const rows = (statuses ?? []).map((status) => [
    status.name,
    status.onChange === 'none' ? 'newest' : String(status.version ?? '-'),
    String(status.newest ?? '-'),
    status.running.map(({ instances, version }) => `${instances} on version ${version}`).join(', '),
    noteOf(status, role),
  ]);
  return tableSection('Secrets', ['Secret', 'Version', 'Newest', 'Instances', 'Note'], rows);
}
