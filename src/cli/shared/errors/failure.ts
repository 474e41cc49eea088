/**
 * Converts anything that a command throws into a message, suggestions, an error code and an exit status. Classification
 * uses error codes, never message text.
 */

import { AssertionError } from '../../../base/assert.js';
import { EXIT_STATUS_OF_ERROR, getErrorMessage, MesoError } from '../../../base/error.js';
import { escapeControls, replaceControlChars } from '../../../base/text/sanitize.js';
import { redactSecrets } from '../../../security/tokens/pasted.js';
import type { Errors } from '../../oclif.js';
import { CommandFailure } from './command-failure.js';

export interface FailureReport {
  /** A MesoErrorCode, or USAGE. */
  readonly code: string;
  readonly message: string;
  readonly details: Readonly<Record<string, unknown>>;
  /** Suggested commands or flags that the user can paste. */
  readonly suggestions: readonly string[];
  readonly exitStatus: number;
  readonly stack?: string | undefined;
}

const USAGE_STATUS = 2;

/** Classifies a thrown value. Returns undefined for a deliberate `exit`, which prints nothing. */
export function toFailureReport(thrown: unknown): FailureReport | undefined {
  if (isOclifError(thrown) && thrown.code === 'EEXIT') return undefined;
  const stack = thrown instanceof Error ? thrown.stack : undefined;
  if (thrown instanceof MesoError)
    return {
      code: thrown.code,
      message: thrown.message,
      details: thrown.details,
      suggestions: thrown.suggestions,
      exitStatus: thrown instanceof CommandFailure ? thrown.exitStatus : EXIT_STATUS_OF_ERROR[thrown.code],
      stack,
    };
  if (isOclifError(thrown)) return usageFailure(thrown, stack);
  const what = thrown instanceof AssertionError ? 'assertion failed' : 'unexpected error';
  return {
    code: 'INTERNAL',
    message: `${what} (this is a bug in mesoctl): ${getErrorMessage(thrown)}`,
    details: {},
    suggestions: ['rerun the command with --debug and report its output'],
    exitStatus: EXIT_STATUS_OF_ERROR.INTERNAL,
    stack,
  };
}

/**
 * Detects oclif errors by their `oclif` property. `instanceof` would fail because the help plugin has its own copy of
 * oclif.
 */
export function isOclifError(thrown: unknown): thrown is Errors.CLIError & { readonly code?: string } {
  return thrown instanceof Error && 'oclif' in thrown;
}

function usageFailure(error: Errors.CLIError, stack: string | undefined): FailureReport {
  return {
    code: 'USAGE',
    message: lowerFirst(error.message),
    details: {},
    suggestions: error.suggestions ?? ['mesoctl --help'],
    exitStatus: USAGE_STATUS,
    stack,
  };
}

interface FailureFormat {
  readonly debug: boolean;
  /** A person at a terminal also learns how to look up the code. Scripts find the code at the end of the last line. */
  readonly isTerminal?: boolean;
}

/** Formats a failure as text, with tokens redacted. Suggestions and the code come last, where the user looks first. */
export function formatFailure(failure: FailureReport, options: FailureFormat): string {
  const code = `${failure.code} ${failure.exitStatus}`;
  // Text from servers and files may contain terminal escape sequences.
  const lines = `Error: ${failure.message}`.split('\n').map(replaceControlChars);
  if (failure.suggestions.length > 0) lines.push(`Try: ${failure.suggestions.join('   or   ')}`);
  const last = lines.pop() ?? '';
  lines.push(`${last}    ${code}`);
  if (options.isTerminal === true && failure.code !== 'USAGE') lines.push(`Help: mesoctl help ${failure.code}`);
  if (options.debug && failure.stack !== undefined) lines.push(failure.stack);
  return `${escapeControls(redactSecrets(lines.join('\n')))}\n`;
}

/** Formats a failure as a single line of JSON. */
export function formatFailureJson(failure: FailureReport): string {
  const { code, message, details, suggestions, exitStatus } = failure;
  const error = { code, message, details, try: suggestions, exit: exitStatus };
  return `${escapeControls(redactSecrets(JSON.stringify({ error }, jsonSafe)))}\n`;
}

function jsonSafe(_key: string, value: unknown): unknown {
  return typeof value === 'bigint' ? value.toString() : value;
}

function lowerFirst(text: string): string {
  return /^[A-Z][a-z ]/.test(text) ? `${text.charAt(0).toLowerCase()}${text.slice(1)}` : text;
}
