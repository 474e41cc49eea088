/**
 * Tests `login` and `logout` against a TLS master: which CAs they trust, what they save, and how later commands use it.
 */

import { X509Certificate } from 'node:crypto';
import { existsSync, mkdtempSync, readFileSync, rmSync, statSync, utimesSync, writeFileSync } from 'node:fs';
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { type LoginOptions, logIn } from '../../../src/cli/access/account/login.js';
import { logOut } from '../../../src/cli/access/account/logout.js';
import { refreshSavedCas } from '../../../src/client/contexts/refresh-ca.js';
import { resolveClusterAccess } from '../../../src/client/contexts/resolve-cluster.js';
import { OperatorClient } from '../../../src/client/operator-client.js';
import { KeyRing } from '../../../src/net/key-ring.js';
import { createHttpServer } from '../../../src/net/listen.js';
import { type CertificateAuthority, crossSign } from '../../../src/security/certificates/certificate.js';
import { extractCertificates } from '../../../src/security/certificates/pem.js';
import { decodeProtobuf, encodeProtobuf } from '../../../src/wire/codec.js';
import { Call, Response } from '../../../src/wire/gen/mesoctl-api.js';
import type { WhoAmI } from '../../../src/wire/gen/mesoctl-security.js';
import { SSO_PATH } from '../../../src/wire/sso-protocol.js';
import { identityOf, newAuthority, ringOf } from '../../harness/identities.js';
import { FakeConsole } from './support/fake-console.js';

const TOKEN = 'mct_a1b2c3d4e5.secret';
let home: string;
let env: NodeJS.ProcessEnv;
const servers: Server[] = [];

beforeEach(() => {
  home = mkdtempSync(join(tmpdir(), 'mesoctl-login-'));
  env = { XDG_CONFIG_HOME: home, XDG_STATE_HOME: home };
});
afterEach(() => {
  for (const server of servers.splice(0)) {
    server.closeAllConnections();
    server.close();
  }
  rmSync(home, { recursive: true, force: true });
});

interface Master {
  readonly address: string;
  /** The path and `Authorization` header of each request. */
  readonly seen: string[];
  /** The CA certificates that the master serves, as PEM. */
  readonly shown: string[];
}

async function startMaster(authority: CertificateAuthority, keys = ringOf(authority, 'master')): Promise<Master> {
  const seen: string[] = [];
  const shown = [authority.certificate];
  const server = createHttpServer(
    {},
    async (request, response) => {
      const { authorization = 'nothing' } = request.headers;
      seen.push(`${request.url} ${authorization}`);
      if (request.url?.startsWith('/api/mesoctl/v1/ca') === true) return void response.end(shown.join(''));
      if (request.url === SSO_PATH) return void response.end(JSON.stringify({ ci_audience: 'a', token: TOKEN }));
      if (authorization !== `Bearer ${TOKEN}`)
        return void response.writeHead(401, { 'WWW-Authenticate': 'Basic realm="r"' }).end('401 Unauthorized.');
      const parts: Buffer[] = [];
      for await (const part of request) parts.push(part);
      const { type } = decodeProtobuf(Call, Buffer.concat(parts));
      response.writeHead(200, { 'Content-Type': 'application/x-protobuf' });
      response.end(encodeProtobuf(Response, { type, ...(type === 'WHOAMI' ? { whoami: ANN } : {}) }));
      return undefined;
    },
    { keys, plain: 'refused' },
  );
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  servers.push(server);
  return { address: `127.0.0.1:${(server.address() as AddressInfo).port}`, seen, shown };
}

const ANN: WhoAmI = { principal: 'ann', level: 'OPERATE', security: 'required' };

const options = (more: Partial<LoginOptions>): LoginOptions => ({
  masters: undefined,
  context: undefined,
  user: undefined,
  tokenFile: undefined,
  ca: undefined,
  timeoutMs: 10_000,
  ...more,
});

async function startCluster() {
  const authority = newAuthority();
  const { address } = await startMaster(authority);
  return { masters: address, ca: new X509Certificate(authority.certificate).fingerprint256 };
}

describe('login', () => {
  it('selects an existing context for a CI job, and otherwise warns that another is current', async () => {
    const [staging, prod] = [await startCluster(), await startCluster()];
    for (const cluster of [{ ...staging, context: 'staging' }, { ...prod, context: 'prod' }, staging])
      await logIn(options({ ...cluster, ciTeam: 'shop' }), { ...env, MESOCTL_ID_TOKEN: 'x' }, new FakeConsole());
    expect((await resolveClusterAccess({}, env)).context?.name).toBe('staging');
    const console = new FakeConsole({ canPrompt: true, answers: [TOKEN] });
    await logIn(options(prod), env, console);
    expect(console.stderr).toContain('the current context is still staging');
  });

  it('gets the CA from another master when the first is down', async () => {
    const [down, { ca, masters }] = [await startCluster(), await startCluster()];
    servers.shift()?.close();
    for (const given of [{ masters: `${down.masters},${masters}`, ca }, {}]) {
      const console = new FakeConsole({ canPrompt: true, answers: [TOKEN] });
      await logIn(options(given), env, console);
      expect(console.stdout).toContain('as ann (operate)');
    }
  });

  it('repeats the request for an identity token while GitHub is unavailable, but not when it refuses', async () => {
    const statuses = [503, 403];
    const github = createServer((_request, response) => response.writeHead(statuses.shift() ?? 404).end());
    await new Promise<void>((resolve) => github.listen(0, '127.0.0.1', resolve));
    servers.push(github);
    env.ACTIONS_ID_TOKEN_REQUEST_URL = `http://127.0.0.1:${(github.address() as AddressInfo).port}`;
    env.ACTIONS_ID_TOKEN_REQUEST_TOKEN = 'x';
    const login = logIn(options({ ...(await startCluster()), ciTeam: 'shop' }), env, new FakeConsole());
    await expect(login).rejects.toMatchObject({ code: 'NOT_AUTHENTICATED', message: expect.stringContaining('403') });
  });

  it('prompts with the CA fingerprint, then saves the CA and a token that only the owner can read', async () => {
    const authority = newAuthority();
    const master = await startMaster(authority);
    const console = new FakeConsole({ canPrompt: true, answers: ['y', TOKEN] });
    await logIn(options({ masters: master.address, context: 'prod' }), env, console);
    expect(console.stderr).toContain(new X509Certificate(authority.certificate).fingerprint256);
    expect(console.stdout).toBe('Logged in to prod as ann (operate), now the current context\n');
    expect(master.seen[0]).toBe('/api/mesoctl/v1/ca nothing');
    const token = join(home, 'mesoctl/prod.token');
    expect(readFileSync(token, 'utf8')).toBe(`${TOKEN}\n`);
    expect(statSync(token).mode & 0o777).toBe(0o600);
    // Commands find the login through the current context, the context name or the master's address.
    for (const flags of [{}, { context: 'prod' }, { master: master.address }]) {
      const { access } = await resolveClusterAccess(flags, env);
      expect(access?.authorization?.()).toBe(`Bearer ${TOKEN}`);
      expect(access?.authorities).toHaveLength(1);
    }
  });

  it('is found by master address even if the configuration file is UTF-16', async () => {
    const { address } = await startMaster(newAuthority());
    await logIn(options({ masters: address }), env, new FakeConsole({ canPrompt: true, answers: ['y', TOKEN] }));
    const settings = join(home, 'mesoctl/config.yaml');
    writeFileSync(settings, `\ufeff${readFileSync(settings, 'utf8')}`, 'utf16le');
    const { access } = await resolveClusterAccess({ master: address }, env);
    expect(access?.authorization?.()).toBe(`Bearer ${TOKEN}`);
  });

  it('prompts for the token when --token-file - is used on a terminal', async () => {
    const { address } = await startMaster(newAuthority());
    const console = new FakeConsole({ canPrompt: true, answers: ['y', TOKEN] });
    await logIn(options({ masters: address, tokenFile: '-' }), env, console);
    expect(console.stderr).toContain('Token (mct_...): ');
    expect(console.stdout).toContain('as ann (operate)');
  });

  it('suggests a working command with --ca when there is no terminal', async () => {
    const master = await startMaster(newAuthority());
    // A CA rotation has started, but no master presents a certificate of the new CA yet.
    master.shown.unshift(newAuthority().certificate);
    writeFileSync(join(home, 'token'), `\ufeff${TOKEN}\r\n`);
    const given = { masters: master.address, tokenFile: join(home, 'token') };
    const refusal = await logIn(options(given), env, new FakeConsole()).catch((error: unknown) => error);
    expect(refusal).toMatchObject({ code: 'TLS_UNKNOWN_CA' });
    const [command = ''] = (refusal as { readonly suggestions: readonly string[] }).suggestions;
    expect(command).toMatch(/^mesoctl login 127\.0\.0\.1:\d+ --ca [0-9A-F]{64}$/);
    await logIn(options({ ...given, ca: command.split(' ').at(-1) }), env, new FakeConsole());
    const other = logIn(options({ ...given, context: 'x', ca: 'ab'.repeat(32) }), env, new FakeConsole());
    await expect(other).rejects.toMatchObject({ code: 'TLS_UNKNOWN_CA' });
  });

  it('saves no rejected token and sends no token to an untrusted master', async () => {
    const master = await startMaster(newAuthority());
    const denied = new FakeConsole({ canPrompt: true, answers: ['n', TOKEN] });
    await expect(logIn(options({ masters: master.address }), env, denied)).rejects.toMatchObject({
      code: 'TLS_UNKNOWN_CA',
    });
    expect(master.seen).toEqual(['/api/mesoctl/v1/ca nothing']);
    const wrong = new FakeConsole({ canPrompt: true, answers: ['y', 'mct_a1b2c3d4e5.other'] });
    await expect(logIn(options({ masters: master.address }), env, wrong)).rejects.toMatchObject({
      code: 'NOT_AUTHENTICATED',
    });
    const joining = new FakeConsole({ canPrompt: true, answers: ['y', 'mcj_a1b2c3d4e5.s.p'] });
    await expect(logIn(options({ masters: master.address }), env, joining)).rejects.toThrow('contains a join token');
    expect((await resolveClusterAccess({}, env)).context).toBeUndefined();
  });

  it('prompts again when the cluster has a different CA', async () => {
    const first = await startMaster(newAuthority());
    await logIn(
      options({ masters: first.address, context: 'prod' }),
      env,
      new FakeConsole({ canPrompt: true, answers: ['y', TOKEN] }),
    );
    const second = await startMaster(newAuthority());
    const config = join(home, 'mesoctl/config.yaml');
    writeFileSync(config, readFileSync(config, 'utf8').replace(first.address, second.address));
    const { access, masters } = await resolveClusterAccess({}, env);
    const client = new OperatorClient({ access, masters });
    await expect(client.getAgents()).rejects.toMatchObject({ code: 'TLS_UNKNOWN_CA' });
    client.close();
    await logIn(options({}), env, new FakeConsole({ canPrompt: true, answers: ['y', TOKEN] }));
  });

  it('saves a new CA as soon as a master presents it', async () => {
    const [old, next] = [newAuthority(), newAuthority()];
    const keys = ringOf(old, 'master');
    const master = await startMaster(old, keys);
    const console = new FakeConsole({ canPrompt: true, answers: ['y', TOKEN] });
    await logIn(options({ masters: master.address, context: 'prod' }), env, console);
    const use = async () => {
      const cluster = await resolveClusterAccess({}, env);
      const client = new OperatorClient(cluster);
      await client.callExtension({ type: 'WHOAMI' });
      client.close();
      await refreshSavedCas(cluster, cluster.masters[0], env);
      return extractCertificates(readFileSync(join(home, 'mesoctl/prod.pem'), 'utf8'));
    };
    expect(await use()).toEqual([old.certificate]);
    keys.replace({ ...identityOf(next, 'master'), vouchers: [crossSign(old, next.certificate, Date.now())] });
    master.shown[0] = next.certificate;
    expect(await use()).toEqual([next.certificate]);
    const asked = master.seen.length;
    await use();
    expect(master.seen).toHaveLength(asked + 1);
  });

  it('accepts the fingerprint of the current CA or of the former CA that cross-signed it', async () => {
    const [old, next] = [newAuthority(), newAuthority()];
    const vouchers = [crossSign(old, next.certificate, Date.now())];
    const master = await startMaster(next, new KeyRing({ ...identityOf(next, 'master'), vouchers }));
    writeFileSync(join(home, 'token'), TOKEN);
    // Masters include former CAs when the client requests them.
    master.shown.push(old.certificate);
    for (const { certificate } of [old, next]) {
      const ca = new X509Certificate(certificate).fingerprint256;
      await logIn(options({ masters: master.address, tokenFile: join(home, 'token'), ca }), env, new FakeConsole());
      expect(master.seen.splice(0).slice(0, 2)).toEqual([
        '/api/mesoctl/v1/ca?former nothing',
        '/api/mesoctl/v1/ca nothing',
      ]);
    }
  });

  it('refreshes the saved CAs only when the file is stale, if the master presents no new CA', async () => {
    const master = await startMaster(newAuthority());
    const console = new FakeConsole({ canPrompt: true, answers: ['y', TOKEN] });
    await logIn(options({ masters: master.address, context: 'prod' }), env, console);
    const cluster = await resolveClusterAccess({}, env);
    const look = () => refreshSavedCas(cluster, cluster.masters[0], env);
    const ca = join(home, 'mesoctl/prod.pem');
    master.shown.push(newAuthority().certificate);
    await look();
    expect(extractCertificates(readFileSync(ca, 'utf8'))).toHaveLength(1);
    utimesSync(ca, 1, 1);
    await look();
    expect(extractCertificates(readFileSync(ca, 'utf8'))).toEqual(
      master.shown.map((pem) => extractCertificates(pem)[0]),
    );
    expect(master.seen.filter((line) => line.startsWith('/api/mesoctl/v1/ca'))).toHaveLength(2);
  });

  it('keeps the CA of a login that happens while another command refreshes the saved CAs', async () => {
    const master = await startMaster(newAuthority());
    const console = new FakeConsole({ canPrompt: true, answers: ['y', TOKEN] });
    await logIn(options({ masters: master.address, context: 'prod' }), env, console);
    const cluster = await resolveClusterAccess({}, env);
    const [ca, other] = [join(home, 'mesoctl/prod.pem'), newAuthority().certificate];
    master.shown.push(newAuthority().certificate);
    const access = { authorities: cluster.access?.authorities };
    writeFileSync(ca, other);
    utimesSync(ca, 1, 1);
    await refreshSavedCas({ ...cluster, access }, cluster.masters[0], env);
    expect(readFileSync(ca, 'utf8')).toBe(other);
  });

  it('fails with REFUSED on a cluster without TLS', async () => {
    const server = createHttpServer({}, (_, response) => void response.end());
    await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
    servers.push(server);
    const masters = `127.0.0.1:${(server.address() as AddressInfo).port}`;
    await expect(logIn(options({ masters }), env, new FakeConsole())).rejects.toMatchObject({ code: 'REFUSED' });
  });
});

it('logout keeps a token that another context still uses', async () => {
  const master = await startMaster(newAuthority());
  const console = new FakeConsole({ canPrompt: true, answers: ['y', TOKEN] });
  await logIn(options({ masters: master.address, context: 'prod' }), env, console);
  const fields = `{masters: ['${master.address}'], ca: prod.pem, token_file: prod.token}`;
  writeFileSync(join(home, 'mesoctl/config.yaml'), `contexts:\n  prod: ${fields}\n  careful: ${fields}\n`);
  const logOutOf = async (name: string) => {
    const { access, context, masters } = await resolveClusterAccess({ context: name }, env);
    const client = new OperatorClient({ access, masters });
    const said = new FakeConsole();
    const session = { client, console: said, context, timeoutMs: 5_000, nowMs: Date.now };
    await logOut(session, access?.authorization?.(), env);
    client.close();
    return said.stderr;
  };
  master.seen.splice(0);
  expect(await logOutOf('careful')).toContain('The token was not revoked, because it is also used by prod.');
  expect(master.seen).toEqual([]);
  expect((await resolveClusterAccess({ context: 'prod' }, env)).access?.authorization?.()).toBe(`Bearer ${TOKEN}`);
  expect(await logOutOf('prod')).toBe('');
  expect(master.seen).toHaveLength(1);
  expect(existsSync(join(home, 'mesoctl/prod.token'))).toBe(false);
});

it('a world-readable token file is used, with a warning', async () => {
  const master = await startMaster(newAuthority());
  const console = new FakeConsole({ canPrompt: true, answers: ['y', TOKEN] });
  await logIn(options({ masters: master.address }), env, console);
  expect((await resolveClusterAccess({}, env)).warning).toBeUndefined();
  const path = join(home, 'scripts.token');
  writeFileSync(path, TOKEN, { mode: 0o644 });
  const { access, warning } = await resolveClusterAccess({}, { ...env, MESOCTL_TOKEN_FILE: path });
  expect(access?.authorization?.()).toBe(`Bearer ${TOKEN}`);
  expect(warning).toContain(`chmod 600 ${path}`);
});

it('logout removes the token but keeps the CA', async () => {
  const master = await startMaster(newAuthority());
  await logIn(
    options({ masters: master.address, context: 'prod' }),
    env,
    new FakeConsole({ canPrompt: true, answers: ['y', TOKEN] }),
  );
  const { access, context, masters } = await resolveClusterAccess({}, env);
  const client = new OperatorClient({ access, masters });
  const console = new FakeConsole();
  await logOut({ client, console, context, timeoutMs: 5_000, nowMs: Date.now }, access?.authorization?.(), env);
  client.close();
  expect(console.stdout).toBe('Logged out of prod\n');
  const after = await resolveClusterAccess({}, env);
  expect(after.access?.authorities).toHaveLength(1);
  expect(after.access?.authorization).toBeUndefined();
});
