/** Formats the frameworks of a Mesos cluster as text. Frameworks that use the same features share one block. */
import { formatCount, formatCounted } from '../../base/text/format.js';
import { sanitize, widthOf } from '../../views/text/width.js';
import type { CountedUse, FrameworkReport } from './framework-uses.js';
import { canRun } from './migration-record.js';
import { keyOf, type Use, type Verdict } from './task-uses.js';

/** Line width and colouring of the report. */
export interface Look {
  readonly width: number;
  readonly paint: (text: string, verdict: Verdict) => string;
}

const MAX_NAMES = 5;
const WORD_OF: Readonly<Record<Verdict, string>> = {
  no: 'not yet',
  otherwise: 'to do',
  ignored: 'ignored',
  works: 'works',
};

/** Formats all frameworks: unsupported ones first, then by descending task count. */
export function frameworkBlocks(frameworks: readonly FrameworkReport[], look: Look): readonly string[] {
  const alike = new Map<string, FrameworkReport[]>();
  for (const framework of frameworks.toSorted((a, b) => b.tasks - a.tasks)) {
    const kind = JSON.stringify([framework.isConnected, framework.uses.map(keyOf).sort()]);
    alike.set(kind, [...(alike.get(kind) ?? []), framework]);
  }
  return [...alike.values()]
    .sort(([a], [b]) => Number(a !== undefined && canRun(a)) - Number(b !== undefined && canRun(b)))
    .flatMap((group) => ['', ...blockOf(group, look)]);
}

/** Formats a group of frameworks that use the same features. */
function blockOf(group: readonly FrameworkReport[], look: Look): readonly string[] {
  const tasks = group.reduce((sum, one) => sum + one.tasks, 0);
  const agents = group.length > 1 ? '' : ` on ${formatCounted(group[0]?.agents ?? 0, 'agent')}`;
  const roles = new Set(group.flatMap((one) => one.roles));
  const facts = [
    ...(group.length > 1 ? [formatCounted(group.length, 'framework')] : []),
    tasks === 0 ? 'no tasks' : `${formatCounted(tasks, 'task')}${agents}`,
    `${roles.size > 1 ? 'roles' : 'role'} ${someOf([...roles])}`,
    ...(group.every(({ isConnected }) => isConnected) ? [] : ['not connected']),
  ];
  const verdict = group.every(canRun) ? 'works' : 'no';
  const names = sanitize(someOf(group.map(({ name }) => name)));
  return [
    `${names}  ${look.paint(WORD_OF[verdict], verdict)}  ${sanitize(facts.join(', '))}`,
    ...linesOfUses(summed(group), look),
  ];
}

/** Sums the task count of each feature over the group, in the order of the first framework. */
function summed(group: readonly FrameworkReport[]): readonly CountedUse[] {
  const sums = new Map<string, CountedUse>();
  for (const use of group.flatMap(({ uses }) => uses)) {
    const before = sums.get(keyOf(use))?.tasks;
    sums.set(keyOf(use), { ...use, tasks: use.tasks === undefined ? undefined : use.tasks + (before ?? 0) });
  }
  return [...sums.values()];
}

/**
 * Lists supported features together, and the others on one line each. The reasons for unsupported features appear at
 * the top of the report.
 */
export function linesOfUses(uses: readonly (Use & Partial<CountedUse>)[], look: Look): readonly string[] {
  const fine = uses.filter(({ verdict }) => verdict === 'works').map(nameOf);
  const rows = uses
    .filter(({ verdict }) => verdict !== 'works')
    .map((use) => [use.verdict, use.verdict === 'no' ? nameOf(use) : `${nameOf(use)}: ${use.hint}`] as const);
  if (fine.length > 0) rows.push(['works', fine.join(', ')]);
  return rows.flatMap(([verdict, text]) => {
    const word = WORD_OF[verdict];
    const [first = '', ...more] = indented(`  ${word.padEnd(9)}`, text, look);
    return [first.replace(word, look.paint(word, verdict)), ...more];
  });
}

function nameOf({ tasks, what }: Partial<CountedUse>): string {
  return tasks === undefined ? `${what}` : `${what} (${formatCount(tasks)})`;
}

export function someOf(names: readonly string[]): string {
  const more = names.length - MAX_NAMES;
  return `${names.slice(0, MAX_NAMES).join(', ')}${more > 0 ? ` and ${more} more` : ''}`;
}

/** Wraps `text` after the prefix `head`, with a hanging indent. */
export function indented(head: string, text: string, look: Look): readonly string[] {
  const width = widthOf(head);
  const lines: string[] = [];
  for (const word of sanitize(text).split(' ')) {
    const last = lines.at(-1);
    if (last === undefined || width + widthOf(last) + widthOf(word) >= look.width) lines.push(word);
    else lines[lines.length - 1] = `${last} ${word}`;
  }
  return lines.map((line, at) => (at === 0 ? head : ' '.repeat(width)) + line);
}
