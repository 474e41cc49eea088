/** Requests the list of masters for a context, so that commands keep working when the configured masters are down. */
import { lookup } from 'node:dns/promises';
import { MesoError } from '../../base/error.js';
import { type Address, formatAddress, hostAndPort } from '../../net/address.js';
import { buildMasterList, type MasterList, updateLearnedMasters } from '../../net/learned-masters.js';
import type { Access } from '../access.js';
import { OperatorClient } from '../operator-client.js';
import { rewriteFile } from './rewrite-file.js';
import {
  type ContextNameAndMasters,
  listKnownMasters,
  readStoredMasters,
  serializeStoredMasters,
  storedMastersPath,
} from './stored-masters.js';

const REFRESH_INTERVAL_MS = 60_000;
/**
 * Refresh interval after a denied request. A `framework` account may not list masters, and each denial adds a line to
 * the audit log.
 */
const REFUSED_INTERVAL_MS = 24 * 3_600_000;
const TIMEOUT_MS = 3_000;

export interface MasterAddressAndAccess {
  /** Credentials for the cluster. Undefined for an unsecured cluster. */
  readonly access: Access | undefined;
  /** The master that has just answered, if any. It is tried first. */
  readonly master: Address | undefined;
}

/** Refreshes the stored list if it is due. Never rejects: a later command tries again. */
export async function refreshStoredMastersIfDue(
  context: ContextNameAndMasters,
  source: MasterAddressAndAccess,
  env: NodeJS.ProcessEnv,
): Promise<void> {
  const remainingMs = readStoredMasters(context, env).refreshAtMs - Date.now();
  // A delay above the longest interval means that the clock was set back after the file was written.
  if (remainingMs <= 0 || remainingMs > REFUSED_INTERVAL_MS) await refreshStoredMasters(context, source, env);
}

/** Refreshes the stored list. Never rejects. */
export async function refreshStoredMasters(
  context: ContextNameAndMasters,
  { access, master }: MasterAddressAndAccess,
  env: NodeJS.ProcessEnv,
): Promise<void> {
  const known = listKnownMasters(context, env);
  let { learned } = readStoredMasters(context, env);
  let intervalMs = REFRESH_INTERVAL_MS;
  try {
    const list = await requestList(master === undefined ? known : [master, ...known], access);
    const isSecured = access?.authorities !== undefined;
    if (isSecured || (await includesAny(list, known))) learned = updateLearnedMasters(learned, list);
  } catch (error) {
    if (error instanceof MesoError && error.code === 'NOT_ALLOWED') intervalMs = REFUSED_INTERVAL_MS;
  }
  const text = serializeStoredMasters(context, { learned, refreshAtMs: Date.now() + intervalMs });
  const timeouts = { claimMs: TIMEOUT_MS / 2, totalMs: TIMEOUT_MS };
  // Ignore write errors, because the configuration directory may be read-only.
  await rewriteFile(storedMastersPath(context, env), () => text, timeouts).catch(() => undefined);
}

async function requestList(masters: readonly Address[], access: Access | undefined): Promise<MasterList> {
  const client = new OperatorClient({ access, masters, unreachableTimeoutMs: TIMEOUT_MS });
  try {
    const { members } = await client.members({ signal: AbortSignal.timeout(TIMEOUT_MS) });
    return buildMasterList((members.members ?? []).map(({ api_address: address }) => address));
  } finally {
    client.close();
  }
}

/**
 * Returns whether this machine reaches one of the masters at the address that it advertises. Behind a tunnel or NAT
 * it does not, and the advertised addresses could lead to another cluster. An open cluster has no certificate to detect that.
 */
async function includesAny({ addresses }: MasterList, known: readonly Address[]): Promise<boolean> {
  if (known.some((master) => addresses.includes(formatAddress(master)))) return true;
  const resolved = await Promise.all(
    known.map(async ({ host, port }) =>
      (await lookup(host, { all: true }).catch(() => [])).map(({ address }) => hostAndPort(address, port)),
    ),
  );
  return resolved.flat().some((address) => addresses.includes(address));
}
