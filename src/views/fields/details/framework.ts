/** Describes a framework: its connection state, allocation and offer statistics. Pure. */

import { formatAge, formatCount, formatShare } from '../../../base/text/format.js';
import type { Response_Match } from '../../../wire/gen/mesoctl-api.js';
import { formatAmountList } from '../amounts.js';
import { capabilityNames } from '../entities/agent-detail.js';
import { percentOfOffersSent } from '../entities/framework.js';
import type { FrameworkRow } from '../rows.js';
import {
  codeSpan,
  type DetailSpan,
  type Details,
  type DetailValue,
  detailFields,
  joinSpans,
  linkSpan,
  timeSpan,
} from './details.js';
import { executorSection } from './executors.js';
import { enumList, formatStateLabel, labelsText, stateWithCause } from './values.js';

/** `match` adds what only the master's FIND call reports. */
export function frameworkDetails(row: FrameworkRow, match?: Response_Match): Details {
  const { framework, key, note, severity, usage } = row;
  const { driver, failover_deadline: deadline, roles = [], state, webui_url: url } = framework;
  const info = match?.framework_detail?.framework_info;
  const liveTasks: DetailSpan = {
    text: `${formatCount(usage.tasks ?? 0)} live`,
    link: { list: 'tasks', filter: `framework_id=="${key}"` },
  };
  const timeout = `${formatAge(framework.failover_timeout_seconds ?? 0)} to resubscribe after a disconnection`;
  return {
    name: framework.name ?? key,
    status: stateWithCause(state, framework.since, note),
    severity,
    fields: detailFields([
      ['ID', codeSpan(key)],
      ['Name', framework.name, 'headline'],
      ['State', { text: state, webText: formatStateLabel(state) }, 'minor'],
      ['Since', timeSpan(framework.since), 'headline'],
      ['Registered', timeSpan(framework.registered_at)],
      [
        'Failover',
        deadline === undefined
          ? timeout
          : ['removed with its tasks in ', timeSpan(deadline, 'remaining'), ` (${timeout})`],
      ],
      ['Roles', joinSpans(roles.map((role) => linkSpan('roles', role)))],
      ['Suppressed', framework.suppressed_roles?.join(', ')],
      ['User', framework.user],
      ['Principal', framework.principal],
      ['Host', framework.hostname],
      ['Driver', driver && `legacy (libprocess), at ${driver}`, 'minor'],
      ['Web', url && { text: url, link: { url } }],
      ['Tasks', [liveTasks, `, ${formatCount(Number(usage.tasks_failed ?? 0))} failed so far`]],
      ['Allocated', formatAmountList(usage.allocated)],
      ['Share', formatShare(usage.dominant_share ?? 0)],
      ['Offers', offersOf(row)],
      ['Capabilities', enumList(capabilityNames(info?.capabilities)), 'minor'],
      ['Labels', labelsText(info?.labels), 'minor'],
    ]),
    sections: [executorSection(match)],
  };
}

/** Summarizes offers, such as `12 held (8 cpu 16G mem), oldest 41s; 1,204 sent, 61% accepted, 39% declined`. */
function offersOf({ framework, oldestOfferAt, usage }: FrameworkRow): DetailValue {
  const sent = Number(usage.offers_sent ?? 0);
  const accepted = percentOfOffersSent(usage, usage.offers_accepted);
  return [
    `${formatCount(usage.offers ?? 0)} held`,
    usage.offers ? ` (${formatAmountList(usage.offered)})` : '',
    ...(oldestOfferAt === undefined ? [] : [', oldest ', timeSpan(oldestOfferAt, 'age')]),
    `; ${formatCount(sent)} sent`,
    sent === 0 ? '' : `, ${accepted} accepted, ${percentOfOffersSent(usage, usage.offers_declined)} declined`,
    framework.back_pressured ? '; paused: reading events too slowly' : '',
  ];
}
