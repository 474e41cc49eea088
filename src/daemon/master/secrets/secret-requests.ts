/** Validates requests against the constraints in mesoctl/secrets.proto, and removes the leading slash of their names. */
import { isRejection, type Rejection, reject } from '../../../base/rejection.js';
import { parseSecretName, SECRET_LIMITS } from '../../../security/secrets/secret-rules.js';
import type { ListSecrets, SetSecret } from '../../../wire/gen/mesoctl-secrets.js';
import { validateRolePattern } from '../../../wire/validation/roles.js';

export function parseNamedRequest<T extends { readonly name: string }>(request: T): T | Rejection {
  const name = parseSecretName(request.name);
  return isRejection(name) ? name : { ...request, name };
}

export function parseSetRequest(given: SetSecret): SetSecret | Rejection {
  const request = parseNamedRequest(given);
  if (isRejection(request)) return request;
  const cause = findSetError(request);
  return cause === undefined ? request : reject('invalid', `cannot set secret ${request.name}: ${cause}`);
}

function findSetError({ from_version, if_absent, job, roles = [], value }: SetSecret): string | undefined {
  const { roleBytes, valueBytes } = SECRET_LIMITS;
  if (value === undefined) {
    if (if_absent === true) return "'if_absent' requires 'value'";
    if (from_version === undefined && roles.length === 0) return "expected 'value', 'from_version' or 'roles'";
  } else {
    if (from_version !== undefined) return "expected only one of 'value' and 'from_version'";
    if (value.length > valueBytes)
      return `the value has ${value.length} bytes, and the limit is ${valueBytes} (${valueBytes / 1024} KiB)`;
  }
  if (job !== undefined && isRejection(parseSecretName(job))) return "'job' must be the name of a job";
  if (Buffer.byteLength(roles.join(' ')) > roleBytes)
    return `its roles exceed ${roleBytes} bytes in total. Use a pattern such as 'eng/%' for all roles below eng`;
  return roles.map(validateRolePattern).find(isRejection)?.message;
}

export function parseListRequest({ names = [], of_jobs, prefix }: ListSecrets): ListSecrets | Rejection {
  if (names.length > SECRET_LIMITS.secrets)
    return reject('invalid', `cannot list secrets: expected at most ${SECRET_LIMITS.secrets} names`);
  const parsed = names.map(parseSecretName);
  return (
    parsed.find(isRejection) ?? {
      names: parsed.filter((name) => typeof name === 'string'),
      of_jobs,
      prefix: prefix?.replace(/^\//, ''),
    }
  );
}
