/**
 * Table and JSON fields of frameworks. SHARE is the dominant share and OFFERS is the number of outstanding offers.
 * DECLINED and FAILED cover the time since the framework registered with this master.
 */
import { formatAge, formatPercent } from '../../../base/text/format.js';
import * as api from '../../../wire/gen/mesoctl-api.js';
import { column, type Field, field, problemsFirstSortField, sanitizeCell, severityField, whyField } from '../field.js';
import { SEVERITY_JSON_FIELDS } from '../health/severity-json.js';
import { type JsonField, jsonEnumField, jsonField } from '../json.js';
import type { FrameworkRow } from '../rows.js';

const STATES = [...api.Framework_State.numberOf.keys()];

export const FRAMEWORK_FIELDS: readonly Field<FrameworkRow>[] = [
  problemsFirstSortField(({ framework }) => framework.since),
  column('id', 'text', ({ key }) => key, {
    aliases: ['framework'],
    priority: 1,
    width: 4,
    maxWidth: 24,
    text: ({ key }, { shortId }) => sanitizeCell(shortId(key)),
  }),
  column('name', 'text', ({ framework }) => framework.name, { priority: 2, isFlexible: true, width: 8 }),
  column('roles', 'text', ({ framework }) => framework.roles?.join(','), {
    aliases: ['role'],
    priority: 6,
    width: 9,
    maxWidth: 20,
  }),
  column('state', 'text', ({ framework }) => framework.state, {
    enumValues: STATES,
    priority: 3,
    isState: true,
    width: 12,
  }),
  column('tasks', 'number', ({ usage }) => usage.tasks ?? 0, { priority: 4, width: 6 }),
  column('share', 'share', ({ usage }) => usage.dominant_share ?? 0, { priority: 5, width: 5 }),
  column('offers', 'number', ({ usage }) => usage.offers ?? 0, { aliases: ['holds'], priority: 7, width: 6 }),
  column('oldest', 'age', ({ oldestOfferAt }) => oldestOfferAt, { priority: 8, width: 6 }),
  field('cpu', 'number', ({ usage }) => usage.allocated?.cpus ?? 0, { aliases: ['cpus'] }),
  field('mem', 'size', ({ usage }) => usage.allocated?.mem_mb ?? 0, { aliases: ['memory'] }),
  column('declined', 'number', ({ usage }) => Number(usage.offers_declined ?? 0), {
    priority: 9,
    isWide: true,
    width: 8,
    text: ({ usage }) => percentOfOffersSent(usage, usage.offers_declined),
  }),
  column('failover', 'left', ({ framework }) => framework.failover_deadline, {
    aliases: ['deadline'],
    priority: 10,
    isWide: true,
    width: 8,
    text: ({ framework: { failover_deadline, failover_timeout_seconds } }, { now }) =>
      failover_deadline === undefined
        ? formatAge(failover_timeout_seconds)
        : `${formatAge(failover_deadline - now)} left`,
  }),
  column('suppressed', 'text', ({ framework }) => framework.suppressed_roles?.join(','), {
    priority: 11,
    isWide: true,
    width: 10,
    maxWidth: 20,
  }),
  column('failed', 'number', ({ usage }) => Number(usage.tasks_failed ?? 0), { priority: 12, isWide: true, width: 6 }),
  column('principal', 'text', ({ framework }) => framework.principal, {
    priority: 13,
    isWide: true,
    width: 9,
    maxWidth: 20,
  }),
  field('user', 'text', ({ framework }) => framework.user),
  field('age', 'age', ({ framework }) => framework.since, { aliases: ['since'] }),
  whyField,
  severityField,
];

export const FRAMEWORK_JSON_FIELDS: readonly JsonField<FrameworkRow>[] = [
  jsonField('id', 'text', ({ key }) => key),
  jsonField('name', 'text?', ({ framework }) => framework.name),
  jsonEnumField('state', STATES, ({ framework }) => framework.state),
  jsonField('since', 'time', ({ framework }) => framework.since),
  jsonField('user', 'text?', ({ framework }) => framework.user),
  jsonField('roles', 'texts', ({ framework }) => framework.roles),
  jsonField('suppressed_roles', 'texts', ({ framework }) => framework.suppressed_roles),
  jsonField('principal', 'text?', ({ framework }) => framework.principal),
  jsonField('hostname', 'text?', ({ framework }) => framework.hostname),
  jsonField('webui_url', 'text?', ({ framework }) => framework.webui_url),
  jsonField('registered_at', 'time', ({ framework }) => framework.registered_at),
  jsonField('failover_timeout_seconds', 'number', ({ framework }) => framework.failover_timeout_seconds),
  jsonField(
    'failover_deadline',
    'time',
    ({ framework }) => framework.failover_deadline,
    'When the framework and its tasks are removed unless it reconnects.',
  ),
  jsonField(
    'back_pressured',
    'flag',
    ({ framework }) => framework.back_pressured,
    'Whether offers are withheld because the scheduler reads events too slowly.',
  ),
  jsonField(
    'driver',
    'text?',
    ({ framework }) => framework.driver,
    "The scheduler's address, if it uses the v0 driver.",
  ),
  jsonField('tasks', 'count', ({ usage }) => usage.tasks, 'Number of active tasks.'),
  jsonField('offers', 'count', ({ usage }) => usage.offers, 'Number of outstanding offers.'),
  jsonField('oldest_offer_at', 'time', ({ oldestOfferAt }) => oldestOfferAt),
  jsonField('allocated', 'amounts', ({ usage }) => usage.allocated),
  jsonField('offered', 'amounts', ({ usage }) => usage.offered),
  jsonField(
    'dominant_share',
    'number',
    ({ usage }) => usage.dominant_share,
    'Largest share of any cluster resource, from 0 to 1.',
  ),
  jsonField(
    'offers_sent',
    'count',
    ({ usage }) => usage.offers_sent,
    'This and the next three counters start when the framework registers with this master.',
  ),
  jsonField('offers_accepted', 'count', ({ usage }) => usage.offers_accepted),
  jsonField('offers_declined', 'count', ({ usage }) => usage.offers_declined),
  jsonField('tasks_failed', 'count', ({ usage }) => usage.tasks_failed),
  ...SEVERITY_JSON_FIELDS,
];

/** Formats `count` as a percentage of the offers sent to the framework, or `-` if none were sent. */
export function percentOfOffersSent({ offers_sent = 0 }: api.FrameworkUsage, count: number | bigint = 0): string {
  return Number(offers_sent) === 0 ? '-' : formatPercent(Number(count), Number(offers_sent));
}
