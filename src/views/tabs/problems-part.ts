/**
 * Subscription for the problem list. Apps and jobs are requested with the user's credentials, so their problems are not
 * stored in the model, which different users share. Subscriptions with the same credentials share one poll.
 */
import { reachServices } from '../../services/client/reach-services.js';
import { followServiceProblems } from '../control/service-problems.js';
import { mergeProblems, NO_PROBLEMS } from '../facts/problems.js';
import type { ProblemList } from '../facts/rows.js';
import type { ProblemsPart } from '../web/protocol.js';
import type { LivePart, TabWorld } from './live-part.js';
import { keepEqual, type PartValue } from './part-changes.js';

const MAX_PROBLEMS = 100;

interface Poll {
  readonly stop: AbortController;
  users: number;
  /** Undefined until the first request has completed. */
  problems: ProblemList | undefined;
}

const polls = new WeakMap<TabWorld, Poll>();

export function problemsPart(world: TabWorld, count: number): LivePart {
  const { model } = world;
  const limit = Math.min(count, MAX_PROBLEMS);
  const poll = polls.get(world) ?? startPoll(world);
  poll.users += 1;
  let version: number | undefined;
  let services: ProblemList | undefined;
  let value: ProblemsPart | undefined;
  return {
    value() {
      if (version !== model.version || services !== poll.problems) {
        [version, services] = [model.version, poll.problems];
        const { first, total } = mergeProblems(services ?? NO_PROBLEMS, model.problems(limit), limit);
        value = { total, isComplete: services !== undefined, rows: keepEqual(value?.rows ?? [], first) };
      }
      return value as PartValue | undefined;
    },
    close() {
      poll.users -= 1;
      if (poll.users > 0) return;
      poll.stop.abort();
      polls.delete(world);
    },
  };
}

function startPoll(world: TabWorld): Poll {
  const poll: Poll = { stop: new AbortController(), users: 0, problems: undefined };
  polls.set(world, poll);
  const source = { clock: world.clock, reach: (signal: AbortSignal) => reachServices(world, signal) };
  void followServiceProblems(source, poll.stop.signal, (problems) => {
    poll.problems = problems;
  });
  return poll;
}
