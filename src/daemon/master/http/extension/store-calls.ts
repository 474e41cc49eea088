/**
 * Extension API calls for the key-value store and leases (docs/reference/extension-api.md#the-key-value-store). This module identifies the
 * caller, and namespace ownership is checked with the operation itself. The namespace `services` is reserved for the
 * masters.
 */

import { getErrorMessage, MesoError } from '../../../../base/error.js';
import { isRejection, type Rejection, reject } from '../../../../base/rejection.js';
import type { Exchange } from '../../../../http/exchange.js';
import { type Caller, SERVICES_CALLER } from '../../../../security/caller.js';
import { teamsOf } from '../../../../security/rules/teams.js';
import type * as api from '../../../../wire/gen/mesoctl-api.js';
import type { ReportSymptoms } from '../../../../wire/gen/mesoctl-problems.js';
import type * as registry from '../../../../wire/gen/mesoctl-registry.js';
import type { MessageFormat } from '../../../../wire/media-type.js';
import { parseLeaseHeader, SCHEDULER_LEASE, SERVICES_NAMESPACE } from '../../../../wire/validation/store-call.js';
import type { ReceivedCall } from '../../../http/handle-call.js';
import { listAccountsOfTeams, readTeams } from '../../accounts/account-records.js';
import { storeOwnerOf } from '../../accounts/name-reuse.js';
import type { WriterTeams } from '../../store/limits.js';
import type { MasterHandlerContext } from '../handler-context.js';

/** Names the lease under which a scheduler acts. Its calls are rejected once another holder has the lease. */
const LEASE_HEADER = 'mesoctl-lease';

/** The payload field of each call type. Any other payload in a call is unvalidated and must not be read. */
const PAYLOADS = {
  STORE_READ: 'store_read',
  STORE_WRITE: 'store_write',
  STORE_WATCH: 'store_watch',
  LEASE_TAKE: 'lease_take',
  LEASE_RELEASE: 'lease_release',
} as const satisfies Partial<Record<api.Call_Type, keyof api.Call>>;

type StoreCall = api.Call & { readonly type: keyof typeof PAYLOADS };

export function isStoreCall(call: api.Call): call is StoreCall {
  return Object.hasOwn(PAYLOADS, call.type);
}

/**
 * Returns the holder of a lease. Requires no authentication, because it is used for service discovery. A leaderless
 * master responds with 503, so that the client tries an up-to-date one.
 */
export async function getLeaseHolder(context: MasterHandlerContext, call: api.Call): Promise<api.Response | Rejection> {
  const { name = '', namespace = '' } = call.lease_get ?? {};
  if (context.leader().kind === 'no-leader') return reject('unavailable', 'No leader elected');
  try {
    return { type: 'LEASE_GET', lease: await context.store.holderOf({ namespace, name }) };
  } catch (error) {
    return reject('unavailable', getErrorMessage(error));
  }
}

export async function handleStoreCall(
  context: MasterHandlerContext,
  { call, exchange, format }: ReceivedCall<api.Call> & { readonly call: StoreCall },
): Promise<api.Response | undefined> {
  const writer = writerOf(context, exchange.caller, namespaceOf(call));
  const answer = isRejection(writer)
    ? writer
    : await dispatch(context, call, { exchange, format, writer }).catch(toRejection);
  if (!isRejection(answer)) return answer;
  exchange.reject(answer, answer.code === 'too-many' ? { 'Retry-After': '1' } : {});
  return undefined;
}

/**
 * Returns a rejection if the request names a lease that is no longer current. Undefined if it is current or none is
 * named.
 */
export function checkSchedulerLease(
  context: MasterHandlerContext,
  exchange: Exchange,
): Rejection | undefined | Promise<Rejection | undefined> {
  const text = exchange.header(LEASE_HEADER);
  if (text === undefined) return undefined;
  const lease = parseLeaseHeader(text);
  if (lease === undefined) return reject('invalid', 'Expecting the header Mesoctl-Lease to be NAMESPACE/NAME/TOKEN');
  const evaluate = (isCurrent: boolean | Rejection): Rejection | undefined => {
    if (isRejection(isCurrent)) return isCurrent;
    return isCurrent ? undefined : reject('conflict', `The lease ${text} is no longer held by this scheduler`);
  };
  const isCurrent = context.store.isCurrentLease(lease);
  return typeof isCurrent === 'boolean' ? evaluate(isCurrent) : isCurrent.then(evaluate, toRejection);
}

/** Returns whether the request's lease header identifies the master's own services process. */
export function carriesServicesLease(exchange: Exchange): boolean {
  return parseLeaseHeader(exchange.header(LEASE_HEADER) ?? '')?.namespace === SERVICES_NAMESPACE;
}

/** Rejects unless the caller may write to the scheduler's namespace and `token` is that of its current lease. */
export async function requireSchedulerLease(
  context: MasterHandlerContext,
  caller: Caller,
  token: number | bigint,
): Promise<Rejection | undefined> {
  const writer = writerOf(context, caller, SERVICES_NAMESPACE);
  if (isRejection(writer)) return writer;
  const lease = { ...SCHEDULER_LEASE, token: Number(token) };
  const isCurrent = await Promise.resolve(context.store.isCurrentLease(lease)).catch(toRejection);
  if (isRejection(isCurrent)) return isCurrent;
  return isCurrent ? undefined : reject('conflict', "cannot report: the token is not that of the scheduler's lease");
}

export async function reportSymptoms(
  context: MasterHandlerContext,
  report: ReportSymptoms,
  caller: Caller,
): Promise<api.Response | Rejection> {
  const denial = await requireSchedulerLease(context, caller, report.lease_token);
  if (denial !== undefined) return denial;
  return context.problems.applyReport(report)
    ? { type: 'REPORT_SYMPTOMS' }
    : reject('conflict', 'cannot report changed symptoms to a new leader: send all symptoms with reset');
}

async function dispatch(
  context: MasterHandlerContext,
  call: StoreCall,
  by: { readonly exchange: Exchange; readonly format: MessageFormat; readonly writer: registry.StoreWriter },
): Promise<api.Response | Rejection | undefined> {
  const { exchange, format, writer } = by;
  const { lease_release: release, lease_take: take, store_read: read, store_watch: watch, store_write: write } = call;
  const { store } = context;
  if (call.type === 'STORE_READ' && read !== undefined) {
    const entries = await store.read(read, writer);
    return isRejection(entries) ? entries : { type: call.type, store_entries: entries };
  }
  if (call.type === 'STORE_WRITE' && write !== undefined) {
    const revision = await store.write(write, writer, teamsOfWriter(context, exchange.caller));
    return isRejection(revision) ? revision : { type: call.type, store_written: { revision } };
  }
  if (call.type === 'LEASE_TAKE' && take !== undefined) {
    const lease = await store.takeLease(take, writer, teamsOfWriter(context, exchange.caller));
    return isRejection(lease) ? lease : { type: call.type, lease };
  }
  if (call.type === 'LEASE_RELEASE' && release !== undefined)
    return (await store.releaseLease(release, writer)) ?? { type: call.type };
  if (call.type === 'STORE_WATCH' && watch !== undefined) return store.watch({ exchange, format, watch }, writer);
  return reject('invalid', 'The store call has no payload');
}

function teamsOfWriter(context: MasterHandlerContext, { roles }: Caller): WriterTeams | undefined {
  const teams = roles === undefined ? [] : teamsOf(readTeams(context.registry.records), roles);
  if (teams.length === 0) return undefined;
  const { records } = context.registry;
  return { teams, accounts: listAccountsOfTeams(records, teams).map((name) => storeOwnerOf(records, name)) };
}

function namespaceOf(call: StoreCall): string {
  return call[PAYLOADS[call.type]]?.namespace ?? '';
}

/** Returns the identity that the registry checks against the namespace's owner, or a rejection. */
function writerOf(context: MasterHandlerContext, caller: Caller, namespace: string): registry.StoreWriter | Rejection {
  const { isRoot = false, level, principal, proof } = caller;
  const mayAll =
    isRoot ||
    level === 'admin' ||
    (proof === 'ticket' && principal === SERVICES_CALLER.principal && namespace === SERVICES_NAMESPACE);
  const hasAccount = level !== undefined && principal !== undefined;
  const owner = hasAccount ? storeOwnerOf(context.registry.records, principal) : principal;
  if (mayAll) return { principal: owner, may_all: true };
  if (context.accountServices !== undefined && namespace === SERVICES_NAMESPACE)
    return reject('forbidden', `The namespace ${SERVICES_NAMESPACE} is reserved for the masters`);
  if (level === 'view')
    return reject(
      'forbidden',
      `${principal} (view) may not use the key-value store: requires level framework or operate`,
    );
  return { principal: owner };
}

/**
 * Maps a failure to 503 if nothing was changed, so that the client can try another master, and otherwise to an unknown
 * outcome.
 */
function toRejection(error: unknown): Rejection {
  const isOutcomeUnknown = error instanceof MesoError && (error.code === 'OUTCOME_UNKNOWN' || error.code === 'TIMEOUT');
  return reject(isOutcomeUnknown ? 'unknown-outcome' : 'unavailable', getErrorMessage(error));
}
