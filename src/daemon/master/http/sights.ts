/**
 * The master as callers see it who may not see everything: handlers get a site that shows them their part (`siteFor`), and need not know. For all
 * others it is the site itself: nothing is looked through, and documents are those that everybody shares.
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

/** Who asks for one document asks for its parts, or a stream, soon after; then it is of no use to anybody. */
const KEEP_MS = 1_000;
const MOST_KEPT_BYTES = 256 * 2 ** 20;

/** One caller's; kept as long as the request, or the stream, that it is of. */
export class Sight {
  readonly #approver: Approver;
  readonly #caller: Caller;
  readonly #clusters = new WeakMap<MasterView, MasterView>();
  /** Of its own: pieces show what this caller may see. */
  readonly documents: DocumentDesk;

  constructor(approver: Approver, caller: Caller, documents: DocumentDesk) {
    this.#approver = approver;
    this.#caller = caller;
    this.documents = documents;
  }

  /** The same for the same view, as documents need it that are written over many turns. */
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

  /** undefined: the caller sees everything. */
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

/** `site` as `caller` may see it. */
export function siteFor(site: MasterSite, caller: Caller): MasterSite {
  const sight = site.sights.of(caller);
  if (sight === undefined) return site;
  const { config } = site;
  const hidden = sight.seesFlags() ? {} : { flags: {}, cluster: undefined, externalLogFile: undefined };
  const roles = config.roles?.filter((role) => sight.seesRole(role));
  const view = () => sight.of(site.view());
  // As in Mesos, --acls allow or forbid the metrics as a whole. Only the limits of an account filter them.
  const metricsView = () => (caller.roles !== undefined || caller.level === 'framework' ? view() : undefined);
  // Everything else is asked of the site itself, as it changes with each term.
  return Object.create(site, {
    config: { value: { ...config, ...hidden, roles } },
    documents: { value: sight.documents },
    view: { value: view },
    metrics: { value: () => site.metrics(metricsView()) },
    expose: { value: (into: Exposition) => site.expose(into, metricsView()) },
  }) as MasterSite;
}
