/**
 * Raft membership calls: list the masters, add or remove one, and transfer leadership. Any master reports its own view,
 * but only the leader makes changes. See docs/reference/extension-api.md#members.
 */
import { unreachable } from '../../../../base/assert.js';
import { getErrorMessage, MesoError, type MesoErrorCode } from '../../../../base/error.js';
import { type Rejection, type RejectionCode, reject } from '../../../../base/rejection.js';
import type { Exchange } from '../../../../http/exchange.js';
import { hostAndPort } from '../../../../net/address.js';
import type { RaftMembersView, RaftMemberView } from '../../../../raft/node/protocol.js';
import type * as api from '../../../../wire/gen/mesoctl-api.js';
import type { MasterHandlerContext } from '../handler-context.js';

type MembershipCall = api.Call & { readonly type: 'ADD_MEMBER' | 'REMOVE_MEMBER' | 'TRANSFER_LEADERSHIP' };

export function isMembershipCall(call: api.Call): call is MembershipCall {
  return call.type === 'ADD_MEMBER' || call.type === 'REMOVE_MEMBER' || call.type === 'TRANSFER_LEADERSHIP';
}

export async function listMembers(context: MasterHandlerContext): Promise<api.Response | Rejection> {
  try {
    return { type: 'MEMBERS', members: describeMembers(context, await context.registry.members()) };
  } catch (error) {
    return reject('unavailable', getErrorMessage(error));
  }
}

/** Performs a membership change, waits for it to complete, and returns the resulting members. */
export async function changeMembers(
  context: MasterHandlerContext,
  call: MembershipCall,
): Promise<api.Response | Rejection> {
  try {
    const refusal = call.remove_member && (await context.images.checkRemovalOf(call.remove_member.name));
    if (refusal !== undefined) return refusal;
    await change(context, call);
    return { type: call.type, members: describeMembers(context, await context.registry.members()) };
  } catch (error) {
    return reject(kindOf(error), getErrorMessage(error));
  }
}

function change(context: MasterHandlerContext, call: MembershipCall): Promise<void> {
  const { add_member: add, remove_member: remove, transfer_leadership: transfer } = call;
  switch (call.type) {
    case 'ADD_MEMBER':
      return context.registry.addMember(add?.name ?? '', add?.raft_address ?? '');
    case 'REMOVE_MEMBER':
      return context.registry.removeMember(remove?.name ?? '');
    case 'TRANSFER_LEADERSHIP':
      return context.registry.transferLeadership(transfer?.name ?? '');
    default:
      return unreachable(call.type);
  }
}

const KIND_OF_ERROR: Partial<Record<MesoErrorCode, RejectionCode>> = {
  NOT_FOUND: 'not-found',
  BAD_INPUT: 'invalid',
  REFUSED: 'conflict',
  OUTCOME_UNKNOWN: 'unknown-outcome',
};

function kindOf(error: unknown): RejectionCode {
  return (error instanceof MesoError ? KIND_OF_ERROR[error.code] : undefined) ?? 'unavailable';
}

function describeMembers(context: MasterHandlerContext, view: RaftMembersView): api.Response_Members {
  return {
    cluster_id: view.clusterId,
    term: view.term,
    commit_index: view.commit,
    last_index: view.lastIndex,
    members: view.members.map(describeMember),
    leader: context.leaderInfo(),
    snapshot_saved_at: context.snapshotSavedAt(),
  };
}

const ROLE_OF: Readonly<Record<RaftMemberView['role'], api.Response_Member_MemberRole>> = {
  voter: 'VOTER',
  learner: 'LEARNER',
  leaving: 'LEAVING',
};

function describeMember(member: RaftMemberView): api.Response_Member {
  return {
    id: member.id,
    name: member.name,
    raft_address: member.address,
    role: ROLE_OF[member.role],
    leader: member.isLeader,
    self: member.isSelf,
    connected: member.isConnected,
    durable_index: member.match,
    silent_seconds: member.silentMs === undefined ? undefined : member.silentMs / 1000,
    features: member.features,
    api_address: member.apiAddress,
    version: member.version,
  };
}

/**
 * `GET /leader`: the leader's address as JSON, or 503 if there is none. It never redirects, because scripts read it.
 */
export function handleGetLeader(context: MasterHandlerContext, exchange: Exchange): void {
  const info = context.leaderInfo();
  if (info === undefined) {
    exchange.reject(reject('unavailable', 'No leader elected'));
    return;
  }
  const hostname = info.address?.hostname ?? info.hostname ?? '';
  const port = info.address?.port ?? info.port;
  const state = context.leader();
  // Use the request's scheme in the leader's URL, as a redirect does, because a master may serve HTTP and HTTPS on one
  // port.
  const url = `${exchange.isEncrypted ? 'https' : 'http'}://${hostAndPort(hostname, port)}`;
  exchange.sendJson(
    JSON.stringify({
      leader: { id: info.id, hostname, port, url, version: info.version },
      self: state.kind === 'leading',
    }),
  );
}
