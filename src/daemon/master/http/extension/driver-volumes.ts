/**
 * Handles OWN_DRIVER_VOLUMES, with which a scheduler makes a role an owner of driver volumes before it launches tasks
 * that use them.
 */

import { assertPresent } from '../../../../base/assert.js';
import { type Rejection, reject } from '../../../../base/rejection.js';
import type { Caller } from '../../../../security/caller.js';
import { FORBIDDEN } from '../../../../security/rules/approver.js';
import { mayOwnVolume } from '../../../../security/rules/team-policy.js';
import type { Teams } from '../../../../security/rules/teams.js';
import type * as api from '../../../../wire/gen/mesoctl-api.js';
import type { MasterHandlerContext } from '../handler-context.js';

export async function ownDriverVolumes(
  { approver, driverVolumes }: Pick<MasterHandlerContext, 'approver' | 'driverVolumes'>,
  call: api.Call,
  caller: Caller,
  teams: Teams,
): Promise<api.Response | Rejection> {
  const payload = assertPresent(call.own_driver_volumes, 'a validated call must have its payload');
  const { bound_roles = [], dry_run, volumes = [] } = payload;
  if (!volumes.every(({ role }) => approver.approves(caller, 'register_frameworks', { value: role }))) return FORBIDDEN;
  // Check team policy only for callers that are bound to roles. The services scheduler checks new definitions itself,
  // and must be able to report volumes that predate a team.
  const denied = caller.roles && volumes.find(({ name, role }) => !mayOwnVolume(teams, role, name));
  if (denied !== undefined)
    return reject(
      'forbidden',
      `Role ${denied.role} may not own the volume ${denied.name}. Choose another name, or ask an administrator to change the team's "driver_volumes"`,
    );
  const cause = driverVolumes?.whyNotUse(volumes, caller.roles ?? (bound_roles.length > 0 ? bound_roles : undefined));
  if (cause !== undefined) return reject('conflict', cause);
  if (dry_run !== true && (await driverVolumes?.addDurably(volumes)) === false)
    return reject(
      'unavailable',
      'cannot store the owners of driver volumes, because the leader is changing: try again',
    );
  return { type: 'OWN_DRIVER_VOLUMES' };
}
