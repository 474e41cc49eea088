/** Parsers for flags that set per-container limits. Pure. See docs/protocol.md#flags. */
import { isRejection, type Rejection, reject } from '../../base/rejection.js';
import { parseSize } from '../../base/text/size.js';
import { splitList } from '../../base/text/split-list.js';
import type { HugetlbLimits } from '../../runtime/cgroups/hugetlb.js';
import type { IoLimits } from '../../runtime/cgroups/io.js';
import { formatCpuList, parseCpuList } from '../../runtime/fingerprint/cpu-list.js';
import * as mesos from '../../wire/gen/mesos.js';
import { decodeJsonValue, parseHandwrittenJsonText } from '../../wire/json.js';
import type { FlagKind } from './flag.js';

export const cpus: FlagKind<string> = {
  label: 'LIST',
  allowed: 'a list of cpus, for example 2-7 or 0,2-3',
  parse: (text) => {
    const list = parseCpuList(text);
    return list === undefined ? reject('invalid', `must be ${cpus.allowed}`) : formatCpuList(list);
  },
};

const IO_FIELDS: Readonly<Record<string, keyof IoLimits>> = {
  read: 'readBytes',
  write: 'writeBytes',
  'read-ops': 'readOperations',
  'write-ops': 'writeOperations',
};

/** Per-second I/O limits such as `read=100MB,write=50MB,read-ops=1000,write-ops=500`. */
export const ioLimits: FlagKind<IoLimits> = {
  label: 'WHAT=MOST,...',
  allowed: 'the most of a second, for example read=100MB,write=50MB,read-ops=1000,write-ops=500',
  parse: (text) => {
    const limits: Partial<Record<keyof IoLimits, number>> = {};
    const pairs = pairsOf(text);
    if (isRejection(pairs)) return pairs;
    for (const [what, limit] of pairs) {
      const field = IO_FIELDS[what];
      if (field === undefined) return reject('invalid', `"${what}" is none of ${Object.keys(IO_FIELDS).join(', ')}`);
      const value = what.endsWith('-ops') ? wholeNumber(limit) : parseSize(limit);
      if (isRejection(value)) return value;
      // The kernel does not accept a limit of zero.
      if (value < 1) return reject('invalid', `${what} must be above 0`);
      if (limits[field] !== undefined) return reject('invalid', `${what} is there twice`);
      limits[field] = Math.floor(value);
    }
    return limits;
  },
};

/** Huge page limits by page size, such as `2MB=1GB,1GB=0`. */
export const hugetlbLimits: FlagKind<HugetlbLimits> = {
  label: 'PAGE=MOST,...',
  allowed: 'a size for each size of pages, for example 2MB=1GB,1GB=0',
  parse: (text) => {
    const limits = new Map<number, number>();
    const pairs = pairsOf(text);
    if (isRejection(pairs)) return pairs;
    for (const [page, limit] of pairs) {
      // A nonzero limit needs a unit, because a bare number could be meant as a page count.
      const [pageBytes, bytes] = [parseSize(page), limit === '0' ? 0 : parseSize(limit)];
      if (isRejection(pageBytes)) return pageBytes;
      if (isRejection(bytes)) return bytes;
      if (pageBytes < 1024) return reject('invalid', `there are no pages of ${page}`);
      if (limits.has(pageBytes)) return reject('invalid', `pages of ${page} are there twice`);
      limits.set(pageBytes, Math.floor(bytes));
    }
    return limits;
  },
};

/** The DeviceWhitelist JSON of Mesos. */
export const devices: FlagKind<readonly mesos.DeviceAccess[]> = {
  label: 'JSON',
  allowed: '{"allowed_devices": [{"device": {"path": "/dev/fuse"}, "access": {"read": true, "write": true}}]}',
  parse: (text) => {
    const written = parseHandwrittenJsonText(text);
    const list = isRejection(written) ? written : decodeJsonValue(mesos.DeviceWhitelist, written);
    if (isRejection(list)) return list;
    const { allowed_devices: allowed } = list;
    // Unknown JSON fields are ignored, so a misspelled key would otherwise pass as an empty list.
    if (allowed === undefined) return reject('invalid', 'it has no "allowed_devices"');
    if (!allowed.every(({ device }) => device.path?.startsWith('/') === true))
      return reject('invalid', 'each device needs an absolute path');
    const idle = allowed.find(({ access }) => !(access.read || access.write || access.mknod));
    return idle === undefined
      ? allowed
      : reject('invalid', `${idle.device.path} needs an access of "read", "write" or "mknod"`);
  },
};

/** GPU indexes such as `0,2`. */
export const gpus: FlagKind<readonly number[]> = {
  label: 'N,...',
  allowed: 'numbers of GPUs, for example 0,2',
  parse: (text) => {
    const numbers = splitList(text);
    const isList = numbers.length > 0 && numbers.every((one) => /^\d{1,4}$/.test(one));
    return isList ? [...new Set(numbers.map(Number))] : reject('invalid', `must be ${gpus.allowed}`);
  },
};

function pairsOf(text: string): readonly (readonly [string, string])[] | Rejection {
  const pairs = splitList(text).map((pair) => pair.split('=').map((part) => part.trim()));
  const isWhole = pairs.length > 0 && pairs.every((parts) => parts.length === 2 && !parts.includes(''));
  return isWhole
    ? pairs.map(([name = '', value = '']) => [name, value] as const)
    : reject('invalid', 'must be pairs with "=", joined by commas');
}

function wholeNumber(text: string): number | Rejection {
  return /^\d{1,15}$/.test(text) ? Number(text) : reject('invalid', `"${text}" is no whole number`);
}
