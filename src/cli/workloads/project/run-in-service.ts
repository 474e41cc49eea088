/** Implements `project run`, the counterpart of `docker compose run`. */
import { MesoError } from '../../../base/error.js';
import { invalidFlagError, unwrapParsedFlag } from '../../../base/flags/bad-flag.js';
import { splitCommand } from '../../../compose/variables.js';
import { send, withServicesSession } from '../../shared/sessions/services-session.js';
import { printWarnings } from '../app/apply-documents.js';
import { jobRunArgs } from '../job/job-request.js';
import { attachmentOf, envOf, followNewRun, type JobRunFlags, tieToCommand } from '../job/run-job.js';
import { getTerminalEnvVars } from '../task/local-terminal.js';

/** How long a run without stdin or a terminal outlives a killed command. */
const LEASE = '2m';

interface ProjectRunFlags extends JobRunFlags {
  readonly env?: readonly string[] | undefined;
  readonly entrypoint?: string | undefined;
}

/** `names` are the arguments before `--`. Returns the exit status. */
export function runInService(names: readonly string[], words: readonly string[], given: ProjectRunFlags) {
  const service = parseServiceName(names);
  const { detach } = given;
  const [entrypoint, ...entrypointArgs] = given.entrypoint === undefined ? [] : splitEntrypoint(given.entrypoint);
  if (service === undefined || (words.length === 0 && !entrypoint))
    throw new MesoError('BAD_INPUT', 'specify a project, one of its services, and a command after --', {
      suggestions: ['mesoctl project run PROJECT SERVICE -- COMMAND'],
    });
  const interactive = given.interactive ?? !detach;
  const tty = given.tty ?? (interactive && process.stdin.isTTY === true && process.stdout.isTTY === true);
  const flags = { ...given, interactive, tty, lease: detach ? undefined : LEASE };
  // A single word with spaces is a script, unless the caller has chosen its interpreter.
  const args = entrypoint ? [...entrypointArgs, ...words] : jobRunArgs(words);
  const request = {
    ...{ service, args, ...tieToCommand(flags), ...attachmentOf(flags) },
    // Like `cmd`, a script bypasses the entrypoint.
    entrypoint: !entrypoint && args.length > words.length ? '' : entrypoint,
    env: { ...(tty && getTerminalEnvVars()), ...envOf({ env: given.env ?? [] }) },
  };
  return withServicesSession(flags, async (session) => {
    const { native } = session.services;
    if (!(await send(session, (signal) => native.info(signal))).features.includes('service-runs'))
      throw new MesoError('REFUSED', 'cannot run the command: the scheduler is older than 0.4.0. Upgrade the masters');
    return followNewRun(session, flags, async () => {
      const response = await send(session, (signal) => native.submitRun(request, signal));
      printWarnings(response, session);
      return response;
    });
  });
}

/**
 * Splits a program from its arguments, as Compose does. A path with spaces, such as `/opt/my app/run`, stays whole unless
 * an option or another absolute path follows. Throws BAD_INPUT.
 */
export function splitEntrypoint(text: string): readonly string[] {
  if (!/^[^\s/]+\s|\s[-/]/.test(text)) return [text];
  const { cutAt, words } = unwrapParsedFlag('--entrypoint', splitCommand(text));
  if (cutAt === undefined) return words;
  throw invalidFlagError(
    '--entrypoint',
    `"${cutAt}" needs a shell: use --entrypoint 'sh -c', and put the script after --`,
  );
}

/** Accepts `PROJECT SERVICE`, `PROJECT/SERVICE` and `PROJECT PROJECT/SERVICE`. */
function parseServiceName([first = '', second, ...others]: readonly string[]): string | undefined {
  const name = second === undefined ? first : `${first}/${second.replace(`${first}/`, '')}`;
  return others.length === 0 ? /^\/?([^/]+\/[^/]+)$/.exec(name)?.[1] : undefined;
}
