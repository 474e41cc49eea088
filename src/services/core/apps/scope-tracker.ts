/** Keeps the scope index up to date, stores new addresses with their apps, and reports the scopes that may have changed. */
import { assertPresent } from '../../../base/assert.js';
import { parseSubnet, type Subnet } from '../../../base/subnet.js';
import type { ScopeID } from '../../../wire/gen/mesoctl-scopes.js';
import { DEFAULT_SCOPE_SUBNET, scopeKey } from '../../../wire/scopes.js';
import { isDeepEqual } from '../../spec/configuration.js';
import { type ScopeClaim, scopeClaimsOf } from '../model/scope-claims.js';
import type { BackendWatch } from '../model/view.js';
import type { AppEntry } from '../state/app-entry.js';
import type { ServicesContext } from '../step/context.js';
import { storeApp } from './history.js';

export class ScopeTracker {
  readonly #context: ServicesContext;
  readonly #watch: BackendWatch;
  readonly #subnet: Subnet;

  constructor(context: ServicesContext) {
    const { scopeSubnet = DEFAULT_SCOPE_SUBNET } = context.options;
    this.#context = context;
    this.#watch = context.state.watchBackends();
    this.#subnet = assertPresent(parseSubnet(scopeSubnet), '--scope-subnet must have been validated');
  }

  /** Call it before offers are accepted, so that the shell learns of a change before the launches that depend on it. */
  run(): void {
    const { outbox, state } = this.#context;
    const appIds = [...this.#watch.take(state.scopes.appIds())];
    // Stored addresses are entered first, so that none of them is allocated again after a takeover.
    const isStored = (id: string) => state.appEntry(id)?.scopeAddresses !== undefined;
    const ordered = [...appIds.filter(isStored), ...appIds.filter((id) => !isStored(id))];
    const changed = new Map(ordered.flatMap((id) => this.#update(id)).map((id) => [scopeKey(id), id]));
    if (changed.size > 0) outbox.push({ type: 'afterPersist', kind: 'scopes-changed', ids: [...changed.values()] });
  }

  /** Returns the scopes that the app is in or has just left. */
  #update(appId: string): readonly ScopeID[] {
    const { state } = this.#context;
    const appEntry = state.appEntry(appId);
    const claims = appEntry === undefined ? [] : liveClaimsOf(appEntry);
    const affected = [...state.scopes.claimsOf(appId), ...claims].map(({ scope }) => scope);
    if (affected.length === 0) return affected;
    const stored = appEntry?.scopeAddresses ?? {};
    const addresses = state.scopes.set(appId, claims, stored, this.#subnet);
    if (appEntry !== undefined && !isDeepEqual(stored, addresses)) {
      appEntry.scopeAddresses = addresses;
      storeApp(this.#context, appEntry);
    }
    return affected;
  }
}

/** A name or port of an earlier configuration stays while it has instances, because the rollout may still fail. */
function liveClaimsOf(appEntry: AppEntry): readonly ScopeClaim[] {
  const running = [...appEntry.instanceIndex.configIds()].flatMap((configId) => appEntry.appOf(configId) ?? []);
  return [...new Set([appEntry.app, ...running])].flatMap(({ spec }) => scopeClaimsOf(spec));
}
