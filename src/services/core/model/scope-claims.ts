/** What a definition contributes to scopes: its service and its members in its named scope, and its VIPs in the default scope of its role. */

import { getOrInsert } from '../../../base/get-or-insert.js';
import type { ScopeID } from '../../../wire/gen/mesoctl-scopes.js';
import { DEFAULT_SCOPE, scopeKey, VIP_DOMAIN } from '../../../wire/scopes.js';
import type { AppSpec } from '../../spec/app-spec.js';
import { declaredPortsOf, hasPrivatePorts } from '../../spec/app-traits.js';
import { leaderNameOf, memberNameOf } from '../../spec/members.js';
import { serviceNameOf } from '../../spec/network/scope.js';
import { vipsOf } from '../../spec/network/vips.js';

/** Selects one instance of an app with members. */
export type BackendSelector = { readonly kind: 'member'; readonly index: number } | { readonly kind: 'leader' };

export interface ScopeClaim {
  readonly scope: ScopeID;
  /** Identifies the service among all scopes, and is the key of its stored address. Apps that share a VIP have the same. */
  readonly service: string;
  readonly names: readonly string[];
  /** Set for a VIP that is an address. Other services get one from the scheduler. */
  readonly literal?: string | undefined;
  readonly hasPrivatePorts?: boolean | undefined;
  /** The instance to which the names lead. If undefined, they lead to all that serve. */
  readonly selector?: BackendSelector | undefined;
  /** `portIndex` is the position in `declaredPortsOf` of the port that serves `number`. */
  readonly ports: readonly { readonly number: number; readonly protocol: string; readonly portIndex: number }[];
}

const cache = new WeakMap<AppSpec, readonly ScopeClaim[]>();

export function scopeClaimsOf(spec: AppSpec): readonly ScopeClaim[] {
  return getOrInsert(cache, spec, () =>
    [namedScopeClaimOf(spec) ?? [], memberClaimsOf(spec), leaderClaimOf(spec) ?? [], vipClaimsOf(spec)].flat(),
  );
}

export function namedScopeClaimOf(spec: AppSpec): ScopeClaim | undefined {
  const { aliases = [], container, id, role, scope: name } = spec;
  if (name === undefined) return undefined;
  const scope = { role, name };
  const ports = (container?.portMappings ?? []).flatMap(({ containerPort }, i) => portsOf(spec, i, containerPort));
  const names = [...new Set([serviceNameOf(spec), ...aliases])];
  return { scope, service: `${scopeKey(scope)} ${id}`, names, ports, hasPrivatePorts: hasPrivatePorts(spec) };
}

/** Returns a claim for each member with one of the indexes, by default for all wanted members. */
export function memberClaimsOf(spec: AppSpec, indexes?: readonly number[]): readonly ScopeClaim[] {
  const claim = spec.hasMembers && namedScopeClaimOf(spec);
  if (claim === undefined) return [];
  return Array.from(indexes ?? Array(spec.instances).keys(), (index) => ({
    ...claim,
    service: `${claim.service} ${index}`,
    names: [memberNameOf(spec, index)],
    selector: { kind: 'member', index },
  }));
}

function leaderClaimOf(spec: AppSpec): ScopeClaim | undefined {
  const claim = spec.leader && namedScopeClaimOf(spec);
  return (
    claim && { ...claim, service: `${claim.service} leader`, names: [leaderNameOf(spec)], selector: { kind: 'leader' } }
  );
}

function vipClaimsOf(spec: AppSpec): readonly ScopeClaim[] {
  const scope = { role: spec.role, name: DEFAULT_SCOPE };
  return vipsOf(spec).map((vip) => {
    const ports = portsOf(spec, vip.portIndex, vip.port);
    return 'name' in vip
      ? { scope, service: `${scopeKey(scope)} ${vip.name}`, names: [`${vip.name}${VIP_DOMAIN}`], ports }
      : { scope, service: `${scopeKey(scope)} ${vip.address}`, names: [], literal: vip.address, ports };
  });
}

function portsOf(spec: AppSpec, portIndex: number, number: number): ScopeClaim['ports'] {
  const protocols = number === 0 ? [] : (declaredPortsOf(spec)[portIndex]?.protocol.split(',') ?? []);
  return protocols.map((protocol) => ({ number, protocol, portIndex }));
}
