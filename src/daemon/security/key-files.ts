/**
 * The keys of a master or agent, WORK_DIR/security: for its owner alone.
 *
 * Invariants: each file is there whole or not at all, and the node's certificate is written last, so a directory with one has everything. A node
 * keeps its key: what a renewal replaces is one file, and no power failure leaves a certificate with another's key.
 */
import { chmodSync, existsSync, mkdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { MesoError, messageOf } from '../../base/error.js';
import { writeDurably } from '../../base/system/durable-file.js';
import { readTextFileSync } from '../../base/system/read-text.js';
import type { Authority } from '../../security/certificates/certificate.js';
import { certificatesIn, keyIn } from '../../security/certificates/pem.js';
import { isKeyOf } from '../../security/certificates/verify-node.js';
import type { NodeIdentity } from '../../security/identity.js';

const FILES = { authorities: 'ca.pem', authorityKey: 'ca.key', certificate: 'node.pem', key: 'node.key' } as const;

export interface NodeKeys extends NodeIdentity {
  /** Of masters: the one that signs, which is among `authorities`. */
  readonly authority?: Authority | undefined;
}

export function securityDirectory(workDir: string): string {
  return join(workDir, 'security');
}

/** All that a node may have. */
export function keyFiles(workDir: string): readonly string[] {
  return Object.values(FILES).map((name) => join(securityDirectory(workDir), name));
}

/** Whether a node of a secured cluster keeps its keys there. */
export function hasKeys(workDir: string): boolean {
  return existsSync(join(securityDirectory(workDir), FILES.certificate));
}

/** undefined: there are none. Throws NOT_ALLOWED when others may read them, WORK_DIR_CORRUPT when they do not fit together. */
export function readKeys(workDir: string): NodeKeys | undefined {
  if (!hasKeys(workDir)) return undefined;
  const directory = securityDirectory(workDir);
  const [certificate, ...vouchers] = certificatesIn(read(directory, FILES.certificate));
  const key = keyIn(read(directory, FILES.key));
  const authorities = certificatesIn(read(directory, FILES.authorities));
  if (certificate === undefined || key === undefined || authorities.length === 0 || !isKeyOf(key, certificate))
    throw damaged(directory, 'the keys in it do not fit together');
  const authority = existsSync(join(directory, FILES.authorityKey)) ? readAuthority(directory, authorities) : undefined;
  return { certificate, key, authorities, authority, ...(vouchers.length > 0 && { vouchers }) };
}

function readAuthority(directory: string, authorities: readonly string[]): Authority {
  const text = read(directory, FILES.authorityKey);
  const key = keyIn(text);
  const certificate = key && [...certificatesIn(text), ...authorities].find((pem) => isKeyOf(key, pem));
  if (key === undefined || certificate === undefined)
    throw damaged(directory, `${FILES.authorityKey} is the key of none of the certificates in ${FILES.authorities}`);
  return { certificate, key };
}

/** All of them are on the disk when it resolves. */
export async function writeKeys(workDir: string, keys: NodeKeys): Promise<void> {
  const directory = securityDirectory(workDir);
  try {
    mkdirSync(directory, { recursive: true, mode: 0o700 });
    // It may be older than this, and wider.
    chmodSync(directory, 0o700);
    await writeDurably(join(directory, FILES.authorities), keys.authorities.join(''));
    // With its certificate: after a power failure the other file may be an older or a newer one.
    if (keys.authority !== undefined)
      await writeDurably(join(directory, FILES.authorityKey), keys.authority.certificate + keys.authority.key);
    await writeDurably(join(directory, FILES.key), keys.key);
    await writeDurably(join(directory, FILES.certificate), [keys.certificate, ...(keys.vouchers ?? [])].join(''));
  } catch (error) {
    throw new MesoError('DISK', `cannot write the keys of this node to ${directory}: ${messageOf(error)}`, {
      cause: error,
    });
  }
}

function read(directory: string, name: string): string {
  const path = join(directory, name);
  try {
    if (name.endsWith('.key')) refuseReaders(path);
    return readTextFileSync(path);
  } catch (error) {
    throw error instanceof MesoError ? error : damaged(directory, messageOf(error), error);
  }
}

/** Whoever else could read a key is the node, too. */
export function refuseReaders(path: string): void {
  if ((statSync(path).mode & 0o077) === 0) return;
  throw new MesoError('NOT_ALLOWED', `others may read the key in ${path}`, {
    details: { path },
    suggestions: [`chmod 600 ${path}   (if nobody has)`],
  });
}

function damaged(directory: string, what: string, cause?: unknown): MesoError {
  return new MesoError('WORK_DIR_CORRUPT', `${directory} is damaged: ${what}`, {
    cause,
    suggestions: [`move ${directory} away and start with a new join token: tasks and what is reserved stay`],
  });
}
