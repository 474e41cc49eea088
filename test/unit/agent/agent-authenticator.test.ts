// Authentication of plaintext connections to a secured agent: executors are identified by their containers.
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import type { IncomingMessage } from 'node:http';
import { Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { TLSSocket } from 'node:tls';
import { describe, expect, it, onTestFinished } from 'vitest';
import { reject } from '../../../src/base/rejection.js';
import {
  AgentAuthenticator,
  type AgentAuthenticatorOptions,
} from '../../../src/daemon/agent/auth/agent-authenticator.js';
import { openAgentAccessControl } from '../../../src/daemon/agent/auth/open-access.js';
import type { AuthenticatedRealm } from '../../../src/daemon/auth/requests/request-authenticator.js';
import { AuthenticationFailure, type AuthenticationOutcome } from '../../../src/http/auth/authenticator.js';
import type { Caller } from '../../../src/security/caller.js';
import { silentLogger } from '../http/fixture.js';

const CLAIMS = { frameworkId: 'f', executorId: 'e', containerId: 'c' };
const ANN: AuthenticationOutcome = { proof: 'ticket', principal: 'ann' };
const UNKNOWN = new AuthenticationFailure(reject('unauthenticated', '401 Unauthorized.'), {});

interface RequestOptions {
  readonly realm?: AuthenticatedRealm;
  readonly url?: string;
  readonly encrypted?: boolean;
  readonly authorization?: string;
}

/** Authenticates one request. `shown` is the outcome of checking its Authorization header. */
function authenticateRequest(
  { authorization, encrypted = false, realm = 'executor', url }: RequestOptions,
  more: Partial<AgentAuthenticatorOptions> = {},
  shown: AuthenticationOutcome = UNKNOWN,
) {
  const authenticator = new AgentAuthenticator({
    requests: { authenticate: () => shown },
    plain: 'refused',
    requiresTokens: false,
    callers: { accept: () => undefined, find: async () => CLAIMS },
    hasRecovered: () => true,
    ...more,
  });
  const socket = encrypted ? new TLSSocket(new Socket()) : new Socket();
  const request = { headers: { authorization }, socket, url } as IncomingMessage;
  return Promise.resolve(
    authenticator.authenticate({ request, query: new URLSearchParams(), remoteIp: '127.0.0.1' }, realm),
  );
}

const refused = (code: string, message: string) => ({ rejection: { code, message } });
const HTTPS = refused('invalid', 'This port speaks HTTPS');
const noCallers = { callers: { accept: () => undefined, find: async () => undefined } };

describe('a plaintext connection to a secured agent', () => {
  it.each(['refused', 'taken'] as const)(
    'may read /state, but no file, from an executor container (%s)',
    async (plain) => {
      const read = (url: string, more = {}) => authenticateRequest({ realm: 'readonly', url }, { plain, ...more });
      expect(await read('/state')).toEqual({ proof: 'executor', claims: CLAIMS });
      expect(await read('/state', noCallers)).toBeInstanceOf(AuthenticationFailure);
      expect(await read('/state', { requiresTokens: true })).toBeInstanceOf(AuthenticationFailure);
      expect(await read('/files/debug')).toBeInstanceOf(AuthenticationFailure);
    },
  );

  it('authenticates as the executor of its source container, in the executor and readwrite realms only', async () => {
    for (const realm of ['executor', 'readwrite'] as const)
      expect(await authenticateRequest({ realm })).toEqual({ proof: 'executor', claims: CLAIMS });
    expect(await authenticateRequest({ realm: 'readonly' })).toMatchObject(HTTPS);
    expect(await authenticateRequest({ realm: 'extension' })).toMatchObject(HTTPS);
  });

  it('is rejected from outside a container, even with valid user credentials', async () => {
    expect(await authenticateRequest({}, noCallers)).toMatchObject(HTTPS);
    expect(await authenticateRequest({ authorization: 'Basic x' }, noCallers, ANN)).toMatchObject(HTTPS);
    expect(await authenticateRequest({ authorization: 'Bearer x' }, noCallers)).toBe(UNKNOWN);
  });

  it('is authenticated by its token alone if no container is found or tokens are required', async () => {
    const byToken: AuthenticationOutcome = { proof: 'executor', claims: CLAIMS };
    expect(await authenticateRequest({ authorization: 'Bearer x' }, noCallers, byToken)).toBe(byToken);
    expect(await authenticateRequest({}, { requiresTokens: true })).toBe(UNKNOWN);
    expect(await authenticateRequest({ authorization: 'Bearer x' }, { requiresTokens: true }, byToken)).toBe(byToken);
  });

  it('is authenticated by its container if the token is empty', async () => {
    expect(await authenticateRequest({ authorization: 'Bearer ' })).toEqual({ proof: 'executor', claims: CLAIMS });
  });

  it('is authenticated by its container if the agent requires TLS but no credentials', async () => {
    const anonymous: AuthenticationOutcome = { proof: 'none' };
    expect(await authenticateRequest({ authorization: 'Bearer x' }, {}, anonymous)).toEqual({
      proof: 'executor',
      claims: CLAIMS,
    });
    expect(await authenticateRequest({ authorization: 'Bearer x' }, noCallers, anonymous)).toMatchObject(HTTPS);
  });

  it('is rejected as unavailable while the agent recovers', async () => {
    expect(await authenticateRequest({}, { hasRecovered: () => false })).toMatchObject(
      refused('unavailable', 'Agent has not finished recovery'),
    );
  });
});

describe('a plain connection to an agent with --ssl-support-downgrade', () => {
  const downgrade = { plain: 'taken' } as const;

  it('identifies an executor without a token by its container, as without the flag', async () => {
    for (const realm of ['executor', 'readwrite'] as const)
      expect(await authenticateRequest({ realm }, downgrade)).toEqual({ proof: 'executor', claims: CLAIMS });
    expect(await authenticateRequest({ authorization: 'Basic x' }, downgrade, ANN)).toEqual({
      proof: 'executor',
      claims: CLAIMS,
    });
    expect(await authenticateRequest({}, { ...downgrade, hasRecovered: () => false })).toMatchObject({
      rejection: { code: 'unavailable' },
    });
  });

  it('accepts the credentials of other clients, and is 401 without any', async () => {
    expect(await authenticateRequest({ realm: 'readwrite', authorization: 'Basic x' }, downgrade, ANN)).toBe(ANN);
    expect(await authenticateRequest({}, { ...downgrade, ...noCallers })).toBe(UNKNOWN);
    expect(await authenticateRequest({ realm: 'readonly' }, downgrade)).toBe(UNKNOWN);
  });

  it('needs a token with --authenticate-http-executors', async () => {
    expect(await authenticateRequest({}, { ...downgrade, requiresTokens: true })).toBe(UNKNOWN);
  });
});

it('an executor is limited to its own containers where operators must authenticate, also without --acls', async () => {
  const workDir = mkdtempSync(join(tmpdir(), 'mesoctl-access-'));
  onTestFinished(() => rmSync(workDir, { recursive: true }));
  const httpCredentials = join(workDir, 'credentials');
  writeFileSync(httpCredentials, 'ann secret\n', { mode: 0o600 });
  const { approver } = await openAgentAccessControl({
    config: { workDir, httpCredentials, authenticatesOperators: true },
    logger: silentLogger,
    findView: () => undefined,
    port: { plain: 'refused' },
  });
  const mayKill = (caller: Caller, rootContainer: string) =>
    approver?.approves(caller, 'kill_nested_containers', { rootContainer });
  const executor: Caller = { proof: 'executor', claims: CLAIMS };
  expect([mayKill(executor, 'c'), mayKill(executor, 'other')]).toEqual([true, false]);
  expect(mayKill({ proof: 'credentials', principal: 'ann' }, 'other')).toBe(true);
});

it('only presented credentials authenticate a request over TLS or in an unsecured cluster', async () => {
  expect(await authenticateRequest({ encrypted: true }, {}, ANN)).toBe(ANN);
  expect(await authenticateRequest({ encrypted: true })).toBe(UNKNOWN);
  expect(await authenticateRequest({}, { plain: undefined }, ANN)).toBe(ANN);
});
