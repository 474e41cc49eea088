/**
 * Single sign-on with two real providers, and CI logins with a mock issuer. The steps move the daemons' wall clock, so
 * they have their own cluster.
 */
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type Browser, type Page, request } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, onTestFinished, vi } from 'vitest';
import { parse } from 'yaml';
import type * as api from '../../src/wire/gen/mesoctl-api.js';
import { SSO_PATH, type SsoInfo } from '../../src/wire/sso-protocol.js';
import { type CliResult, CliRun } from '../e2e/cli-process.js';
import { CLIENTS } from '../failover/network.js';
import { parsePage } from '../guides/harness/page.js';
import { isLong } from '../harness/long.js';
import { projectRoot } from '../harness/process.mjs';
import { createSteps, type Step } from '../harness/steps.js';
import { CLOCK_VARIABLE } from '../secured/namespaced-cluster.js';
import { startBrowser } from '../web/browser.js';
import { IMAGE, MASTERS } from './cluster.js';
import { startCiIssuer } from './sso/ci-issuer.js';
import { startGlewlwyd } from './sso/glewlwyd.js';
import { type NodeProvider, startNodeProvider } from './sso/node-provider.js';
import { CLIENT, type IdentityProvider, PROVIDER_CA } from './sso/provider.js';
import { TeamCluster } from './team-cluster.js';

const MANUAL = ['docs/operate/sso.md', 'docs/apps/from-ci.md']
  .map((page) => readFileSync(join(projectRoot, page), 'utf8'))
  .join('\n');
const NOT_ALLOWED = 4;
const step = createSteps();
const directory = mkdtempSync(join(tmpdir(), 'mesoctl-sso-'));

let cluster: TeamCluster;
let browser: Browser;
let ci: Awaited<ReturnType<typeof startCiIssuer>>;
let nodeProvider: NodeProvider;
let glewlwyd: IdentityProvider;
let follower: string;
let aheadMs = 0;

beforeAll(async () => {
  writeFileSync(join(directory, 'clock'), '0');
  writeFileSync(join(directory, 'ca.pem'), PROVIDER_CA.certificate);
  vi.stubEnv(CLOCK_VARIABLE, join(directory, 'clock'))
    .stubEnv('SSL_CERT_FILE', join(directory, 'ca.pem'))
    .stubEnv('no_proxy', '*');
  cluster = new TeamCluster({ masters: 3, clockFile: join(directory, 'clock') });
  const origin = (port: number) => `https://${cluster.network.ipOf(CLIENTS)}:${port}`;
  const redirects = MASTERS.map((name) => cluster.urlOf(name, 'master', '/ui'));
  ci = await startCiIssuer(origin(9001));
  nodeProvider = await startNodeProvider(origin(9002), redirects);
  glewlwyd = await startGlewlwyd(origin(9003), redirects, cluster.path('glewlwyd'));
  await cluster.start();
  const leader = await cluster.leader();
  follower = MASTERS.find((name) => name !== leader) ?? '';
  browser = await startBrowser();
}, 600_000);

afterAll(async () => {
  ci?.stop();
  await Promise.all([browser?.close(), nodeProvider?.stop(), glewlwyd?.stop()]);
  await cluster?.stop();
  vi.unstubAllEnvs();
  rmSync(directory, { recursive: true });
});

const urlOf = (path: string) => cluster.urlOf(follower, 'master', path);
const address = () => new URL(urlOf('/')).host;
const loginArgs = () => ['login', address(), '-c', 'lab', '--ca', cluster.caFile];
const post = (body: object) => cluster.request(undefined, urlOf(SSO_PATH), { body });
const tokenOf = (user: string) => readFileSync(cluster.path(user, 'mesoctl/lab.token'), 'utf8').trim();
const whoAmI = (user: string) =>
  cluster.request(undefined, urlOf('/api/mesoctl/v1'), { token: tokenOf(user), body: { type: 'WHOAMI' } });
const rightsOf = async (user: string) => (await whoAmI(user)).json<api.Response>().whoami;
const losesAccess = (user: string) =>
  cluster.until(`${user} loses access`, async () => (await whoAmI(user)).status === 401);
const audited = (line: object) =>
  expect.poll(() => cluster.auditRecords(), { timeout: 60_000 }).toContainEqual(expect.objectContaining(line));

function advanceClock(minutes: number): void {
  aheadMs += minutes * 60_000;
  cluster.site.setClock(aheadMs);
}

/**
 * Returns the code blocks below a heading of the manual, with this cluster's address and the mock issuers. A console
 * block is reduced to its commands, one on each line.
 */
function manualBlocks(heading: string): string[] {
  const section = MANUAL.split(/^##+ /m).find((text) => text.startsWith(`${heading}\n`)) ?? '';
  const commandsOf = (block: string) => parsePage(block).flatMap((one) => (one.kind === 'command' ? one.text : []));
  return [...section.matchAll(/^```(\w+)\n(.*?)^```/gms)].map(([block, language, body = '']) =>
    (language === 'console' ? commandsOf(block).join('\n').replaceAll('\\\n', '') : body)
      .replaceAll('10.0.0.1:5050', address())
      .replaceAll(/issuer: (github|gitlab)/g, `issuer: "${ci.origin}/$1"`),
  );
}

async function deviceLogin(provider: IdentityProvider, name: string) {
  const run = new CliRun([...loginArgs(), '--sso'], { XDG_CONFIG_HOME: cluster.path(name) });
  const client = await request.newContext({ ignoreHTTPSErrors: true });
  onTestFinished(() => void run.child.kill());
  await run.shows('stderr', 'confirm the code');
  await provider.confirm(client, /open (\S+)/.exec(run.stderr)?.[1] ?? '', name);
  await client.dispose();
  return run.done;
}

/** `wrong` replaces fields of the request with which the page finishes the sign-in. */
async function browserLogin(provider: IdentityProvider, name: string, wrong?: object): Promise<Page> {
  const page = await browser.newPage({ ignoreHTTPSErrors: true });
  onTestFinished(() => page.close());
  page.setDefaultTimeout(110_000);
  if (wrong !== undefined)
    await page.route(urlOf(SSO_PATH), (route) => {
      const body = route.request().postDataJSON();
      return route.continue(body?.step === 'finish' ? { postData: { ...body, ...wrong } } : {});
    });
  await page.goto(urlOf('/ui/apps'));
  await page.getByRole('button', { name: /^Sign in with/ }).click();
  await provider.signIn(page, name);
  return page;
}

async function openShell(user: string): Promise<CliRun> {
  const run = new CliRun(['app', 'exec', '/shop/web', '--', 'sh', '-c', 'echo open; sleep 3600'], {
    XDG_CONFIG_HOME: cluster.path(user),
  });
  onTestFinished(() => void run.child.kill());
  await run.shows('stdout', 'open');
  return run;
}

describe('CI', () => {
  let fingerprint: string;
  let aud: string;
  const compose = (name: string) =>
    writeFileSync(
      join(directory, 'compose.yaml'),
      JSON.stringify({ name, services: { web: { image: IMAGE, command: 'sleep 36000' } } }),
    );
  const runJob = (user: string, variables: string, lines: readonly string[]) =>
    cluster.shell(
      user,
      `cd ${directory}; export ${variables}; ${lines.join(' && ').replace('FINGERPRINT', fingerprint)}`,
    );

  step("a new team deploys from GitHub with the manual's commands, which are at most five", async () => {
    const [team = '', commands = '', workflow = ''] = manualBlocks('Deploy from GitHub Actions without a secret');
    const steps: { run?: string }[] = parse(workflow).jobs.deploy.steps;
    const [ofAdmin, ofJob] = [commands.trim().split('\n'), steps.flatMap(({ run }) => run ?? [])];
    expect(ofAdmin.length + ofJob.length).toBeLessThanOrEqual(5);
    writeFileSync(join(directory, 'shop.yaml'), team);
    for (const line of ofAdmin) fingerprint = (await cluster.shell('admin', `cd ${directory}; ${line}`)).trim();
    compose('shop');
    await runJob('github', ci.runnerVariables, ofJob);
    const project = await cluster.request('admin', cluster.urlOf(follower, 'services', '/mesoctl/v2/projects/shop'));
    expect(project.json()).toMatchObject({ role: 'shop', release: { by: 'ci/shop' }, services: [{ ready: 1 }] });
    await audited({ event: 'login', action: 'ci', principal: 'ci/shop', repository: 'acme/shop', run: '1001' });
    expect(JSON.parse(await cluster.output('github', 'whoami', '--json'))).toMatchObject({ level: 'deploy' });
    expect(await cluster.run('github', ['token', 'create'])).toMatchObject({
      status: NOT_ALLOWED,
      stderr: expect.stringContaining('cannot create'),
    });
  });

  step("a team deploys from GitLab with the manual's job", async () => {
    const [rule = '', job = ''] = manualBlocks('Deploy from GitLab without a secret');
    await cluster.setTeam('blog', parse(rule));
    aud = JSON.parse(await cluster.output('admin', 'sso', 'show', '--json')).ci_audience;
    const { id_tokens, script } = parse(job.replace('mesoctl:CLUSTER_ID', aud)).deploy;
    compose('blog');
    await runJob('gitlab', `MESOCTL_ID_TOKEN=${await ci.sign('gitlab', id_tokens.MESOCTL_ID_TOKEN)}`, script);
    expect(await cluster.output('gitlab', 'project', 'list', '-o', 'name')).toBe('blog\n');
    await audited({ principal: 'ci/blog', repository: 'acme/blog', run: '574', remote: cluster.network.ipOf(CLIENTS) });
  });

  step('a wrong branch, audience, issuer or team, and a replay, get 401', async () => {
    for (const [system, team, other] of [
      ['github', 'shop', 'blog'],
      ['gitlab', 'blog', 'shop'],
    ] as const) {
      const exchange = async (claims: object, name: string = team) => {
        const { status, text } = await post({
          step: 'ci',
          team: name,
          id_token: await ci.sign(system, { aud, ...claims }),
        });
        return `${status} ${text}`;
      };
      expect(await exchange({ ref: 'refs/heads/x', ref_path: 'refs/heads/x' })).toMatch(/^401 .*allows ref.*heads\/x/);
      expect(await exchange({ aud: 'mesoctl:other' })).toMatch(/^401 .*audience must be mesoctl:/);
      expect(await exchange({ iss: `${ci.origin}/unlisted` })).toMatch(/^401 .*no ci rule for the issuer/);
      expect(await exchange({}, other)).toMatch(/^401 .*no ci rule for the issuer/);
      const twice = await Promise.all([exchange({ jti: 'same' }), exchange({ jti: 'same' })]);
      expect(twice.sort()).toEqual([expect.stringMatching(/^200/), expect.stringMatching(/^401 .*already used/)]);
    }
    expect(ci.requests.join()).not.toContain('unlisted');
    expect((await cluster.run('none', [...loginArgs(), '--ci', '--team', 'shop'])).stderr).toContain(aud);
  });

  step('user delete ends a login at once, and lists the workloads of the account', async () => {
    expect((await cluster.run('admin', ['user', 'delete', 'ci/blog', '--yes'])).stderr).toMatch(
      /keep running:\n {2}project blog/,
    );
    expect((await cluster.run('gitlab', ['task', 'list'])).status).toBe(NOT_ALLOWED);
  });
});

step('bad requests get 400, and polls are limited by address', async () => {
  for (const body of [[], { step: 'constructor' }, { step: 'ci', team: 1 }])
    expect((await post(body)).status).toBe(400);
  const url = cluster.urlOf(await cluster.leader(), 'master', SSO_PATH);
  const poll = () => cluster.request(undefined, url, { body: { step: 'poll', device_code: 'none' } });
  const statuses: number[] = [];
  while (!statuses.includes(429) && statuses.length < 600)
    statuses.push(...(await Promise.all(Array.from({ length: 25 }, poll))).map(({ status }) => status));
  expect(statuses.indexOf(429)).toBeGreaterThanOrEqual(100);
  // This ends the limit's window.
  advanceClock(1);
});

describe.each([
  ['Glewlwyd', () => glewlwyd, ['gail', 'gus', 'gwen', 'gil']],
  ['oidc-provider', () => nodeProvider, ['olga', 'omar', 'otto', 'oda']],
] as const)('people at %s', (product, provider, [admin, mover, leaver, outsider]) => {
  step("the manual's command sets the provider", async () => {
    const [command = ''] = manualBlocks('Set up the provider');
    writeFileSync(join(directory, 'client-secret'), CLIENT.secret);
    await cluster.shell('admin', `cd ${directory}; ${command.replace('https://id.example.com', provider().issuer)}`);
    await cluster.until(
      'the follower has the provider',
      async () => (await cluster.request(undefined, urlOf(SSO_PATH))).json<SsoInfo>().issuer === provider().issuer,
    );
  });

  step('the device flow gives the levels of the groups', async () => {
    const groups = { [admin]: 'platform', [mover]: 'shop-dev', [leaver]: 'shop-dev', [outsider]: 'sales' };
    for (const [name, group] of Object.entries(groups)) await provider().setPerson(name, [group]);
    // The logins take turns, because Glewlwyd's threads share one SQLite connection, and with it the last row's id.
    const results: CliResult[] = [];
    for (const name of Object.keys(groups)) results.push(await deviceLogin(provider(), name));
    expect(
      results.map(({ status }) => status),
      JSON.stringify(results),
    ).toEqual([0, 0, 0, NOT_ALLOWED]);
    expect(results[3]?.stderr).toContain('no access to this cluster (groups: sales)');
    expect(await rightsOf(admin)).toMatchObject({ principal: `sso/${admin}`, level: 'ADMIN' });
    expect(await rightsOf(mover)).toMatchObject({ level: 'OPERATE', roles: ['shop', 'shop/%'] });
    expect((await cluster.run(admin, ['token', 'create', '--user', 'admin'])).status).toBe(NOT_ALLOWED);
  });

  // Pages are the most expensive part, so only the long form opens them for both providers.
  const browserStep: Step = isLong || product === 'oidc-provider' ? step : () => undefined;

  browserStep('Chromium signs in through a follower, and returns to the requested page', async () => {
    const page = await browserLogin(provider(), mover);
    await page.getByRole('link', { name: /shop/ }).first().waitFor();
    expect(page.url()).toBe(urlOf('/ui/apps'));
    expect(await page.locator('main').textContent()).not.toContain('blog');
    expect(await page.evaluate('JSON.parse(localStorage["mesoctl-session"])')).toMatchObject({
      user: `sso/${mover}`,
      level: 'operate',
    });
  });

  browserStep('a wrong redirect, state or verifier fails', async () => {
    expect((await post({ step: 'start', redirect: `${ci.origin}/ui` })).status).toBe(400);
    for (const [field, message] of [
      ['state', /another sign-in/],
      ['verifier', /invalid_(grant|code)/],
    ] as const) {
      const page = await browserLogin(provider(), leaver, { [field]: 'x'.repeat(43) });
      expect(await page.locator('#sso-error .error').textContent()).toMatch(message);
      expect((await page.context().cookies()).map(({ name }) => name)).not.toContain('__Host-mesoctl');
    }
  });

  step('five minutes after the last group or the person is deleted, access and open shells end', async () => {
    const shells = await Promise.all([mover, leaver].map(openShell));
    await provider().setPerson(mover, []);
    await provider().deletePerson(leaver);
    const startedMs = performance.now();
    advanceClock(5);
    await Promise.all([mover, leaver].map(losesAccess));
    await cluster.until('the shells end', () => shells.every(({ child }) => child.exitCode !== null));
    const seconds = Math.round((performance.now() - startedMs) / 1000);
    await audited({ event: 'logout', principal: `sso/${mover}`, reason: 'its groups grant no access' });
    await audited({ event: 'logout', principal: `sso/${leaver}`, reason: expect.stringContaining('Cannot refresh') });
    expect(await rightsOf(admin)).toMatchObject({ level: 'ADMIN' });
    return `the shells ended after 5 minutes and ${seconds} s`;
  });
});

step('the logins of a replaced provider have ended, and a rotated refresh token updates the level', async () => {
  expect((await whoAmI('gail')).status).toBe(401);
  await cluster.output('admin', 'sso', 'set', '--view', 'group:support');
  nodeProvider.setPerson('olga', ['support']);
  advanceClock(5);
  await cluster.until('olga is a viewer', async () => (await rightsOf('olga'))?.level === 'VIEW');
});

step('without the provider and the leader, logins last an hour, and local accounts keep working', async () => {
  await cluster.output('admin', 'master', 'snapshot', 'save', cluster.path('snapshot'));
  nodeProvider.stop();
  const leader = await cluster.leader();
  follower = MASTERS.find((name) => name !== leader) ?? '';
  await cluster.daemon(leader).kill();
  advanceClock(50);
  await cluster.until('the new leader reports the outage', async () =>
    (await cluster.output('admin', 'sso', 'show')).includes('ECONNREFUSED'),
  );
  expect(await rightsOf('olga')).toMatchObject({ level: 'VIEW' });
  advanceClock(10);
  await losesAccess('olga');
  expect(await cluster.output('admin', 'user', 'list')).toContain('sso/olga');
});

step('no snapshot, work directory or log contains the client secret or a refresh token', () => {
  const files = [
    ...readdirSync(cluster.path(), { withFileTypes: true }),
    ...MASTERS.flatMap((name) => readdirSync(cluster.daemon(name).workDir, { recursive: true, withFileTypes: true })),
  ].flatMap((entry) => (entry.isFile() ? [join(entry.parentPath, entry.name)] : []));
  const contents = files.map((path) => ({
    path,
    bytes: readFileSync(path),
  }));
  contents.push(...MASTERS.map((name) => ({ path: `log of ${name}`, bytes: Buffer.from(cluster.daemon(name).log()) })));
  const find = (text: string) => contents.filter(({ bytes }) => bytes.includes(text)).map(({ path }) => path);
  // The search would find them, because the names of their records are readable.
  expect(find('sso/refresh/')).toContain(cluster.path('snapshot'));
  expect(nodeProvider.refreshTokens.length).toBeGreaterThan(5);
  expect([CLIENT.secret, ...nodeProvider.refreshTokens].flatMap(find)).toEqual([]);
});
