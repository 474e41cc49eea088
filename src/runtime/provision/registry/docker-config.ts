/** Parses the registry credentials that `docker login` stores in `config.json` or the older `.dockercfg`. Pure. */
import { isJsonObject } from '../../../base/json-object.js';
import { ImageFailure } from '../image-source.js';
import { isDockerHub, type RegistryEndpoint, refersToRegistry } from './endpoints.js';

export interface Credentials {
  /** Basic credentials as `name:password`. */
  readonly basic?: string | undefined;
  /** A refresh token that is exchanged for access tokens. */
  readonly identityToken?: string | undefined;
  /** A bearer token that is sent to the registry directly. */
  readonly registryToken?: string | undefined;
  /**
   * The NAME of the `docker-credential-NAME` helper, if the configuration delegates to one instead of holding
   * credentials.
   */
  readonly helper?: string | undefined;
  /** Why the credential helper failed. It is reported only if the registry then rejects the pull. */
  readonly helperError?: string | undefined;
}

type Fields = Readonly<Record<string, unknown>>;
type Repository = Pick<RegistryEndpoint, 'name' | 'repository'>;

/**
 * Returns the credentials from the first configuration that has any for the registry. Throws ImageFailure, without
 * quoting the configuration.
 */
export function findCredentials(texts: readonly string[], endpoint: Repository): Credentials | undefined {
  const found = texts.map(readConfig).flatMap((config) => {
    const entries = entriesFor(endpoint, 'auths' in config ? config.auths : config);
    const [known] = entries.flatMap((entry) => readCredentials(entry) ?? []);
    return known ?? helperOf(config, endpoint, entries.length > 0) ?? [];
  });
  return found.find(hasPasswordOrToken) ?? found[0];
}

/** Whether the credentials contain a password or token. */
export function hasPasswordOrToken({ basic, identityToken, registryToken }: Credentials): boolean {
  return [basic, identityToken, registryToken].some((value) => value !== undefined);
}

/** Returns the credential helper that a configuration names for a registry. Throws as `findCredentials` does. */
export function findCredentialHelper(text: string, endpoint: Repository): string | undefined {
  const config = readConfig(text);
  // A helper may ignore the port, and a task that names `HOST:80` must not have the password of HOST sent in plaintext.
  const usesStore = !endpoint.name.endsWith(':80') || entriesFor(endpoint, config.auths).length > 0;
  return helperOf(config, endpoint, usesStore)?.helper;
}

/** The name under which `docker login` stores a registry's credentials. */
export function dockerLoginServerAddress(name: string): string {
  return isDockerHub(name) ? 'https://index.docker.io/v1/' : name;
}

export function splitUsernameAndPassword(pair: string): { readonly username: string; readonly password: string } {
  const colon = pair.indexOf(':');
  return { username: pair.slice(0, colon), password: pair.slice(colon + 1) };
}

/**
 * Returns a JSON object's non-empty string fields, keyed by lower-case name because Go ignores key case. Returns an
 * empty map for invalid JSON.
 */
export function parseStringFields(text: string): ReadonlyMap<string, string> {
  try {
    return stringFieldsOf(JSON.parse(text));
  } catch {
    return new Map();
  }
}

function stringFieldsOf(value: unknown): ReadonlyMap<string, string> {
  const entries = isJsonObject(value) ? Object.entries(value) : [];
  return new Map(entries.flatMap(([key, field]) => (isText(field) ? [[key.toLowerCase(), field] as const] : [])));
}

function readConfig(text: string): Fields {
  let config: unknown;
  try {
    config = JSON.parse(text);
  } catch {
    // The error below replaces the parser's, which could quote secrets.
  }
  if (isJsonObject(config) && (!('auths' in config) || config.auths === null || isJsonObject(config.auths)))
    return config;
  throw new ImageFailure(
    'cannot be pulled: the registry credentials are not a valid Docker configuration',
    'provide the content of a config.json, as written by `docker login`',
  );
}

/**
 * Returns the matching entries, most specific first. Podman also keys credentials by namespace, as in `quay.io/shop`.
 * As in Docker, the key that `docker login` writes precedes other spellings, which may hold an outdated password.
 */
function entriesFor({ name, repository }: Repository, entries: unknown): readonly unknown[] {
  return Object.entries(entries ?? {})
    .map(([key, entry]) => ({ key, entry, part: partOf(key), isExact: key === dockerLoginServerAddress(name) }))
    .filter(({ key, part }) => refersToRegistry(key, name) && `${repository}/`.startsWith(part))
    .sort((a, b) => b.part.length - a.part.length || Number(b.isExact) - Number(a.isExact))
    .map(({ entry }) => entry);
}

/**
 * Returns a key's repository prefix, such as `shop/`, or '' for the whole registry. URL paths that Docker writes are
 * ignored.
 */
function partOf(key: string): string {
  const [, path = ''] = /^[^/]+\/(.*?)\/*$/.exec(key) ?? [];
  return path === '' || key.includes('://') || /^v[12]$/.test(path) ? '' : `${path}/`;
}

function helperOf(
  { credHelpers, credsStore }: Fields,
  endpoint: Repository,
  isKnown: boolean,
): Credentials | undefined {
  const helper = entriesFor(endpoint, credHelpers)[0] ?? (isKnown ? credsStore : undefined);
  return isText(helper) ? { helper } : undefined;
}

function readCredentials(entry: unknown): Credentials | undefined {
  const { auth, identitytoken, password, registrytoken, username } = Object.fromEntries(stringFieldsOf(entry));
  const pair = isText(username) && isText(password) ? `${username}:${password}` : undefined;
  // Some programs end the password with NULs.
  const basic = isText(auth) ? Buffer.from(auth, 'base64').toString('utf8').replace(/\0+$/, '') : pair;
  const credentials = {
    basic: basic?.includes(':') ? basic : undefined,
    identityToken: identitytoken,
    registryToken: registrytoken,
  };
  return hasPasswordOrToken(credentials) ? credentials : undefined;
}

function isText(value: unknown): value is string {
  return typeof value === 'string' && value !== '';
}
