/** The part of record-state.ts that needs release 0.4.0 or later: leases, changed runs, host paths, backup commands and ingresses. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { followRoutes } from '../../src/services/api/connection/follow-routes.js';
import type { Json } from '../harness/api.mjs';
import type { ClusterClient } from './cluster-client.js';
import type { Recording } from './record-projects.js';
import { LOST_INGRESS } from './stored-state.js';

const CENTURY_SECONDS = 100 * 365 * 86_400;
const JOB = { kind: 'job', cpus: 0.1, mem: '32M', user: 'root', cmd: 'exec sleep 100000' };

export async function addLeasesAndIngress(client: ClusterClient, recording: Recording): Promise<void> {
  await addLeases(client);
  await changeRuns(client, recording);
  await releaseLedger(client, recording);
  await loseIngress(client);
}

function post(client: ClusterClient, path: string, body: Json): Promise<Json> {
  return client.services('POST', `/mesoctl/v2/${path}`, body);
}

function untilRun(client: ClusterClient, job: string, isReached: (run: Json) => boolean): Promise<Json> {
  return client.until(`the run of ${job} reaches its state`, async () => {
    const [run] = (await client.services('GET', `/mesoctl/v1/jobs/${job}`)).runs;
    if (!isReached(run)) throw new Error(JSON.stringify(run));
    return run;
  });
}

/** Leaves a leased job with a secret that is tied to it, a leased run, and a run whose lease has expired. */
async function addLeases(client: ClusterClient): Promise<void> {
  const leased = { ...JOB, name: 'leased', env: { KEY: { secret: 'leased-key' } } };
  await post(client, 'apply', { documents: [leased], lease: '1h', allow_missing_secrets: true });
  const secret = { name: 'leased-key', value: btoa('throwaway value'), job: 'leased' };
  await client.callExtension(await client.leader(), 'SET_SECRET', secret);
  await post(client, 'runs', { document: { ...JOB, name: 'leased-run' }, lease: '1h' });
  await post(client, 'runs', { document: { ...JOB, name: 'expired' }, lease: '10s' });
  await untilRun(client, 'leased-run', ({ state }) => state === 'running');
  await untilRun(client, 'expired', ({ state }) => state === 'stopped');
}

/** Leaves requeued runs, one with a new time limit, a throttled array, and suspended runs with a label and above a team's limit. */
async function changeRuns(client: ClusterClient, { binPath, scratchDir }: Recording): Promise<void> {
  const mesoctl = (...args: string[]) => client.run(binPath, args);
  await post(client, 'runs', { document: { ...JOB, name: 'requeued', timeout: '2d' }, requeue: 3 });
  const first = await untilRun(client, 'requeued', ({ state }) => state === 'running');
  await mesoctl('job', 'stop', 'requeued', '--requeue', '--yes');
  await untilRun(client, 'requeued', ({ state, taskId }) => state === 'running' && taskId !== first.taskId);
  await mesoctl('job', 'set', 'requeued', '--kill-after', '1d', '--yes');

  // Only a requeue at the time limit is counted.
  await post(client, 'runs', { document: { ...JOB, name: 'timed-out', timeout: '3s', grace: '1s' }, requeue: 1 });
  await untilRun(client, 'timed-out', ({ state }) => state === 'timed-out');

  await post(client, 'runs', { document: { ...JOB, name: 'throttled', array: '0-9%4' }, paused: true });
  await mesoctl('job', 'set', 'throttled', '--max-running', '2', '--yes');

  const suspended = ['--suspend', '--detach', '--cpus', '0.1', '--mem', '32'];
  // The job stores the directory of its submission.
  await client.run(binPath, ['job', 'run', '--name', 'labelled', ...suspended, '--', 'true'], { cwd: scratchDir });
  const exempt = { ...JOB, name: 'wiki/exempt', role: 'wiki', user: undefined };
  await post(client, 'runs', { document: exempt, paused: true });
  await mesoctl('job', 'set', 'wiki/exempt', '--kill-after', '3h', '--yes');
}

/**
 * Leaves a project with a host path, a migration, a file with an owner and a reached scope. It is rolled back with its
 * secrets kept, and its backup comes from a command.
 */
async function releaseLedger(client: ClusterClient, { binPath, image, scratchDir }: Recording): Promise<void> {
  const mesoctl = (...args: string[]) => client.run(binPath, args);
  const [file, logs] = [join(scratchDir, 'ledger.yaml'), join(scratchDir, 'ledger-logs')];
  mkdirSync(logs);
  const service = { image, cpus: 0.1, mem: '32M', init: true };
  for (const version of ['1', '2']) {
    const services = {
      db: {
        ...service,
        // A backup command runs in /bin/sh.
        args: ['sh', '-ec', 'busybox ln -s busybox /bin/sh; echo live >/data/note; exec busybox sleep 100000'],
        labels: { 'mesoctl.backup-command:/data': 'echo dumped >"$MESOCTL_BACKUP_DIR/note"' },
        volumes: { '/data': 'data', '/logs': { host: logs } },
        files: { '/etc/ledger.conf': { content: 'audit on', uid: 999, gid: 7, writable: true } },
      },
      migrate: { ...service, kind: 'job', args: ['true'], volumes: { '/data': 'data' }, needs: { db: 'started' } },
      web: { ...service, env: { VERSION: version }, reaches: ['notes'], needs: { migrate: 'succeeded' } },
    };
    const backup = { secret: 'notes/backup', max_pause: '2m', exclude: [logs] };
    const settings = { volumes: { data: '16M' }, release: { stable_for: '1s' }, backup };
    writeFileSync(file, JSON.stringify({ kind: 'project', name: 'ledger', services, ...settings }));
    await mesoctl('project', 'deploy', '-f', file);
  }
  await mesoctl('project', 'rollback', 'ledger', '--keep-secrets');
  await mesoctl('volume', 'backup', 'ledger');
}

/** An ingress with its own account and a renewable token subscribes, and disconnects. Rollouts wait for it, so call this last. */
async function loseIngress(client: ClusterClient): Promise<void> {
  const leader = await client.leader();
  await client.callExtension(leader, 'SET_USER', { name: 'edge', create: true, level: 'VIEW', ingress: true });
  const request = { user: 'edge', renewable: true, ttl_seconds: CENTURY_SECONDS };
  const { secret } = (await client.callExtension(leader, 'CREATE_TOKEN', request)).created_token;
  const { ip: host, port } = await client.findServices();
  const options = {
    lookUpAddress: async () => ({ host, port }),
    access: { ...client.access, authorization: () => `Bearer ${secret}` },
    ingress: {
      ...{ name: LOST_INGRESS, httpPort: 80, httpsPort: 443, listen: [{ begin: 8000, end: 8010 }] },
      ...{ certificates: ['acme' as const], judgesReleases: true },
    },
    onError: (error: unknown) => {
      throw error;
    },
  };
  for await (const _ of followRoutes(options, AbortSignal.timeout(120_000))) break;
  await client.until('the ingress is lost', async () =>
    JSON.stringify(await client.services('GET', '/mesoctl/v1/problems')).includes(LOST_INGRESS),
  );
}
