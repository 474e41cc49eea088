/** The advice for lost volumes while other instances of their app are ready. It never stops those instances. Pure. */

import { formatCountWithNoun } from '../../base/text/format.js';
import { sh } from '../../base/text/shell-word.js';
import { localHoldOf } from '../api/messages/network-volume-messages.js';
import type { ReservationStatus } from '../records/reservations.js';
import type { Advice } from '../records/verdict.js';
import { memberNameOf } from '../spec/members.js';

/** The holds that waiting does not end, unless the right disk returns. */
const LOST_DATA: readonly ReturnType<typeof localHoldOf>[] = ['lost', 'missing', 'outdated', 'older', 'emptied'];

function describeReady(ready: number, noun: string): string {
  return `${formatCountWithNoun(ready, `other ${noun}`)} ${ready === 1 ? 'is' : 'are'} ready`;
}

/**
 * Advises on replacing a member, whose data the `ready` others also have. Returns undefined if none is ready, or if the
 * reservation is not that of a lost member.
 */
export function adviseOnLostMember(reservation: ReservationStatus, ready: number): Required<Advice> | undefined {
  const { appId, memberIndex, obstacle, place } = reservation;
  const isOffline = obstacle === 'away' || obstacle === 'absent';
  if (memberIndex === undefined || ready === 0) return undefined;
  if (!isOffline && !LOST_DATA.includes(localHoldOf(reservation))) return undefined;
  const member = memberNameOf({ id: appId }, memberIndex);
  const remove = sh`mesoctl volume delete ${`${appId.slice(1)}/${memberIndex}`}`;
  const isAway = obstacle === 'away';
  return {
    text: `${describeReady(ready, 'member')}, and ${member} is not replaced automatically. If its data still exists, start an agent with that disk. If it is lost for good, ${isAway ? `mark ${place.host} as gone, and ` : ''}run "${remove}". ${member} then starts empty under the same name, and must copy the data from the others.`,
    commands: [...(isAway ? [sh`mesoctl agent show ${place.host}`, sh`mesoctl agent gone ${place.host}`] : []), remove],
  };
}

interface LostReplica {
  /** The number of ready instances. */
  readonly ready: number;
  /** How commands refer to the instance. */
  readonly target: string;
  /** The step that refills its volumes, as an imperative phrase, and the commands for it. */
  readonly action: string;
  readonly commands: readonly string[];
}

/** Describes both ways to replace an instance without `members`. Only its operator knows whether the others have its data. */
export function describeReplicaRecovery({ obstacle, place }: ReservationStatus, lost: LostReplica): string {
  const { action, commands, ready, target } = lost;
  const isAway = obstacle === 'away';
  const remove = [...(isAway ? [sh`mesoctl agent gone ${place.host}`] : []), sh`mesoctl volume delete ${target}`];
  const quote = (all: readonly string[]) => all.map((command) => `"${command}"`).join(' and ');
  return `${describeReady(ready, 'instance')}, and this one is not replaced automatically. If its disks are lost and the app replicates its data, run ${quote(remove)}. The instance then starts empty, while the others keep running. If they lack its data, ${isAway ? 'stop the app, and ' : ''}${action} with ${quote(commands)}.`;
}
