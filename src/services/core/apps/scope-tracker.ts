/** Keeps the scope index up to date, stores new addresses with their apps, and reports the scopes that may have changed. */
import { assertPresent } from '../../../base/assert.js';
import { parseSubnet, type Subnet } from '../../../base/subnet.js';
import type { ScopeID } from '../../../wire/gen/mesoctl-scopes.js';
import { DEFAULT_SCOPE_SUBNET, scopeKey } from '../../../wire/scopes.js';
import type { AppSpec } from '../../spec/app-spec.js';
import { isDeepEqual } from '../../spec/configuration.js';
import { memberClaimsOf, type ScopeClaim, scopeClaimsOf } from '../model/scope-claims.js';
import type { BackendWatch } from '../model/view.js';
import type { AppEntry } from '../state/app-entry.js';
import type { ServicesState } from '../state/services-state.js';
import type { ServicesContext } from '../step/context.js';
import { storeApp } from './history.js';

/**
 * Reserves the scope names of `specs`, so that they resolve before the apps are stored. Each app later keeps its
 * reserved address. Replaces the project's earlier reservations, so an empty list clears them. Reservations are not
 * persisted: call this again in the step that completes a takeover.
 */
export function reserveScopeNames({ state }: ServicesContext, project: string, specs: readonly AppSpec[]): void {
  const earlier = [...state.reservedNames.keys()].filter((id) => id.startsWith(`/${project}/`));
  for (const id of earlier) state.reservedNames.delete(id);
  for (const spec of specs) state.reservedNames.set(spec.id, spec);
  for (const id of [...earlier, ...specs.map((spec) => spec.id)]) state.backendChanges.appChanged(id);
}

export class ScopeTracker {
  readonly #context: ServicesContext;
  readonly #watch: BackendWatch;
  readonly #subnet: Subnet;
  readonly #unscoped = new WeakSet<AppEntry['app']>();

  constructor(context: ServicesContext) {
    const { scopeSubnet = DEFAULT_SCOPE_SUBNET } = context.options;
    this.#context = context;
    this.#watch = context.state.watchBackends();
    this.#subnet = assertPresent(parseSubnet(scopeSubnet), '--scope-subnet must have been validated');
  }

  /**
   * Updates the scopes of changed apps. Call it before offers are accepted, so that the shell learns of a change before
   * the launches that depend on it.
   */
  run(): void {
    const { outbox, state } = this.#context;
    const appIds = [...this.#watch.take(state.scopes.appIds())].filter((id) => this.#mayHaveScopes(id));
    // Stored addresses are entered first, so that none of them is allocated again after a takeover.
    const isStored = (id: string) => state.appEntry(id)?.scopeAddresses !== undefined;
    const ordered = [...appIds.filter(isStored), ...appIds.filter((id) => !isStored(id))];
    const changed = new Map(ordered.flatMap((id) => this.#update(id)).map((id) => [scopeKey(id), id]));
    if (changed.size > 0) outbox.push({ type: 'afterPersist', kind: 'scopes-changed', ids: [...changed.values()] });
  }

  /** Returns false if the app is known to have neither a scope nor VIPs in any version, which is the common case. */
  #mayHaveScopes(appId: string): boolean {
    const { state } = this.#context;
    const app = state.apps.get(appId);
    if (app === undefined || state.reservedNames.has(appId) || state.scopes.claimsOf(appId).length > 0) return true;
    if (this.#unscoped.has(app)) return false;
    if (state.versionsOf(appId).every(({ spec }) => scopeClaimsOf(spec).length === 0)) this.#unscoped.add(app);
    return true;
  }

  /** Updates the app's entries in the scope index. Returns the scopes that the app is in or has just left. */
  #update(appId: string): readonly ScopeID[] {
    const { state } = this.#context;
    const appEntry = state.appEntry(appId);
    const before = state.scopes.claimsOf(appId);
    const specs = [...(appEntry === undefined ? [] : liveSpecsOf(appEntry)), state.reservedNames.get(appId) ?? []];
    const claims = specs.flat().flatMap((spec) => [...scopeClaimsOf(spec), ...spareClaimsOf(state, spec)]);
    const affected = [...before, ...claims].map(({ scope }) => scope);
    if (affected.length === 0) return affected;
    const stored = appEntry?.scopeAddresses ?? {};
    const known = { ...Object.fromEntries(before.map(({ address, service }) => [service, address])), ...stored };
    const listPrivate = () => affected.map((id) => state.scopes.privateClaims.has(scopeKey(id))).join();
    const privateBefore = listPrivate();
    const addresses = state.scopes.set(appId, claims, known, this.#subnet);
    if (listPrivate() !== privateBefore && this.#context.capacity.agents.some((agent) => agent.excludedScopes))
      this.#context.invalidateCapacity();
    if (appEntry !== undefined && !isDeepEqual(stored, addresses)) {
      appEntry.scopeAddresses = addresses;
      storeApp(this.#context, appEntry);
    }
    return affected;
  }
}

/** Returns the claims of the members that a scale-down has set aside. Their tasks may still run, and their addresses stay. */
function spareClaimsOf({ reservations }: ServicesState, spec: AppSpec): readonly ScopeClaim[] {
  if (!spec.hasMembers) return [];
  const indexes = new Set(reservations.of(spec.id).flatMap(({ memberIndex }) => memberIndex ?? []));
  return memberClaimsOf(
    spec,
    [...indexes].filter((index) => index >= spec.instances).sort((a, b) => a - b),
  );
}

/**
 * Returns the current spec and the earlier ones that still have instances. Their names and ports must stay, because the
 * rollout may still fail.
 */
function liveSpecsOf(appEntry: AppEntry): readonly AppSpec[] {
  const running = [...appEntry.instanceIndex.configIds()].flatMap((configId) => appEntry.appOf(configId) ?? []);
  return [...new Set([appEntry.app, ...running])].map(({ spec }) => spec);
}
