/** Formats the frameworks of a Mesos cluster as text. Frameworks that use the same features share one block. */
import { formatCount, formatCountWithNoun } from '../../../base/text/format.js';
import { displayWidth, replaceControlChars } from '../../../views/text/width.js';
import type { CountedFeatureUse, FrameworkReport } from './framework-features.js';
import { canMigrateFramework } from './migration-record.js';
import { type FeatureUse, featureKey, type SupportLevel } from './task-features.js';

/** Line width and colouring of the report. */
export interface ReportStyle {
  readonly width: number;
  readonly paint: (text: string, verdict: SupportLevel) => string;
}

const MAX_NAMES = 5;
const SUPPORT_LABELS: Readonly<Record<SupportLevel, string>> = {
  no: 'not yet',
  otherwise: 'to do',
  ignored: 'ignored',
  works: 'works',
};

/** Formats all frameworks: unsupported ones first, then by descending task count. */
export function formatFrameworkReports(frameworks: readonly FrameworkReport[], style: ReportStyle): readonly string[] {
  const alike = new Map<string, FrameworkReport[]>();
  for (const framework of frameworks.toSorted((a, b) => b.tasks - a.tasks)) {
    const kind = JSON.stringify([framework.isConnected, framework.uses.map(featureKey).sort()]);
    alike.set(kind, [...(alike.get(kind) ?? []), framework]);
  }
  return [...alike.values()]
    .sort(
      ([a], [b]) =>
        Number(a !== undefined && canMigrateFramework(a)) - Number(b !== undefined && canMigrateFramework(b)),
    )
    .flatMap((group) => ['', ...blockOf(group, style)]);
}

/** Formats a group of frameworks that use the same features. */
function blockOf(group: readonly FrameworkReport[], style: ReportStyle): readonly string[] {
  const tasks = group.reduce((sum, one) => sum + one.tasks, 0);
  const agents = group.length > 1 ? '' : ` on ${formatCountWithNoun(group[0]?.agents ?? 0, 'agent')}`;
  const roles = new Set(group.flatMap((one) => one.roles));
  const details = [
    ...(group.length > 1 ? [formatCountWithNoun(group.length, 'framework')] : []),
    tasks === 0 ? 'no tasks' : `${formatCountWithNoun(tasks, 'task')}${agents}`,
    `${roles.size > 1 ? 'roles' : 'role'} ${truncatedNameList([...roles])}`,
    ...(group.every(({ isConnected }) => isConnected) ? [] : ['not connected']),
  ];
  const verdict = group.every(canMigrateFramework) ? 'works' : 'no';
  const names = replaceControlChars(truncatedNameList(group.map(({ name }) => name)));
  return [
    `${names}  ${style.paint(SUPPORT_LABELS[verdict], verdict)}  ${replaceControlChars(details.join(', '))}`,
    ...formatFeatureUses(summed(group), style),
  ];
}

/** Sums the task count of each feature over the group, in the order of the first framework. */
function summed(group: readonly FrameworkReport[]): readonly CountedFeatureUse[] {
  const sums = new Map<string, CountedFeatureUse>();
  for (const use of group.flatMap(({ uses }) => uses)) {
    const before = sums.get(featureKey(use))?.tasks;
    sums.set(featureKey(use), { ...use, tasks: use.tasks === undefined ? undefined : use.tasks + (before ?? 0) });
  }
  return [...sums.values()];
}

/**
 * Lists supported features together, and the others on one line each. The reasons for unsupported features appear at
 * the top of the report.
 */
export function formatFeatureUses(
  uses: readonly (FeatureUse & Partial<CountedFeatureUse>)[],
  style: ReportStyle,
): readonly string[] {
  const fine = uses.filter(({ verdict }) => verdict === 'works').map(nameOf);
  const rows = uses
    .filter(({ verdict }) => verdict !== 'works')
    .map((use) => [use.verdict, use.verdict === 'no' ? nameOf(use) : `${nameOf(use)}: ${use.hint}`] as const);
  if (fine.length > 0) rows.push(['works', fine.join(', ')]);
  return rows.flatMap(([verdict, text]) => {
    const word = SUPPORT_LABELS[verdict];
    const [first = '', ...more] = wrapWithPrefix(`  ${word.padEnd(9)}`, text, style);
    return [first.replace(word, style.paint(word, verdict)), ...more];
  });
}

function nameOf({ tasks, what }: Partial<CountedFeatureUse>): string {
  return tasks === undefined ? `${what}` : `${what} (${formatCount(tasks)})`;
}

export function truncatedNameList(names: readonly string[]): string {
  const more = names.length - MAX_NAMES;
  return `${names.slice(0, MAX_NAMES).join(', ')}${more > 0 ? ` and ${more} more` : ''}`;
}

/** Wraps `text` after the prefix `head`, with a hanging indent. */
export function wrapWithPrefix(head: string, text: string, style: ReportStyle): readonly string[] {
  const width = displayWidth(head);
  const lines: string[] = [];
  for (const word of replaceControlChars(text).split(' ')) {
    const last = lines.at(-1);
    if (last === undefined || width + displayWidth(last) + displayWidth(word) >= style.width) lines.push(word);
    else lines[lines.length - 1] = `${last} ${word}`;
  }
  return lines.map((line, at) => (at === 0 ? head : ' '.repeat(width)) + line);
}
