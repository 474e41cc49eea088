/** Builds the release that compose.test.ts runs before the tier starts, because a build needs the network. */
import { checkOutRelease, RELEASE_0_2_SECRETS } from '../upgrade/released.js';

export async function install(): Promise<void> {
  await checkOutRelease(RELEASE_0_2_SECRETS);
}
