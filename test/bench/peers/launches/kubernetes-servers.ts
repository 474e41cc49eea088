/** Starts etcd, kube-apiserver and kube-scheduler on loopback, without rate limits or a controller manager. */
import { generateKeyPairSync, randomUUID } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { freePorts } from '../../../harness/cluster.mjs';
import { type Access, KubernetesApi } from './kubernetes-api.js';
import { PROTOBUF } from './kubernetes-wire.js';
import type { Trial } from './trial.js';

/** The maximum that etcd recommends. Its default is 2 GiB. */
const ETCD_QUOTA_BYTES = 8 * 2 ** 30;
/** The API server generates this certificate and key in its --cert-dir. */
const CERTIFICATE = 'apiserver.crt';
const KEY = 'apiserver.key';

/** Starts the servers and resolves once pods can be scheduled. Paths are relative to `trial.directory`. */
export async function startKubernetes(trial: Trial): Promise<Access> {
  const [peerPort = 0, etcdPort = 0, apiPort = 0, schedulerPort = 0] = await freePorts(4);
  const token = randomUUID();
  const accessTo = (port: number) => ({ port, token, authority: readFileSync(join(trial.directory, CERTIFICATE)) });
  const untilReady = (name: string, port: number) => {
    const ask = async () => new KubernetesApi(accessTo(port)).send('GET', '/readyz');
    return trial.until(`${name} is ready`, () => ask().then(Boolean, () => false));
  };
  const etcd = startEtcd(trial, peerPort, etcdPort);
  startApiServer(trial, apiPort, etcd, token);
  await untilReady('kube-apiserver', apiPort);
  startScheduler(trial, schedulerPort, apiPort, token);
  await untilReady('kube-scheduler', schedulerPort);
  return accessTo(apiPort);
}

function write(trial: Trial, name: string, content: Buffer | string): string {
  writeFileSync(join(trial.directory, name), content);
  return name;
}

/** Starts etcd and returns its client URL. */
function startEtcd(trial: Trial, peerPort: number, clientPort: number): string {
  const [peer, client] = [`http://127.0.0.1:${peerPort}`, `http://127.0.0.1:${clientPort}`];
  trial.start('etcd', [
    ...['--name', 'e1', '--data-dir', 'etcd', '--initial-cluster', `e1=${peer}`],
    ...['--listen-peer-urls', peer, '--initial-advertise-peer-urls', peer],
    ...['--listen-client-urls', client, '--advertise-client-urls', client],
    ...['--quota-backend-bytes', String(ETCD_QUOTA_BYTES), '--logger', 'zap', '--log-level', 'error'],
  ]);
  return client;
}

function startApiServer(trial: Trial, port: number, etcd: string, token: string): void {
  const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
  const accountKey = write(trial, 'accounts.key', privateKey.export({ type: 'sec1', format: 'pem' }));
  trial.start('kube-apiserver', [
    ...['--bind-address=127.0.0.1', `--secure-port=${port}`, '--cert-dir=.', `--etcd-servers=${etcd}`],
    // The API server can advertise a loopback address only if the endpoint reconciler is off.
    ...['--advertise-address=127.0.0.1', '--endpoint-reconciler-type=none'],
    `--token-auth-file=${write(trial, 'tokens.csv', `${token},bench,bench,system:masters\n`)}`,
    `--service-account-issuer=https://127.0.0.1:${port}`,
    ...[`--service-account-key-file=${accountKey}`, `--service-account-signing-key-file=${accountKey}`],
    // These plugins need controllers to create the default service account and to remove the taint from new nodes.
    '--disable-admission-plugins=ServiceAccount,TaintNodesByCondition',
    ...['--enable-priority-and-fairness=false', '--max-requests-inflight=0', '--max-mutating-requests-inflight=0'],
  ]);
}

function startScheduler(trial: Trial, port: number, apiPort: number, token: string): void {
  const cluster = { server: `https://127.0.0.1:${apiPort}`, 'certificate-authority': CERTIFICATE };
  const kubeconfig = {
    apiVersion: 'v1',
    kind: 'Config',
    clusters: [{ name: 'bench', cluster }],
    users: [{ name: 'bench', user: { token } }],
    contexts: [{ name: 'bench', context: { cluster: 'bench', user: 'bench' } }],
    'current-context': 'bench',
  };
  const settings = {
    apiVersion: 'kubescheduler.config.k8s.io/v1',
    kind: 'KubeSchedulerConfiguration',
    clientConnection: {
      kubeconfig: write(trial, 'kubeconfig.json', JSON.stringify(kubeconfig)),
      contentType: PROTOBUF,
      // Disables the rate limit, which is 50 per second by default.
      qps: -1,
    },
    leaderElection: { leaderElect: false },
    // The lowest allowed value (see "Scheduler Performance Tuning"). The scheduler still finds 100 feasible nodes.
    percentageOfNodesToScore: 1,
    enableContentionProfiling: false,
  };
  trial.start('kube-scheduler', [
    `--config=${write(trial, 'scheduler.json', JSON.stringify(settings))}`,
    ...['--bind-address=127.0.0.1', `--secure-port=${port}`],
    ...[`--tls-cert-file=${CERTIFICATE}`, `--tls-private-key-file=${KEY}`],
  ]);
}
