/** Validates scopes. Their names and addresses end up in the hosts files and nft scripts of agents. */
import { type Rejection, reject } from '../../base/rejection.js';
import { isIpv4 } from '../../base/subnet.js';
import { quotedExcerpt } from '../decode-error.js';
import type { Port, Scope, Service, SetScope } from '../gen/mesoctl-scopes.js';
import { SCOPE_WIRE_LIMITS } from '../scopes.js';
import { validateRole } from './roles.js';

const SCOPE_NAME = /^[a-z0-9._-]{0,63}$/;
const HOST_NAME = /^[a-z0-9._-]{1,253}$/;
const MAX_TASK_ID_LENGTH = 255;

export function validateSetScope({ inventory, scopes = [] }: SetScope): Rejection | undefined {
  if (Math.max(scopes.length, inventory?.ids?.length ?? 0) > SCOPE_WIRE_LIMITS.scopes)
    return reject('invalid', `Expecting at most ${SCOPE_WIRE_LIMITS.scopes} scopes`);
  return scopes.map(validateScope).find(Boolean);
}

export function validateScope(scope: Scope): Rejection | undefined {
  const [expected = validateAdmissions(scope)] = unmetExpectations(scope);
  if (expected === undefined) return validateRole(scope.id.role);
  return reject('invalid', `Expecting scope ${quotedExcerpt(scope.id.name)} to have ${expected}`);
}

/** Returns the number of names, ports and backends. A service without names counts as one name. */
export function countScopeEntries(services: readonly Service[] = []): number {
  let count = 0;
  for (const { names = [], ports = [] } of services)
    count += ports.reduce((sum, { backends = [] }) => sum + 1 + backends.length, Math.max(1, names.length));
  return count;
}

export function countAdmissionEntries(admissions: Scope['admissions'] = []): number {
  return admissions.reduce((sum, { addresses = [], ports = [] }) => sum + 1 + addresses.length + ports.length, 0);
}

function validateAdmissions({ admissions = [] }: Scope): string | undefined {
  const { admittedAddresses, entries } = SCOPE_WIRE_LIMITS;
  const addresses = new Set(admissions.flatMap((one) => one.addresses ?? []));
  if (addresses.size > admittedAddresses || countAdmissionEntries(admissions) > entries)
    return `at most ${admittedAddresses} addresses and ${entries} entries in its admissions`;
  if (admissions.some(({ ports }) => ports?.some(({ task_id }) => task_id.length > MAX_TASK_ID_LENGTH)))
    return `task ids of at most ${MAX_TASK_ID_LENGTH} characters`;
  return [...addresses].every(isIpv4) ? undefined : 'only IPv4 addresses in its admissions';
}

function* unmetExpectations({ id, services = [] }: Scope): Iterable<string> {
  const limits = SCOPE_WIRE_LIMITS;
  if (!SCOPE_NAME.test(id.name)) yield 'a name of at most 63 of a-z, 0-9, ".", "_" and "-"';
  if (services.length > limits.services) yield `at most ${limits.services} services`;
  if (countScopeEntries(services) > limits.entries) yield `at most ${limits.entries} names, ports and backends`;
  if (new Set(services.map(({ address }) => address)).size < services.length) yield 'each address only once';
  for (const { address, names = [], ports = [] } of services) {
    if (!isIpv4(address)) yield `an IPv4 address instead of ${quotedExcerpt(address)}`;
    for (const name of names)
      if (!HOST_NAME.test(name)) yield `a lower-case host name instead of ${quotedExcerpt(name)}`;
    for (const port of ports) yield* unmetPortExpectations(port);
  }
}

function* unmetPortExpectations({ backends = [], number, protocol }: Port): Iterable<string> {
  if (protocol !== 'tcp' && protocol !== 'udp') yield `the protocol tcp or udp instead of ${quotedExcerpt(protocol)}`;
  if (![number, ...backends.map(({ port }) => port)].every((port) => port >= 1 && port <= 65_535))
    yield 'only ports from 1 to 65535';
  for (const { ip, task_id } of backends) {
    if (!isIpv4(ip)) yield `an IPv4 address instead of ${quotedExcerpt(ip)}`;
    if (task_id.length > MAX_TASK_ID_LENGTH) yield `task ids of at most ${MAX_TASK_ID_LENGTH} characters`;
  }
}
