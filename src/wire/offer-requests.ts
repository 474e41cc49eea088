/**
 * Offer requests, with which a framework says which offers it needs (docs/reference/protocol.md#offer-requests). The v1 schema is
 * fixed, so an update travels as JSON in a REQUEST call, and its report as JSON in a MESSAGE event without an agent id.
 */
import type * as mesos from './gen/mesos.js';
import type * as scheduler from './gen/scheduler.js';

/** A master that serves offer requests sets this header to 1 in its response to SUBSCRIBE. */
export const OFFER_REQUESTS_HEADER = 'mesoctl-offer-requests';
/** The set resource whose items are updates. */
export const OFFER_REQUESTS_RESOURCE = 'mesoctl.offer_requests';
/** The text attribute of an offer that holds the id of its request. It is the last attribute. */
export const OFFER_REQUEST_ATTRIBUTE = 'mesoctl.request';
const REPORT_EXECUTOR_ID = 'mesoctl.offer_report';

export const OFFER_REQUEST_LIMITS = {
  /** The requests of a framework in all roles. One that has had its count remains until it is withdrawn. */
  requests: 4096,
  count: 1024,
  /** The length of each list of agents. */
  agentIds: 4096,
  /** The attribute constraints of a request, in all groups. */
  constraints: 512,
  /** The time after a role's last update at which it gets ordinary offers again. */
  lifetimeMs: 30_000,
} as const;

export interface OfferRequest {
  /** Listing a known id again changes only `count` and `priority`. */
  readonly id: number;
  /** The number of further offers that the framework wants. */
  readonly count: number;
  /** An offer counts against the matching request with the highest priority, and then the lowest id. */
  readonly priority: number;
  readonly prefers: 'empty' | 'full';
  /** The amounts that the offer must have after quota, in Mesos units. Lent resources count. */
  readonly minimum?: Readonly<Record<string, number>> | undefined;
  /** Skips the agents whose offer would contain GPUs. */
  readonly withoutGpus?: boolean | undefined;
  readonly constraints?: scheduler.OfferConstraints_RoleConstraints | undefined;
  /** The only agents that match. An empty list matches none. */
  readonly agentIds?: readonly string[] | undefined;
  readonly excludedAgentIds?: readonly string[] | undefined;
}

export interface OfferRequestUpdate {
  readonly role: string;
  /** A number that the report repeats. */
  readonly sequence: number;
  /** Drops every request of the role that is not listed. */
  readonly isWhole: boolean;
  readonly requests: readonly OfferRequest[];
  readonly withdrawn: readonly number[];
}

export interface OfferRequestReport {
  readonly role: string;
  readonly sequence: number;
  /** `quota` means that an agent would match without quota, or that the framework is at its offer limit. */
  readonly unmet: readonly { readonly id: number; readonly reason: 'no-match' | 'quota' }[];
}

/** Returns the `requests` of a REQUEST call. */
export function encodeOfferRequestUpdate(update: OfferRequestUpdate): mesos.Request[] {
  return [{ resources: [{ name: OFFER_REQUESTS_RESOURCE, type: 'SET', set: { item: [JSON.stringify(update)] } }] }];
}

/** Returns the id of the request that the offer counts against, if any. */
export function offerRequestIdOf({ attributes }: Pick<mesos.Offer, 'attributes'>): number | undefined {
  const last = attributes?.at(-1);
  return last?.name === OFFER_REQUEST_ATTRIBUTE ? Number(last.text?.value) : undefined;
}

export function offerReportToEvent(report: OfferRequestReport): scheduler.Event {
  const data = Buffer.from(JSON.stringify(report));
  return { type: 'MESSAGE', message: { agent_id: { value: '' }, executor_id: { value: REPORT_EXECUTOR_ID }, data } };
}

/** Returns the report in a MESSAGE event, or undefined for any other message. Only a master can omit the agent id. */
export function parseOfferReport(message: scheduler.Event_Message): OfferRequestReport | undefined {
  if (message.agent_id.value !== '' || message.executor_id.value !== REPORT_EXECUTOR_ID) return undefined;
  return JSON.parse(Buffer.from(message.data).toString()) as OfferRequestReport;
}
