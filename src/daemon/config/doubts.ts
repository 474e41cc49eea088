/** Values that are legal, because Mesos takes any text for them, and probably not meant: see `FlagKind.doubt`. Pure. */
import { isIpAddress } from '../../net/ip.js';

export function doubtAboutHostname(hostname: string): string | undefined {
  return isIpAddress(hostname) || !/[^\p{L}\p{N}._-]/u.test(hostname)
    ? undefined
    : 'it is no name of a host: write it alone, without port, http:// or blanks';
}

export function doubtAboutAttributes(attributes: string): string | undefined {
  const [, first] = /([^:;\n]+:[^:;\n]*,\s*[\w.-]+:[^;\n]*)/.exec(attributes) ?? [];
  return first && `"${first.trim()}" is one attribute, commas and all: attributes are separated by ";"`;
}

export function doubtAboutPath(path: string): string | undefined {
  // A shell replaces it at the beginning of a word only: `--work-dir=~/mesos` makes a directory called "~".
  if (/^~(?:\/|$)/.test(path)) return 'no shell has replaced the "~": that is a directory of this name here';
  // systemd passes on the whole line of an EnvironmentFile.
  return /\s#(?:\s|$)/.test(path) ? 'all of that is the path: a comment needs a line of its own' : undefined;
}
