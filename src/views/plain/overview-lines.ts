/**
 * Renders the overview screen of `top` once as plain text, in 80 columns and without bars or control sequences. Rates
 * are omitted, because they cannot be computed from a single snapshot. Pure.
 */

import {
  formatAgeSince,
  formatCount,
  formatLocalDateTime,
  formatMegabytes,
  formatPercent,
  formatScalar,
  formatShare,
} from '../../base/text/format.js';
import { RESOURCE_KINDS } from '../fields/amounts.js';
import { problemCountText } from '../fields/health/problems.js';
import type { FrameworkRow, ProblemEntry, RoleRow } from '../fields/rows.js';
import type { ClusterModel, SortedView } from '../model/cluster-model.js';
import { padEndTo, padStartTo, replaceControlChars, truncateEnd, truncateMiddle } from '../text/width.js';
import { wrapWords } from '../text/wrap.js';
import { problemDetailLines, problemHeadline } from './problem-lines.js';
import { serviceOverviewLines } from './service-lines.js';
import { stateCounts } from './state-counts.js';
import { describeUnusable } from './unusable-resources.js';

const WIDTH = 80;
const NAME_WIDTH = 24;
const MAX_PROBLEMS = 20;
const MAX_ROWS = 10;

/** Returns the overview as lines of at most 80 cells. */
export function overviewLines(model: ClusterModel, nowUnixMs: number, isTerminal = false): readonly string[] {
  const now = model.masterTime(nowUnixMs);
  const sections = [
    identityLines(model, now),
    problemLines(model, now, isTerminal),
    serviceOverviewLines(model.servicesOverview, now, isTerminal),
    resourceLines(model),
    countLines(model, now),
    roleLines(model),
    frameworkLines(model, now),
  ];
  return sections
    .flatMap((lines, index) => (index === 0 || lines.length === 0 ? lines : ['', ...lines]))
    .map((line) => truncateEnd(line, WIDTH).trimEnd());
}

function identityLines({ cluster }: ClusterModel, now: number): readonly string[] {
  const { name, leader, term, info } = cluster;
  const details = [replaceControlChars(name), `leader ${leader}`, `term ${term}`];
  if (info?.started_at !== undefined) details.push(`up ${formatAgeSince(info.started_at, now)}`);
  if (info?.version !== undefined) details.push(`version ${info.version}`);
  const shown = cluster.visibility === '' ? '' : `  showing ${cluster.visibility}, and all agents`;
  return [details.join('  '), `as of ${formatLocalDateTime(now)}${shown}`];
}

function problemLines(model: ClusterModel, now: number, isTerminal: boolean): readonly string[] {
  const list = model.problems(MAX_PROBLEMS);
  const spell = <Entry extends ProblemEntry>(one: Entry) => (isTerminal ? one : { ...one, ...one.piped });
  const shown = list.first.map((problem) => ({ ...spell(problem), affected: problem.affected.map(spell) }));
  const { first, notice, total } = list;
  const entry = (glyph: string, text: string, details: readonly string[] = []) =>
    [...wrapWords(text, WIDTH - 2), ...details].map((line, index) => `${index === 0 ? glyph : ' '} ${line}`);
  return [
    problemCountText(list),
    ...shown.flatMap((problem) => entry('!', problemHeadline(problem, now), problemDetailLines(problem, WIDTH - 2))),
    ...more(total - first.length),
    ...(notice === '' ? [] : entry('?', notice)),
  ];
}

/** Renders the resource table. Narrows the TOTAL column when OTHERS is shown, to stay within 80 cells. */
function resourceLines({ cluster, totals }: ClusterModel): readonly string[] {
  const isRestricted = cluster.visibility !== '';
  const parts = [totals.allocated, totals.offered, ...(isRestricted ? [totals.others] : []), totals.usable];
  const names = ['ALLOCATED', 'OFFERED', ...(isRestricted ? ['OTHERS'] : []), 'FREE'];
  const [amountWidth, totalWidth] = isRestricted ? [9, 10] : [9, 12];
  const headings = names.map((text) => padStartTo(text, amountWidth + 6)).join('');
  const rows = RESOURCE_KINDS.map(({ heading, name, format }) => {
    const total = totals.total[name];
    const cells = parts.map(
      (part) => padStartTo(format(part[name]), amountWidth) + padStartTo(formatPercent(part[name], total), 6),
    );
    return padEndTo(heading, 8) + cells.join('') + padStartTo(format(total), totalWidth);
  });
  return [padEndTo('', 8) + headings + padStartTo('TOTAL', totalWidth), ...rows, ...describeUnusable(totals)];
}

function countLines({ totals }: ClusterModel, now: number): readonly string[] {
  return [
    countLine('AGENTS', totals.agentCount, states(totals.agents)),
    countLine('TASKS', totals.taskCount, states(totals.tasks)),
    countLine('OFFERS', totals.offerCount, offerDetails(totals, now)),
  ];
}

function countLine(heading: string, count: number, details: string): string {
  return `${padEndTo(heading, 8)}${padStartTo(formatCount(count), 10)}  ${details}`;
}

function states(counts: ReadonlyMap<string, number>): string {
  return stateCounts(counts)
    .map(([state, count]) => `${state} ${formatCount(count)}`)
    .join('  ');
}

function offerDetails({ oldestOffer }: ClusterModel['totals'], now: number): string {
  if (oldestOffer === undefined) return '';
  return `oldest ${formatAgeSince(oldestOffer.madeAt, now)} (${truncateMiddle(replaceControlChars(oldestOffer.frameworkName), 16)})`;
}

function roleLines(model: ClusterModel): readonly string[] {
  const { first, rest } = largest(model.tables.roles.open(), ({ role }: RoleRow) => role.dominant_share ?? 0);
  if (first.length === 0) return ['no roles'];
  const lines = first.map(({ role, note }) =>
    [
      nameCell(role.name),
      padStartTo(formatShare(role.dominant_share ?? 0), 6),
      padStartTo(formatScalar(role.allocated?.cpus ?? 0), 8),
      padStartTo(formatMegabytes(role.allocated?.mem_mb ?? 0), 7),
      padStartTo(formatCount(role.frameworks ?? 0), 10),
      replaceControlChars(note),
    ].join('  '),
  );
  const head = `${padEndTo('ROLE', NAME_WIDTH)}   SHARE       CPU      MEM  FRAMEWORKS  NOTE`;
  return [head, ...lines, ...more(rest)];
}

function frameworkLines(model: ClusterModel, now: number): readonly string[] {
  const { first, rest } = largest(
    model.tables.frameworks.open(),
    ({ usage }: FrameworkRow) => usage.dominant_share ?? 0,
  );
  if (first.length === 0) return ['no frameworks'];
  const lines = first.map(({ framework, usage, oldestOfferAt }) =>
    [
      nameCell(framework.name ?? framework.framework_id.value),
      padEndTo(framework.state, 12),
      padStartTo(formatCount(usage.tasks ?? 0), 8),
      padStartTo(formatShare(usage.dominant_share ?? 0), 6),
      padStartTo(formatCount(usage.offers ?? 0), 6),
      padStartTo(formatAgeSince(oldestOfferAt, now), 6),
    ].join('  '),
  );
  const head = `${padEndTo('FRAMEWORK', NAME_WIDTH)}  ${padEndTo('STATE', 12)}     TASKS   SHARE  OFFERS  OLDEST`;
  return [head, ...lines, ...more(rest)];
}

function nameCell(name: string): string {
  return padEndTo(truncateMiddle(replaceControlChars(name), NAME_WIDTH), NAME_WIDTH);
}

function more(rest: number): readonly string[] {
  return rest > 0 ? [`and ${formatCount(rest)} more`] : [];
}

/** Returns the top rows by `weight` and closes the view. A full scan is acceptable, because this runs only once. */
function largest<R>(
  view: SortedView<R>,
  weight: (row: R) => number,
): { readonly first: readonly R[]; readonly rest: number } {
  const rows = [...view.window(0, view.size)].sort((a, b) => weight(b) - weight(a));
  view.close();
  return { first: rows.slice(0, MAX_ROWS), rest: Math.max(0, rows.length - MAX_ROWS) };
}
