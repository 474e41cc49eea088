/** Calls a CSI plugin, and turns each failure into an error that quotes the plugin and names the fix. */
import { findErrno } from '../base/error.js';
import { isRejection } from '../base/rejection.js';
import { replaceControlChars } from '../base/text/sanitize.js';
import { callGrpc, type GrpcErrorCode, type GrpcResult } from '../net/grpc.js';
import { decodeProtobuf, encodeProtobuf } from '../wire/codec.js';
import type { CsiMethod, CsiVolumeFields } from './methods.js';
import { type CsiController, type CsiPlugin, readCsiSecrets } from './plugin-config.js';

const CALL_TIMEOUT_MS = 120_000;
const MAX_QUOTED_CHARS = 1000;
/** Matches a mount flag that carries a credential, and captures its value. */
const CREDENTIAL_FLAG = /(?:pass|secret|key|token)\w*=([^,]+)/gi;

const CHECK_LOG = "Check the plugin's log";
const CHECK_CREDENTIALS = "Check the volume's secrets, the plugin's secrets_file and their permissions at the provider";
const CHECK_PARAMETERS = "Correct the volume's ID, access mode, file system type, mount flags or context";
const FIXES: Readonly<Partial<Record<GrpcErrorCode, string>>> = {
  INVALID_ARGUMENT: CHECK_PARAMETERS,
  OUT_OF_RANGE: CHECK_PARAMETERS,
  NOT_FOUND: "Check the volume's ID, and that the volume exists and is available to this machine",
  ALREADY_EXISTS: 'The volume is already mounted with other settings: use the same ones, or unmount it',
  FAILED_PRECONDITION: 'Check that the volume supports the access mode, and that no other machine is using it',
  PERMISSION_DENIED: CHECK_CREDENTIALS,
  UNAUTHENTICATED: CHECK_CREDENTIALS,
  RESOURCE_EXHAUSTED: 'Raise the quota or limit at the provider, or release other volumes',
  ABORTED: 'Another operation on the volume is in progress: try again later',
  UNIMPLEMENTED: 'Check that the endpoint is the node service of a plugin for CSI 1.x',
};
/** The codes after which the operation may still be in progress, or may succeed if it is repeated. */
const TRANSIENT_CODES: readonly GrpcErrorCode[] = ['ABORTED', 'CANCELLED', 'DEADLINE_EXCEEDED', 'UNAVAILABLE'];

export class CsiError extends Error {
  override readonly name = 'CsiError';
  /** The status with which the plugin rejected the call. Undefined if the call has no final result and should be repeated. */
  readonly finalCode: GrpcErrorCode | undefined;
  readonly hasTimedOut: boolean;

  constructor(
    readonly reason: string,
    readonly fix: string,
    code?: GrpcErrorCode,
  ) {
    super(`${reason}. ${fix}`);
    this.finalCode = code === undefined || TRANSIENT_CODES.includes(code) ? undefined : code;
    this.hasTimedOut = code === 'DEADLINE_EXCEEDED';
  }
}

/** The request has not reached the plugin. */
export class CsiConnectError extends CsiError {}

/**
 * Makes one call. If the method takes secrets, those of the request are added to those of the plugin's `secrets_file`.
 * Throws CsiError, or an Error if that file is invalid.
 */
export async function callCsiPlugin<Request extends object, Response extends object>(
  plugin: CsiController | CsiPlugin,
  method: CsiMethod<Request, Response>,
  request: NoInfer<Request>,
  timeoutMs = CALL_TIMEOUT_MS,
  signal?: AbortSignal,
): Promise<Response> {
  const { secrets: own, volume_capability: capability }: Partial<CsiVolumeFields> = request;
  const secrets = method.request.byName.has('secrets') ? { ...(await readCsiSecrets(plugin)), ...own } : {};
  const body = encodeProtobuf(method.request, { ...request, secrets });
  const result = await callGrpc(socketOf(plugin), `/csi.v1.${method.service}/${method.name}`, body, timeoutMs, signal);
  if (result.kind !== 'ok') {
    const flags = [...(capability?.mount?.mount_flags ?? []).join().matchAll(CREDENTIAL_FLAG)];
    throw toCsiError(plugin, method.name, result, [...Object.values(secrets), ...flags.map(([, value = '']) => value)]);
  }
  const response = decodeProtobuf(method.response, result.body);
  if (isRejection(response)) throw new CsiError(`${method.name} returned an invalid message`, CHECK_LOG);
  return response;
}

function socketOf(plugin: CsiController | CsiPlugin): string {
  return 'nodeSocket' in plugin ? plugin.nodeSocket : plugin.controllerSocket;
}

function toCsiError(
  plugin: CsiController | CsiPlugin,
  name: string,
  result: Exclude<GrpcResult, { kind: 'ok' }>,
  secrets: readonly string[],
): CsiError {
  switch (result.kind) {
    case 'unreachable': {
      const errno = findErrno(result.error);
      const grantAccess =
        'nodeSocket' in plugin
          ? 'Run mesoctl as root, or give its user write permission on the socket'
          : "Give the master's user write permission on the socket, and access to its directory";
      const fix =
        errno === 'EACCES' || errno === 'EPERM'
          ? grantAccess
          : `Start the plugin, or correct "endpoint" in ${plugin.file}`;
      return new CsiConnectError(`cannot connect to the plugin's socket ${socketOf(plugin)} (${errno})`, fix);
    }
    case 'unanswered':
      return new CsiError(
        `${name} got no valid response: ${result.reason}`,
        CHECK_LOG,
        result.hasTimedOut ? 'DEADLINE_EXCEEDED' : undefined,
      );
    case 'error': {
      const { code, message } = result;
      const reason = `${name} failed with ${code}: "${sanitizeCsiText(redact(message, secrets))}"`;
      return new CsiError(reason, FIXES[code] ?? CHECK_LOG, code);
    }
  }
}

/** Removes secrets from a message, because plugins quote failed command lines. */
function redact(message: string, secrets: readonly string[]): string {
  const patterns = secrets
    .filter((secret) => secret !== '')
    .sort((a, b) => b.length - a.length)
    .map((secret) => secret.replace(/[\\^$.*+?()[\]{}|]/g, '\\$&'));
  return patterns.length === 0 ? message : message.replace(new RegExp(patterns.join('|'), 'g'), '[redacted]');
}

/** Shortens untrusted text to one line that is safe to print. */
export function sanitizeCsiText(text: string, maxChars = MAX_QUOTED_CHARS): string {
  const line = replaceControlChars(text).trim();
  return line.length > maxChars ? `${line.slice(0, maxChars).replace(/[\ud800-\udbff]$/, '')}...` : line;
}
