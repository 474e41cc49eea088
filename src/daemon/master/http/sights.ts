/**
 * Applies view authorization to HTTP handlers. `siteFor` gives a restricted caller a context with a filtered view, so
 * handlers need no checks of their own. Unrestricted callers get the original context and share one response cache.
 */
import type { Caller } from '../../../security/caller.js';
import type { Approver } from '../../../security/rules/approver.js';
import type { Exposition } from '../../metrics/exposition.js';
import type { MasterView } from '../core/model/view.js';
import { seenCluster } from '../core/read/seen-cluster.js';
import { Eyes } from '../core/validation/eyes.js';
import { seesEverything } from '../core/validation/rights.js';
import type { DocumentDesk } from '../documents/document-desk.js';
import type { MasterSite } from './site.js';

/** Cache lifetime for a restricted caller: just long enough for a follow-up read or subscription. */
const KEEP_MS = 1_000;
const MOST_KEPT_BYTES = 256 * 2 ** 20;

/** The filtered view and response cache of one restricted caller. It lives as long as the request or stream. */
export class Sight {
  readonly #approver: Approver;
  readonly #caller: Caller;
  readonly #clusters = new WeakMap<MasterView, MasterView>();
  /** A private response cache, because its chunks are filtered for this caller. */
  readonly documents: DocumentDesk;

  constructor(approver: Approver, caller: Caller, documents: DocumentDesk) {
    this.#approver = approver;
    this.#caller = caller;
    this.documents = documents;
  }

  /** Returns the filtered view. It is memoized, because incremental rendering depends on stable object identities. */
  of(view: MasterView): MasterView {
    const known = this.#clusters.get(view);
    if (known !== undefined) return known;
    const seen = seenCluster(view, new Eyes(this.#approver, this.#caller, view));
    this.#clusters.set(view, seen);
    return seen;
  }

  seesFlags(): boolean {
    return this.#approver.approves(this.#caller, 'view_flags');
  }

  seesRole(role: string): boolean {
    return this.#approver.approves(this.#caller, 'view_roles', { value: role });
  }
}

export class Sights {
  readonly #approver: Approver;
  readonly #documents: DocumentDesk;
  readonly #known = new WeakMap<Caller, Sight>();

  constructor(approver: Approver, documents: DocumentDesk) {
    this.#approver = approver;
    this.#documents = documents;
  }

  /** Returns the caller's filter, or undefined if the caller may view everything. */
  of(caller: Caller): Sight | undefined {
    if (seesEverything(this.#approver, caller)) return undefined;
    const known = this.#known.get(caller);
    if (known !== undefined) return known;
    const limits = { keepMs: KEEP_MS, maxBytes: MOST_KEPT_BYTES };
    const sight = new Sight(this.#approver, caller, this.#documents.beside(limits));
    this.#known.set(caller, sight);
    return sight;
  }
}

/** Returns the handler context filtered for `caller`. */
export function siteFor(site: MasterSite, caller: Caller): MasterSite {
  const sight = site.sights.of(caller);
  if (sight === undefined) return site;
  const { config } = site;
  const hidden = sight.seesFlags() ? {} : { flags: {}, cluster: undefined, externalLogFile: undefined };
  const roles = config.roles?.filter((role) => sight.seesRole(role));
  const view = () => sight.of(site.view());
  // As in Mesos, --acls allow or forbid the metrics as a whole. Only the limits of an account filter them.
  const metricsView = () => (caller.roles !== undefined || caller.level === 'framework' ? view() : undefined);
  // Inherit the other members instead of copying them, because they change with each term.
  return Object.create(site, {
    config: { value: { ...config, ...hidden, roles } },
    documents: { value: sight.documents },
    view: { value: view },
    metrics: { value: () => site.metrics(metricsView()) },
    expose: { value: (into: Exposition) => site.expose(into, metricsView()) },
  }) as MasterSite;
}
