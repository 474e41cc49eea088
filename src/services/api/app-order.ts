/** Sort order and text filter for app lists, shared by the CLI, the web UI and the server. Pure. */
import type { AppReport } from './reports.js';

export const APP_STATE_SORT_RANKS: Readonly<Record<AppReport['state'], number>> = {
  failing: 0,
  degraded: 0,
  waiting: 1,
  outdated: 1,
  deploying: 1,
  deleting: 1,
  suspended: 2,
  running: 3,
};

type Listed = Pick<AppReport, 'id' | 'state' | 'problem'>;

/** Returns an app's sort rank. A waiting or deploying app that is down ranks with the failing apps. */
export function rankOfApp({ problem, state }: Listed): number {
  return problem === undefined
    ? APP_STATE_SORT_RANKS[state]
    : Math.min(APP_STATE_SORT_RANKS[state], problem.severity === 'bad' ? 0 : 1);
}

/** Orders apps with problems first, then by id. */
export function compareApps(a: Listed, b: Listed): number {
  return rankOfApp(a) - rankOfApp(b) || (a.id < b.id ? -1 : Number(a.id !== b.id));
}

/** Returns a predicate that matches an app if every word of `text` occurs in its id, state or problem code. */
export function appFilter(text: string): (app: Listed) => boolean {
  const words = text.toLowerCase().split(/\s+/).filter(Boolean);
  return ({ id, problem, state }) =>
    words.every((word) => `${id} ${state} ${problem?.code ?? ''}`.toLowerCase().includes(word));
}
