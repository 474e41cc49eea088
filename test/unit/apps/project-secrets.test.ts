/** The role and the secret versions that `project deploy` chooses before it sends a project. */
import { expect, test, vi } from 'vitest';
import { MesoError } from '../../../src/base/error.js';
import { pendingSecretsOf, planSecrets, setSecrets } from '../../../src/views/operations/projects/project-secrets.js';

interface Scenario {
  readonly role?: string;
  readonly deployedRole?: string;
  readonly group?: object;
  /** The stored version of the secret. Its new value gets version 2. */
  readonly version?: number;
}

async function prepare({ deployedRole, group, role, version }: Scenario) {
  const previous = version === undefined ? undefined : { version };
  const setSecret = vi.fn(async (request: object) => ({ previous, secret: { ...request, version: 2 } }));
  const session = {
    cluster: { timeoutMs: 60_000, client: { setSecret, listSecrets: async () => (previous ? [previous] : []) } },
    services: {
      accountDefaults: async () => ({ role: 'account' }),
      groups: async () => [{ id: '/shop', enforceRole: true, ...group }],
    },
  };
  const project = { name: 'shop', secrets: new Map([['db', 'x']]), source: { value: { role, secrets: { api: {} } } } };
  const plan = await planSecrets(project as never, deployedRole, session as never);
  return { plan, previous, setSecret, apply: () => setSecrets(plan, session as never) };
}

test.each([
  [{ deployedRole: 'old', role: 'own' }, 'own'],
  [{ deployedRole: 'old' }, 'old'],
  [{}, 'shop'],
  [{ group: { enforceRole: false } }, 'account'],
  [{ group: { id: '/blog' } }, 'account'],
])('with %j, the project and its new secret get the role %s', async (scenario, role) => {
  const { plan } = await prepare(scenario);
  expect(plan.source.value).toEqual({ role, secrets: { api: {}, db: { version: 2 } } });
  expect(pendingSecretsOf(plan)).toEqual([{ name: 'shop/db', roles: [role], version: 2 }]);
});

test.each([
  [1, true],
  [2, false],
])('an existing secret of version %i gains no role, and is set after a dry run: %s', async (version, isSet) => {
  const { apply, setSecret } = await prepare({ version });
  await apply();
  const request = { name: 'shop/db', value: 'x', roles: [] };
  expect(setSecret.mock.calls.map(([sent]) => sent)).toEqual([
    { ...request, dry_run: true },
    ...(isSet ? [{ ...request, if_version: version }] : []),
  ]);
});

test('a concurrent change of a secret stops the deployment', async () => {
  const { apply, previous, setSecret } = await prepare({ version: 1 });
  setSecret.mockResolvedValue({ previous, secret: { version: 3 } });
  await expect(apply()).rejects.toThrow('another client changed');
  setSecret.mockRejectedValue(new MesoError('REFUSED', 'modified', { details: { status: 412 } }));
  await expect(apply()).rejects.toThrow('another client changed');
});
