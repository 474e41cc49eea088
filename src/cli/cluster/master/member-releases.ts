/** Determines the release that each master runs, where possible. */
import { FIRST_RELEASE } from '../../../base/release.js';
import type { OperatorClient, SeenMembers } from '../../../client/operator-client.js';
import { type MemberRow, memberRows } from '../../../views/fields/cluster/member-rows.js';

/**
 * The log feature level of the first release. It identifies that release, because all later ones have a higher level.
 */
const FEATURES_OF_FIRST_RELEASE = 2;

/** Returns member rows with versions. Disconnected members get none, because they may return with another release. */
export async function fetchMemberRowsWithVersions(
  client: Pick<OperatorClient, 'memberVersions'>,
  seen: SeenMembers,
  signal: AbortSignal,
): Promise<readonly MemberRow[]> {
  const rows = memberRows(seen);
  const present = rows.filter(({ state }) => state === 'connected').map(({ member }) => member);
  const later = present.filter(({ features }) => features !== FEATURES_OF_FIRST_RELEASE);
  const versions = await client.memberVersions(seen, later, { signal });
  return rows.map((row) => {
    const { member } = row;
    const version = versions.get(member.id) ?? (later.includes(member) ? undefined : FIRST_RELEASE);
    return { ...row, member: { ...member, version: present.includes(member) ? version : undefined } };
  });
}
