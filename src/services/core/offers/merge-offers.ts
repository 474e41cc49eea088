/** Joins the offers of one agent and role. The master offers held resources apart from the rest, and a task may need both. */

import { groupBy } from '../../../base/group-by.js';
import { scalarToMilli } from '../../../client/remaining-offer.js';
import { fromMilli } from '../../../offers/resources/resource-value.js';
import type * as mesos from '../../../wire/gen/mesos.js';
import { listLentAttributes } from '../../placement/lent-resources.js';

export interface MergedOffers {
  readonly offers: readonly mesos.Offer[];
  /** The ids of the parts of each joined offer, by its id, which is that of the first part. */
  readonly parts: ReadonlyMap<string, readonly string[]>;
}

export function roleOf({ allocation_info }: mesos.Offer): string {
  return allocation_info?.role ?? '*';
}

export function mergeOffers(all: readonly mesos.Offer[], isMerged: (role: string) => boolean): MergedOffers {
  const parts = new Map<string, readonly string[]>();
  const groups = groupBy(all, (offer) =>
    isMerged(roleOf(offer)) ? `${roleOf(offer)} ${offer.agent_id.value}` : offer,
  );
  const offers = Array.from(groups.values(), (group) => {
    const [first] = group;
    if (group.length === 1) return first;
    parts.set(
      first.id.value,
      group.map(({ id }) => id.value),
    );
    const attributes = [...(first.attributes ?? []), ...group.slice(1).flatMap(listLentAttributes)];
    return { ...first, attributes, resources: sumScalars(group.flatMap(({ resources = [] }) => resources)) };
  });
  return { offers, parts };
}

function sumScalars(resources: readonly mesos.Resource[]): mesos.Resource[] {
  const kinds = groupBy(resources, (one) => (one.scalar && !one.disk ? JSON.stringify({ ...one, scalar: 0 }) : one));
  return Array.from(kinds.values(), (same) => {
    const value = fromMilli(same.reduce((sum, one) => sum + scalarToMilli(one), 0));
    return same.length === 1 ? same[0] : { ...same[0], scalar: { value } };
  });
}
