/**
 * Extension API calls that list and revoke the nodes of a secured cluster and rotate its CA. See
 * docs/reference/extension-api.md#nodes.
 */
import { X509Certificate } from 'node:crypto';
import type { Clock } from '../../../../base/clock.js';
import { isRejection, type Rejection, reject } from '../../../../base/rejection.js';
import { splitAddress } from '../../../../net/address.js';
import type { RaftMemberView } from '../../../../raft/node/protocol.js';
import type * as api from '../../../../wire/gen/mesoctl-api.js';
import type * as security from '../../../../wire/gen/mesoctl-security.js';
import { fingerprintOfPem } from '../../ca/ca-chain.js';
import { readCaRecords, readNodeRecords } from '../../ca/node-records.js';
import type { RecordStore } from '../../registry/record-store.js';
import { proposalErrorToRejection } from '../../registry/registry-result.js';
import type { NodeCertificateServices } from '../handler-context.js';

type NodeCallDeps = Pick<NodeCertificateServices, 'caManager' | 'keys' | 'openClients'>;

/** The part of the handler context that node calls use. */
export interface NodeCallContext {
  readonly clock: Clock;
  readonly nodes?: NodeCallDeps | undefined;
  readonly registry: {
    readonly records: RecordStore;
    members(): Promise<{ readonly members: readonly RaftMemberView[] }>;
  };
  view(): { readonly agents: ReadonlyMap<string, { readonly connected: boolean }> };
}

type NodeCall = api.Call & { readonly type: 'LIST_NODES' | 'REVOKE_NODE' | 'ROTATE_AUTHORITY' };

export function isNodeCall(call: api.Call): call is NodeCall {
  return call.type === 'LIST_NODES' || call.type === 'REVOKE_NODE' || call.type === 'ROTATE_AUTHORITY';
}

export async function handleNodeCall(context: NodeCallContext, call: NodeCall): Promise<api.Response | Rejection> {
  const { nodes: deps } = context;
  if (deps === undefined) return reject('conflict', 'This cluster is not secured and has no node certificates');
  try {
    const rejection = await execute(context, deps, call);
    return rejection ?? { type: call.type, nodes: await listNodes(context, deps) };
  } catch (error) {
    return proposalErrorToRejection(error);
  }
}

async function execute(context: NodeCallContext, deps: NodeCallDeps, call: NodeCall): Promise<Rejection | undefined> {
  const { caManager } = deps;
  if (call.type === 'LIST_NODES') return undefined;
  if (call.type === 'ROTATE_AUTHORITY')
    return call.rotate_authority?.finish === true
      ? finishRotation(context, deps)
      : caManager.rotate(call.rotate_authority);
  const id = findNode(context, call.revoke_node?.node ?? '');
  return isRejection(id) ? id : caManager.revoke(id);
}

/**
 * Finishes a CA rotation unless a connected node lacks a certificate from the new CA. Such a node would need a join
 * token to reconnect.
 */
async function finishRotation(context: NodeCallContext, deps: NodeCallDeps): Promise<Rejection | undefined> {
  const { authorities = [], nodes = [] } = await listNodes(context, deps);
  const newest = authorities.find(({ signs }) => signs)?.fingerprint;
  const late = nodes.filter(
    ({ authority, connected, revoked_at: at }) => connected === true && at === undefined && authority !== newest,
  );
  const [first] = late;
  if (first === undefined || authorities.length === 1) return deps.caManager.finish();
  const name = first.hostname ?? first.address ?? first.id;
  const others = late.length === 1 ? '' : ` and ${late.length - 1} more`;
  return reject(
    'conflict',
    `Cannot finish the CA rotation: ${name}${others} would be locked out. Wait until all connected nodes have a certificate from the new CA (mesoctl security show)`,
  );
}

async function listNodes(context: NodeCallContext, deps: NodeCallDeps): Promise<security.Nodes> {
  const { members } = await context.registry.members();
  const masters = members.flatMap(({ apiAddress, isConnected, isSelf }) =>
    apiAddress !== undefined && (isConnected || isSelf) ? [splitAddress(apiAddress)?.host ?? ''] : [],
  );
  return { ...describeNodes(context, deps, new Set(masters)), ...describeOpenClients(context, deps, members) };
}

/** Resolves a node UUID, agent id, hostname or address to a node id. */
function findNode({ registry: { records } }: NodeCallContext, reference: string): string | Rejection {
  const owner = records.get('agent-owner', reference);
  if (owner !== undefined) return Buffer.from(owner).toString('utf8');
  const known = readNodeRecords(records);
  if (known.has(reference)) return reference;
  const found = [...known].filter(
    ([, { address, hostname, revoked_at: at }]) =>
      at === undefined && (hostname === reference || address === reference),
  );
  const [first] = found;
  if (first === undefined) return reject('not-found', `Node ${reference} not found`);
  return found.length === 1
    ? first[0]
    : reject('conflict', `${reference} matches several nodes: specify ${found.map(([id]) => id).join(' or ')}`);
}

/** Lists insecure clients. Masters come first, because there are few and requiring security would disconnect them. */
function describeOpenClients(
  { clock }: NodeCallContext,
  { openClients }: NodeCallDeps,
  members: readonly RaftMemberView[],
): Pick<security.Nodes, 'open_clients' | 'open_clients_total'> {
  if (openClients === undefined) return {};
  const masters = members
    .filter(({ isPlaintext }) => isPlaintext)
    .map(({ address, name }) => ({ address, what: `master ${name}`, seen_at: clock.now().unixMs / 1000 }));
  const { clients, total } = openClients.list();
  return { open_clients: [...masters, ...clients], open_clients_total: masters.length + total };
}

/** Describes all nodes and CAs. `masters` holds the hosts of the connected masters. */
function describeNodes(context: NodeCallContext, { keys }: NodeCallDeps, masters: ReadonlySet<string>): security.Nodes {
  const { records } = context.registry;
  const agentIds = new Map<string, string>();
  for (const [agentId, owner] of records.all('agent-owner')) agentIds.set(Buffer.from(owner).toString('utf8'), agentId);
  const { agents } = context.view();
  const signing = keys.agentCa.certificate;
  const newest = fingerprintOfPem(signing);
  const nodes = [...readNodeRecords(records)].map(([id, { key: _, ...record }]): security.Node => {
    // A connected master learns of new CAs through the replicated log.
    if (record.role === 'MASTER') {
      const isConnected = masters.has(record.address ?? '') || masters.has(record.hostname ?? '');
      return { ...record, id, connected: isConnected, authority: isConnected ? newest : record.authority };
    }
    const agentId = agentIds.get(id);
    return { ...record, id, agent_id: agentId, connected: agents.get(agentId ?? '')?.connected === true };
  });
  return {
    nodes,
    authorities: keys.ring.identity.authorities.map((certificate) => {
      const fingerprint = fingerprintOfPem(certificate);
      return {
        fingerprint,
        certificate,
        valid_until: Date.parse(new X509Certificate(certificate).validTo) / 1000,
        signs: certificate === signing,
        vouched: readCaRecords(records).get(fingerprint)?.voucher !== undefined,
      };
    }),
  };
}
