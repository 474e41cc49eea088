/**
 * Confirmation prompts for disruptive operations. A prompt names the affected objects and the cluster, and defaults to
 * No. Level 1 asks y/N, or for the context name if the context has `confirm: name`. Level 2, for irreversible
 * operations, asks for the object's name. If a required prompt cannot be shown, the command fails without changing
 * anything.
 */

import { MesoError } from '../../../base/error.js';
import { formatCount } from '../../../base/text/format.js';
import { sh } from '../../../base/text/shell-word.js';
import type { ClusterContext } from '../../../client/contexts/contexts.js';
import type { Console } from '../output/console.js';

export interface ConfirmationPrompt {
  /** The prompt, such as `Kill 31 tasks on prod?`. */
  readonly text: string;
  /** The affected objects, one per line. Only the first few are printed. */
  readonly items: readonly string[];
  /** Total number of affected objects, if `items` is incomplete. */
  readonly total?: number | undefined;
  /** Whether the command supports `--dry-run`. Defaults to true. */
  readonly hasDryRun?: boolean | undefined;
}

export interface ConfirmOptions {
  readonly yes: boolean;
  readonly noInput: boolean;
  /** Value of `--confirm`: the context name, which replaces the prompt. */
  readonly confirm?: string | undefined;
}

/** The console to prompt on, and the context of the target cluster. */
export interface PromptContext {
  readonly console: Console;
  readonly context?: ClusterContext | undefined;
}

const SHOWN_ITEMS = 10;

/** Returns whether the user confirmed. Throws BAD_INPUT if prompting is impossible. */
export async function confirm(
  question: ConfirmationPrompt,
  options: ConfirmOptions,
  { console, context }: PromptContext,
): Promise<boolean> {
  const { text } = question;
  const list = shownItems(question);
  if (context?.confirm === 'name') return confirmContext(context, { ...question, items: list }, options, console);
  if (options.yes) return true;
  if (options.noInput || !console.canPrompt)
    throw new MesoError(
      'BAD_INPUT',
      `${text} ${options.noInput ? 'Cannot prompt with --no-input' : 'Cannot prompt without a terminal'}: nothing was changed.`,
      {
        details: { question: text, items: list },
        suggestions: ['--yes to skip the prompt', ...dryRunHint(question)],
      },
    );
  console.writeStderr(`${list.map((line) => `  ${line}\n`).join('')}${text} [y/N] `);
  const answer = await console.readLine();
  if (/^y(es)?$/i.test(answer?.trim() ?? '')) return true;
  console.printMessage(`${answer === undefined ? '\n' : ''}Nothing was changed.`);
  return false;
}

function dryRunHint({ hasDryRun = true }: Pick<ConfirmationPrompt, 'hasDryRun'>): readonly string[] {
  return hasDryRun ? ['--dry-run to preview the change'] : [];
}

function shownItems({ items, total = items.length }: ConfirmationPrompt): readonly string[] {
  const shown = items.slice(0, SHOWN_ITEMS);
  const more = total - shown.length;
  return [...shown, ...(more > 0 ? [`and ${formatCount(more)} more`] : [])];
}

/** Requires the context name, because users answer y out of habit on any cluster. */
function confirmContext(
  { name }: ClusterContext,
  question: ConfirmationPrompt,
  { confirm: given, noInput, yes }: ConfirmOptions,
  console: Console,
): Promise<boolean> {
  const { text, items, hasDryRun } = question;
  if (yes && given === undefined)
    throw new MesoError('BAD_INPUT', `${text} This requires --confirm instead of --yes; nothing was changed.`, {
      details: { question: text, items },
      suggestions: [sh`--confirm ${name}`, ...dryRunHint(question)],
    });
  return confirmByName({ text, items, name, isFinal: false, hasDryRun }, { confirm: given, noInput }, console);
}

export interface NameConfirmationPrompt {
  /** The prompt, such as `Remove m3 from prod?`. */
  readonly text: string;
  /** The consequences, one per line. */
  readonly items: readonly string[];
  /** The name that the user must type. */
  readonly name: string;
  /** Whether the operation is irreversible. Defaults to true. */
  readonly isFinal?: boolean | undefined;
  /** Whether the command supports `--dry-run`. Defaults to true. */
  readonly hasDryRun?: boolean | undefined;
}

export interface NameConfirmationOptions {
  /** Value of `--confirm`: the name, which replaces the prompt. */
  readonly confirm: string | undefined;
  readonly noInput: boolean;
}

/**
 * Returns whether the user typed the expected name. Throws BAD_INPUT if prompting is impossible or `--confirm` has a
 * different name.
 */
export async function confirmByName(
  { hasDryRun, isFinal = true, items, name, text }: NameConfirmationPrompt,
  { confirm: given, noInput }: NameConfirmationOptions,
  console: Console,
): Promise<boolean> {
  if (given === name) return true;
  const refuse = (why: string) =>
    new MesoError('BAD_INPUT', `${text} ${why}: nothing was changed.`, {
      details: { question: text, items },
      suggestions: [sh`--confirm ${name} to skip the prompt`, ...dryRunHint({ hasDryRun })],
    });
  if (given !== undefined) throw refuse(`--confirm ${given} does not match`);
  if (noInput || !console.canPrompt)
    throw refuse(noInput ? 'Cannot prompt with --no-input' : 'Cannot prompt without a terminal');
  console.writeStderr(
    `${items.map((line) => `  ${line}\n`).join('')}${text} ${isFinal ? 'This cannot be undone: type' : 'Type'} ${name} to confirm: `,
  );
  const answer = await console.readLine();
  if (answer?.trim() === name) return true;
  console.printMessage(`${answer === undefined ? '\n' : ''}Nothing was changed.`);
  return false;
}
