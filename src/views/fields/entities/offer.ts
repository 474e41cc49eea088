/** Table and JSON fields of offers: framework, agent, resources, age and expiry. */
import { formatAge, formatCount, formatCountWithNoun, formatCpus } from '../../../base/text/format.js';
import { formatAmountList, formatSizeOrDash } from '../amounts.js';
import {
  column,
  type Field,
  field,
  hiddenField,
  problemsFirstSortField,
  sanitizeCell,
  severityField,
  whyField,
} from '../field.js';
import { SEVERITY_JSON_FIELDS } from '../health/severity-json.js';
import { type JsonField, jsonField } from '../json.js';
import type { OfferEnd, OfferRow } from '../rows.js';

export const OFFER_FIELDS: readonly Field<OfferRow>[] = [
  problemsFirstSortField(({ offer }) => offer.made_at),
  column('offer', 'text', ({ key }) => key, {
    aliases: ['id'],
    priority: 1,
    width: 6,
    maxWidth: 24,
    text: ({ key }, { shortId }) => sanitizeCell(shortId(key)),
  }),
  column('framework', 'text', ({ frameworkName }) => frameworkName, { priority: 2, isFlexible: true, width: 9 }),
  column('agent', 'text', ({ offer, hostname }) => hostname || offer.agent_id.value, {
    aliases: ['host', 'hostname'],
    displayValue: ({ agentName }) => agentName,
    priority: 5,
    width: 8,
    maxWidth: 24,
    text: ({ offer, hostname }, { shortId }) => sanitizeCell(hostname || shortId(offer.agent_id.value)),
  }),
  column('role', 'text', ({ offer }) => offer.role, { priority: 7, width: 9, maxWidth: 20 }),
  column('cpu', 'number', ({ offer }) => offer.resources?.cpus ?? 0, {
    aliases: ['cpus'],
    priority: 4,
    width: 6,
    text: ({ offer }) => formatCpus(offer.resources?.cpus ?? 0),
  }),
  column('mem', 'size', ({ offer }) => offer.resources?.mem_mb ?? 0, {
    aliases: ['memory'],
    priority: 6,
    width: 5,
    text: ({ offer }) => formatSizeOrDash(offer.resources?.mem_mb),
  }),
  column('disk', 'size', ({ offer }) => offer.resources?.disk_mb ?? 0, {
    priority: 9,
    width: 5,
    text: ({ offer }) => formatSizeOrDash(offer.resources?.disk_mb),
  }),
  field('gpu', 'number', ({ offer }) => offer.resources?.gpus ?? 0, { aliases: ['gpus'] }),
  column('age', 'age', ({ offer }) => offer.made_at, { aliases: ['since'], priority: 3, width: 4 }),
  column('timeout', 'left', ({ end, offer }) => (end ? undefined : offer.expires_at), {
    aliases: ['left'],
    priority: 8,
    width: 8,
    text: ({ end, offer: { expires_at } }, { now }) => {
      if (end !== undefined) return '-';
      return expires_at === undefined ? 'never' : `${formatAge(expires_at - now)} left`;
    },
  }),
  column('ports', 'number', ({ offer }) => offer.ports ?? 0, { priority: 10, isWide: true, width: 6 }),
  column('reserved', 'number', ({ offer }) => offer.reserved?.cpus ?? 0, {
    align: 'left',
    priority: 11,
    isWide: true,
    width: 10,
    text: ({ offer }) => formatAmountList(offer.reserved),
  }),
  column('revocable', 'number', ({ offer }) => offer.revocable?.cpus ?? 0, {
    heading: 'REVOC',
    align: 'left',
    priority: 12,
    isWide: true,
    width: 5,
    text: ({ offer }) => formatAmountList(offer.revocable),
  }),
  column('unavailable', 'left', ({ offer }) => offer.unavailable_at, {
    heading: 'UNAVAIL FROM',
    align: 'left',
    priority: 13,
    isWide: true,
    width: 12,
    text: ({ offer: { unavailable_at = 0 } }, { now }) => {
      if (unavailable_at <= 0) return '-';
      return unavailable_at <= now ? 'now' : `in ${formatAge(unavailable_at - now)}`;
    },
  }),
  whyField,
  hiddenField('agent_id', ({ offer }) => offer.agent_id.value),
  hiddenField('framework_id', ({ offer }) => offer.framework_id.value),
  severityField,
];

const OUTCOMES = ['HELD', 'LAUNCHED', 'ACCEPTED', 'DECLINED', 'RESCINDED', 'EXPIRED', 'RETURNED', 'UNKNOWN'];

function outcomeOf({ end }: OfferRow): string {
  if (end === undefined) return 'HELD';
  return end.tasks > 0 ? 'LAUNCHED' : end.outcome;
}

/** The column of `top` and the web UI, which also list ended offers. */
export const OFFER_OUTCOME_COLUMN = column('outcome', 'text', outcomeOf, {
  enumValues: OUTCOMES,
  priority: 3,
  isState: true,
  width: 11,
  text: (row) => (row.end?.tasks ? `launched ${formatCount(row.end.tasks)}` : outcomeOf(row).toLowerCase()),
});

/** Returns a phrase such as `declined after 2s`. */
export function describeOfferEnd({ at, outcome, tasks }: OfferEnd, madeAt: number): string {
  const result = tasks > 0 ? `used to launch ${formatCountWithNoun(tasks, 'task')}` : outcome.toLowerCase();
  return `${result} after ${formatAge(at - madeAt)}`;
}

export const OFFER_JSON_FIELDS: readonly JsonField<OfferRow>[] = [
  jsonField('id', 'text', ({ key }) => key),
  jsonField('framework_id', 'text', ({ offer }) => offer.framework_id.value),
  jsonField('framework_name', 'text', ({ frameworkName }) => frameworkName),
  jsonField('agent_id', 'text', ({ offer }) => offer.agent_id.value),
  jsonField('hostname', 'text?', ({ hostname }) => hostname || undefined),
  jsonField('role', 'text', ({ offer }) => offer.role),
  jsonField('resources', 'amounts', ({ offer }) => offer.resources),
  jsonField('reserved', 'amounts', ({ offer }) => offer.reserved, 'Included in resources.'),
  jsonField('revocable', 'amounts', ({ offer }) => offer.revocable, 'Included in resources.'),
  jsonField('ports', 'count', ({ offer }) => offer.ports, 'Number of ports.'),
  jsonField('made_at', 'time', ({ offer }) => offer.made_at),
  jsonField(
    'expires_at',
    'time',
    ({ offer }) => offer.expires_at,
    'When the master rescinds the offer; null if it never expires.',
  ),
  jsonField('unavailable_at', 'time', ({ offer }) => offer.unavailable_at, 'When maintenance of the agent begins.'),
  ...SEVERITY_JSON_FIELDS,
];
