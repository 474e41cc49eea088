/** Remembers the ingresses across terms, and reports to the core which of them are connected. */

import type { Clock } from '../../base/clock.js';
import { pause } from '../../base/system/pause.js';
import { findAppLosses } from '../core/decisions/lost-ingresses.js';
import type { ServicesView } from '../core/model/view.js';
import type { ServicesEvent } from '../core/protocol/protocol.js';
import type { IngressProbes } from '../records/ingress-probes.js';
import type { KnownIngress, LostIngress } from '../records/routes.js';
import { isDeepEqual } from '../spec/configuration.js';
import { KNOWN_INGRESS_PREFIX } from '../store/record-keys.js';
import type { TermStore } from './term-store.js';

const PRUNE_INTERVAL_MS = 60_000;
/** The route feed limits the number of connected ingresses. */
const MAX_LOST_PER_ACCOUNT = 32;

interface KnownIngressOptions {
  readonly store: Pick<TermStore, 'knownIngressEntries' | 'space' | 'writer'>;
  readonly view: ServicesView;
  readonly clock: Pick<Clock, 'now'>;
  post(event: ServicesEvent): void;
}

export class KnownIngresses {
  readonly #byId = new Map<string, KnownIngress>();

  /** The stored ingresses count as lost until they subscribe to this scheduler. */
  constructor(private readonly options: KnownIngressOptions) {
    for (const { value } of options.store.knownIngressEntries) {
      const stored = JSON.parse(new TextDecoder().decode(value)) as KnownIngress;
      this.#byId.set(stored.id, { loss: { cause: 'silent', at: options.clock.now().unixMs }, ...stored });
    }
  }

  publish(): void {
    this.options.post({ kind: 'ingresses', ingresses: [...this.#byId.values()] });
  }

  get byId(): ReadonlyMap<string, KnownIngress> {
    return this.#byId;
  }

  markConnected(announced: KnownIngress): void {
    const known = this.#byId.get(announced.id);
    // Without an address, no further probe could end a failure.
    const probed = announced.address === undefined ? undefined : known;
    const probes = announced.loss === undefined ? probed?.probes : withoutClosedPorts(probed);
    const ingress = { ...announced, probes };
    if (!isDeepEqual(known, ingress)) this.#set(ingress.id, ingress);
  }

  /** Ignores the results if the record has changed since `probed` was read. */
  setProbes(probed: KnownIngress, probes: IngressProbes): void {
    if (this.#byId.get(probed.id) === probed && !isDeepEqual(probed.probes, probes))
      this.#set(probed.id, { ...probed, probes });
  }

  acknowledge(ingressId: string, revision: number): void {
    this.options.post({ kind: 'routes-acknowledged', ingressId, revision });
  }

  markLost(id: string, cause: LostIngress['loss']['cause']): void {
    const known = this.#byId.get(id);
    // A stream that ends before its first acknowledgement must not extend the hold of a silent ingress.
    if (known === undefined || (known.loss?.cause === 'silent' && cause === 'silent')) return;
    this.#set(id, {
      ...known,
      probes: withoutClosedPorts(known),
      loss: { cause, at: this.options.clock.now().unixMs },
    });
    const own = [...this.#byId.values()].filter(({ loss, principal }) => loss && principal === known.principal);
    for (const oldest of own.slice(0, -MAX_LOST_PER_ACCOUNT)) this.#set(oldest.id, undefined);
  }

  /** Deletes the lost ingresses that match, and the probe results of those whose probes fail. Returns their number. */
  forget(matches: (ingress: KnownIngress) => boolean): number {
    const hasProblem = ({ loss, probes }: KnownIngress) =>
      loss !== undefined || (probes !== undefined && probes.closedPorts.length + probes.certificateFailures.length > 0);
    const found = [...this.#byId.values()].filter((one) => hasProblem(one) && matches(one));
    for (const one of found) this.#set(one.id, one.loss === undefined ? { ...one, probes: undefined } : undefined);
    return found.length;
  }

  /** Deletes the lost ingresses that no longer concern any route. */
  prune(): void {
    const { clock, view } = this.options;
    const unused = new Set<KnownIngress>(view.ingresses.lost);
    for (const app of view.apps.values()) {
      if (unused.size === 0) return;
      for (const { ingress } of findAppLosses(view, app, clock.now().unixMs)) unused.delete(ingress);
    }
    this.forget((one) => unused.has(one));
  }

  async run(signal: AbortSignal): Promise<void> {
    // Store the time of the losses that this takeover assumes. Otherwise the next one would begin their holds again.
    for (const one of [...this.#byId.values()]) if (one.loss?.cause === 'silent') this.#set(one.id, one);
    for (await pause(PRUNE_INTERVAL_MS, signal); !signal.aborted; await pause(PRUNE_INTERVAL_MS, signal)) this.prune();
  }

  #set(id: string, ingress: KnownIngress | undefined): void {
    const { space, writer } = this.options.store;
    this.#byId.delete(id);
    if (ingress !== undefined) this.#byId.set(id, ingress);
    const value = ingress && Buffer.from(JSON.stringify(ingress));
    if (value === undefined || !space.isOverCapacity)
      writer.write(new Map([[KNOWN_INGRESS_PREFIX + id, value]]), () => undefined);
    this.publish();
  }
}

/** The loss of an ingress explains its closed ports, so they get a new grace period when it returns. */
function withoutClosedPorts(ingress: KnownIngress | undefined): IngressProbes | undefined {
  return ingress?.probes && { ...ingress.probes, closedPorts: [] };
}
