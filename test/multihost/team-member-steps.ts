/** Team files, members and what belongs to a team. */
import { expect, test } from 'vitest';
import type { TeamCluster } from './team-cluster.js';

export function declareMemberSteps(getCluster: () => TeamCluster): void {
  test('a member has the roles and the user of its team', async () => {
    const cluster = getCluster();
    const { host_user } = await cluster.setTeam('maps', { members: { operate: ['mia'] } });
    const { json } = await cluster.call('mia', { type: 'WHOAMI' });
    expect(json()).toMatchObject({ whoami: { level: 'OPERATE', roles: ['maps', 'maps/%'], run_as: [host_user] } });
  });
}
