/** OWN_DRIVER_VOLUMES, with which a scheduler obtains the volumes of a definition before it launches a task. */
import { assertPresent } from '../../../../base/assert.js';
import { type Rejection, reject } from '../../../../base/rejection.js';
import type { Caller } from '../../../../security/caller.js';
import { FORBIDDEN } from '../../../../security/rules/approver.js';
import type * as api from '../../../../wire/gen/mesoctl-api.js';
import type { MasterHandlerContext } from '../handler-context.js';

export async function ownDriverVolumes(
  { approver, driverVolumes }: Pick<MasterHandlerContext, 'approver' | 'driverVolumes'>,
  call: api.Call,
  caller: Caller,
): Promise<api.Response | Rejection> {
  const payload = assertPresent(call.own_driver_volumes, 'a validated call must have its payload');
  const { bound_roles = [], dry_run, volumes = [] } = payload;
  if (!volumes.every(({ role }) => approver.approves(caller, 'register_frameworks', { value: role }))) return FORBIDDEN;
  const cause = driverVolumes?.whyNotUse(volumes, caller.roles ?? (bound_roles.length > 0 ? bound_roles : undefined));
  if (cause !== undefined) return reject('conflict', cause);
  if (dry_run !== true && (await driverVolumes?.addDurably(volumes)) === false)
    return reject(
      'unavailable',
      'cannot store the owners of driver volumes, because the leader is changing: try again',
    );
  return { type: 'OWN_DRIVER_VOLUMES' };
}
