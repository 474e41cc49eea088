/** Builds the released commits before a tier starts, because a build needs the network. */
import { checkOutRelease, RELEASES } from './released.js';

export async function install(): Promise<void> {
  await Promise.all(RELEASES.map(checkOutRelease));
}
