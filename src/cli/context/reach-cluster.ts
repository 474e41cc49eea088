/**
 * By what a command is let into its cluster: the files that the environment or its context names, else what the master of this machine says of
 * whoever may open its socket, else nothing. Everything that makes a client of a cluster begins here.
 *
 * Invariants: for an open cluster nobody is asked, and nothing more is loaded; a token goes only to masters that are known by their
 * authority.
 */
import { existsSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import type { Access } from '../../client/access.js';
import type { Address } from '../../net/address.js';
import { findAdminSocket } from './admin-socket.js';
import { type ChosenCluster, type ClusterFlags, chooseCluster, configPath } from './choose-cluster.js';
import type { Context } from './contexts.js';

export interface ReachedCluster extends ChosenCluster {
  /** undefined: it is open, as far as we know. */
  readonly access: Access | undefined;
  /** To be said once. */
  readonly warning?: string | undefined;
}

/** Throws as `chooseCluster`, and BAD_INPUT for files that cannot be used. */
export async function reachCluster(flags: ClusterFlags, env: NodeJS.ProcessEnv): Promise<ReachedCluster> {
  const cluster = await withLearnedMasters(await chooseCluster(flags, env), env);
  const { MESOCTL_ADMIN_SOCKET: socket = '', MESOCTL_CA_FILE: caFile = '', MESOCTL_TOKEN_FILE: tokenFile = '' } = env;
  const hasFiles = caFile !== '' || tokenFile !== '';
  // The environment wins over the file, here as elsewhere.
  if (socket !== '' && !hasFiles && cluster.source === 'current')
    return bySocket({ ...cluster, source: 'default' }, env);
  const context = cluster.context ?? (await loggedInAt(cluster.masters, env));
  if (!hasFiles && context?.ca === undefined)
    return cluster.context === undefined ? bySocket(cluster, env) : open(cluster);
  const { accessByFiles, warningOfToken } = await import('./access-files.js');
  const files = { caFile, tokenFile, context, configFile: configPath(env) };
  if (caFile === '' && context?.ca === undefined) {
    // A token of somebody else, beside a master that says by which authority it is known.
    const own = await bySocket(cluster, env);
    const access = accessByFiles({ ...files, known: own.access?.authorities });
    return { ...own, access, warning: warningOfToken(files) };
  }
  const access = accessByFiles(files);
  if (access.authorization !== undefined) return { ...cluster, access, warning: warningOfToken(files) };
  // Nobody is logged in, and whoever owns a master of it need not be.
  const byMaster = await bySocket(cluster, env);
  return byMaster.access === undefined ? { ...cluster, access } : byMaster;
}

/**
 * Updates the context of a finished command: it stores the cluster's current masters, and a new CA that `master` has
 * presented. Never rejects.
 */
export async function refreshContext(
  cluster: ReachedCluster,
  master: Address | undefined,
  env: NodeJS.ProcessEnv,
): Promise<void> {
  const { access, context, source } = cluster;
  // With the source `default`, the admin socket has replaced the context's cluster by that of this machine.
  if (context !== undefined && source !== 'default' && !hasJustLoggedOut(context, env)) {
    const { learnMastersIfDue } = await import('./learn-masters.js');
    await learnMastersIfDue(context, { access, master }, env);
  }
  if (context?.ca === undefined || access?.authorities === undefined) return;
  const { renewAuthorities } = await import('./renew-authorities.js');
  await renewAuthorities(cluster, master, env);
}

/** After `logout`, a request with the deleted token would be logged as a failed login. */
function hasJustLoggedOut({ tokenFile }: Context, env: NodeJS.ProcessEnv): boolean {
  return tokenFile !== undefined && !existsSync(resolve(dirname(configPath(env)), tokenFile));
}

async function withLearnedMasters(cluster: ChosenCluster, env: NodeJS.ProcessEnv): Promise<ChosenCluster> {
  if (cluster.context === undefined) return cluster;
  const { allMastersOf } = await import('./stored-masters.js');
  return { ...cluster, masters: allMastersOf(cluster.context, env) };
}

function open(cluster: ChosenCluster): ReachedCluster {
  return { ...cluster, access: undefined };
}

async function bySocket(cluster: ChosenCluster, env: NodeJS.ProcessEnv): Promise<ReachedCluster> {
  const socket = findAdminSocket(env);
  if (socket === undefined) return open(cluster);
  const { accessByMaster } = await import('./admin-access.js');
  return accessByMaster(cluster, socket);
}

/** Keys of a context that only secured clusters have. */
const OF_SECURED = /(^|[\s{,'"])(ca|token_file)['"]?\s*:/m;

/**
 * The context of a login at one of these masters, for whoever names the masters themselves: the one in use, else the first. A file that is broken
 * keeps nobody from a cluster that it is not asked about.
 */
async function loggedInAt(masters: readonly Address[], env: NodeJS.ProcessEnv): Promise<Context | undefined> {
  const path = configPath(env);
  if (!existsSync(path)) return undefined;
  try {
    const { readTextFileSync } = await import('../../base/system/read-text.js');
    if (!OF_SECURED.test(readTextFileSync(path))) return undefined;
    const { findLogin } = await import('./find-login.js');
    return await findLogin(masters, env);
  } catch {
    return undefined;
  }
}
