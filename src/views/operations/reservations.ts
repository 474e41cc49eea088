/** Reads the dynamic reservations of other frameworks and of operators from the masters. Those of apps are omitted. */

import { withinTimeout } from '../../client/within-timeout.js';
import { formatAmounts } from '../../offers/resources/amount-text.js';
import { Resources } from '../../offers/resources/resources.js';
import { upgradeResource } from '../../offers/resources/validation.js';
import { labelOf, reservingFrameworkOf } from '../../services/records/reservations.js';
import { INSTANCE_LABEL, isAppReservation } from '../../wire/app-reservations.js';
import type * as master from '../../wire/gen/master.js';
import type * as mesos from '../../wire/gen/mesos.js';
import type { ReservationOwner } from '../fields/services/volume-rows.js';
import type { MasterSession } from './session.js';

/** The resources of one agent that are reserved with the same role, principal and labels. */
export interface ForeignReservation {
  readonly agentId: string;
  readonly host: string;
  readonly role: string;
  /** The framework and the instance that Marathon's labels name. */
  readonly frameworkId: string | undefined;
  readonly instanceId: string | undefined;
  readonly resources: Resources;
  readonly isInUse: boolean;
}

export function foreignReservationsOf({
  agent_info,
  allocated_resources = [],
  total_resources = [],
}: master.Response_GetAgents_Agent): readonly ForeignReservation[] {
  const keyOf = ({ reservations }: mesos.Resource) => JSON.stringify(reservations);
  const used = new Set(allocated_resources.map(upgradeResource).map(keyOf));
  const found = new Map<string, ForeignReservation>();
  for (const resource of total_resources.map(upgradeResource)) {
    const reservation = resource.reservations?.at(-1);
    if (reservation?.type !== 'DYNAMIC' || isAppReservation(reservation)) continue;
    const key = keyOf(resource);
    found.set(key, {
      agentId: agent_info.id?.value ?? '',
      host: agent_info.hostname,
      role: reservation.role ?? '',
      frameworkId: reservingFrameworkOf(resource),
      instanceId: labelOf(resource, INSTANCE_LABEL),
      resources: (found.get(key)?.resources ?? Resources.empty).add(Resources.of([resource])),
      isInUse: used.has(key),
    });
  }
  return [...found.values()];
}

/** Adds the name and state of its framework to each item that has a `frameworkId`. */
export async function withFrameworks<Item extends { readonly frameworkId?: string | undefined }>(
  items: readonly Item[],
  { client, timeoutMs }: MasterSession<'call'>,
): Promise<readonly (Item & { readonly framework?: ReservationOwner })[]> {
  if (items.every(({ frameworkId }) => frameworkId === undefined)) return items;
  const { get_frameworks: { completed_frameworks = [], frameworks = [] } = {} } = await withinTimeout(
    timeoutMs,
    'the list of frameworks',
    (signal) => client.call({ type: 'GET_FRAMEWORKS' }, { signal }),
  );
  const nameIn = (list: typeof frameworks, id: string) =>
    list.find(({ framework_info }) => framework_info.id?.value === id)?.framework_info.name;
  return items.map((item) => {
    const { frameworkId: id } = item;
    if (id === undefined) return item;
    const name = nameIn(frameworks, id);
    return {
      ...item,
      framework: { id, name: name ?? nameIn(completed_frameworks, id), isRemoved: name === undefined },
    };
  });
}

export function portsOf(resources: Resources): readonly string[] {
  const ranges = resources.toWire().flatMap(({ name, ranges }) => (name === 'ports' ? (ranges?.range ?? []) : []));
  return ranges.map(({ begin, end }) => (begin === end ? `${begin}` : `${begin}-${end}`));
}

/** Formats resources as `cpus 1, mem 128M, ports 31000`. */
export function formatReserved(resources: Resources): string {
  const ports = portsOf(resources).join(' ');
  return [formatAmounts(resources.scalars()), ports && `ports ${ports}`].filter(Boolean).join(', ');
}
