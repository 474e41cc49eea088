/**
 * View authorization for HTTP handlers. `contextFor` (master/http/handler-context.ts) gives a restricted caller a filtered view, so
 * handlers need no checks of their own. Unrestricted callers get the original context and share one response cache.
 */

import { getOrInsert } from '../../../base/get-or-insert.js';
import type { Caller } from '../../../security/caller.js';
import type { Approver } from '../../../security/rules/approver.js';
import type { MasterView } from '../core/model/view.js';
import { filterCluster } from '../core/read/filtered-cluster.js';
import { canViewWholeCluster } from '../core/validation/authorization.js';
import { ViewAuthorizer } from '../core/validation/view-authorizer.js';
import type { ResponseCache } from '../state-cache/response-cache.js';

/** Cache lifetime for a restricted caller: just long enough for a follow-up read or subscription. */
const KEEP_MS = 1_000;
const MAX_CACHE_BYTES = 256 * 2 ** 20;

/** The filtered view and response cache of one restricted caller. It lives as long as the request or stream. */
export class VisibilityFilter {
  readonly #approver: Approver;
  readonly #caller: Caller;
  readonly #clusters = new WeakMap<MasterView, MasterView>();
  /** A private response cache, because its chunks are filtered for this caller. */
  readonly responseCache: ResponseCache;

  constructor(approver: Approver, caller: Caller, responseCache: ResponseCache) {
    this.#approver = approver;
    this.#caller = caller;
    this.responseCache = responseCache;
  }

  /** Returns the filtered view. It is memoized, because incremental rendering depends on stable object identities. */
  of(view: MasterView): MasterView {
    return getOrInsert(this.#clusters, view, () => filterCluster(view, this.authorizerOf(view)));
  }

  authorizerOf(view: MasterView): ViewAuthorizer {
    return new ViewAuthorizer(this.#approver, this.#caller, view);
  }

  canViewFlags(): boolean {
    return this.#approver.approves(this.#caller, 'view_flags');
  }

  canViewRole(role: string): boolean {
    return this.#approver.approves(this.#caller, 'view_roles', { value: role });
  }
}

export class VisibilityFilterCache {
  readonly #approver: Approver;
  readonly #responseCache: ResponseCache;
  readonly #known = new WeakMap<Caller, VisibilityFilter>();

  constructor(approver: Approver, responseCache: ResponseCache) {
    this.#approver = approver;
    this.#responseCache = responseCache;
  }

  /** Returns the caller's filter, or undefined if the caller may view everything. */
  of(caller: Caller): VisibilityFilter | undefined {
    if (canViewWholeCluster(this.#approver, caller)) return undefined;
    const known = this.#known.get(caller);
    if (known !== undefined) return known;
    const limits = { keepMs: KEEP_MS, maxBytes: MAX_CACHE_BYTES };
    const visibility = new VisibilityFilter(this.#approver, caller, this.#responseCache.createSibling(limits));
    this.#known.set(caller, visibility);
    return visibility;
  }
}
