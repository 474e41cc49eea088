/**
 * Operating errors: the machine, the network or the user's surroundings failed, not our code and not a request.
 * `code` is closed and is what programs match on; never match on `message`.
 */
export type MesoErrorCode =
  | 'NO_MASTER' // no configured master answers
  | 'NO_LEADER'
  | 'NOT_LEADER'
  | 'NOT_FOUND'
  | 'AMBIGUOUS'
  | 'BAD_INPUT'
  | 'NO_FIT'
  | 'OVERLOADED' // a bound is reached: try again soon
  | 'TIMEOUT'
  | 'OUTCOME_UNKNOWN'
  | 'REFUSED' // refused by state
  | 'NOT_ALLOWED'
  | 'NOT_AUTHENTICATED' // a master or agent wants to know who asks
  | 'AUTH_EXPIRED'
  | 'JOIN_REFUSED'
  | 'TLS_UNKNOWN_CA' // the certificate is of nobody who is trusted
  | 'TLS_REQUIRED'
  | 'PORT_IN_USE'
  | 'ADDRESS_NOT_ALLOWED'
  | 'ADDRESS_MISSING' // this machine has not got it yet
  | 'WORK_DIR_LOCKED'
  | 'WORK_DIR_CORRUPT'
  | 'WORK_DIR_NEWER'
  | 'WORK_DIR_OLDER'
  | 'ISOLATION_MISSING'
  | 'SUPERVISOR_MISSING'
  | 'SQLITE_MISSING' // or it cannot be loaded
  | 'NOT_LINUX'
  | 'LAUNCH_FAILED'
  | 'IMAGE_FAILED' // an image cannot be had
  | 'ENGINE_AWAY' // no Docker engine answers
  | 'ENGINE_REFUSED' // a Docker engine does not do what it is asked for
  | 'PROTOCOL'
  | 'CONNECTION_LOST'
  | 'TASK_FAILED'
  | 'OUTPUT_LOST' // the task ended well, and not all that it wrote could be had
  | 'AGENT_REFUSED'
  | 'AGENT_UNREACHABLE' // what only an agent has cannot be had now
  | 'DISK'
  | 'INTERNAL';

/** The one table from error code to CLI exit status (docs/operations.md#commands-of-the-client). */
export const EXIT_STATUS_OF_ERROR: Readonly<Record<MesoErrorCode, number>> = {
  NO_MASTER: 5,
  NO_LEADER: 5,
  NOT_LEADER: 5,
  NOT_FOUND: 3,
  AMBIGUOUS: 3,
  BAD_INPUT: 2,
  NO_FIT: 7,
  OVERLOADED: 7,
  TIMEOUT: 7,
  OUTCOME_UNKNOWN: 8,
  REFUSED: 6,
  NOT_ALLOWED: 4,
  NOT_AUTHENTICATED: 4,
  AUTH_EXPIRED: 4,
  JOIN_REFUSED: 4,
  TLS_UNKNOWN_CA: 5,
  TLS_REQUIRED: 5,
  PORT_IN_USE: 1,
  ADDRESS_NOT_ALLOWED: 2,
  ADDRESS_MISSING: 1,
  WORK_DIR_LOCKED: 1,
  WORK_DIR_CORRUPT: 1,
  WORK_DIR_NEWER: 1,
  WORK_DIR_OLDER: 1,
  ISOLATION_MISSING: 1,
  SUPERVISOR_MISSING: 1,
  SQLITE_MISSING: 1,
  NOT_LINUX: 1,
  LAUNCH_FAILED: 125,
  IMAGE_FAILED: 125,
  ENGINE_AWAY: 125,
  ENGINE_REFUSED: 125,
  PROTOCOL: 1,
  CONNECTION_LOST: 5,
  TASK_FAILED: 1,
  OUTPUT_LOST: 125,
  AGENT_REFUSED: 1,
  AGENT_UNREACHABLE: 5,
  DISK: 1,
  INTERNAL: 1,
};

/** Exit status where no restart helps: EX_CONFIG of sysexits.h. */
export const NEEDS_MENDING_STATUS = 78;

export interface MesoErrorOptions {
  readonly cause?: unknown;
  /** Facts for the log and for `--json`; plain data. */
  readonly details?: Readonly<Record<string, unknown>>;
  /** One or two commands or flags the user can paste. */
  readonly suggestions?: readonly string[];
}

export class MesoError extends Error {
  override readonly name = 'MesoError';
  readonly details: Readonly<Record<string, unknown>>;
  readonly suggestions: readonly string[];

  constructor(
    readonly code: MesoErrorCode,
    message: string,
    options: MesoErrorOptions = {},
  ) {
    super(message, options.cause === undefined ? undefined : { cause: options.cause });
    this.details = options.details ?? {};
    this.suggestions = options.suggestions ?? [];
  }
}

/** What OpenSSL says stands between numbers and a place in its source. */
const SAID_BY_OPENSSL = /\berror:[0-9A-F]{8}:[^:]*:[^:]*:([^:]+):[^:]*\.c:/;

/** Text of anything that was thrown. */
export function messageOf(thrown: unknown): string {
  const message = thrown instanceof Error ? thrown.message : String(thrown);
  const said = SAID_BY_OPENSSL.exec(message)?.[1];
  return said === undefined ? message : `TLS failed: ${said}`;
}
