/** Formats the explanation of `mesoctl why` as text and as JSON (docs/schemas/why.json). */

import { formatCount, roundToThousandths, shortId } from '../../../base/text/format.js';
import type { WhyExplanation } from '../../../views/fields/health/problems.js';
import { toJsonTimestamp } from '../../../views/fields/json.js';
import { replaceControlChars } from '../../../views/text/width.js';
import { labelFramework } from '../../../wire/framework-names.js';
import type * as extension from '../../../wire/gen/mesoctl-api.js';
import type * as mesos from '../../../wire/gen/mesos.js';
import { formatTable } from './table.js';

export interface WhySubject {
  readonly kind: 'project' | 'app' | 'job' | 'route' | 'task' | 'framework' | 'role' | 'agent' | 'request';
  /** The full ID, or null for a hypothetical resource request and for a URL without a route. */
  readonly id: string | null;
  /** The state of an app, job, route, task, framework or agent. Null for other subjects. */
  readonly state: string | null;
}

/** Formats an explanation. With `agents`, it lists each agent instead of grouping by reason. */
export function formatWhyExplanation(explanation: WhyExplanation, { agents }: { readonly agents: boolean }): string {
  const { summary, first_step, commands = [] } = explanation;
  const lines = [
    replaceControlChars(summary),
    ...(first_step === undefined ? [] : [`Next:  ${replaceControlChars(first_step)}`]),
    // Each command has its own line, because they may be alternatives or consecutive steps.
    ...commands.map((command, i) => `${i === 0 ? 'Try:' : '    '}   ${replaceControlChars(command)}`),
    ...(agents ? findingLines(explanation) : reasonLines(explanation)),
  ];
  return `${lines.join('\n')}\n`;
}

/** Returns a table of the reasons. A single reason is already in the summary. */
function reasonLines({ reasons = [] }: WhyExplanation): readonly string[] {
  if (reasons.length < 2) return [];
  const counts = reasons.some(({ frameworks }) => frameworks !== undefined) ? 'FRAMEWORKS' : 'AGENTS';
  const rows = reasons.map(({ code, agents = 0, frameworks, behind = [], message }) => [
    code,
    formatCount(frameworks ?? agents),
    behind.join(','),
    replaceControlChars(message),
  ]);
  return ['', ...formatTable(['CODE', { head: counts, align: 'right' }, 'ALSO', 'REASON'], rows)];
}

function findingLines({ findings = [], agents = 0, reasons = [] }: WhyExplanation): readonly string[] {
  const listsFrameworks = findings.some(({ framework_id }) => framework_id !== undefined);
  const rows = findings.map((finding) => [
    replaceControlChars(
      listsFrameworks
        ? labelFramework(
            finding.framework_id?.value ?? '',
            finding.framework_name ?? shortId(finding.framework_id?.value ?? ''),
          )
        : (finding.hostname ?? shortId(finding.agent_id.value)),
    ),
    ...(listsFrameworks ? [finding.role ?? ''] : []),
    finding.code,
    (finding.behind ?? []).join(','),
    replaceControlChars(finding.message),
  ]);
  const heads = [...(listsFrameworks ? ['FRAMEWORK', 'ROLE'] : ['AGENT']), 'CODE', 'ALSO', 'REASON'];
  const total = listsFrameworks ? reasons.reduce((sum, { frameworks = 0 }) => sum + frameworks, 0) : agents;
  const more = total > rows.length ? [`and ${formatCount(total - rows.length)} more`] : [];
  return ['', ...formatTable(heads, rows), ...more];
}

export function whyExplanationToJson(subject: WhySubject, explanation: WhyExplanation): object {
  const { summary, first_step, commands = [], agents = 0, available = 0, reasons = [], findings = [] } = explanation;
  return {
    subject,
    summary,
    first_step: first_step ?? null,
    commands,
    agents,
    available,
    reasons: reasons.map(reasonRecord),
    findings: findings.map(findingRecord),
    sharing: explanation.sharing?.length ? explanation.sharing.map(sharingRecord) : undefined,
  };
}

function sharingRecord({
  framework_id,
  kept = [],
  lost = [],
  next_turn_at,
  ...rest
}: extension.Response_Sharing): object {
  return {
    framework_id: framework_id.value,
    ...rest,
    lost: lost.map(({ cause, name, resources, since }) => ({
      name,
      cause,
      since: toJsonTimestamp(since),
      resources: quantities(resources),
    })),
    kept: kept.map(({ agent_id, hostname, kind, offered, resources }) => ({
      agent_id: agent_id.value,
      hostname: hostname ?? null,
      kind,
      resources: quantities(resources),
      offered,
    })),
    next_turn_at: toJsonTimestamp(next_turn_at),
  };
}

function reasonRecord(reason: extension.Response_Reason): object {
  return {
    code: reason.code,
    message: reason.message,
    agents: reason.agents ?? 0,
    frameworks: reason.frameworks ?? null,
    best_agent_id: reason.best_agent_id?.value ?? null,
    best_hostname: reason.best_hostname ?? null,
    best_available: quantities(reason.best_available),
    behind: reason.behind ?? [],
    shortages: (reason.shortages ?? []).map(({ limit, consumed, ...shortage }) => ({
      ...shortage,
      limit: limit ?? null,
      consumed: consumed ?? null,
    })),
    holders: (reason.holders ?? []).map(holderRecord),
    role: reason.role ?? null,
    since: toJsonTimestamp(reason.since),
    until: toJsonTimestamp(reason.until),
    offer_id: reason.offer_id?.value ?? null,
    constraint: reason.constraint ?? null,
    capability: reason.capability ?? null,
    lacked_by: reason.lacked_by ?? null,
    state: reason.state ?? null,
    region: reason.region ?? null,
    master_region: reason.master_region ?? null,
    ahead: (reason.ahead ?? []).map(shareRankRecord),
    own: reason.own === undefined ? null : shareRankRecord(reason.own),
    own_offer: reason.own_offer ?? false,
    drawn: reason.drawn ?? false,
    outstanding: reason.outstanding ?? null,
    max_offers: reason.max_offers ?? null,
    fraction: reason.fraction ?? null,
  };
}

function holderRecord(holder: extension.Response_Holder): object {
  return {
    framework_id: holder.framework_id?.value ?? null,
    framework_name: holder.framework_name ?? null,
    role: holder.role,
    resources: quantities(holder.resources),
    offer_id: holder.offer_id?.value ?? null,
    since: toJsonTimestamp(holder.since),
    until: toJsonTimestamp(holder.until),
    held_until: toJsonTimestamp(holder.held_until),
  };
}

function shareRankRecord({ role, framework_id, framework_name, share, weight }: extension.Response_Standing): object {
  return {
    role: role ?? null,
    framework_id: framework_id.value,
    framework_name: framework_name ?? null,
    share,
    weight,
  };
}

function findingRecord(finding: extension.Response_Finding): object {
  return {
    agent_id: finding.agent_id.value,
    hostname: finding.hostname ?? null,
    framework_id: finding.framework_id?.value ?? null,
    framework_name: finding.framework_name ?? null,
    role: finding.role ?? null,
    code: finding.code,
    message: finding.message,
    behind: finding.behind ?? [],
  };
}

/**
 * Sums resources by name: scalars by value (memory and disk in MB), and ranges and sets by their number of elements.
 */
function quantities(resources: readonly mesos.Resource[] = []): Readonly<Record<string, number>> {
  const sums: Record<string, number> = {};
  for (const resource of resources) {
    const before = Object.hasOwn(sums, resource.name) ? (sums[resource.name] ?? 0) : 0;
    sums[resource.name] = roundToThousandths(before + quantityOf(resource));
  }
  return sums;
}

function quantityOf({ scalar, ranges, set }: mesos.Resource): number {
  if (scalar !== undefined) return scalar.value;
  if (set !== undefined) return set.item?.length ?? 0;
  return (ranges?.range ?? []).reduce((sum, { begin, end }) => sum + Number(end) - Number(begin) + 1, 0);
}
