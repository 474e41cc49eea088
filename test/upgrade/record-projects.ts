/** The part of record-state.ts that needs release 142d5a1c5 or later: secrets, a Compose project, batch runs and a moved volume. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Json } from '../harness/api.mjs';
import type { ClusterClient } from './cluster-client.js';

export interface Recording {
  readonly binPath: string;
  readonly scratchDir: string;
  /** An image that has /bin/busybox as its entry point. */
  readonly image: string;
}

const SMALL = { cpus: 0.1, mem: 32, user: 'root' };

export async function addProjectsAndBatchWork(client: ClusterClient, recording: Recording): Promise<void> {
  await addSecrets(client);
  await deployProject(client, recording);
  await addBatchRuns(client, recording);
  await moveVolume(client, recording);
}

function untilReport(client: ClusterClient, path: string, isReached: (report: Json) => boolean): Promise<Json> {
  return client.until(`${path} reaches its state`, async () => {
    const report = await client.services('GET', `/mesoctl/v1/${path}`);
    if (!isReached(report)) throw new Error(JSON.stringify(report));
    return report;
  });
}

/** Leaves a secret with two versions, one that was deleted and created again, a binary one, and an app that uses the first. */
async function addSecrets(client: ClusterClient): Promise<void> {
  const leader = await client.leader();
  const set = (name: string, text: string) =>
    client.callExtension(leader, 'SET_SECRET', { name, value: btoa(text), roles: ['shop'] });
  await set('shop/api-key', 'first throwaway value');
  await set('shop/api-key', 'second throwaway value');
  await set('shop/recreated', 'deleted');
  await client.callExtension(leader, 'DELETE_SECRET', { name: 'shop/recreated' });
  await set('shop/recreated', 'created again');
  await set('shop/binary', '\x00\xff\n');
  await client.services('POST', '/v2/apps', {
    ...SMALL,
    id: '/api',
    cmd: 'exec sleep 100000',
    role: 'shop',
    secrets: { key: { source: 'shop/api-key' } },
    env: { API_KEY: { secret: 'key' } },
    portDefinitions: [{ name: 'http', labels: { VIP_0: '/api:80' } }],
    routes: [{ url: 'https://api.example.com/v1', port: 'http' }],
  });
  await untilReport(client, 'apps/api', ({ state }) => state === 'running');
}

/** The project has a scope, an alias, a TCP route, a volume, a secret, a file and a migration that has succeeded. */
async function deployProject(client: ClusterClient, { binPath, scratchDir, image }: Recording): Promise<void> {
  const directory = join(scratchDir, 'blog');
  const service = { image, deploy: { resources: { reservations: { cpus: '0.1', memory: '32m' } } } };
  const project = {
    services: {
      main_db: { ...service, expose: ['5432'], volumes: ['data:/data'], secrets: ['password'] },
      migrate: { ...service, command: ['true'], depends_on: ['main_db'] },
      web: {
        ...service,
        ports: ['8000:80'],
        configs: ['site'],
        depends_on: { migrate: { condition: 'service_completed_successfully' } },
      },
    },
    volumes: { data: {} },
    secrets: { password: { file: 'password.txt' } },
    configs: { site: { content: 'listen 80' } },
  };
  mkdirSync(directory);
  writeFileSync(join(directory, 'password.txt'), 'throwaway password');
  writeFileSync(join(directory, 'compose.yaml'), JSON.stringify(project));
  await client.run(binPath, ['app', 'deploy', join(directory, 'compose.yaml')]);
}

/** Leaves an array with a failed index, an array in progress, a run that waits for that one, and a preemptible role. */
async function addBatchRuns(client: ClusterClient, { binPath }: Recording): Promise<void> {
  const start = async (id: string, run: Json, request: Json = {}) => {
    await client.services('PUT', `/mesoctl/v1/jobs/${id}`, { id, run: { ...SMALL, ...run } });
    await client.services('POST', `/mesoctl/v1/jobs/${id}/runs`, request);
  };
  await start('failed-array', { cmd: 'test $MESOCTL_ARRAY_INDEX != 2', array: '0-3' });
  await untilReport(client, 'jobs/failed-array', ({ runs }) => runs[0].state === 'failed');
  await start('live-array', { cmd: 'exec sleep 100000', array: '1-5%2', priority: 20, preemptible: true });
  const { runs } = await untilReport(client, 'jobs/live-array', (job) => job.runs[0].state === 'running');
  await untilReport(
    client,
    `jobs/live-array/runs/${runs[0].id}/members?state=active`,
    ({ members }) => members.length === 2,
  );
  await client.services('PUT', '/mesoctl/v1/jobs/follower', { id: 'follower', run: { ...SMALL, cmd: 'true' } });
  await client.run(binPath, ['job', 'run', 'follower', '--after', `live-array/${runs[0].id}`, '--detach']);
  await client.run(binPath, ['quota', 'set', 'eng', '--preemptible']);
}

/** Moves a volume to the second agent as docs/apps/move-data.md describes, and keeps the outdated copy. */
async function moveVolume(client: ClusterClient, { binPath, scratchDir }: Recording): Promise<void> {
  const mesoctl = (...args: string[]) => client.run(binPath, args);
  const archive = join(scratchDir, 'moved.tar');
  await client.services('POST', '/v2/apps', {
    ...SMALL,
    id: '/moved',
    cmd: 'echo started >>data/starts && exec sleep 100000',
    container: { type: 'MESOS', volumes: [{ containerPath: 'data', mode: 'RW', persistent: { size: 16 } }] },
  });
  await untilReport(client, 'apps/moved', ({ state }) => state === 'running');
  await mesoctl('app', 'scale', 'moved', '0');
  await mesoctl('volume', 'export', 'moved', archive);
  await mesoctl('agent', 'reactivate', '127.0.0.4');
  await mesoctl('volume', 'import', 'moved', archive, '--agent', '127.0.0.4');
  await mesoctl('app', 'scale', 'moved', '1');
}
