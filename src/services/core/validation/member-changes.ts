/** Refuses the requests that would give an index two tasks or two copies, or stop the wrong member. Pure. */

import { sh } from '../../../base/text/shell-word.js';
import type { Instance } from '../../records/instances.js';
import type { Reservation } from '../../records/reservations.js';
import type { AppSpec } from '../../spec/app-spec.js';
import { MAX_MEMBERS } from '../../spec/members.js';
import { findMemberCopy, type MemberIndexView, memberIndexOf } from '../state/member-indexes.js';
import { hasCurrentData, presenceOf } from '../state/reservation-states.js';

/** Returns why the copy cannot give up its index yet: its agent is not connected, so its task may still run. */
export function describeSilentMember(view: MemberIndexView, copy: Reservation): string | undefined {
  const { appId, instanceId, place } = copy;
  const isSilent = view.agents.get(place.agentId)?.isAway === true && presenceOf(copy) === 'created';
  const index = isSilent && hasCurrentData(copy) ? memberIndexOf(view, instanceId) : undefined;
  if (index === undefined) return undefined;
  return `${place.host} is not connected, so the task of ${appId.slice(1)}/${index} may still run. Wait for the agent, or switch its machine off and run "${sh`mesoctl agent gone ${place.host}`}"`;
}

/** Returns an error unless the members among `killed` are those that a scale-down stops. */
export function validateKillAndScale(view: MemberIndexView, killed: readonly Instance[]): string | undefined {
  const wrong = killed.find(({ appId, id }) => {
    const spec = view.apps.get(appId)?.spec;
    const remaining = (spec?.instances ?? 0) - killed.filter((one) => one.appId === appId).length;
    return spec?.hasMembers && (memberIndexOf(view, id) ?? remaining) < remaining;
  });
  return (
    wrong &&
    `cannot kill and scale ${wrong.appId}: a scale-down stops the members with the highest indexes. Choose those, or kill without "scale"`
  );
}

/** Returns why an import cannot create the volumes of this member, if it cannot. */
export function validateNewMember(
  view: MemberIndexView,
  { hasMembers, id }: AppSpec,
  index: number,
  insteadOf: string | undefined,
): string | undefined {
  if (!hasMembers) return 'the app has no members. Name it without an index';
  if (index >= MAX_MEMBERS) return `the index of a member must be below ${MAX_MEMBERS}`;
  const copy = findMemberCopy(view.reservationsOf(id).filter(hasCurrentData), index);
  if (copy === undefined || copy.instanceId === insteadOf) return undefined;
  return `member ${index} already has volumes on ${copy.place.host}. Move those, or choose another index`;
}
