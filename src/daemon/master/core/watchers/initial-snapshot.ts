/**
 * Sends the initial snapshot to a new subscriber of the extension stream. It is built incrementally, one entity per
 * unit, in SNAPSHOT events that are flushed at the end of each step. Each unit reads the current state and concurrent
 * changes are published as usual, so the parts need not reflect one instant. The snapshot pauses under back-pressure,
 * so the master never buffers all of it for a slow reader.
 */

import type * as api from '../../../../wire/gen/mesoctl-api.js';
import type { SecretInfo } from '../../../../wire/gen/mesoctl-secrets.js';
import type { Team } from '../../../../wire/gen/mesoctl-teams.js';
import { addToBatch, type EventBatchTopic, publishEvent } from '../events/broadcast.js';
import { groupSeesSecret } from '../events/secrets.js';
import { buildCountsForGroup, publishChangedRoles } from '../events/usage.js';
import { MAX_ITEMS_PER_EVENT } from '../limits.js';
import type { MasterView } from '../model/view.js';
import { isNewestCompleted, toApiAgent, toApiFramework, toApiOffer, toApiTask } from '../read/extension.js';
import { allFrameworks } from '../read/find.js';
import type { Context } from '../step/context.js';
import type { Watcher } from '../step/watchers.js';
import { HealthyFilter } from './healthy-filter.js';

/** Schedules the next slice of the snapshot, unless the subscriber is backlogged. */
export function continueSnapshot(context: Context, watcher: Watcher): void {
  if (watcher.snapshot !== undefined && !watcher.backlogged) context.work.add(slice(context, watcher));
}

function* slice(context: Context, watcher: Watcher): Generator<void, void> {
  for (let units = 0; units < MAX_ITEMS_PER_EVENT; units++) {
    const { snapshot } = watcher;
    if (snapshot === undefined || watcher.backlogged) return;
    if (snapshot.next().done === true) return;
    yield;
  }
  continueSnapshot(context, watcher);
}

/** Generates a subscriber's snapshot, and calls `onEnd` after SNAPSHOT_END. */
export function* generateSnapshot(context: Context, watcher: Watcher, onEnd: () => void): Generator<void, void> {
  const { group, interests } = watcher;
  const { cluster } = group;
  const topic = partsFor(watcher);
  const add = (part: Part) => addToBatch(context, group, topic, part);
  const filter = watcher.maxHealthy === undefined ? undefined : new HealthyFilter(cluster, watcher.maxHealthy);
  yield* sums(context, watcher);
  if (interests.has('AGENTS')) yield* agents(cluster, filter, (agent) => add({ agent }));
  if (interests.has('FRAMEWORKS')) yield* frameworks(cluster, (framework) => add({ framework }));
  if (interests.has('OFFERS')) yield* offers(cluster, (offer) => add({ offer }));
  if (interests.has('TASKS')) yield* tasks(cluster, filter, (task) => add({ task }));
  if (interests.has('SECRETS')) yield* secrets(context, watcher, (secret) => add({ secret }));
  if (interests.has('TEAMS')) yield* teams(context, watcher, (team) => add({ team }));
  if (filter !== undefined)
    publishEvent(context, group, watcher, { type: 'SNAPSHOT', snapshot: { omitted: filter.omitted } });
  publishEvent(context, group, watcher, { type: 'SNAPSHOT_END' });
  onEnd();
}

/**
 * Sends roles and counts. Existing subscribers are updated first, so that one table records what the whole group has
 * received.
 */
function* sums(context: Context, watcher: Watcher): Generator<void, void> {
  const { group, interests } = watcher;
  const snapshot: api.Event_Snapshot = {};
  if (interests.has('ROLES')) {
    publishChangedRoles(context, group);
    snapshot.roles = [...group.publishedRoles.values()];
  }
  if (interests.has('COUNTS')) snapshot.counts = buildCountsForGroup(context, group);
  if (snapshot.roles === undefined && snapshot.counts === undefined) return;
  publishEvent(context, group, watcher, { type: 'SNAPSHOT', snapshot });
  yield;
}

function* agents(
  cluster: MasterView,
  filter: HealthyFilter | undefined,
  add: (agent: api.Agent) => void,
): Generator<void, void> {
  const { agents: registered, recoveredAgents, unreachableAgents } = cluster;
  for (const table of [registered, recoveredAgents, unreachableAgents])
    for (const id of table.keys()) {
      const agent = filter?.omitAgent(registered.get(id)) ? undefined : toApiAgent(cluster, id);
      if (agent !== undefined) add(agent);
      yield;
    }
}

function* frameworks(cluster: MasterView, add: (framework: api.Framework) => void): Generator<void, void> {
  for (const framework of allFrameworks(cluster)) {
    add(toApiFramework(cluster, framework));
    yield;
  }
}

function* offers(cluster: MasterView, add: (offer: api.Offer) => void): Generator<void, void> {
  for (const offer of cluster.offers.values()) {
    add(toApiOffer(offer));
    yield;
  }
}

function* secrets(context: Context, { group }: Watcher, add: (secret: SecretInfo) => void): Generator<void, void> {
  for (const secret of context.secrets.list()) {
    if (groupSeesSecret(group, secret.roles)) add(secret);
    yield;
  }
}

function* teams(context: Context, { group }: Watcher, add: (team: Team) => void): Generator<void, void> {
  for (const name of context.teams.keys()) {
    // Look the team up by name, because `context.teams` may have been replaced since the last yield.
    const team = context.teams.get(name);
    if (team !== undefined && group.authorizer?.seesRole(name) !== false) add(team);
    yield;
  }
}

function* tasks(
  cluster: MasterView,
  filter: HealthyFilter | undefined,
  add: (task: api.Task) => void,
): Generator<void, void> {
  for (const framework of allFrameworks(cluster)) {
    // Iterate over a copy, because the ring buffer can rotate between units.
    for (const task of [...framework.completedTasks]) {
      if (isNewestCompleted(framework, task)) add(toApiTask(task));
      yield;
    }
    for (const table of [framework.unreachableTasks, framework.tasks])
      for (const task of table.values()) {
        if (!filter?.omitTask(framework, task)) add(toApiTask(task));
        yield;
      }
  }
}

type Part =
  | { readonly agent: api.Agent }
  | { readonly framework: api.Framework }
  | { readonly offer: api.Offer }
  | { readonly secret: SecretInfo }
  | { readonly team: Team }
  | { readonly task: api.Task };

function partsFor(watcher: Watcher): EventBatchTopic<Part> {
  return {
    key: `SNAPSHOT ${watcher.connectionId}`,
    to: watcher,
    build: (_group, parts) => ({
      type: 'SNAPSHOT',
      snapshot: {
        agents: listed(parts, (part) => ('agent' in part ? part.agent : undefined)),
        frameworks: listed(parts, (part) => ('framework' in part ? part.framework : undefined)),
        offers: listed(parts, (part) => ('offer' in part ? part.offer : undefined)),
        tasks: listed(parts, (part) => ('task' in part ? part.task : undefined)),
        secrets: listed(parts, (part) => ('secret' in part ? part.secret : undefined)),
        teams: listed(parts, (part) => ('team' in part ? part.team : undefined)),
      },
    }),
  };
}

function listed<T>(parts: readonly Part[], pick: (part: Part) => T | undefined): T[] | undefined {
  const found = parts.map(pick).filter((item) => item !== undefined);
  return found.length === 0 ? undefined : found;
}
