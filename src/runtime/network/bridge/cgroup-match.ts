/**
 * Matches a socket's cgroup in nft by a hash of its id. nft lists a direct match as a path, and refuses a whole file if
 * that path is missing. A host that saved its ruleset would then boot without a firewall.
 */
import { statSync } from 'node:fs';

/**
 * The deepest level at which the rules look for the cgroup. They try every level, because a cgroup namespace hides the
 * real depth.
 */
const MAX_CGROUP_LEVEL = 16;
const HASH_BITS = 30;

/** Returns nft expressions, one of which matches each socket in or below the cgroup. Throws if `path` is missing. */
export function buildCgroupMatches(path: string): string[] {
  // A cgroup's id is its inode number. For `mod`, the kernel scales the hash down, which keeps its highest bits.
  const hash = jhash(statSync(path, { bigint: true }).ino) >>> (32 - HASH_BITS);
  return Array.from(
    { length: MAX_CGROUP_LEVEL },
    (_, i) => `jhash socket cgroupv2 level ${i + 1} mod ${2 ** HASH_BITS} seed 0 == ${hash}`,
  );
}

/** Computes the kernel's jhash (Jenkins's lookup3) of an eight-byte, little-endian number, with the seed 0. */
function jhash(value: bigint): number {
  const initial = 0xdeadbeef + 8;
  let [a, b, c] = [initial + Number(value & 0xffffffffn), initial + Number(value >> 32n), initial];
  for (const bits of [14, 11, 25, 16, 4, 14, 24]) [a, b, c] = [b, (c ^ b) - ((b << bits) | (b >>> (32 - bits))), a];
  return b >>> 0;
}
