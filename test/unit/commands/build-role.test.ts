/** The role for which a deployment pushes the image that it has built. */
import { expect, it } from 'vitest';
import type { ServicesSession } from '../../../src/cli/shared/sessions/services-session.js';
import { findRole } from '../../../src/cli/workloads/project/build-images.js';
import type { CallerDefaults } from '../../../src/services/spec/account-defaults.js';

function roleOfBuild(kind: string, defaults: CallerDefaults, deployedRole?: string) {
  const read = () => Promise.resolve(deployedRole && { definition: { role: deployedRole } });
  const services = {
    accountDefaults: () => Promise.resolve(defaults),
    groups: () => Promise.resolve([]),
    native: { [kind]: read },
  };
  const session = { cluster: { timeoutMs: 60_000 }, services } as unknown as ServicesSession;
  const target = { repository: 'shop/web', source: { value: { kind, name: 'shop' } } };
  return findRole(target as unknown as Parameters<typeof findRole>[0], session);
}

it.each(['app', 'job'])('is the role of the deployed %s if the account has several roles', async (kind) => {
  expect(await roleOfBuild(kind, { fallbackRole: 'lab' }, 'grant')).toBe('grant');
});

it('is the first of several roles for a new workload', async () => {
  expect(await roleOfBuild('app', { fallbackRole: 'lab' })).toBe('lab');
});

it("is the account's only role, to which the deployment moves the app", async () => {
  expect(await roleOfBuild('app', { role: 'lab', fallbackRole: 'lab' }, 'lab/old')).toBe('lab');
});
