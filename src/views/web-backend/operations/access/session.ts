/** The session in which one browser request changes accounts, teams or tokens. It collects the notes for the response. */
import { MesoError } from '../../../../base/error.js';
import { hasScheduler } from '../../../../services/api/connection/find-services.js';
import type { TeamSession } from '../../../operations/access/team-workloads.js';
import type { BrowserClientContext } from '../../subscriptions/subscription.js';
import { findScheduler, masterSessionOf, withDeadline } from '../cluster-access.js';

export interface BrowserAccessSession extends TeamSession {
  readonly notes: readonly string[];
  /** Returns `summary`, followed by the notes. */
  readonly outcome: (summary: string) => string;
}

export function accessSessionOf(context: BrowserClientContext): BrowserAccessSession {
  const notes: string[] = [];
  return {
    ...masterSessionOf(context),
    notes,
    note: (text) => notes.push(text),
    warn: (text) => notes.push(`Warning: ${text}.`),
    // A change that is repeated after a conflict reports its warnings again.
    outcome: (summary) => [summary, ...new Set(notes)].join(' '),
    async findScheduler() {
      const scheduler = await findScheduler(context);
      if (scheduler !== undefined || !(await withDeadline((signal) => hasScheduler(context.client, signal))))
        return scheduler;
      throw new MesoError(
        'NO_LEADER',
        "cannot check the team's apps and jobs, because the built-in scheduler is not running. Try again when it is back",
      );
    },
  };
}

export function isSecured({ access }: BrowserClientContext): boolean {
  return access !== undefined;
}

export function nowSeconds({ clock }: BrowserClientContext): number {
  return clock.unixMs() / 1000;
}
