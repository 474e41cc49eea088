/** Parses the fault injection schedule of `--fault`, such as `leader@10s,agent@20s,rescind@5s`. */
import { MesoError } from '../../../base/error.js';
import { isRejection } from '../../../base/rejection.js';
import { parseDuration } from '../../../base/text/duration.js';

const KINDS = ['leader', 'agent', 'rescind'] as const;
export type FaultKind = (typeof KINDS)[number];

export interface PlannedFault {
  readonly kind: FaultKind;
  /** Delay from the start of the user's command or, without one, from when the cluster is ready. */
  readonly atMs: number;
  /** The original text, for messages. */
  readonly text: string;
}

/** Returns the faults sorted by time. Throws BAD_INPUT. */
export function parseFaults(text: string): readonly PlannedFault[] {
  return text
    .split(',')
    .map((one) => parseFault(one.trim()))
    .sort((left, right) => left.atMs - right.atMs);
}

function parseFault(text: string): PlannedFault {
  const [name, time = '', ...rest] = text.split('@');
  const kind = KINDS.find((known) => known === name);
  const atMs = parseDuration(time);
  if (kind !== undefined && !isRejection(atMs) && rest.length === 0) return { kind, atMs, text };
  const why = kind === undefined ? `one of ${KINDS.join(', ')}, followed by @TIME` : `${kind}@TIME`;
  throw new MesoError('BAD_INPUT', `--fault: invalid fault "${text}": expected ${why}, as in ${kind ?? 'leader'}@10s`, {
    details: { flag: '--fault' },
  });
}
