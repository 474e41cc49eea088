/** The part of the web UI protocol (`protocol.ts`) for secrets, routes, quotas and maintenance. Types only. */

import type { MachineID } from '../../wire/gen/mesos.js';
import type { QuotaChanges } from '../fields/cluster/quota.js';
import type { Details } from '../fields/details/details.js';
import type { Problem, ProblemEntry, Severity } from '../fields/rows.js';
import type { WithTraffic } from '../fields/services/traffic.js';

/** `text` filters a list by a substring. */
export type OperationSubscriptionRequest =
  | { readonly part: 'secrets'; readonly text: string }
  | { readonly part: 'secret'; readonly name: string }
  /** `all` adds the volumes of other frameworks, which are expensive to list. */
  | { readonly part: 'volumes'; readonly text: string; readonly all: boolean }
  | { readonly part: 'routes'; readonly text: string };

export interface OperationPayloads {
  readonly secrets: ListPayload<SecretListRow>;
  readonly secret: SecretPayload;
  readonly routes: ListPayload<RouteListRow>;
}

export interface ListRow {
  readonly key: string;
  readonly severity: Severity;
}

export interface ListPayload<Row extends ListRow> {
  /** Error message of the latest poll. Empty if it succeeded. */
  readonly error: string;
  readonly total: number;
  readonly problems: number;
  /** Number of rows that match the filter. `rows` has the first `MAX_TABLE_ROWS` of them, problems first. */
  readonly fitting: number;
  readonly rows: readonly Row[];
}

export interface SecretListRow extends ListRow {
  readonly version: number;
  readonly roles: string;
  readonly changedAt: number;
  readonly changedBy: string;
  readonly usedBy: string;
}

export interface SecretPayload {
  readonly error: string;
  /** Null if the secret does not exist. */
  readonly secret: SecretDescription | null;
}

export interface SecretDescription {
  readonly details: Details;
  readonly roles: readonly string[];
  /** The earlier versions that can be restored, newest first. */
  readonly restorable: readonly number[];
  /** The apps and jobs that use the secret. Null if the scheduler cannot be queried. */
  readonly usedBy: string | null;
  /** The effects that a new version would have on those apps and jobs. */
  readonly effects: readonly string[];
}

export interface RouteListRow extends ListRow, WithTraffic {
  readonly app: string;
  readonly url: string | undefined;
  readonly ready: number;
  readonly servedBy: string;
  readonly problem: string;
}

export type OperationRequest =
  | SetSecretRequest
  | ChangeScheduleRequest
  | ChangeQuotaRequest
  | { readonly ask: 'deleteSecret'; readonly name: string; readonly force: boolean };

/** A string is a message for the user. */
export interface OperationResponses {
  readonly setSecret: string;
  readonly deleteSecret: string;
  readonly changeSchedule: Readonly<Record<string, never>>;
  readonly changeQuota: Readonly<Record<string, never>>;
}

/** Moves machines to a maintenance window. Without `window`, removes them from the schedule. */
export interface ChangeScheduleRequest {
  readonly ask: 'changeSchedule';
  readonly machines: readonly MachineID[];
  readonly window?: { readonly startMs: number; readonly durationMs?: number | undefined } | undefined;
}

export interface ChangeQuotaRequest extends QuotaChanges {
  readonly ask: 'changeQuota';
  readonly role: string;
  readonly force: boolean;
}

export interface SetSecretRequest {
  readonly ask: 'setSecret';
  readonly name: string;
  /** If true, the request fails if the secret exists. */
  readonly isNew?: boolean | undefined;
  /** The value. If neither it nor `fromVersion` is set, only the roles change. */
  readonly base64?: string | undefined;
  readonly fromVersion?: number | undefined;
  readonly roles?: readonly string[] | undefined;
}

/** The stored problems and changes of the 24 hours before the requested time. */
export interface TimelineResponse {
  /** The problems that were open at the requested time. Empty if no time was requested. */
  readonly open: readonly Problem[];
  /** Why the history of the requested time is incomplete. Empty if it is complete. */
  readonly gap: string;
  /** The problems and changes, newest first. */
  readonly rows: readonly TimelineRow[];
  /** The start of the period that `rows` covers. The period is shorter than a day if there are too many rows. */
  readonly since: number;
}

export interface TimelineRow extends Pick<ProblemEntry, 'link' | 'severity' | 'text'> {
  readonly time: number;
  readonly kind: string;
  readonly note: string;
}
