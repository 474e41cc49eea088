/** Parses restic's environment variables from a backup's secret. Error messages never include their values. Pure. */
import { MesoError } from '../../../base/error.js';
import { isRejection } from '../../../base/rejection.js';
import { parseEnvFile } from '../../../base/text/env-file.js';

export type ResticSettings = Readonly<Record<string, string>>;

/**
 * Maps each network-only backend to its required credential variables: one from each inner list must be set. Without
 * them, restic would search the host for credentials.
 */
const REMOTE_BACKENDS = new Map([
  ['s3', [['AWS_ACCESS_KEY_ID'], ['AWS_SECRET_ACCESS_KEY']]],
  ['b2', [['B2_ACCOUNT_ID'], ['B2_ACCOUNT_KEY']]],
  ['azure', [['AZURE_ACCOUNT_NAME'], ['AZURE_ACCOUNT_KEY', 'AZURE_ACCOUNT_SAS']]],
  ['rest', []],
]);
/** The variables allowed in restricted settings. None of them names a file or a command on the host. */
const PLAIN_VARIABLES = new Set([
  ...[...REMOTE_BACKENDS.values()].flat(2),
  ...['RESTIC_REPOSITORY', 'RESTIC_PASSWORD', 'RESTIC_COMPRESSION', 'RESTIC_PACK_SIZE', 'RESTIC_REST_USERNAME'],
  ...['RESTIC_REST_PASSWORD', 'AWS_DEFAULT_REGION', 'AWS_SESSION_TOKEN', 'HTTP_PROXY', 'HTTPS_PROXY', 'NO_PROXY'],
]);

/**
 * Parses and validates the settings. If `restriction` is set, rejects settings that could use this host's files or
 * programs, and appends `restriction` to the error message. Throws BAD_INPUT.
 */
export function readResticSettings(text: string, restriction?: string): ResticSettings {
  const invalid = (why: string) => new MesoError('BAD_INPUT', `cannot use the backup settings: ${why}`);
  const pairs = parseEnvFile(text);
  if (isRejection(pairs)) throw invalid(pairs.message);
  if (!pairs.every((pair) => /^\w+=[^\0]*$/.test(pair))) throw invalid('each line must be NAME=VALUE');
  const settings: ResticSettings = Object.fromEntries(pairs.map((pair) => pair.split(/=(.*)/s)));
  const why = restriction && findHostAccess(settings);
  if (why) throw invalid(`${why}. ${restriction}`);
  if (!settings.RESTIC_REPOSITORY) throw invalid('RESTIC_REPOSITORY is missing');
  // Without a password, restic would read one from stdin, which carries the archive.
  if (!(settings.RESTIC_PASSWORD || settings.RESTIC_PASSWORD_FILE || settings.RESTIC_PASSWORD_COMMAND))
    throw invalid('RESTIC_PASSWORD is missing');
  return settings;
}

function findHostAccess(settings: ResticSettings): string | undefined {
  const other = Object.keys(settings).find((name) => !PLAIN_VARIABLES.has(name));
  if (other !== undefined) return `${/^[A-Z\d_]+$/.test(other) ? other : 'a variable'} is not allowed`;
  const keys = REMOTE_BACKENDS.get(/^(\w+):/.exec(settings.RESTIC_REPOSITORY ?? '')?.[1] ?? '');
  // Require http(s) for the REST backend, which could otherwise reach the host's Unix sockets through http+unix.
  if (keys === undefined || /^rest:(?!https?:\/\/)/.test(settings.RESTIC_REPOSITORY ?? ''))
    return 'RESTIC_REPOSITORY must begin with s3:, b2:, azure:, rest:http:// or rest:https://';
  const missing = keys.find((names) => !names.some((name) => settings[name]));
  return missing && `${missing.join(' or ')} is missing`;
}

/** Removes credentials from restic's output. */
export function redact(text: string, settings: ResticSettings): string {
  return Object.entries(settings)
    .filter(([name, value]) => value !== '' && /(PASSWORD|KEY|TOKEN|SAS)$/.test(name))
    .reduce((rest, [, value]) => rest.replaceAll(value, '***'), text.replaceAll(/\/\/\S+@/g, '//***@'));
}
