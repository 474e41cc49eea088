/**
 * `POST /api/mesoctl/v1`: the calls that the Mesos API lacks (docs/extension-api.md). Any master answers MEMBERS,
 * WHOAMI and LEASE_GET, and only the leader answers the rest. Reads are served synchronously from the view, except for
 * WHY (why.ts). SUBSCRIBE, KILL_TASK, RESIZE_TASK and CHECK go to the core.
 */
import { isRejection, type Rejection, reject } from '../../../base/rejection.js';
import * as api from '../../../wire/gen/mesoctl-api.js';
import { validateExtensionCall } from '../../../wire/validation/extension-call.js';
import type { Answer, CallApi, ReceivedCall } from '../../http/handle-call.js';
import { findThings } from '../core/read/find.js';
import { describeCalls } from '../core/read/framework-calls.js';
import { answerAccountCall, isAccountCall, whoAmI } from './account-calls.js';
import { EXTENSION_CALL_NEEDS } from './call-needs.js';
import { leadsOrAnswers } from './leader-only.js';
import { changeMembers, isMembershipCall, listMembers } from './members.js';
import { answerNodeCall, isNodeCall } from './node-calls.js';
import { describeReleases } from './releases.js';
import { siteFor } from './sights.js';
import type { MasterSite } from './site.js';
import { answerStoreCall, findHolder, isStoreCall } from './store-calls.js';
import { createWhyDesk, type WhyDesk } from './why.js';

/** Raised with every addition to the API. */
const API_VERSION = 11;

export function createExtensionApi(site: MasterSite): CallApi<api.Call, api.Response> {
  const why = createWhyDesk();
  return {
    realm: 'extension',
    needs: EXTENSION_CALL_NEEDS,
    call: api.Call,
    response: api.Response,
    check: (call) => validateExtensionCall(call) ?? call,
    answer: (received) => answer(siteFor(site, received.exchange.caller), received, why),
  };
}

async function answer(
  site: MasterSite,
  { exchange, call, format }: ReceivedCall<api.Call>,
  askWhy: WhyDesk,
): Promise<Answer<api.Response>> {
  const { caller } = exchange;
  if (call.type === 'MEMBERS') return listMembers(site);
  if (call.type === 'WHOAMI') return whoAmI(site, caller);
  if (call.type === 'LEASE_GET') return findHolder(site, call);
  // Check leadership only now, because it may have changed while the body was read.
  if (!leadsOrAnswers(site, exchange)) return undefined;
  if (isMembershipCall(call)) return changeMembers(site, call);
  if (call.type === 'GET_RELEASES') return describeReleases(site);
  if (isNodeCall(call)) return answerNodeCall(site, call);
  if (isAccountCall(call)) return answerAccountCall(site, call, caller);
  if (isStoreCall(call)) return answerStoreCall(site, { exchange, call, format });
  if (call.type === 'WHY') {
    // The explanation names competing frameworks and roles.
    if (site.sights.of(caller) !== undefined)
      return reject(
        'forbidden',
        'Explaining offers needs an account that may see all roles and frameworks. For your own app or job, use mesoctl why app or mesoctl why job',
      );
    const why = await askWhy(site, call.why ?? {}, () => exchange.isClosed);
    // Check leadership again, because the query may have taken a long time.
    if (!leadsOrAnswers(site, exchange)) return undefined;
    return isRejection(why) ? why : { type: 'WHY', why };
  }
  if (call.type === 'SUBSCRIBE') {
    const connectionId = site.nextConnectionId();
    const requestId = site.pending.add({ exchange, format, purpose: { kind: 'watch-stream' } });
    const { subscribe = {} } = call;
    site.post({ kind: 'watch', requestId, connectionId, caller, subscribe, info: describeCluster(site) });
  } else if (call.type === 'KILL_TASK' || call.type === 'RESIZE_TASK' || call.type === 'CHECK') {
    const requestId = site.pending.add({
      exchange,
      format,
      purpose: { kind: 'call' },
      isChange: call.type !== 'CHECK',
    });
    site.post({ kind: 'extension-call', requestId, caller, call });
  } else return read(site, call);
  return undefined;
}

/** The calls that only read. */
function read(site: MasterSite, call: api.Call): api.Response | Rejection {
  switch (call.type) {
    case 'GET_INFO':
      return { type: 'GET_INFO', info: describeCluster(site) };
    case 'FIND':
      return call.find === undefined
        ? reject('invalid', 'no question')
        : { type: 'FIND', find: findThings(site.view(), call.find) };
    case 'FRAMEWORK_CALLS': {
      const id = call.framework_calls?.framework_id.value ?? '';
      const framework_calls = describeCalls(site.view(), id);
      if (framework_calls === undefined) return reject('not-found', `no framework ${id}`);
      return { type: 'FRAMEWORK_CALLS', framework_calls };
    }
    default:
      return reject('unimplemented', 'This master does not know that call: it may be older than the client');
  }
}

function describeCluster(site: MasterSite): api.Response_Info {
  const state = site.leader();
  const { startedAtUnixMs, electedAtUnixMs } = site.view();
  return {
    cluster_id: state.kind === 'leading' ? state.clusterId : '',
    term: site.view().term,
    master_info: site.masterInfo,
    api_version: API_VERSION,
    cluster_name: site.config.cluster,
    version: site.productVersion,
    started_at: startedAtUnixMs / 1000,
    elected_at: electedAtUnixMs === undefined ? undefined : electedAtUnixMs / 1000,
  };
}
