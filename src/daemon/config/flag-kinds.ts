/**
 * Parsers for flag values. Each returns the value or a `Rejection`, to which the caller adds the flag name. Pure. See
 * docs/protocol.md#flags.
 */
import { posix } from 'node:path';
import { isRejection, type Rejection, reject } from '../../base/rejection.js';
import { formatDuration, parseDuration } from '../../base/text/duration.js';
import { parseSize } from '../../base/text/size.js';
import { splitList } from '../../base/text/split-list.js';
import { formatAddress, parseAddress, parseAddresses } from '../../net/address.js';
import { isIpAddress } from '../../net/ip.js';
import type { RangeList } from '../../offers/resources/resource-value.js';
import { parseValue } from '../../offers/resources/value-text.js';
import type { NamedAddress } from '../../raft/node/settings.js';
import { type CapabilityName, findCapability } from '../../runtime/users/capability-sets.js';
import * as mesos from '../../wire/gen/mesos.js';
import { decodeJsonValue, parseHandwrittenJsonText } from '../../wire/json.js';
import { MEMBER_NAME } from '../../wire/validation/extension-call.js';
import type { FlagKind } from './flag.js';
import { pathWarning } from './warnings.js';

export type { NamedAddress };

interface Range {
  readonly min: number;
  readonly max?: number | undefined;
}

function inRange(value: number, { min, max }: Range, allowed: string): number | Rejection {
  return value < min || value > (max ?? Number.POSITIVE_INFINITY) ? reject('invalid', `must be ${allowed}`) : value;
}

function rangeText(noun: string, min: string, max: string | undefined): string {
  return max === undefined ? `${noun} of at least ${min}` : `${noun} from ${min} to ${max}`;
}

/** Parses a duration into milliseconds. */
export function duration(range: Range = { min: 0 }): FlagKind<number> {
  const max = range.max === undefined ? undefined : formatDuration(range.max);
  const allowed =
    range.min === 0 && max === undefined ? 'a duration' : rangeText('a duration', formatDuration(range.min), max);
  return {
    label: 'DURATION',
    allowed: `${allowed}, for example 500ms, 15secs, 10mins`,
    parse: (text) => {
      const ms = parseDuration(text);
      return isRejection(ms) ? ms : inRange(ms, range, allowed);
    },
  };
}

/**
 * Parses a size into bytes. `bareBytes` is the multiplier for a number without a unit; if undefined, a unit is
 * required.
 */
export function size({ bareBytes, ...range }: Range & { readonly bareBytes?: number }): FlagKind<number> {
  const allowed = rangeText('a size', `${range.min}B`, range.max === undefined ? undefined : `${range.max}B`);
  return {
    label: 'SIZE',
    allowed: `${allowed}, for example 64MB, 2GB`,
    parse: (text) => {
      const bytes = parseSize(text, bareBytes === undefined ? {} : { bareBytes });
      return isRejection(bytes) ? bytes : inRange(Math.floor(bytes), range, allowed);
    },
  };
}

export function integer(range: Range): FlagKind<number> {
  const allowed = rangeText(
    'a whole number',
    String(range.min),
    range.max === undefined ? undefined : String(range.max),
  );
  return {
    label: 'N',
    allowed,
    parse: (text) =>
      /^-?\d{1,15}$/.test(text.trim())
        ? inRange(Number(text), range, allowed)
        : reject('invalid', `must be ${allowed}`),
  };
}

export function fraction(range: { readonly min: number; readonly max: number }): FlagKind<number> {
  const allowed = rangeText('a number', String(range.min), String(range.max));
  return {
    label: 'NUMBER',
    allowed,
    parse: (text) => {
      const [, number, percent] = /^(\d*\.?\d+)\s*(%?)$/.exec(text.trim()) ?? [];
      const value = percent === '%' ? Number(number) / 100 : Number(number ?? Number.NaN);
      return Number.isNaN(value) ? reject('invalid', `must be ${allowed}`) : inRange(value, range, allowed);
    },
  };
}

/** Parses ranges into a flat list of inclusive begin and end values. */
export function ranges({ max, min }: { readonly min: number; readonly max: number }): FlagKind<RangeList> {
  const allowed = `ranges of whole numbers from ${min} to ${max}, for example [5000-10000]`;
  return {
    label: 'RANGES',
    allowed,
    parse: (text) => {
      const value = parseValue(text);
      if (isRejection(value)) return value;
      const list = (value.ranges?.range ?? []).flatMap(({ begin, end }) => [Number(begin), Number(end)]);
      const isWithin = list.length > 0 && list.every((bound) => bound >= min && bound <= max);
      return isWithin ? list : reject('invalid', `must be ${allowed}`);
    },
  };
}

/** 0: any free port. */
export const port: FlagKind<number> = { ...integer({ min: 0, max: 65535 }), label: 'PORT' };

export const advertisedPort: FlagKind<number> = { ...integer({ min: 1, max: 65535 }), label: 'PORT' };

export const ip: FlagKind<string> = {
  label: 'IP',
  allowed: 'an IP address',
  parse: (text) => (!isIpAddress(text.trim()) ? reject('invalid', 'must be an IP address') : text.trim()),
};

export const text: FlagKind<string> = {
  label: 'TEXT',
  allowed: 'a text that is not empty',
  parse: (value) => (value.trim() === '' ? reject('invalid', 'must not be empty') : value),
};

export function textOf(
  label: string,
  allowed: string,
  check: (value: string) => Rejection | undefined,
): FlagKind<string> {
  return { label, allowed, parse: (value) => check(value) ?? value };
}

/** A local path. A `file://` prefix is accepted and stripped. */
export const path: FlagKind<string> = {
  label: 'PATH',
  allowed: 'a path',
  isPath: true,
  parse: (value) => {
    const plain = value.replace(/^file:\/\/(?:localhost(?=\/))?/, '');
    return plain === '' || plain.includes('\0') ? reject('invalid', 'must be a path') : plain;
  },
  warningFor: pathWarning,
};

/** A colon-separated list of absolute directories, like PATH. */
export const directories: FlagKind<readonly string[]> = {
  label: 'DIR:...',
  allowed: 'absolute directories with colons between them',
  parse: (value) => {
    const paths = value.split(':').filter((one) => one !== '');
    const wrong = paths.find((one) => !one.startsWith('/') || one.split('/').includes('..') || one.includes('\0'));
    return wrong === undefined
      ? paths.map((one) => posix.normalize(one).replace(/(?<=.)\/$/, ''))
      : reject('invalid', `"${wrong}" is no absolute path without ".."`);
  },
};

export const boolean: FlagKind<boolean> = {
  label: 'BOOL',
  allowed: 'true or false',
  isBoolean: true,
  parse: (value) => {
    const word = value.trim().toLowerCase();
    if (word === 'true' || word === '1') return true;
    return word === 'false' || word === '0' ? false : reject('invalid', 'must be true or false');
  },
};

export function oneOf<const T extends string>(
  values: readonly T[],
  spellings: Readonly<Record<string, T>> = {},
): FlagKind<T> {
  const allowed = `one of ${values.join(', ')}`;
  return {
    label: values.join('|'),
    allowed,
    parse: (value) => {
      const word = value.trim().toLowerCase();
      return values.find((known) => known === word) ?? spellings[word] ?? reject('invalid', `must be ${allowed}`);
    },
  };
}

/** A comma-separated list. Empty items are dropped. */
export function list(
  label: string,
  check: (items: readonly string[]) => Rejection | undefined,
): FlagKind<readonly string[]> {
  return {
    label,
    allowed: 'names joined by commas',
    parse: (value) => {
      const items = splitList(value);
      return check(items) ?? items;
    },
    warningFor: (value) => (value.includes(';') ? 'names are joined by commas, not by ";"' : undefined),
  };
}

/** HOST:PORT with a mandatory port. */
export const address: FlagKind<string> = {
  label: 'HOST:PORT',
  allowed: 'an address, HOST:PORT',
  parse: (value) => parseFullAddress(value),
};

function parseFullAddress(value: string): string | Rejection {
  if (!/:\d+$/.test(value.trim())) return reject('invalid', `"${value.trim()}" has no port: write HOST:PORT`);
  const parsed = parseAddress(value);
  return isRejection(parsed) ? parsed : formatAddress(parsed);
}

export const memberName: FlagKind<string> = {
  label: 'NAME',
  allowed: 'a name of 1 to 63 letters, digits, dots, dashes and underscores',
  parse: (value) =>
    MEMBER_NAME.test(value.trim()) ? value.trim() : reject('invalid', `must be ${memberName.allowed}`),
};

/** A list such as `m1=HOST:PORT,m2=HOST:PORT`. Names and addresses must be unique. */
export const namedAddresses: FlagKind<readonly NamedAddress[]> = {
  label: 'NAME=HOST:PORT,...',
  allowed: 'masters with their raft addresses, NAME=HOST:PORT[,NAME=HOST:PORT...]',
  parse: (value) => {
    const peers: NamedAddress[] = [];
    for (const item of splitList(value)) {
      const peer = parseNamedAddress(item);
      if (isRejection(peer)) return peer;
      if (peers.some(({ name, address: other }) => name === peer.name || other === peer.address))
        return reject('invalid', `"${item}": each name and each address may be there once`);
      peers.push(peer);
    }
    return peers.length === 0 ? reject('invalid', `must be ${namedAddresses.allowed}`) : peers;
  },
};

/** Parses a member name and its Raft address, such as `m4=HOST:PORT`. */
export function parseNamedAddress(text: string): NamedAddress | Rejection {
  const [name = '', ...rest] = text.trim().split('=');
  const full = parseFullAddress(rest.join('='));
  if (!MEMBER_NAME.test(name) || rest.length === 0)
    return reject('invalid', `"${text.trim()}" is not NAME=HOST:PORT, for example m4=10.0.0.4:5060`);
  return isRejection(full) ? full : { name, address: full };
}

/** HOST:PORT of masters. */
export const masters: FlagKind<readonly string[]> = {
  label: 'HOST:PORT,...',
  allowed: 'addresses of masters, HOST:PORT[,HOST:PORT...]',
  parse: (value) => {
    const addresses = parseAddresses(value);
    return isRejection(addresses) ? addresses : addresses.map(formatAddress);
  },
};

/** A percentage such as `50%`. */
export const percent: FlagKind<number> = {
  label: 'PERCENT',
  allowed: 'a percentage from 0% to 100%',
  parse: (value) => {
    const number = /^(\d+(?:\.\d+)?)\s*%$/.exec(value.trim())?.[1];
    return number === undefined || Number(number) > 100
      ? reject('invalid', 'must be a percentage from 0% to 100%')
      : Number(number);
  },
};

export interface Rate {
  readonly count: number;
  readonly perMs: number;
}

/** A rate such as `1/20mins`. */
export const rate: FlagKind<Rate> = {
  label: 'N/DURATION',
  allowed: 'a number per duration, for example 1/20mins',
  parse: (value) => {
    const match = /^\s*(\d+)\s*\/\s*(.+)$/.exec(value);
    const perMs = match?.[2] === undefined ? undefined : parseDuration(match[2]);
    const count = Number(match?.[1] ?? 0);
    if (perMs === undefined || isRejection(perMs) || perMs <= 0 || count < 1)
      return reject('invalid', 'must be a number per duration, for example 1/20mins');
    return { count, perMs };
  },
};

/** Role weights such as `role=2,other=0.5`. */
export const weights: FlagKind<Readonly<Record<string, number>>> = {
  label: 'ROLE=WEIGHT,...',
  allowed: 'role=weight pairs joined by commas, weights above 0',
  parse: (value) => {
    const entries: [string, number][] = [];
    for (const pair of splitList(value)) {
      const match = /^\s*([^=\s]+)\s*=\s*(\d*\.?\d+)\s*$/.exec(pair);
      if (match?.[1] === undefined || !(Number(match[2]) > 0))
        return reject('invalid', `"${pair}" is not role=weight with a weight above 0`);
      entries.push([match[1], Number(match[2])]);
    }
    return Object.fromEntries(entries);
  },
  warningFor: (value) => {
    const roles = splitList(value).map((pair) => pair.split('=')[0]?.trim());
    const twice = roles.find((role, at) => roles.indexOf(role) < at);
    return twice === undefined ? undefined : `role ${twice} is named twice, and the last weight counts`;
  },
};

export const domain: FlagKind<mesos.DomainInfo> = {
  label: 'JSON',
  allowed: 'a fault domain, {"fault_domain": {"region": {"name": "..."}, "zone": {"name": "..."}}}',
  parse: (value) => {
    const written = parseHandwrittenJsonText(value);
    if (isRejection(written)) return written;
    return decodeJsonValue(mesos.DomainInfo, written);
  },
  // Unknown fields are ignored, as in Mesos, so a misspelled key silently leaves no domain.
  warningFor: (value) => (value.includes('"fault_domain"') ? undefined : 'it has no "fault_domain", so there is none'),
};

/** A JSON object with string values. */
export const environmentVariables: FlagKind<Readonly<Record<string, string>>> = {
  label: 'JSON',
  allowed: 'a JSON object of texts, {"NAME": "value"}',
  parse: (value) => {
    const parsed = parseHandwrittenJsonText(value);
    if (isRejection(parsed)) return parsed;
    if (typeof parsed !== 'object' || parsed === null || Array.isArray(parsed))
      return reject('invalid', 'must be a JSON object of texts');
    const wrong = Object.entries(parsed).find(([, item]) => typeof item !== 'string');
    return wrong === undefined
      ? (parsed as Record<string, string>)
      : reject('invalid', `the value of "${wrong[0]}" must be a text`);
  },
};

/** A JSON object that maps URI schemes to commands. Schemes are lowercased. */
export const commandsByScheme: FlagKind<Readonly<Record<string, string>>> = {
  label: 'JSON',
  allowed: String.raw`a JSON object of schemes and commands, {"hdfs": "hadoop fs -cat \"$URI\""}`,
  parse: (value) => {
    const commands = environmentVariables.parse(value);
    if (isRejection(commands)) return commands;
    const wrong = Object.keys(commands).find((scheme) => !/^[a-z][a-z0-9+.-]*$/i.test(scheme));
    if (wrong !== undefined) return reject('invalid', `"${wrong}" is not the scheme of a URI, as hdfs or s3`);
    return Object.fromEntries(Object.entries(commands).map(([scheme, command]) => [scheme.toLowerCase(), command]));
  },
};

/** A list such as `NET_RAW,SYS_TIME`, or the CapabilityInfo JSON of Mesos. */
export const capabilities: FlagKind<readonly CapabilityName[]> = {
  label: 'NAME,...',
  allowed: 'capabilities joined by commas, for example NET_RAW,SYS_TIME',
  parse: (value) => {
    const names = capabilityTexts(value);
    if (isRejection(names)) return names;
    const wrong = names.find((name) => findCapability(name) === undefined);
    return wrong === undefined
      ? names.flatMap((name) => findCapability(name) ?? [])
      : reject('invalid', `"${wrong}" is no capability`);
  },
};

function capabilityTexts(value: string): readonly string[] | Rejection {
  if (!value.trimStart().startsWith('{')) return splitList(value);
  const written = parseHandwrittenJsonText(value);
  const info = isRejection(written) ? written : decodeJsonValue(mesos.CapabilityInfo, written);
  return isRejection(info) ? info : (info.capabilities ?? reject('invalid', 'it has no "capabilities"'));
}
