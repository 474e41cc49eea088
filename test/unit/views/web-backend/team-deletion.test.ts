/** The deletion of a team from the browser, while no built-in scheduler holds the lease. */
import { expect, test, vi } from 'vitest';
import { handleBrowserRequest } from '../../../../src/views/web-backend/requests.js';
import { FRAMEWORK_ID_PREFIX } from '../../../../src/wire/app-reservations.js';
import type { Call } from '../../../../src/wire/gen/mesoctl-api.js';

const SCHEDULER = {
  framework_id: { value: `${FRAMEWORK_ID_PREFIX}0123456789ab` },
  state: 'DISCONNECTED',
};

test.each([
  [
    'is refused if the scheduler is down, because its apps are unknown',
    [{ framework: SCHEDULER }],
    'NO_LEADER',
    [true],
  ],
  ['succeeds if the cluster has no scheduler', [], 'Deleted team shop.', [true, false]],
])('deleting a team %s', async (_, matches, outcome, dryRuns) => {
  const callExtension = vi.fn(async (_call: Call) => ({}));
  const context = { client: { call: async () => ({}), callExtension, find: async () => ({ matches }) } } as never;
  const request = { ask: 'deleteTeam', name: 'shop' };
  const result = handleBrowserRequest(context, request, AbortSignal.timeout(60_000));
  expect(await result.catch((error: { code: string }) => error.code)).toBe(outcome);
  expect(callExtension.mock.calls.flatMap(([call]) => call.delete_team?.dry_run ?? [])).toEqual(dryRuns);
});
