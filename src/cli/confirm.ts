/**
 * The questions before something that many would feel: what will be hit, on which cluster, default No. Level 1 is y/N; level 2,
 * for what cannot be undone, takes the name of the thing. In a context with `confirm: name` level 1 takes the name of the context. Where
 * nobody can answer, nothing happens.
 */

import { MesoError } from '../base/error.js';
import { formatCount } from '../base/text/format.js';
import { sh } from '../base/text/shell-word.js';
import type { Console } from './console.js';
import type { Context } from './context/contexts.js';

export interface Question {
  /** `Kill 31 tasks on prod?` */
  readonly text: string;
  /** What will be hit, one line each; the first of them are shown. */
  readonly items: readonly string[];
  /** How many there are, where `items` does not hold all. */
  readonly total?: number | undefined;
  /** Whether the command has the flag; default: yes. */
  readonly hasDryRun?: boolean | undefined;
}

export interface ConfirmOptions {
  readonly yes: boolean;
  readonly noInput: boolean;
  /** `--confirm`: the name of the context, typed already. */
  readonly confirm?: string | undefined;
}

/** Where somebody is asked, and about which cluster. */
export interface Asking {
  readonly console: Console;
  readonly context?: Context | undefined;
}

const SHOWN_ITEMS = 10;

/** False: the user said no. Throws BAD_INPUT where nobody can be asked. */
export async function confirm(
  question: Question,
  options: ConfirmOptions,
  { console, context }: Asking,
): Promise<boolean> {
  const { text } = question;
  const list = shownItems(question);
  if (context?.confirm === 'name') return confirmContext(context, { ...question, items: list }, options, console);
  if (options.yes) return true;
  if (options.noInput || !console.canAsk)
    throw new MesoError('BAD_INPUT', `${text} ${options.noInput ? '--no-input' : 'No terminal'}: nothing was done.`, {
      details: { question: text, items: list },
      suggestions: ['--yes to do it without a question', ...dryRunHint(question)],
    });
  console.writeTalk(`${list.map((line) => `  ${line}\n`).join('')}${text} [y/N] `);
  const answer = await console.readLine();
  if (/^y(es)?$/i.test(answer?.trim() ?? '')) return true;
  console.say(`${answer === undefined ? '\n' : ''}Nothing was done.`);
  return false;
}

function dryRunHint({ hasDryRun = true }: Pick<Question, 'hasDryRun'>): readonly string[] {
  return hasDryRun ? ['--dry-run to see what it would hit'] : [];
}

function shownItems({ items, total = items.length }: Question): readonly string[] {
  const shown = items.slice(0, SHOWN_ITEMS);
  const more = total - shown.length;
  return [...shown, ...(more > 0 ? [`and ${formatCount(more)} more`] : [])];
}

/** A habit answers y in any cluster. */
function confirmContext(
  { name }: Context,
  question: Question,
  { confirm: given, noInput, yes }: ConfirmOptions,
  console: Console,
): Promise<boolean> {
  const { text, items, hasDryRun } = question;
  if (yes && given === undefined)
    throw new MesoError('BAD_INPUT', `${text} --yes does not answer this: nothing was done.`, {
      details: { question: text, items },
      suggestions: [sh`--confirm ${name}`, ...dryRunHint(question)],
    });
  return confirmByName({ text, items, name, isFinal: false, hasDryRun }, { confirm: given, noInput }, console);
}

export interface NameQuestion {
  /** `Remove m3 from prod?` */
  readonly text: string;
  /** What will come of it, one line each. */
  readonly items: readonly string[];
  /** What must be typed. */
  readonly name: string;
  /** Default: it cannot be undone. */
  readonly isFinal?: boolean | undefined;
  /** As for Question. */
  readonly hasDryRun?: boolean | undefined;
}

export interface NameOptions {
  /** `--confirm`: the name, typed already. */
  readonly confirm: string | undefined;
  readonly noInput: boolean;
}

/** False: the user typed something else. Throws BAD_INPUT where nobody can be asked, and for another name in `--confirm`. */
export async function confirmByName(
  { hasDryRun, isFinal = true, items, name, text }: NameQuestion,
  { confirm: given, noInput }: NameOptions,
  console: Console,
): Promise<boolean> {
  if (given === name) return true;
  const refuse = (why: string) =>
    new MesoError('BAD_INPUT', `${text} ${why}: nothing was done.`, {
      details: { question: text, items },
      suggestions: [sh`--confirm ${name} to do it without a question`, ...dryRunHint({ hasDryRun })],
    });
  if (given !== undefined) throw refuse(`--confirm ${given} is another name`);
  if (noInput || !console.canAsk) throw refuse(noInput ? '--no-input' : 'No terminal');
  console.writeTalk(
    `${items.map((line) => `  ${line}\n`).join('')}${text} ${isFinal ? 'This cannot be undone: type' : 'Type'} ${name} to do it: `,
  );
  const answer = await console.readLine();
  if (answer?.trim() === name) return true;
  console.say(`${answer === undefined ? '\n' : ''}Nothing was done.`);
  return false;
}
