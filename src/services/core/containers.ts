/**
 * What the tasks of a pod say, folded into what one task of an app would have said. The instance runs when all its containers do, and has ended
 * when all of them have; one that finishes leaves the others alone, any other end is that of all. Pure.
 */
import type * as mesos from '../../wire/gen/mesos.js';
import { noticesIn } from '../../wire/task-notices.js';
import type { AppSpec } from '../spec/app-spec.js';
import type { Finding } from './health.js';
import { containerTaskIdOf } from './instance-id.js';
import { type ContainerFacts, type Instance, liveContainersOf } from './model.js';
import { factsOf, isFailure, meaningOf } from './statuses.js';

export function containerFactsOf({ containers }: Instance, name: string): ContainerFacts | undefined {
  return containers?.find((facts) => facts.name === name);
}

/** With what the task of one container has said. */
export function withStatus(instance: Instance, name: string, status: mesos.TaskStatus, at: number): Instance {
  const before = containerFactsOf(instance, name);
  const facts = {
    ...factsOf(status, { task: before, place: instance.place }, at),
    name,
    reason: status.reason,
    isHealthy: status.healthy ?? before?.isHealthy,
  };
  const containers = [...(instance.containers ?? []).filter((other) => other !== before), facts];
  if (meaningOf(status) !== 'ended') return { ...instance, containers };
  const { message, reason, state } = status;
  const { killedAfterGraceSeconds } = noticesIn(status.labels);
  return {
    ...instance,
    containers,
    ends: [...(instance.ends ?? []), { name, state, reason, message, killedAfterGraceSeconds, at }],
  };
}

export function haveAllSpoken(instance: Instance): boolean {
  return liveContainersOf(instance).every((name) => containerFactsOf(instance, name) !== undefined);
}

/** A container has ended that takes the others along. */
export function isEnding({ ends = [] }: Instance): boolean {
  return ends.some(({ state }) => state !== 'TASK_FINISHED');
}

/**
 * How the whole is after `last`, which is in `instance` already; undefined: as it was, until the others have spoken. After a takeover, and when an
 * agent returns, they do so one after the other.
 */
export function statusOfAll(instance: Instance, last: mesos.TaskStatus): mesos.TaskStatus | undefined {
  const live = liveContainersOf(instance).map((name) => containerFactsOf(instance, name));
  if (live.length === 0) return endOfAll(instance, last);
  if (meaningOf(last) === 'unreachable') return last;
  const meanings = live.map((facts) => facts && meaningOf(facts));
  // Who is unreachable is given up without a KILL: one that lives must take the whole out of that.
  if (meanings.includes('unreachable') && meaningOf(last) === 'ended') return undefined;
  const { healthy: _, check_status: __, ...common } = last;
  if (meanings.every((meaning) => meaning === 'running')) return { ...common, state: 'TASK_RUNNING' };
  if (instance.phase === 'running' && !meanings.includes('coming')) return undefined;
  return { ...common, state: live.some((facts) => facts?.state === 'TASK_STAGING') ? 'TASK_STAGING' : 'TASK_STARTING' };
}

/** That of the container which is to blame: those that it took along may have told of their ends sooner. */
function endOfAll({ ends = [], id, incarnation }: Instance, last: mesos.TaskStatus): mesos.TaskStatus {
  const cause = ends.find(({ state }) => isFailure(state)) ?? ends.find(({ state }) => state !== 'TASK_FINISHED');
  if (cause === undefined) return last;
  const { message, name, reason, state } = cause;
  const task_id = { value: containerTaskIdOf({ instanceId: id, incarnation }, name) };
  return { ...last, task_id, state, reason, message: `container ${name}: ${message || state}` };
}

/** What is new of the health checks, each by its place among those of the pod. A container that has finished has nothing left to fail. */
export function findingsOf(instance: Instance, { pod }: AppSpec, speaker: string): readonly Finding[] {
  const checked = pod?.containers.filter(({ healthCheck }) => healthCheck !== undefined) ?? [];
  return checked.flatMap(({ name }, check) => {
    const facts = containerFactsOf(instance, name);
    const isGood = instance.ends?.some((end) => end.name === name) === true || facts?.isHealthy;
    const isNew = name === speaker || isGood !== (instance.health[check]?.isAlive ?? false);
    const cause = `container ${name} is not healthy${facts?.message ? `: ${facts.message}` : ''}`;
    return isGood === undefined || !isNew ? [] : [{ check, isGood, cause }];
  });
}
