/**
 * Codes of operational errors: failures of the machine, the network or the user's environment, as opposed to bugs and
 * bad requests. Programs match on this closed set, never on `message`.
 */
export type MesoErrorCode =
  | 'NO_MASTER' // no configured master answers
  | 'NO_LEADER'
  | 'NOT_LEADER'
  | 'NOT_FOUND'
  | 'AMBIGUOUS'
  | 'BAD_INPUT'
  | 'NO_FIT'
  | 'OVERLOADED' // a limit was reached; retry soon
  | 'TIMEOUT'
  | 'OUTCOME_UNKNOWN'
  | 'REFUSED' // not possible in the current state
  | 'NOT_ALLOWED'
  | 'NOT_AUTHENTICATED' // a master or agent requires credentials
  | 'AUTH_EXPIRED'
  | 'JOIN_REFUSED'
  | 'TLS_UNKNOWN_CA' // no trusted CA signed the certificate
  | 'TLS_REQUIRED'
  | 'PORT_IN_USE'
  | 'ADDRESS_NOT_ALLOWED'
  | 'ADDRESS_MISSING' // the address is not assigned to this machine yet
  | 'DEVICE_MISSING' // a driver has not set up its devices yet
  | 'WORK_DIR_LOCKED'
  | 'WORK_DIR_CORRUPT'
  | 'WORK_DIR_NEWER'
  | 'WORK_DIR_OLDER'
  | 'ISOLATION_MISSING'
  | 'SUPERVISOR_MISSING'
  | 'SQLITE_MISSING' // not installed, or failed to load
  | 'NOT_LINUX'
  | 'LAUNCH_FAILED'
  | 'IMAGE_FAILED' // an image cannot be provisioned
  | 'ENGINE_AWAY' // the Docker daemon is unreachable
  | 'ENGINE_REFUSED' // the Docker daemon rejected a request
  | 'PROTOCOL'
  | 'CONNECTION_LOST'
  | 'TASK_FAILED'
  | 'OUTPUT_LOST' // the task succeeded, but part of its output could not be read
  | 'AGENT_REFUSED'
  | 'AGENT_UNREACHABLE' // the agent that has the data is unreachable
  | 'DISK'
  | 'INTERNAL';

/** Maps each error code to a CLI exit status (docs/reference/cli.md#exit-statuses). */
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
  DEVICE_MISSING: 1,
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

/** Exit status for failures that a restart cannot fix: EX_CONFIG in sysexits.h. */
export const CONFIG_ERROR_EXIT_STATUS = 78;

export interface MesoErrorOptions {
  readonly cause?: unknown;
  /** Plain-data fields for the log and for `--json` output. */
  readonly details?: Readonly<Record<string, unknown>>;
  /** One or two commands or flags the user can paste. */
  readonly suggestions?: readonly string[];
}

/** The error of mesoctl and its SDK. Decide by its `code`, never by its message. */
export class MesoError extends Error {
  /** The same for all subclasses. */
  override readonly name = 'MesoError';
  /** Plain data, depending on `code`. */
  readonly details: Readonly<Record<string, unknown>>;
  /** Possible remedies, usually commands. */
  readonly suggestions: readonly string[];

  constructor(
    /** A stable name of the cause. */
    readonly code: MesoErrorCode,
    message: string,
    options: MesoErrorOptions = {},
  ) {
    super(message, options.cause === undefined ? undefined : { cause: options.cause });
    this.details = options.details ?? {};
    this.suggestions = options.suggestions ?? [];
  }
}

/**
 * Extracts the reason from an OpenSSL error string, where it follows the error code and precedes the source location.
 */
const OPENSSL_REASON = /\berror:[0-9A-F]{8}:[^:]*:[^:]*:([^:]+):[^:]*\.c:/;

/** Returns a readable message for any thrown value. */
export function getErrorMessage(thrown: unknown): string {
  const message = thrown instanceof Error ? thrown.message : String(thrown);
  const opensslReason = OPENSSL_REASON.exec(message)?.[1];
  return opensslReason === undefined ? message : `TLS failed: ${opensslReason}`;
}

/** Error codes that mean the user must log in. */
export const LOGIN_REQUIRED_CODES: ReadonlySet<string> = new Set(['NOT_AUTHENTICATED', 'AUTH_EXPIRED', 'TLS_REQUIRED']);

/** The codes after which each kind of request may succeed later. A daemon that is starting returns NO_LEADER. */
const TRANSIENT_CODES = {
  agent: ['NO_LEADER', 'CONNECTION_LOST'],
  daemon: ['NO_MASTER', 'NO_LEADER', 'CONNECTION_LOST'],
  scheduler: ['NO_LEADER', 'CONNECTION_LOST', 'OVERLOADED'],
  membership: ['NO_MASTER', 'NO_LEADER', 'CONNECTION_LOST', 'OUTCOME_UNKNOWN'],
  operator: ['NO_MASTER', 'NO_LEADER', 'NOT_LEADER', 'CONNECTION_LOST', 'OUTCOME_UNKNOWN'],
  store: ['NO_MASTER', 'NO_LEADER', 'NOT_LEADER', 'CONNECTION_LOST', 'OUTCOME_UNKNOWN', 'OVERLOADED', 'TIMEOUT'],
  subscription: ['NO_MASTER', 'NO_LEADER', 'NOT_LEADER', 'CONNECTION_LOST', 'OUTCOME_UNKNOWN', 'PROTOCOL'],
  terminal: ['NO_LEADER', 'CONNECTION_LOST', 'OUTCOME_UNKNOWN'],
  /** OVERLOADED includes a short outage of the identity provider. */
  login: ['NO_MASTER', 'NO_LEADER', 'OUTCOME_UNKNOWN', 'OVERLOADED'],
  /** NOT_FOUND means that the space reservation has expired. */
  imageUpload: ['NO_LEADER', 'NOT_LEADER', 'CONNECTION_LOST', 'NOT_FOUND'],
  /** A restarting agent returns NOT_FOUND, because it serves sandboxes only at the end of startup. */
  resumedDownload: ['NO_LEADER', 'CONNECTION_LOST', 'NOT_FOUND'],
} as const satisfies Record<string, readonly MesoErrorCode[]>;

export function isTransient<Kind extends keyof typeof TRANSIENT_CODES>(
  error: unknown,
  kind: Kind,
): error is MesoError & { readonly code: (typeof TRANSIENT_CODES)[Kind][number] } {
  return error instanceof MesoError && TRANSIENT_CODES[kind].some((code) => code === error.code);
}

export function isNotFound(error: unknown): boolean {
  return error instanceof MesoError && error.code === 'NOT_FOUND';
}

/** Whether the error means that the daemon does not implement the call (HTTP 501), usually because it is older. */
export function isUnknownCall(error: unknown): boolean {
  return error instanceof MesoError && error.details.status === 501;
}

/** Returns the code of the system error that caused `error`, such as EACCES. */
export function findErrno(error: unknown): string | undefined {
  if (!(error instanceof Error)) return undefined;
  const { code } = error as NodeJS.ErrnoException;
  return error instanceof MesoError || code === undefined ? findErrno(error.cause) : code;
}
