/** A node becomes a part of a secured cluster: it shows a join token to a master whose authority the token names, and gets its certificate. */
import { hostname } from 'node:os';
import { KeyRing } from '../../net/key-ring.js';
import { createKey, publicKeyOf } from '../../security/certificates/certificate.js';
import { isCertificateName } from '../../security/certificates/names.js';
import { isKeyOf } from '../../security/certificates/verify-node.js';
import type { JoinRequest } from '../../wire/gen/mesoctl-security.js';
import { aliasesOf } from './aliases.js';
import { askLeader } from './ask-leader.js';
import type { HeldToken } from './join-token.js';
import type { NodeKeys } from './key-files.js';

export interface JoinOptions {
  readonly masters: readonly string[];
  readonly token: HeldToken;
  readonly request: Omit<JoinRequest, 'public_key' | 'token'>;
  /** Of a node that was here before and is believed no more: it stays the same one. */
  readonly former?: NodeKeys | undefined;
  readonly signal?: AbortSignal | undefined;
}

/** The host names that a node asks for; masters find its addresses by themselves. */
export function namesToAsk(announced: string | undefined, allowedHosts?: readonly string[]): string[] {
  const names = [announced, hostname(), ...aliasesOf(allowedHosts)];
  return [...new Set(names.filter((name) => name !== undefined))].filter(isCertificateName);
}

/** Rejects as `askLeader` does. */
export async function joinCluster({ former, masters, request, signal, token }: JoinOptions): Promise<NodeKeys> {
  const { key, publicKey } =
    former === undefined ? createKey() : { key: former.key, publicKey: publicKeyOf(former.key) };
  const answer = await askLeader({
    masters,
    path: '/api/mesoctl/v1/join',
    request: { ...request, token: token.text, public_key: publicKey },
    trust: { role: 'master', pin: token.pin, keys: former && new KeyRing(former) },
    signal,
  });
  const { authority_key: authorityKey, authorities = [], certificate, vouchers } = answer;
  const signing = authorityKey === undefined ? undefined : authorities.find((pem) => isKeyOf(authorityKey, pem));
  return {
    certificate,
    key,
    authorities,
    vouchers,
    authority: signing && authorityKey ? { certificate: signing, key: authorityKey } : undefined,
  };
}
