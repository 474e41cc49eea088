/** Records the moves of an app's leader name in its recent events. */

import { taskIdOf } from '../../records/instances.js';
import { leaderNameOf, memberNameOf } from '../../spec/members.js';
import type { ServicesContext } from '../step/context.js';
import { recordAppEvent } from './record-events.js';

export interface LeaderChange {
  readonly cause: 'passed' | 'failed' | 'contested' | 'ended';
  /** The instance ids of the members that caused the change. The event names the task of the first. */
  readonly members: readonly string[];
}

export function recordLeaderEvent(context: ServicesContext, appId: string, { cause, members }: LeaderChange): void {
  const appEntry = context.state.appEntry(appId);
  if (appEntry === undefined) return;
  const { spec } = appEntry.app;
  const nameOf = (id: string): string => {
    const index = context.state.reservations.get(id)?.memberIndex;
    return index === undefined ? id : memberNameOf(spec, index);
  };
  const names = members.map(nameOf).sort().join(' and ');
  const target = {
    passed: names,
    failed: `no member: ${names} fails the leader check`,
    contested: `no member: ${names} pass the leader check`,
    ended: `no member: the task of ${names} has terminated`,
  }[cause];
  const instance = appEntry.instances.get(members[0] ?? '');
  recordAppEvent(context, appEntry, {
    type: 'leader',
    message: `${leaderNameOf(spec)} leads to ${target}`,
    taskId: instance && taskIdOf(instance),
    host: instance?.place?.host,
  });
}
