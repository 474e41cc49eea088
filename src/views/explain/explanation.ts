/** Builds an explanation from a verdict and the evidence that supports it. Pure. */

import { sh } from '../../base/text/shell-word.js';
import type { OperatorClient } from '../../client/operator-client.js';
import type { Advice, Verdict } from '../../services/records/verdict.js';
import type { WhyExplanation } from '../fields/health/problems.js';

export type ExplainClient = Pick<OperatorClient, 'accessToAgent' | 'callExtension' | 'find' | 'why'>;

export function explainVerdict(
  { advice, message, subject, try: commands }: Verdict,
  name = subject.name,
): WhyExplanation {
  const self = sh`mesoctl why ${subject.kind === 'run' ? 'job' : subject.kind} ${name}`;
  return {
    summary: message,
    first_step: advice ?? 'No action needed.',
    commands: commands.filter((command) => command !== self),
  };
}

export function toEvidence(summary: string, { commands = [], text }: Advice): WhyExplanation {
  return { summary, first_step: text, commands: [...commands] };
}

/**
 * Appends each evidence item to the explanation's summary. An item's `first_step` replaces the earlier advice, because
 * it is more specific.
 */
export function withEvidence(
  explanation: WhyExplanation,
  ...evidence: readonly (WhyExplanation | string | false | undefined)[]
): WhyExplanation {
  let result = explanation;
  for (const item of evidence) {
    if (!item) continue;
    const more = typeof item === 'string' ? { summary: item } : item;
    result = { ...result, ...more, summary: `${result.summary} ${more.summary}`.trim() };
  }
  return result;
}
