/** Implements `whoami`: prints the authenticated identity and its permissions. */
import { sh } from '../../../base/text/shell-word.js';
import {
  accessLevelName,
  callerToJson,
  formatAllowedNames,
  formatRelativeTime,
  formatRoles,
} from '../../../views/fields/access/account-records.js';
import { replaceControlChars } from '../../../views/text/width.js';
import type { WhoAmI } from '../../../wire/gen/mesoctl-security.js';
import { formatJsonOrYaml, type OutputFormat } from '../../shared/output/output-format.js';
import { formatTable } from '../../shared/output/table.js';
import { type AccountSession, callAccountApi, formatMasterAddress } from '../../shared/sessions/account-calls.js';

export async function whoAmI(format: OutputFormat, session: AccountSession): Promise<void> {
  const { console, nowMs } = session;
  const caller = (await callAccountApi({ type: 'WHOAMI' }, 'whoami', 'the response', session)) ?? { security: 'off' };
  if (format === 'json' || format === 'yaml')
    return console.print(await formatJsonOrYaml(format, callerToJson(caller)));
  if (format === 'name') return console.print(`${caller.principal ?? ''}\n`);
  if (caller.principal === undefined) {
    const isOpen = caller.security === 'off';
    console.printMessage(
      isOpen
        ? 'This cluster is not secured and requires no login.'
        : 'Not logged in: no credentials were sent to the masters.',
    );
    if (!isOpen) console.printMessage(`Try: ${sh`mesoctl login ${formatMasterAddress(session.client)}`}`);
    return undefined;
  }
  await console.print(
    `${formatTable(['NAME', 'LEVEL', 'ROLES', 'RUN AS', 'EXPIRES'], [cellsOf(caller, nowMs() / 1000)]).join('\n')}\n`,
  );
  return undefined;
}

function cellsOf(
  { deploy, expires_at, level, principal = '', roles, run_as, view_roles }: WhoAmI,
  now: number,
): readonly string[] {
  const levelName = accessLevelName({ deploy, level });
  const runAs = levelName === 'view' ? '' : formatAllowedNames(run_as);
  return [
    replaceControlChars(principal),
    levelName ?? '',
    formatRoles({ level, roles, view_roles }),
    runAs,
    formatRelativeTime(expires_at, now),
  ];
}
