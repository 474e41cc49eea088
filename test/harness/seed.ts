const FIXED_SEED = 1;

/** Returns the seed of random tests. The runner's `--new-seed` option and the long forms set MESOCTL_SEED. */
export function testSeed(): number {
  return Number(process.env.MESOCTL_SEED || FIXED_SEED);
}
