/**
 * Implements `login`: stores a cluster's CA certificates and an access token next to the CLI configuration file, in
 * files named after the context.
 *
 * Invariants: no secret is sent before the master is verified against a trusted CA, and nothing is written before the
 * master has accepted the token.
 */

import { existsSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import { MesoError } from '../../../base/error.js';
import { readTextFile, readTextStream } from '../../../base/system/read-text.js';
import { sh } from '../../../base/text/shell-word.js';
import { type Access, bearer, withRelay } from '../../../client/access.js';
import { readCaBundle, validateAccessToken } from '../../../client/contexts/access-files.js';
import {
  chooseCluster,
  configPath,
  loadContexts,
  resolveMasterAddresses,
} from '../../../client/contexts/choose-cluster.js';
import { checkContextName } from '../../../client/contexts/contexts.js';
import { findLoggedInContext } from '../../../client/contexts/find-login.js';
import { refreshStoredMasters } from '../../../client/contexts/learn-masters.js';
import { fetchVerifiedCas } from '../../../client/contexts/refresh-ca.js';
import { LeaderRoute } from '../../../client/leader-route.js';
import { OperatorClient } from '../../../client/operator-client.js';
import { type Address, formatAddress } from '../../../net/address.js';
import { normalizePastedToken } from '../../../security/tokens/pasted.js';
import { formatCaller } from '../../../views/fields/access/account-records.js';
import { promptSecret } from '../../shared/input/prompt-secret.js';
import type { Console } from '../../shared/output/console.js';
import { warnIfEnvOverrides } from '../context/change-contexts.js';
import { computeCertFingerprint, fetchUnverifiedCas } from './fetch-ca.js';
import { saveLogin } from './saved-login.js';

export interface LoginOptions {
  /** Comma-separated HOST:PORT addresses. Undefined selects the masters of the context. */
  readonly masters: string | undefined;
  readonly context: string | undefined;
  /** User name for a password login. */
  readonly user: string | undefined;
  /** Path of a file with the token, or `-` for stdin. */
  readonly tokenFile: string | undefined;
  /** Path of a CA bundle, or the SHA-256 fingerprint of a CA certificate. */
  readonly ca: string | undefined;
  readonly timeoutMs: number;
  /** Logs in through single sign-on, with the OAuth device flow. */
  readonly sso?: boolean | undefined;
  /** The team for which a CI job logs in. */
  readonly ciTeam?: string | undefined;
}

interface Target {
  readonly masters: readonly Address[];
  /** Context name. Undefined if the cluster has no context yet. */
  readonly context: string | undefined;
  readonly authorities: readonly string[] | undefined;
}

const SHA256 = /^(?:sha256[:=])?((?:[0-9a-f]{2}:?){32})$/i;

export async function logIn(options: LoginOptions, env: NodeJS.ProcessEnv, console: Console): Promise<void> {
  const target = await findTarget(options, env);
  const authorities = await resolveTrustedCas(target, options, console);
  const token =
    options.sso === true || options.ciTeam !== undefined
      ? await requestSsoToken(
          options,
          new LeaderRoute({ masters: target.masters, access: withRelay({ authorities }) }),
          env,
          console,
        )
      : await findToken(options, { authorities, masters: target.masters }, console);
  const access = withRelay(accessWith(authorities, token));
  const client = new OperatorClient({ masters: target.masters, access });
  try {
    const signal = AbortSignal.timeout(options.timeoutMs);
    const { whoami } = await client.callExtension({ type: 'WHOAMI' }, { signal });
    if (whoami?.principal === undefined)
      throw new MesoError(
        'NOT_AUTHENTICATED',
        `${formatAddress(target.masters[0] ?? { host: '', port: 0 })} does not recognize this token`,
      );
    const name = target.context ?? (await chooseContextName(client, target.masters, env, signal));
    // On a reused CI runner, the current context is that of an earlier job, which may have used another cluster.
    const makesCurrent = options.ciTeam !== undefined;
    const isNew = await saveLogin({ name, masters: target.masters, authorities, token, makesCurrent }, env);
    const isSelected = isNew || makesCurrent;
    const source = { access, master: client.master };
    await refreshStoredMasters({ name, masters: target.masters }, source, env);
    await console.print(
      `Logged in to ${name} as ${formatCaller(whoami)}${isSelected ? ', now the current context' : ''}\n`,
    );
    const { current = name } = await loadContexts(env);
    if (makesCurrent) warnIfEnvOverrides(env, console);
    if (current !== name && options.masters !== undefined && options.context === undefined)
      console.printMessage(`mesoctl: warning: the current context is still ${current}`);
    if (!isSelected)
      console.hint(
        `Try: ${sh`mesoctl -c ${name} task list`}    or make it the current context: ${sh`mesoctl context use ${name}`}`,
      );
  } finally {
    client.close();
  }
}

async function requestSsoToken(
  { ciTeam, timeoutMs }: LoginOptions,
  route: LeaderRoute,
  env: NodeJS.ProcessEnv,
  console: Console,
): Promise<string> {
  const { requestTokenForCi, requestTokenWithDeviceFlow } = await import('./sso-login.js');
  return ciTeam === undefined
    ? requestTokenWithDeviceFlow({ route, timeoutMs }, console)
    : requestTokenForCi({ route, timeoutMs }, ciTeam, env);
}

function accessWith(authorities: readonly string[], token: string): Access {
  return { authorities, authorization: () => bearer(token) };
}

/** Resolves the cluster to log in to, reusing an existing context that has one of the given masters. */
async function findTarget(options: LoginOptions, env: NodeJS.ProcessEnv): Promise<Target> {
  const known = (ca: string | undefined, name: string) =>
    ca === undefined || options.ca !== undefined ? undefined : readSavedCas(ca, name, env);
  if (options.masters === undefined) {
    const { context, masters } = await chooseCluster({ context: options.context }, env);
    return { masters, context: context?.name, authorities: context && known(context.ca, context.name) };
  }
  const masters = resolveMasterAddresses(options.masters, {});
  if (options.context !== undefined) {
    const invalid = checkContextName(options.context);
    if (invalid !== undefined) throw new MesoError('BAD_INPUT', invalid.message);
    return { masters, context: options.context, authorities: undefined };
  }
  const context = await findLoggedInContext(masters, env);
  return {
    masters: context?.masters ?? masters,
    context: context?.name,
    authorities: context && known(context.ca, context.name),
  };
}

/** Reads the saved CA certificates of a context. Returns undefined if the file is missing; the login recreates it. */
function readSavedCas(ca: string, name: string, env: NodeJS.ProcessEnv): readonly string[] | undefined {
  const path = resolve(dirname(configPath(env)), ca);
  return existsSync(path) ? readCaBundle(path, `context ${name}, ca`) : undefined;
}

/** Returns the CA certificates to trust. Throws TLS_UNKNOWN_CA if the CA cannot be confirmed or the user rejects it. */
async function resolveTrustedCas(target: Target, options: LoginOptions, console: Console): Promise<readonly string[]> {
  let firstError: MesoError | undefined;
  for (const master of target.masters) {
    try {
      return await resolveCasAt(master, target, options, console);
    } catch (error) {
      if (!(error instanceof MesoError) || error.code !== 'NO_MASTER') throw error;
      firstError ??= error;
    }
  }
  throw firstError ?? new MesoError('BAD_INPUT', 'no master address specified');
}

async function resolveCasAt(
  master: Address,
  target: Target,
  { ca }: LoginOptions,
  console: Console,
): Promise<readonly string[]> {
  const wanted = SHA256.exec(ca ?? '')?.[1]
    ?.replaceAll(':', '')
    .toUpperCase();
  const given = ca === undefined ? target.authorities : wanted === undefined ? readCaBundle(ca, '--ca') : undefined;
  const known = given ?? (wanted === undefined ? [] : [await findPinned(master, wanted)]);
  // A master that passes verification also returns the successors of the trusted CAs.
  const currentCas = known.length === 0 ? [] : await fetchVerifiedCas(master, known).catch(() => []);
  if (currentCas.length > 0) return currentCas;
  return ca === undefined ? promptToTrustCa(master, console) : known;
}

/**
 * Fetches the CA certificate with the given SHA-256 fingerprint over an unverified connection. It may be a retired CA
 * that has cross-signed the current one.
 */
async function findPinned(master: Address, wanted: string): Promise<string> {
  const presented = await fetchUnverifiedCas(master, { former: true });
  const found = presented.find((pem) => computeCertFingerprint(pem).replaceAll(':', '') === wanted);
  if (found !== undefined) return found;
  const [newest = ''] = presented.map(computeCertFingerprint);
  throw unknown(`the CA of ${formatAddress(master)} (SHA-256 ${newest}) does not match --ca`, []);
}

async function promptToTrustCa(master: Address, console: Console): Promise<readonly string[]> {
  const presented = await fetchUnverifiedCas(master);
  const fingerprints = presented.map(computeCertFingerprint);
  const name = formatAddress(master);
  // The newest CA comes first, but masters serve certificates from the oldest until a rotation finishes.
  const inUse = fingerprints.at(-1) ?? '';
  if (!console.canPrompt)
    throw unknown(
      `the CA of ${name} (SHA-256 ${inUse}) is not trusted yet, and there is no terminal to confirm it. Verify the fingerprint with "mesoctl security show" on a master before you pass it to --ca`,
      [sh`mesoctl login ${name} --ca ${inUse.replaceAll(':', '')}`],
    );
  console.writeStderr(
    [
      `The CA of ${name} is not trusted yet. SHA-256 fingerprint:`,
      ...fingerprints.map((fingerprint) => `  ${fingerprint}`),
      'Compare it with the output of "mesoctl security show" on a master. Trust this CA? [y/N] ',
    ].join('\n'),
  );
  if (/^y(es)?$/i.test((await console.readLine())?.trim() ?? '')) return presented;
  throw unknown(`the CA of ${name} is not trusted; no credentials were sent`, []);
}

function unknown(message: string, suggestions: readonly string[]): MesoError {
  return new MesoError('TLS_UNKNOWN_CA', message, { suggestions });
}

/**
 * Gets an access token from a password login, a file or a prompt. Throws BAD_INPUT if the input is not an access token.
 */
async function findToken(
  { timeoutMs, tokenFile, user }: LoginOptions,
  cluster: { readonly authorities: readonly string[]; readonly masters: readonly Address[] },
  console: Console,
): Promise<string> {
  if (user !== undefined && tokenFile !== undefined)
    throw new MesoError('BAD_INPUT', '--user and --token-file cannot be used together', {
      suggestions: ['--user to log in with a password, or --token-file to log in with a token'],
    });
  if (user !== undefined) {
    const { requestTokenWithPassword } = await import('./password-login.js');
    return requestTokenWithPassword(
      { user, password: await promptSecret(`Password for ${user}: `, console) },
      cluster,
      timeoutMs,
    );
  }
  if (tokenFile === undefined && !console.canPrompt)
    throw new MesoError('BAD_INPUT', 'cannot prompt for a token without a terminal', {
      suggestions: ['--token-file FILE', '--token-file - reads it from stdin'],
    });
  // A token that is entered on a terminal is never echoed.
  const text =
    tokenFile === undefined || (tokenFile === '-' && console.canPrompt)
      ? await promptSecret('Token (mct_...): ', console)
      : tokenFile === '-'
        ? await readTextStream(process.stdin)
        : await readTextFile(tokenFile).catch((error: Error) => {
            throw new MesoError('BAD_INPUT', `--token-file: ${error.message}`, { cause: error });
          });
  const token = normalizePastedToken(text);
  const problem = validateAccessToken(token);
  if (problem === undefined) return token;
  throw new MesoError('BAD_INPUT', `the input ${problem}`, {
    suggestions: ['on a master: mesoctl token create --user NAME'],
  });
}

/**
 * Picks an unused context name from the cluster name or the master's hostname. Throws BAD_INPUT if none is available.
 */
async function chooseContextName(
  client: OperatorClient,
  [master]: readonly Address[],
  env: NodeJS.ProcessEnv,
  signal: AbortSignal,
): Promise<string> {
  const { entries } = await loadContexts(env);
  const info = await client.getInfo({ signal }).catch(() => undefined);
  const host = master?.host ?? '';
  const names = [info?.cluster_name ?? '', host.split('.', 1)[0] ?? '', host, `at-${host.replaceAll(':', '-')}`];
  const free = names.find((name) => checkContextName(name) === undefined && !entries.has(name));
  if (free !== undefined) return free;
  throw new MesoError('BAD_INPUT', 'cannot derive an unused context name for this cluster', {
    suggestions: ['--context NAME'],
  });
}
