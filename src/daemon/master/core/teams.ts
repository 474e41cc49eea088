/**
 * The interface through which the master core plans changes to team and account records. The shell implements it and
 * holds the records.
 */
import type { Rejection } from '../../../base/rejection.js';
import type * as api from '../../../wire/gen/mesoctl-api.js';
import type { ChangeRecords } from '../../../wire/gen/mesoctl-registry.js';
import type { User } from '../../../wire/gen/mesoctl-security.js';
import type { SetTeam } from '../../../wire/gen/mesoctl-teams.js';

export type AccountOrigin = Pick<User, 'created_at' | 'created_by'>;

export interface TeamChange {
  readonly records: ChangeRecords;
  readonly response: api.Response;
}

/** Computes the record changes for a team without applying them. The core commits one change at a time. */
export interface TeamPlanner {
  planSet(call: SetTeam, origin: AccountOrigin, expected?: api.Expected): TeamChange | Rejection;
  planDelete(name: string): TeamChange | Rejection;
}
