/** The table of `offer claims`, for scripted responses of the masters. */
import { expect, test, vi } from 'vitest';
import { listClaims } from '../../../src/cli/cluster/offer/list-claims.js';
import { withSession } from '../../../src/cli/shared/sessions/session.js';
import { FakeCluster, frameworkOf } from './support/fake-cluster.js';
import { FakeConsole } from './support/fake-console.js';

vi.mock('../../../src/cli/shared/sessions/session.js', { spy: true });

test.each([
  ['marathon', 'services'],
  ['spark', 'marathon'],
])('beside a framework named %s, shows the built-in scheduler as %s', async (name, label) => {
  const framework_id = { value: 'services-0123456789ab' };
  const cluster = new FakeCluster({
    frameworks: [frameworkOf(1, { name }), frameworkOf(2, { name: 'marathon', framework_id })],
  });
  const claims = [{ claim: { framework_id, role: 'ml' }, framework_name: 'marathon', state: 'WAITING' }];
  const client = { callExtension: async () => ({ claims }), find: cluster.find.bind(cluster) };
  const console = new FakeConsole({});
  vi.mocked(withSession).mockImplementation((_, run) =>
    run({ client, console, timeoutMs: 60_000, nowMs: () => 0 } as never),
  );
  await listClaims({ columns: 'framework', 'no-header': true } as never);
  expect(console.stdout).toBe(`${label}\n`);
});
