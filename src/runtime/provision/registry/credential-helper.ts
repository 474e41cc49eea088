/**
 * Runs Docker credential helpers (`docker-credential-NAME get`). A helper has the agent's privileges and environment, so only the agent's
 * own Docker configuration can name one.
 */
import { getErrorMessage } from '../../../base/error.js';
import { runCommand } from '../../process/run-command.js';
import {
  type Credentials,
  dockerLoginServerAddress,
  findCredentialHelper,
  findCredentials,
  hasPasswordOrToken,
  parseStringFields,
} from './docker-config.js';
import type { RegistryEndpoint } from './endpoints.js';

const TIMEOUT_MS = 30_000;
const MAX_MESSAGE_CHARS = 200;
/** Sentinel values defined by the credential helper protocol. */
const NOT_FOUND = 'credentials not found in native keychain';
const IDENTITY_TOKEN_USER = '<token>';

export interface CredentialSources {
  /** The Docker configurations that came with the task, as text. They take precedence, in this order. */
  readonly taskConfigs: readonly string[];
  readonly agentConfig: string | undefined;
  /** Value of `--docker-credential-helpers`. */
  readonly runsHelpers?: boolean | undefined;
}

/** Returns the Docker configurations in order of precedence, for `findCredentials`. */
export function dockerConfigsByPrecedence({ agentConfig, taskConfigs }: CredentialSources): readonly string[] {
  return agentConfig === undefined ? taskConfigs : [...taskConfigs, agentConfig];
}

/**
 * Gets a registry's credentials from its helper, or returns undefined if no helper applies. If the helper fails or has
 * no entry, the pull continues with the agent's `auths` or anonymously, so that public images stay available. Throws
 * ImageFailure for an invalid configuration, or the abort reason if aborted.
 */
export async function queryCredentialHelper(
  { agentConfig, runsHelpers, taskConfigs }: CredentialSources,
  endpoint: Pick<RegistryEndpoint, 'name' | 'repository'>,
  signal: AbortSignal,
): Promise<Credentials | undefined> {
  if (runsHelpers !== true || agentConfig === undefined) return undefined;
  const helper = findCredentialHelper(agentConfig, endpoint);
  if (helper === undefined || hasPasswordOrToken(findCredentials(taskConfigs, endpoint) ?? {})) return undefined;
  const configured = findCredentials([agentConfig], endpoint) ?? {};
  const fallback = hasPasswordOrToken(configured) ? configured : {};
  try {
    return (
      (await runHelper(`docker-credential-${helper}`, dockerLoginServerAddress(endpoint.name), signal)) ?? fallback
    );
  } catch (error) {
    signal.throwIfAborted();
    return { ...fallback, helperError: getErrorMessage(error) };
  }
}

async function runHelper(program: string, server: string, signal: AbortSignal): Promise<Credentials | undefined> {
  if (program.includes('/')) throw new Error(`${program} is not the name of a program on the PATH`);
  // Pass on the environment, because helpers read variables such as AWS_PROFILE. Omit the agent's own settings, which
  // include secrets.
  const environment = Object.fromEntries(Object.entries(process.env).filter(([name]) => !/^MESO(S|CTL)_/.test(name)));
  const result = await runCommand(program, ['get'], { environment, input: server, signal, timeoutMs: TIMEOUT_MS });
  if (result.exitStatus !== 0) {
    if (result.stdout.trim() === NOT_FOUND) return undefined;
    // Helpers print errors to stdout. JSON is withheld, because it can contain the secret and the task's owner sees the message.
    const [output = ''] = (result.stdout.trim() || result.stderr.trim()).split(/[{\n]/, 1);
    throw new Error(
      `${program} failed with ${result.signal ?? `status ${result.exitStatus}`}: ${output.slice(0, MAX_MESSAGE_CHARS)}`,
    );
  }
  const fields = parseStringFields(result.stdout);
  const [username = IDENTITY_TOKEN_USER, secret] = [fields.get('username'), fields.get('secret')];
  if (secret === undefined) throw new Error(`${program} printed no JSON object with a Secret`);
  return username === IDENTITY_TOKEN_USER ? { identityToken: secret } : { basic: `${username}:${secret}` };
}
