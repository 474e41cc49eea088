/** Collects the agents of a Mesos cluster and their reservations from `/slaves`. */

import { getOrInsert } from '../../../base/get-or-insert.js';
import { splitAddress } from '../../../net/address.js';
import * as mesos from '../../../wire/gen/mesos.js';
import { scalarToString } from './framework-features.js';
import { type FeatureUse, read } from './task-features.js';
import { checkTaskSupport } from './task-support.js';

type Json = Readonly<Record<string, unknown>>;

export interface MesosAgentSummary {
  readonly id: string;
  readonly hostname: string;
  /** Undefined if the master reports no address. */
  readonly address: { readonly host: string; readonly port: number } | undefined;
  /** Attributes in `--attributes` syntax. */
  readonly attributes: string;
  readonly hasGpus: boolean;
  /** A key that is equal for agents with the same attributes, resources and version. */
  readonly profileKey: string;
}

export class MesosAgentCollector {
  readonly all: MesosAgentSummary[] = [];
  readonly #ofRoles = new Map<string, Map<string, FeatureUse>>();

  /** Records one element of `slaves`. */
  add(slave: Json): void {
    const attributes = Object.entries(slave.attributes ?? {}).map(([name, value]) => `${name}:${value}`);
    this.all.push({
      id: scalarToString(slave.id),
      hostname: scalarToString(slave.hostname),
      address: splitAddress(scalarToString(slave.pid).replace(/^.*@/, '')),
      attributes: attributes.join(';'),
      hasGpus: Number((slave.resources as Json | undefined)?.gpus ?? 0) > 0,
      profileKey: JSON.stringify([attributes, slave.resources, slave.version]),
    });
    for (const [role, resources] of Object.entries(slave.reserved_resources_full ?? slave.reserved_resources ?? {}))
      for (const use of Array.isArray(resources) ? resources.flatMap(usesOfReservation) : [STATIC])
        this.#usesOf(role).set(use.what, use);
  }

  get roles(): readonly string[] {
    return [...this.#ofRoles.keys()];
  }

  /** Returns the kinds of reservations and volumes that a role has. */
  usesOfRole(role: string): readonly FeatureUse[] {
    return [...(this.#ofRoles.get(role)?.values() ?? [])].map((use) => ({ ...use, what: `${use.what} of ${role}` }));
  }

  #usesOf(role: string): Map<string, FeatureUse> {
    return getOrInsert(this.#ofRoles, role, () => new Map<string, FeatureUse>());
  }
}

const STATIC: FeatureUse = {
  what: 'static reservations',
  verdict: 'otherwise',
  hint: 'set --resources on the agents, or call RESERVE_RESOURCES',
  needs: [],
};
const DYNAMIC: FeatureUse = {
  ...STATIC,
  what: 'dynamic reservations',
  hint: 'reserve them again, from the framework or with RESERVE_RESOURCES',
};
const VOLUME: FeatureUse = {
  what: 'persistent volumes',
  verdict: 'otherwise',
  hint: 'they are recreated empty: copy their data',
  needs: [],
};

function usesOfReservation(written: unknown): readonly FeatureUse[] {
  const resource = read(mesos.Resource, written);
  if (resource === undefined) return [];
  const { allocation_info: _, reservation, reservations = [], ...requested } = resource;
  const { refused } = checkTaskSupport({ resources: [requested] });
  const isDynamic = reservation !== undefined || reservations.some(({ type }) => type === 'DYNAMIC');
  return [
    isDynamic ? DYNAMIC : STATIC,
    ...(resource.disk?.persistence === undefined ? [] : [VOLUME]),
    ...(refused === undefined
      ? []
      : [{ what: `reserved ${resource.name}`, verdict: 'no' as const, hint: refused, needs: [] }]),
  ];
}
