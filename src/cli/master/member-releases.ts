/** The masters with the release that each runs, as far as anybody can say. */
import { FIRST_RELEASE } from '../../base/release.js';
import type { OperatorClient, SeenMembers } from '../../client/operator-client.js';
import { type MemberRow, memberRows } from '../../views/facts/member-rows.js';

/** The newest kind of log operation that the first release can apply, and no later one stops at. */
const FEATURES_OF_FIRST_RELEASE = 2;

/** Only those that are connected have a version: the others may return with another. */
export async function rowsWithReleases(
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
