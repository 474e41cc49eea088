/**
 * A cluster may get a new authority, for which the old one vouches: a login keeps it as soon as a master shows it. Those that count no more go
 * within a day.
 */
import { stat, utimes } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { writeDurably } from '../../base/system/durable-file.js';
import { accessTo } from '../../client/access.js';
import { readBody, sendRequest } from '../../client/http-request.js';
import type { Address } from '../../net/address.js';
import { isOutdated } from '../../net/trust.js';
import { certificatesIn } from '../../security/certificates/pem.js';
import { configPath } from './choose-cluster.js';
import type { ReachedCluster } from './reach-cluster.js';

const PATH = '/api/mesoctl/v1/ca';
const LOOK_EVERY_MS = 24 * 3_600_000;
const PATIENCE_MS = 1_000;
const MAX_BYTES = 256 * 1024;

/** To be called when a command is done. Never rejects: the next one tries again. */
export async function renewAuthorities(
  { access, context }: ReachedCluster,
  master: Address | undefined,
  env: NodeJS.ProcessEnv,
): Promise<void> {
  // What somebody else keeps is not ours to write.
  if (context === undefined || context.ca !== `${context.name}.pem` || master === undefined) return;
  const path = join(dirname(configPath(env)), context.ca);
  try {
    const { mtimeMs, uid } = await stat(path);
    const known = access?.authorities ?? [];
    // Windows has no such numbers.
    const isOurs = uid === (process.getuid?.() ?? uid);
    if (!isOurs || (!isOutdated(known) && Date.now() - mtimeMs < LOOK_EVERY_MS)) return;
    const authorities = await askKnownMaster(master, known);
    if (authorities.length > 0 && authorities.join('') !== known.join(''))
      await writeDurably(path, authorities.join(''));
    else await utimes(path, new Date(), new Date());
  } catch {
    // A master that none of them vouches for is refused before it says anything.
  }
}

/** All authorities of a cluster, as a master says that those we know vouch for. Rejects for any other. */
export async function askKnownMaster(address: Address, authorities: readonly string[]): Promise<readonly string[]> {
  const response = await sendRequest({
    access: accessTo('master', { authorities }),
    address,
    path: PATH,
    headers: {},
    connectTimeoutMs: PATIENCE_MS,
    responseTimeoutMs: PATIENCE_MS,
  });
  const body = await readBody(response, { maxBytes: MAX_BYTES, timeoutMs: PATIENCE_MS });
  return response.status === 200 ? certificatesIn(body.toString('latin1')) : [];
}
