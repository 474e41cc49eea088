/**
 * Reads an offer's lent resources: unused quota guarantees that preemptible tasks may borrow. The master lists them as
 * attributes (docs/reference/extension-api.md#lending).
 */

import { scalarToMilli } from '../../client/remaining-offer.js';
import { fromMilli, toMilli } from '../../offers/resources/resource-value.js';
import { LENT_ATTRIBUTE_PREFIX } from '../../wire/claims.js';
import type * as mesos from '../../wire/gen/mesos.js';
import { isPlain } from '../../wire/validation/claim-call.js';
import type { TaskSize } from '../records/queues.js';

export function listLentAttributes({ attributes = [] }: mesos.Offer): mesos.Attribute[] {
  return attributes.filter(({ name }) => name.startsWith(LENT_ATTRIBUTE_PREFIX));
}

/** Returns the lent amounts in thousandths, or undefined if there are none. */
export function lentAmountsOf(offer: mesos.Offer): TaskSize | undefined {
  const lent = listLentAttributes(offer);
  if (lent.length === 0) return undefined;
  const sum = (resource: string) =>
    lent.reduce(
      (milli, { name, scalar }) =>
        milli + (name === LENT_ATTRIBUTE_PREFIX + resource ? toMilli(scalar?.value ?? 0) : 0),
      0,
    );
  return { cpus: sum('cpus'), mem: sum('mem'), disk: sum('disk'), gpus: sum('gpus') };
}

/** Adds the lent amounts to the offer's unreserved resources. Placement subtracts them for tasks that do not borrow. */
export function withLentResources(offer: mesos.Offer): mesos.Offer {
  const lent = lentAmountsOf(offer);
  if (lent === undefined) return offer;
  const resources = [...(offer.resources ?? [])];
  for (const [name, milli] of Object.entries(lent).filter(([, amount]) => amount > 0)) {
    const at = resources.findIndex((one) => one.name === name && isPlain(one));
    const own = resources[at] ?? { name, type: 'SCALAR', role: '*', allocation_info: offer.allocation_info };
    resources[at < 0 ? resources.length : at] = { ...own, scalar: { value: fromMilli(scalarToMilli(own) + milli) } };
  }
  return { ...offer, resources };
}
