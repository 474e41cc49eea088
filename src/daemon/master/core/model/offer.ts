/** An outstanding offer. Its framework, its agent and the allocator all track it until it is removed. */
import type { TimerHandle } from '../../../../base/timers.js';
import type { OfferDecision } from '../../../../offers/allocator/allocator.js';
import type { Resources } from '../../../../offers/resources/resources.js';
import { CLAIM_OFFER_ATTRIBUTE, LENT_ATTRIBUTE_PREFIX } from '../../../../wire/claims.js';
import type * as mesos from '../../../../wire/gen/mesos.js';
import { OFFER_REQUEST_ATTRIBUTE } from '../../../../wire/offer-requests.js';
import { PagedItem } from './paged.js';
import type { AgentView, OfferView } from './view.js';

interface OfferedAgent extends Pick<AgentView, 'features' | 'info' | 'ip' | 'port'> {
  readonly scheme: string;
  readonly wireId: mesos.AgentID;
  readonly unavailability: mesos.Unavailability | undefined;
}

interface OfferRecipient {
  has(capability: mesos.FrameworkInfo_Capability_Type): boolean;
}

interface OfferFields extends Pick<OfferView, 'id' | 'madeAtUnixMs' | 'expiresAtUnixMs'> {
  readonly framework: OfferRecipient;
  readonly agent: OfferedAgent;
  /** The framework's executors on the agent when the offer was made. */
  readonly executorIds: mesos.ExecutorID[] | undefined;
}

export class OfferRecord extends PagedItem implements OfferView {
  timeout: TimerHandle | undefined;
  /** Timer that checks whether the framework has held the offer for too long; see offers/held-offers.ts. */
  holdCheck: TimerHandle | undefined;
  holdCheckAtUnixMs: number | undefined;

  readonly id: string;
  readonly frameworkId: string;
  readonly agentId: string;
  readonly role: string;
  /** Offered resources in post-refinement format, tagged with allocation_info. */
  readonly resources: Resources;
  /** The part of `resources` that only borrower tasks may use. The offer message lists it as attributes. */
  readonly lent: Resources | undefined;
  /** The offer request that the offer counts against. */
  readonly requestId: number | undefined;
  readonly madeAtUnixMs: number;
  readonly expiresAtUnixMs: number | undefined;
  /** The framework's capabilities when the offer was made. UPDATE_FRAMEWORK can change them while it is outstanding. */
  readonly #hasMultiRole: boolean;
  readonly #hasRefinement: boolean;
  readonly #agent: OfferedAgent;
  readonly #executorIds: mesos.ExecutorID[] | undefined;
  readonly #claim: OfferDecision['claim'];

  constructor(decision: OfferDecision, fields: OfferFields) {
    super();
    this.id = fields.id;
    this.frameworkId = decision.frameworkId;
    this.agentId = decision.agentId;
    this.role = decision.role;
    this.resources = decision.resources;
    this.madeAtUnixMs = fields.madeAtUnixMs;
    this.expiresAtUnixMs = fields.expiresAtUnixMs;
    this.#hasMultiRole = fields.framework.has('MULTI_ROLE');
    this.#hasRefinement = fields.framework.has('RESERVATION_REFINEMENT');
    this.#agent = fields.agent;
    this.#executorIds = fields.executorIds;
    this.#claim = decision.claim;
    this.lent = decision.lent;
    this.requestId = decision.requestId;
  }

  /**
   * Builds the offer message on each access, because it is several times larger than this record. Without MULTI_ROLE
   * the message has no allocation_info, and without RESERVATION_REFINEMENT it uses the old reservation format
   * (src/wire/proto/DESIGN.md#offers-and-filters).
   */
  get message(): mesos.Offer {
    const agent = this.#agent;
    const multiRole = this.#hasMultiRole;
    const ordinary = this.lent === undefined ? this.resources : this.resources.subtract(this.lent);
    const visible = multiRole ? ordinary : ordinary.unallocated();
    return {
      id: { value: this.id },
      framework_id: { value: this.frameworkId },
      agent_id: agent.wireId,
      hostname: agent.info.hostname,
      resources: this.#hasRefinement ? visible.toWire() : visible.toPreRefinement(),
      executor_ids: this.#executorIds,
      attributes: attributesOf(agent, this.#claim, agent.features.preemption ? this.lent : undefined, this.requestId),
      unavailability: agent.unavailability,
      url: agentUrl(agent),
      allocation_info: multiRole ? { role: this.role } : undefined,
      domain: agent.info.domain,
    };
  }
}

/** Marks held resources in the offer itself, because it can overtake the CLAIM response that names its agent. */
function attributesOf(
  { info }: OfferedAgent,
  claim: OfferDecision['claim'],
  lent: Resources | undefined,
  requestId: number | undefined,
): mesos.Attribute[] | undefined {
  if (claim === undefined && lent === undefined && requestId === undefined) return info.attributes;
  const attributes = [...(info.attributes ?? [])];
  if (claim !== undefined) attributes.push({ name: CLAIM_OFFER_ATTRIBUTE, type: 'TEXT', text: { value: claim } });
  for (const { disk, name, scalar } of lent?.toWire() ?? [])
    if (disk === undefined) attributes.push({ name: LENT_ATTRIBUTE_PREFIX + name, type: 'SCALAR', scalar });
  if (requestId !== undefined)
    attributes.push({ name: OFFER_REQUEST_ATTRIBUTE, type: 'TEXT', text: { value: String(requestId) } });
  return attributes;
}

export function agentUrl({ info: { hostname }, ip, port, scheme }: OfferedAgent): mesos.URL {
  return { scheme, address: { hostname, ip, port }, path: '/slave(1)' };
}
