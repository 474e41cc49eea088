/** Serializes an unmatched offer in Marathon's format. Pure. */
import type * as mesos from '../../../wire/gen/mesos.js';
import type { UnusedOffer } from '../../core/view.js';
import { timestamp } from './times.js';

export function writeUnusedOffer({ at, offer, reason }: UnusedOffer): object {
  const { agent_id, attributes = [], hostname, id, resources = [] } = offer;
  return {
    offer: {
      id: id.value,
      hostname,
      agentId: agent_id.value,
      resources: resources.map((one) => ({
        name: one.name,
        role: one.reservations?.at(-1)?.role ?? '*',
        ...writeValue(one),
      })),
      attributes: attributes.map((one) => ({ name: one.name, text: one.text?.value, ...writeValue(one) })),
    },
    reason: [reason],
    timestamp: timestamp(at),
  };
}

function writeValue({ ranges, scalar, set }: mesos.Resource | mesos.Attribute): object {
  return {
    scalar: scalar?.value,
    ranges: ranges?.range?.map(({ begin, end }) => ({ begin: Number(begin), end: Number(end) })),
    set: set?.item,
  };
}
