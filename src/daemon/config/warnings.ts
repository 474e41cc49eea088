/** Warnings for flag values that Mesos accepts but that are probably mistakes. See `FlagKind.doubt`. Pure. */
import { isIpAddress } from '../../net/ip.js';

export function hostnameWarning(hostname: string): string | undefined {
  return isIpAddress(hostname) || !/[^\p{L}\p{N}._-]/u.test(hostname)
    ? undefined
    : 'it is no name of a host: write it alone, without port, http:// or blanks';
}

export function attributesWarning(attributes: string): string | undefined {
  const [, first] = /([^:;\n]+:[^:;\n]*,\s*[\w.-]+:[^;\n]*)/.exec(attributes) ?? [];
  return first && `"${first.trim()}" is one attribute, commas and all: attributes are separated by ";"`;
}

export function pathWarning(path: string): string | undefined {
  // A shell expands "~" only at the start of a word, so `--work-dir=~/mesos` creates a directory named "~".
  if (/^~(?:\/|$)/.test(path)) return 'no shell has replaced the "~": that is a directory of this name here';
  // systemd does not strip trailing comments in an EnvironmentFile.
  return /\s#(?:\s|$)/.test(path) ? 'all of that is the path: a comment needs a line of its own' : undefined;
}
