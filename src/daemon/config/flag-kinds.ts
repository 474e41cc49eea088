/** Parsers for addresses, weights and JSON flag values. The general-purpose ones are in base/flags/kinds.ts. Pure. */

import type { FlagKind } from '../../base/flags/flag.js';
import { isRejection, type Rejection, reject } from '../../base/rejection.js';
import { splitList } from '../../base/text/split-list.js';
import { formatAddress, parseAddress, parseAddresses } from '../../net/address.js';
import { isIpAddress } from '../../net/ip.js';
import type { NamedAddress } from '../../raft/node/settings.js';
import * as mesos from '../../wire/gen/mesos.js';
import { decodeJsonValue, tryParseHandwrittenJson } from '../../wire/json/json.js';
import { RAFT_MEMBER_NAME_PATTERN } from '../../wire/validation/extension-limits.js';

export type { NamedAddress };

export const ip: FlagKind<string> = {
  label: 'IP',
  allowed: 'an IP address',
  parse: (text) => (!isIpAddress(text.trim()) ? reject('invalid', 'must be an IP address') : text.trim()),
};

/** HOST:PORT with a mandatory port. */
export const address: FlagKind<string> = {
  label: 'HOST:PORT',
  allowed: 'an address, HOST:PORT',
  parse: (value) => parseFullAddress(value),
};

function parseFullAddress(value: string): string | Rejection {
  if (!/:\d+$/.test(value.trim())) return reject('invalid', `"${value.trim()}" has no port: expected HOST:PORT`);
  const parsed = parseAddress(value);
  return isRejection(parsed) ? parsed : formatAddress(parsed);
}

export const memberName: FlagKind<string> = {
  label: 'NAME',
  allowed: 'a name of 1 to 63 letters, digits, dots, dashes and underscores',
  parse: (value) =>
    RAFT_MEMBER_NAME_PATTERN.test(value.trim()) ? value.trim() : reject('invalid', `must be ${memberName.allowed}`),
};

/** A list such as `m1=HOST:PORT,m2=HOST:PORT`. Names and addresses must be unique. */
export const namedAddresses: FlagKind<readonly NamedAddress[]> = {
  label: 'NAME=HOST:PORT,...',
  allowed: 'master names and Raft addresses, NAME=HOST:PORT[,NAME=HOST:PORT...]',
  parse: (value) => {
    const peers: NamedAddress[] = [];
    for (const item of splitList(value)) {
      const peer = parseNamedAddress(item);
      if (isRejection(peer)) return peer;
      if (peers.some(({ name, address: other }) => name === peer.name || other === peer.address))
        return reject('invalid', `"${item}": duplicate name or address`);
      peers.push(peer);
    }
    return peers.length === 0 ? reject('invalid', `must be ${namedAddresses.allowed}`) : peers;
  },
};

/** Parses a member name and its Raft address, such as `m4=HOST:PORT`. */
export function parseNamedAddress(text: string): NamedAddress | Rejection {
  const [name = '', ...rest] = text.trim().split('=');
  const full = parseFullAddress(rest.join('='));
  if (!RAFT_MEMBER_NAME_PATTERN.test(name) || rest.length === 0)
    return reject('invalid', `"${text.trim()}" is not NAME=HOST:PORT, for example m4=10.0.0.4:5060`);
  return isRejection(full) ? full : { name, address: full };
}

/** A comma-separated list of master addresses, as HOST:PORT. */
export const masters: FlagKind<readonly string[]> = {
  label: 'HOST:PORT,...',
  allowed: 'addresses of masters, HOST:PORT[,HOST:PORT...]',
  parse: (value) => {
    const addresses = parseAddresses(value);
    return isRejection(addresses) ? addresses : addresses.map(formatAddress);
  },
};

/** Role weights such as `role=2,other=0.5`. */
export const weights: FlagKind<Readonly<Record<string, number>>> = {
  label: 'ROLE=WEIGHT,...',
  allowed: 'comma-separated role=weight pairs with weights above 0',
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
    const duplicate = roles.find((role, at) => roles.indexOf(role) < at);
    return duplicate === undefined ? undefined : `role ${duplicate} is listed twice; using the last weight`;
  },
};

export const domain: FlagKind<mesos.DomainInfo> = {
  label: 'JSON',
  allowed: 'a fault domain, {"fault_domain": {"region": {"name": "..."}, "zone": {"name": "..."}}}',
  parse: (value) => {
    const written = tryParseHandwrittenJson(value);
    if (isRejection(written)) return written;
    return decodeJsonValue(mesos.DomainInfo, written);
  },
  // Unknown fields are ignored, as in Mesos, so a misspelled key silently leaves no domain.
  warningFor: (value) =>
    value.includes('"fault_domain"') ? undefined : 'the key "fault_domain" is missing, so no fault domain is set',
};

/** A JSON object with string values. */
export const environmentVariables: FlagKind<Readonly<Record<string, string>>> = {
  label: 'JSON',
  allowed: 'a JSON object with string values, {"NAME": "value"}',
  parse: (value) => {
    const parsed = tryParseHandwrittenJson(value);
    if (isRejection(parsed)) return parsed;
    if (typeof parsed !== 'object' || parsed === null || Array.isArray(parsed))
      return reject('invalid', 'must be a JSON object with string values');
    const invalid = Object.entries(parsed).find(([, item]) => typeof item !== 'string');
    return invalid === undefined
      ? (parsed as Record<string, string>)
      : reject('invalid', `the value of "${invalid[0]}" must be a string`);
  },
};

/** A JSON object that maps URI schemes to commands. Schemes are lowercased. */
export const commandsByScheme: FlagKind<Readonly<Record<string, string>>> = {
  label: 'JSON',
  allowed: String.raw`a JSON object of schemes and commands, {"hdfs": "hadoop fs -cat \"$URI\""}`,
  parse: (value) => {
    const commands = environmentVariables.parse(value);
    if (isRejection(commands)) return commands;
    const invalid = Object.keys(commands).find((scheme) => !/^[a-z][a-z0-9+.-]*$/i.test(scheme));
    if (invalid !== undefined) return reject('invalid', `"${invalid}" is not a URI scheme such as hdfs or s3`);
    return Object.fromEntries(Object.entries(commands).map(([scheme, command]) => [scheme.toLowerCase(), command]));
  },
};
