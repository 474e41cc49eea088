/** The part of record-state.ts that needs release 0.3.0 or later: teams, sign-on, images, projects, backups, usage and history. */
import { cpSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { SignJWT } from 'jose';
import { savedFiles } from '../contract/images/saved-image.js';
import type { Json } from '../harness/api.mjs';
import { startCiIssuer } from '../multihost/sso/ci-issuer.js';
import { CLIENT, SIGNING_KEYS, serveHttps } from '../multihost/sso/provider.js';
import { tar } from '../unit/fetcher/archives.js';
import type { ClusterClient } from './cluster-client.js';
import { LOGINS_FILE, type RecordedLogins, readHistoryAndUsage } from './dated-state.js';
import type { Recording } from './record-projects.js';
import { resticSettings } from './stored-state.js';

/** The recording has its own network. No test listens on these ports, so a master that opens the fixture reaches nothing. */
const ISSUER = 'https://127.0.0.1:1';
const CI_ORIGIN = 'https://127.0.0.1:2';

export async function addTeamsAndReleases(client: ClusterClient, recording: Recording): Promise<void> {
  // Only the first agent has the image.
  await client.run(recording.binPath, ['agent', 'deactivate', '127.0.0.4']);
  await addTeam(client, recording);
  await pushImages(client, recording);
  await releaseProjects(client, recording);
  const tokens = await signIn(client);
  await addReceiver(client, tokens.person);
  await untilProblemsAndUsage(client, recording);
  const logins: RecordedLogins = { atMs: Date.now(), tokens };
  writeFileSync(join(recording.scratchDir, LOGINS_FILE), JSON.stringify(logins));
}

async function addTeam(client: ClusterClient, { binPath }: Recording): Promise<void> {
  const runLimits = { max_priority: 60, default_kill_after: '1h', max_kill_after: '2h', account_limit: { cpus: 1 } };
  const team = {
    kind: 'team',
    name: 'wiki',
    quota: { guarantee: { cpus: 0.5 }, limit: { cpus: 2, mem: '1G' }, ...runLimits },
    members: { operate: ['bob', 'group:writers'], view: ['group:readers'] },
    ci: [{ issuer: `${CI_ORIGIN}/github`, claims: { repository_id: '4711' } }],
    domains: ['wiki.example.com'],
    listen: ['9100-9110'],
    host_paths: { '/srv/wiki': 'rw', '/srv/fonts': 'ro' },
    driver_volumes: { nfs: { names: ['wiki-*'], options: ['size'] } },
    networks: ['bridge', 'host'],
    without_image: true,
    seccomp: 'unconfined',
    setuid: true,
    share: '20%',
  };
  await client.run(binPath, ['team', 'apply', '-'], { stdin: JSON.stringify(team) });
  await client.run(binPath, ['team', 'create', 'plain']);
}

/** Leaves two images with a common layer. The first has lost its tag, and an app is pinned to it. */
async function pushImages(client: ClusterClient, { binPath, scratchDir }: Recording): Promise<void> {
  const [name, file] = ['wiki/pages:1', join(scratchDir, 'pushed.tar')];
  const push = (text: string) => {
    const layers = ['common', text].map((data) => tar([{ path: data, data }]));
    writeFileSync(file, tar(savedFiles({ [name]: { layers, config: { Cmd: ['/serve'] } } })));
    return client.run(binPath, ['image', 'push', name, '--file', file, '--role', 'wiki']);
  };
  await push('first');
  const app = { kind: 'app', name: 'wiki/pages', role: 'wiki', image: `cluster.internal/${name}`, instances: 0 };
  await client.run(binPath, ['app', 'deploy', '-'], { stdin: JSON.stringify(app) });
  await push('second');
}

/** Leaves a project with three releases and a backup of a shared and an own volume, and the volumes of a deleted project. */
async function releaseProjects(client: ClusterClient, { binPath, image, scratchDir }: Recording): Promise<void> {
  const mesoctl = (...args: string[]) => client.run(binPath, args);
  const deploy = (name: string, version: string, settings = {}) => {
    const service = { image, deploy: { resources: { reservations: { cpus: '0.1', memory: '32m' } } } };
    const write = (text: string) => [
      ...['sh', '-ec'],
      `echo ${text} >/data/note; busybox chown 999:7 /data/note; busybox chmod 640 /data/note; exec busybox sleep 100000`,
    ];
    const project = {
      name,
      'x-mesoctl': { release: { stable_for: '1s' }, volumes: { data: { size: '16M' } }, ...settings },
      volumes: { data: {} },
      services: {
        db: { ...service, init: true, command: write('shared'), expose: ['5432'], volumes: ['data:/data'] },
        web: {
          ...service,
          init: true,
          restart: 'on-failure',
          environment: { VERSION: version },
          volumes: ['data:/data:ro'],
        },
        files: { ...service, init: true, command: write('own'), 'x-mesoctl': { volumes: { '/data': '16M' } } },
      },
    };
    const file = join(scratchDir, 'compose.yaml');
    writeFileSync(file, JSON.stringify(project));
    return mesoctl('project', 'deploy', '-f', file);
  };
  await deploy('retired', '1');
  await mesoctl('project', 'delete', 'retired', '--yes');
  await client.run(binPath, ['secret', 'set', 'notes/backup'], { stdin: resticSettings(scratchDir) });
  for (const version of ['1', '2'])
    await deploy('notes', version, { backup: { secret: 'notes/backup', max_pause: '2m' } });
  await mesoctl('project', 'rollback', 'notes');
  await mesoctl('volume', 'backup', 'notes', '--init');
}

/** Returns the tokens of a person and a CI job. */
async function signIn(client: ClusterClient): Promise<RecordedLogins['tokens']> {
  const leader = await client.leader();
  const person = { iss: ISSUER, aud: CLIENT.id, sub: '7', nickname: 'carol', teams: ['writers'] };
  const idToken = new SignJWT(person).setProtectedHeader({ alg: 'RS256' }).setIssuedAt().setExpirationTime('1h');
  const grant = {
    token_type: 'Bearer',
    access_token: 'access',
    refresh_token: 'throwaway refresh token',
    id_token: await idToken.sign(SIGNING_KEYS.privateKey),
  };
  const stopProvider = await serveHttps(ISSUER, ({ url }, response) => {
    const body = url === '/token' ? grant : { issuer: ISSUER, token_endpoint: `${ISSUER}/token` };
    response.setHeader('Content-Type', 'application/json').end(JSON.stringify(body));
  });
  const ci = await startCiIssuer(CI_ORIGIN);
  const logIn = (body: Json) =>
    client.until(
      'the login succeeds',
      async () => (await client.json(leader, 'POST', '/api/mesoctl/v1/sso', { body })).token,
    );
  try {
    const provider = {
      ...{ issuer: ISSUER, client_id: CLIENT.id, redirects: ['https://localhost:5050/ui'], scopes: ['profile'] },
      ...{ name_claim: 'nickname', groups_claim: 'teams' },
      ...{ admin: ['group:platform'], operate: ['sso/ops'], view: ['group:support'] },
    };
    const { sso } = await client.callExtension(leader, 'SET_SSO', { provider, client_secret: CLIENT.secret });
    return {
      person: await logIn({ step: 'poll', device_code: 'confirmed' }),
      ci: await logIn({ step: 'ci', team: 'wiki', id_token: await ci.sign('github', { aud: sso.ci_audience }) }),
    };
  } finally {
    stopProvider();
    ci.stop();
  }
}

/** A member of the team adds it. Its destination is then disallowed, so that a master that opens the fixture sends nothing. */
async function addReceiver(client: ClusterClient, token: string): Promise<void> {
  const leader = await client.leader();
  const allow = (origin: string, allowed: boolean) =>
    client.callExtension(leader, 'SET_DESTINATION', { destination: new URL(origin).host, allowed });
  await allow(ISSUER, true);
  await allow(CI_ORIGIN, true);
  await client.callExtension(leader, 'SET_SECRET', {
    name: 'wiki/hook',
    value: btoa(`${ISSUER}/hook`),
    roles: ['wiki'],
  });
  await client.json(leader, 'POST', '/api/mesoctl/v1', {
    body: {
      type: 'ADD_RECEIVER',
      add_receiver: { name: 'chat', role: 'wiki', format: 'slack', url_secret: 'wiki/hook' },
    },
    headers: { Authorization: `Bearer ${token}` },
  });
  await allow(ISSUER, false);
}

/** Waits until the registry has an open problem, a resolved one, and the usage of the project. */
async function untilProblemsAndUsage(client: ClusterClient, { scratchDir }: Recording): Promise<void> {
  const untilStored = (what: string, isStored: (stored: Json) => boolean) =>
    client.until(`${what} is stored`, async () => {
      // The running master locks its database.
      const copy = join(scratchDir, 'copy');
      rmSync(copy, { recursive: true, force: true });
      cpSync(join(scratchDir, 'master/registry'), join(copy, 'master/registry'), { recursive: true });
      return isStored(await readHistoryAndUsage(copy, Date.now()));
    });
  await untilStored('the usage', ({ usage }) => JSON.stringify(usage).includes('/notes/db'));
  await untilStored('an open problem', ({ history }) => history.problems.some((one: Json) => !one.resolved_at));
  await untilStored('a resolved problem', ({ history }) => history.problems.some((one: Json) => one.resolved_at));
}

/** Opens a problem and removes its cause. It is resolved only after two quiet minutes, so call this early. */
export async function causeProblem(client: ClusterClient): Promise<void> {
  await client.untilServicesRespond();
  await client.services('POST', '/v2/apps', { id: '/crashing', cmd: 'exit 1', cpus: 0.1, mem: 32, user: 'root' });
  await client.until('the history has the problem', async () => {
    const { history } = await client.callExtension(await client.leader(), 'GET_HISTORY', { since: 0 });
    return JSON.stringify(history.problems ?? []).includes('/crashing');
  });
  await client.services('DELETE', '/v2/apps/crashing?force=true');
}
