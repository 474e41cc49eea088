/**
 * Renders the cluster totals as `label: value` lines for screen reader users. They are printed once at startup, before
 * any rates are available. Pure.
 */

import { formatCount, formatPercent } from '../../base/text/format.js';
import { RESOURCE_KINDS, type ResourceKind } from '../fields/amounts.js';
import type { ClusterModel, ClusterTotals } from '../model/cluster-model.js';
import { replaceControlChars } from '../text/width.js';
import { problemDetailLines, problemHeadline } from './problem-lines.js';
import { serviceOverviewLines } from './service-lines.js';
import { stateCounts } from './state-counts.js';

const MAX_PROBLEMS = 10;

export function announceTotals(model: ClusterModel, nowUnixMs: number): readonly string[] {
  const { cluster, totals } = model;
  return [
    `cluster: ${replaceControlChars(cluster.name)}`,
    ...(cluster.visibility === '' ? [] : [`showing: ${cluster.visibility}, and all agents`]),
    `leader: ${cluster.leader}, term ${cluster.term}`,
    ...problemSentences(model, model.masterTime(nowUnixMs)),
    ...serviceOverviewLines(model.servicesOverview, model.masterTime(nowUnixMs)),
    ...RESOURCE_KINDS.map((kind) => resourceSentence(model, kind)),
    countSentence('agents', totals.agentCount, totals.agents),
    countSentence('frameworks', totals.frameworkCount, totals.frameworks),
    countSentence('tasks', totals.taskCount, totals.tasks),
    countSentence('offers', totals.offerCount, new Map()),
    countSentence('roles', totals.roleCount, new Map()),
  ];
}

function problemSentences(model: ClusterModel, now: number): readonly string[] {
  const { first, notice, total } = model.problems(MAX_PROBLEMS);
  const sentences = first.flatMap((problem, index) => [
    `problem ${index + 1}: ${problemHeadline(problem, now)}`,
    ...problemDetailLines(problem),
  ]);
  if (notice !== '')
    return [`problems: ${total === 0 ? 'unknown' : formatCount(total)}`, `note: ${notice}`, ...sentences];
  return [`problems: ${total === 0 ? 'none' : formatCount(total)}`, ...sentences];
}

function resourceSentence({ cluster, totals }: ClusterModel, { name, word, format }: ResourceKind): string {
  const { total, allocated, offered, others, usable, held, inactive } = totals;
  const part = (amounts: ClusterTotals['total']) =>
    `${format(amounts[name])} (${formatPercent(amounts[name], total[name])})`;
  const ofOthers = cluster.visibility === '' ? '' : `, used by others ${part(others)}`;
  const ofClaims = held[name] > 0 ? `, held for claims ${part(held)}` : '';
  const ofInactive = inactive[name] > 0 ? `, unused on inactive agents ${part(inactive)}` : '';
  return `${word}: ${format(total[name])}, allocated ${part(allocated)}, offered ${part(offered)}${ofOthers}, free ${part(usable)}${ofClaims}${ofInactive}`;
}

function countSentence(name: string, count: number, counts: ReadonlyMap<string, number>): string {
  const states = stateCounts(counts).map(([state, number]) => `, ${state} ${formatCount(number)}`);
  return `${name}: ${formatCount(count)}${states.join('')}`;
}
