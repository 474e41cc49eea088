/** Tests the sign-in state when responses arrive late. */
import { afterEach, expect, it, vi } from 'vitest';
import { deferred } from '../../../../src/base/system/deferred.js';
import {
  currentAccessState,
  currentSession,
  fetchOneTimeToken,
  signIn,
  signOut,
} from '../../../../src/views/web/live/session.js';

afterEach(() => vi.unstubAllGlobals());

it('a late 401 from the previous session does not end the new session', async () => {
  let refuse: (answer: Response) => void = () => undefined;
  const late = new Promise<Response>((resolve) => {
    refuse = resolve;
  });
  const passes = [late, Promise.resolve(Response.json({ pass: 'p1' }))];
  vi.stubGlobal('location', { hash: '' });
  vi.stubGlobal('fetch', (path: string) =>
    path.endsWith('/login') ? Promise.resolve(Response.json({ key: 'k', user: 'vic' })) : passes.shift(),
  );
  const pass = fetchOneTimeToken();
  expect(await signIn({ user: 'vic', password: 'secret' })).toBe('');
  refuse(new Response('', { status: 401 }));
  expect(await pass).toBe('p1');
  expect([currentSession()?.user, currentAccessState().kind]).toEqual(['vic', 'open']);
});

it('a one-time token that arrives after sign-out is discarded', async () => {
  const late = deferred<Response>();
  vi.stubGlobal('fetch', (path: string) =>
    path.endsWith('/pass') ? late.promise : Promise.resolve(Response.json({ key: 'k', user: 'vic' })),
  );
  await signIn({ user: 'vic', password: 'secret' });
  const pass = fetchOneTimeToken();
  await signOut();
  late.resolve(Response.json({ pass: 'p1' }));
  expect([await pass, currentAccessState().kind]).toEqual([undefined, 'signed-out']);
});

it('a failed sign-out deletes the session key and reports the failure', async () => {
  vi.stubGlobal('fetch', async (path: string) =>
    Response.json({ key: 'k' }, { status: path.endsWith('/logout') ? 503 : 200 }),
  );
  await signIn({ token: 't' });
  await signOut();
  expect(currentSession()).toBeUndefined();
  expect(currentAccessState()).toMatchObject({ kind: 'signed-out', error: expect.stringContaining('did not confirm') });
});

it("stores the session in the window's localStorage, not in Node's, which prints a warning", async () => {
  const [ofWindow, ofNode] = [{ setItem: vi.fn() }, { setItem: vi.fn() }];
  vi.stubGlobal('window', { localStorage: ofWindow });
  vi.stubGlobal('localStorage', ofNode);
  vi.stubGlobal('fetch', async () => Response.json({ key: 'k' }));
  await signIn({ token: 't' });
  expect([ofWindow.setItem.mock.calls, ofNode.setItem.mock.calls]).toEqual([[['mesoctl-session', '{"key":"k"}']], []]);
});
