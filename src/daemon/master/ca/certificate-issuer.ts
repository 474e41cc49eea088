/**
 * Issues node certificates on the leader of a secured cluster, for nodes that present a join token and for renewals.
 *
 * Invariants:
 * - The token use and the new node are committed to the log before the response is sent.
 * - A node cannot choose its identity. It gets a new UUID and keeps it for as long as it has its key.
 * - An expired certificate can be renewed. A revoked one cannot.
 */
import { X509Certificate } from 'node:crypto';
import { setTimeout as pause } from 'node:timers/promises';
import type { Clock } from '../../../base/clock.js';
import { isRejection, type Rejection, reject } from '../../../base/rejection.js';
import { randomUuid } from '../../../base/system/random.js';
import { splitAddress } from '../../../net/address.js';
import { AGENT_DNS_NAME, MASTER_DNS_NAMES } from '../../../net/dns-names.js';
import { computeCaPin, isP256PublicKey, issueNodeCertificate } from '../../../security/certificates/certificate.js';
import { crossSignedChainFor } from '../../../security/certificates/cross-signing.js';
import { isClusterServerName, isHostnameOrIp } from '../../../security/certificates/names.js';
import { unverifiedNodeName, verifyNode } from '../../../security/certificates/verify-node.js';
import type { NodeRole, NodeRoleAndId } from '../../../security/identity.js';
import type { JoinAnswer, JoinRequest, NodeRecord } from '../../../wire/gen/mesoctl-security.js';
import { RAFT_MEMBER_NAME_PATTERN } from '../../../wire/validation/extension-limits.js';
import type { MasterKeys } from '../../auth/nodes/master-keys.js';
import type { Accounts } from '../accounts/accounts.js';
import type { RecordStore, RecordValue } from '../registry/record-store.js';
import { caFingerprint } from './ca-chain.js';
import { encodeNodeRecord, readNodeRecord, readNodeRecords } from './node-records.js';

export interface CertificateIssuerOptions {
  readonly clock: Clock;
  readonly keys: Pick<MasterKeys, 'authority' | 'agentCa' | 'ring'>;
  readonly records: RecordStore;
  readonly accounts: Pick<Accounts, 'useJoinToken'>;
  /** Whether the Raft configuration has a member with this name. */
  hasMember(name: string): Promise<boolean>;
  /** Adds a joining master as a Raft member once it is reachable. `address` is the HOST:PORT of its Raft port. */
  expectMaster(name: string, address: string): void;
  /** Returns the API addresses of all masters, as HOST:PORT. */
  masters(): Promise<readonly string[]>;
  /** Resolves a hostname to IP addresses. Empty if the lookup fails. */
  resolve(host: string): Promise<readonly string[]>;
}

export interface CertificateRequester {
  readonly request: JoinRequest;
  /** The remote IP address of the connection. */
  readonly address: string;
  /** The TLS client certificate, if any. The node has proven that it holds the private key. */
  readonly shown: X509Certificate | undefined;
}

const MAX_NAMES = 16;
/**
 * Timeout for resolving all hostnames of a node. Slower names are left out of the certificate, because the node waits
 * at most 10 s for it.
 */
const RESOLVE_MS = 2_000;

export class CertificateIssuer {
  readonly #options: CertificateIssuerOptions;

  constructor(options: CertificateIssuerOptions) {
    this.#options = options;
  }

  async join(requester: CertificateRequester): Promise<JoinAnswer | Rejection> {
    const { kind, token = '' } = requester.request;
    const role = kind === 'MASTER' ? 'master' : kind === 'AGENT' ? 'agent' : undefined;
    if (role === undefined) return reject('invalid', 'kind must be MASTER or AGENT');
    const wrong = validateJoinRequest(requester.request);
    if (wrong !== undefined) return wrong;
    // biome-ignore lint/correctness/useHookAtTopLevel: React has nothing to do with it
    const grant = await this.#options.accounts.useJoinToken(token, role);
    if (isRejection(grant)) return grant;
    const node: NodeRoleAndId = { role, id: this.#knownId(requester.shown, role) ?? randomUuid() };
    const { replacesAgent } = grant;
    const takenOver: RecordValue[] =
      replacesAgent === undefined || role !== 'agent'
        ? []
        : [{ kind: 'agent-owner', id: replacesAgent, value: Buffer.from(node.id) }];
    const answer = await this.#certify(node, requester, takenOver);
    const { member_name: name, raft_address: address } = requester.request;
    if (isRejection(answer) || role !== 'master' || name === undefined || address === undefined) return answer;
    // A known name means a lost disk. Raft admission replaces that member automatically and rejects an add request.
    if (!(await this.#options.hasMember(name))) this.#options.expectMaster(name, address);
    return answer;
  }

  async renew(requester: CertificateRequester): Promise<JoinAnswer | Rejection> {
    const { clock, keys, records } = this.#options;
    if (requester.shown === undefined)
      return reject('unauthenticated', 'Renewal requires a node certificate issued by this cluster');
    const { authorities } = keys.ring.identity;
    const node = verifyNode(requester.shown, { authorities, nowMs: clock.now().unixMs, ignoreValidityPeriod: true });
    if (isRejection(node)) return node;
    if (readNodeRecord(records, node.id)?.revoked_at !== undefined)
      return reject('forbidden', `The certificate of ${node.role} ${node.id} was revoked`);
    const wrong = validateJoinRequest(requester.request);
    return wrong ?? this.#certify({ role: node.role, id: node.id }, requester, []);
  }

  /**
   * Returns the existing id of a node that rejoins after its CA was retired, provided it has the same key and is not
   * revoked.
   */
  #knownId(presented: X509Certificate | undefined, role: NodeRole): string | undefined {
    const name = presented && unverifiedNodeName(presented);
    if (presented === undefined || name?.role !== role) return undefined;
    const record = readNodeRecord(this.#options.records, name.id);
    return record?.key === computeCaPin(presented) && record.revoked_at === undefined ? name.id : undefined;
  }

  async #certify(
    node: NodeRoleAndId,
    { address, request, shown }: CertificateRequester,
    more: readonly RecordValue[],
  ): Promise<JoinAnswer | Rejection> {
    const { clock, keys, masters, records } = this.#options;
    const { public_key: publicKey, names = [] } = request;
    // Read the precondition before the first await. Otherwise the write could undo a concurrent revocation.
    const known = records.get('node', node.id);
    const hosts = await this.#hostsAt(address, names);
    // Cluster-internal DNS names are assigned by role and cannot be requested.
    const own = [address, ...hosts].filter((name) => !isClusterServerName(name));
    const free = node.role === 'master' ? own : [...new Set([...this.#withoutMasters(own), AGENT_DNS_NAME])];
    const authority = node.role === 'master' ? keys.authority : keys.agentCa;
    const authorities = [...keys.ring.identity.authorities];
    const nowMs = clock.now().unixMs;
    const certificate = issueNodeCertificate({
      authority,
      publicKey,
      node,
      names: free.filter(isHostnameOrIp),
      nowMs,
    });
    const read = new X509Certificate(certificate);
    // A master signs its own certificates, and requests a renewal only to update its record.
    const inUse = node.role === 'master' && request.token === undefined ? (shown ?? read) : read;
    const record: NodeRecord = {
      role: node.role === 'master' ? 'MASTER' : 'AGENT',
      key: computeCaPin(read),
      hostname: hosts[0],
      address,
      valid_until: Date.parse(inUse.validTo) / 1000,
      authority: caFingerprint(keys.agentCa),
      authorities: authorities.length,
    };
    const result = await records.change(
      [encodeNodeRecord(node.id, record), ...more],
      [{ kind: 'node', id: node.id, value: known }],
    );
    if (!result.ok) return reject('conflict', result.message);
    return {
      certificate,
      authorities,
      authority_key: node.role === 'master' ? authority.key : undefined,
      masters: [...(await masters())],
      vouchers: [...crossSignedChainFor(certificate, keys.ring.identity.vouchers ?? [])],
    };
  }

  /** Returns the requested hostnames that resolve to the node's address. */
  async #hostsAt(address: string, names: readonly string[]): Promise<readonly string[]> {
    const ending = new AbortController();
    const late = pause<readonly string[]>(RESOLVE_MS, [], { signal: ending.signal }).catch((): readonly string[] => []);
    const found = await Promise.all(names.map((name) => Promise.race([this.#options.resolve(name), late])));
    ending.abort();
    return names.filter((_, at) => found[at]?.includes(address));
  }

  /**
   * Removes the masters' names and addresses, so that an agent at the same address cannot impersonate a master to
   * browsers.
   */
  #withoutMasters(names: readonly string[]): readonly string[] {
    const masters = [...readNodeRecords(this.#options.records).values()].filter(({ role }) => role === 'MASTER');
    const taken = new Set(masters.flatMap(({ address, hostname }) => [address, hostname?.toLowerCase()]));
    return names.filter((name) => !taken.has(name.toLowerCase()) && !MASTER_DNS_NAMES.includes(name.toLowerCase()));
  }
}

function validateJoinRequest(request: JoinRequest): Rejection | undefined {
  const { member_name: member, names = [], public_key: key, raft_address: address } = request;
  if (!isP256PublicKey(key)) return reject('invalid', 'public_key must be a P-256 public key in PEM format');
  if (member !== undefined && !RAFT_MEMBER_NAME_PATTERN.test(member))
    return reject('invalid', 'member_name is not a valid master name');
  if (address !== undefined && splitAddress(address) === undefined)
    return reject('invalid', 'raft_address must be HOST:PORT');
  const wrong = names.find((name) => !isHostnameOrIp(name));
  if (wrong !== undefined) return reject('invalid', `"${wrong.slice(0, 100)}" is not a valid hostname`);
  return names.length > MAX_NAMES
    ? reject('invalid', `A node certificate can have at most ${MAX_NAMES} names`)
    : undefined;
}
