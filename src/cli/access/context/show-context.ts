/** Implements `context show`: prints the selected cluster and the source of each setting. */
import { dirname, resolve } from 'node:path';
import { type ChosenCluster, configPath, loadContexts } from '../../../client/contexts/choose-cluster.js';
import {
  type CredentialSources,
  findCredentialSources,
  tryAdminSocket,
} from '../../../client/contexts/resolve-cluster.js';
import { formatAddress } from '../../../net/address.js';
import type { Console } from '../../shared/output/console.js';
import { formatJsonOrYaml, type OutputFormat } from '../../shared/output/output-format.js';
import { formatTable } from '../../shared/output/table.js';
import { formatContextMasters } from './change-contexts.js';

export interface ShowContextOptions {
  readonly format: OutputFormat;
  readonly origin: boolean;
}

interface Setting {
  readonly name: 'context' | 'masters' | 'ca' | 'token_file' | 'readonly' | 'confirm' | 'color' | 'admin_socket';
  readonly text: string;
  /** The value for `--json` output. */
  readonly value: unknown;
  readonly origin: string;
}

const SECURITY_SETTINGS: ReadonlySet<string> = new Set(['ca', 'token_file', 'admin_socket']);

export async function showContext(
  cluster: ChosenCluster,
  { format, origin }: ShowContextOptions,
  env: NodeJS.ProcessEnv,
  console: Console,
): Promise<void> {
  if (format === 'name') return console.print(`${cluster.context?.name ?? formatContextMasters(cluster)}\n`);
  const sources = await findEffectiveSources(cluster, env);
  const settings = settingsOf(cluster, sources, env);
  if (format === 'json' || format === 'yaml') {
    const values = settings.map(({ name, value }) => [name, value]);
    const origins = Object.fromEntries(settings.map((setting) => [setting.name, setting.origin]));
    const record = { ...Object.fromEntries(values), origin: origins, connection: connectionOf(sources) };
    return console.print(await formatJsonOrYaml(format, record));
  }
  // Hide unset security settings, which are irrelevant to unsecured clusters.
  const shown = settings.filter(({ name, value }) => value !== null || !SECURITY_SETTINGS.has(name));
  const rows = shown.map((setting) => [setting.name, setting.text, ...(origin ? [setting.origin] : [])]);
  const heads = ['SETTING', 'VALUE', ...(origin ? ['ORIGIN'] : [])];
  await console.print(`${formatTable(heads, rows).join('\n')}\n`);
  if (cluster.source !== 'MESOCTL_MASTER') return;
  const { current } = await loadContexts(env);
  if (current !== undefined)
    console.printMessage(
      `MESOCTL_MASTER overrides the current context, ${current}. To remove it: unset MESOCTL_MASTER`,
    );
}

/** Returns the credential sources in effect. Queries the admin socket to see if its master is in the cluster. */
async function findEffectiveSources(chosen: ChosenCluster, env: NodeJS.ProcessEnv): Promise<CredentialSources> {
  const sources = await findCredentialSources(chosen, env);
  // Keeps the socket in the result if querying it fails, because other commands would use the same socket and fail too.
  const cluster = await tryAdminSocket(sources).catch(() => undefined);
  return cluster === undefined ? sources : { ...sources, cluster, socket: cluster.access && sources.socket };
}

/** Returns the settings with which the client libraries connect. */
function connectionOf({ ca, cluster, socket, token }: CredentialSources): object {
  const caFile = ca?.path ?? (socket && resolve(dirname(socket.path), 'ca.pem'));
  return {
    masters: cluster.masters.map(formatAddress),
    ca_file: caFile === undefined ? null : resolve(caFile),
    token_file: token === undefined ? null : resolve(token.path),
    readonly: cluster.context?.readonly ?? false,
  };
}

/** Returns the settings that docs/schemas/context-show.json specifies. */
function settingsOf(
  { context, masters, source }: ChosenCluster,
  { cluster, login, socket }: CredentialSources,
  env: NodeJS.ProcessEnv,
): readonly Setting[] {
  const path = configPath(env);
  const chosenBy = source === 'current' ? `current in ${path}` : source;
  const inFile = context === undefined ? 'default' : `contexts.${context.name} in ${path}`;
  const ofContext = (name: Setting['name'], value: string | boolean | undefined, text: string): Setting => {
    const isSet = value !== undefined && value !== false;
    return { name, text, value: value ?? null, origin: isSet ? inFile : 'default' };
  };
  const owner = login ?? (socket === undefined ? context : undefined);
  const ofFile = (name: Setting['name'], variable: string, stored: string | undefined): Setting => {
    const value = env[variable] || stored;
    const storedIn = stored === undefined ? 'default' : `contexts.${owner?.name} in ${path}`;
    return { name, text: value ?? '', value: value ?? null, origin: env[variable] ? variable : storedIn };
  };
  const socketOrigin = socket?.isNamed ? 'MESOCTL_ADMIN_SOCKET' : 'default';
  const isLocal = socket !== undefined && cluster.source === 'default';
  const addresses = (isLocal ? cluster.masters : masters).map(formatAddress);
  const mastersOrigin = context === undefined ? chosenBy : inFile;
  return [
    {
      name: 'context',
      text: context?.name ?? '',
      value: context?.name ?? null,
      origin: context === undefined ? 'default' : chosenBy,
    },
    { name: 'masters', text: addresses.join(','), value: addresses, origin: isLocal ? socketOrigin : mastersOrigin },
    ofFile('ca', 'MESOCTL_CA_FILE', owner?.ca),
    ofFile('token_file', 'MESOCTL_TOKEN_FILE', owner?.tokenFile),
    ofContext('readonly', context?.readonly ?? false, context?.readonly === true ? 'yes' : 'no'),
    ofContext('confirm', context?.confirm, context?.confirm ?? ''),
    ofContext('color', context?.color, context?.color ?? ''),
    { name: 'admin_socket', text: socket?.path ?? '', value: socket?.path ?? null, origin: socketOrigin },
  ];
}
