/**
 * A secured cluster as a small team runs it: a master with an ingress on m1, and the agents a1 and a2, each on a
 * simulated machine. The test process can reach all of them, and resolves every name below `.test` to the ingress.
 * The agents pull `guestbook` and the stand-ins of the guides from a mirror. It needs a tier with `hasPrivateNetwork`.
 */
import { CLIENTS } from '../failover/network.js';
import { cluster } from '../guides/harness/clusters.js';
import { Lab } from '../guides/harness/lab.js';
import { installTraefik } from '../guides/traefik.js';
import { startS3Server } from '../harness/s3-server.js';
import { guestbookArchive } from './guestbook-image.js';

export const AGENTS = ['a1', 'a2'] as const;
export const ADMIN = { name: 'admin', password: 'password-of-the-admin' } as const;
export const SITE_URL = 'http://shop.test/';
const MASTER_IP = '10.0.0.1';
/** The master's certificate comes from the cluster's own CA, so a browser needs `ignoreHTTPSErrors`. */
export const UI_URL = `https://${MASTER_IP}:5050/ui`;

/** A guestbook with PostgreSQL at SITE_URL. */
export const COMPOSE_FILE = `name: shop
services:
  web:
    image: guestbook:1
    environment:
      GREETING: Welcome
      DATABASE_URL: postgres://postgres:\${DB_PASSWORD}@db/postgres
    depends_on:
      db: {condition: service_healthy}
    deploy:
      replicas: 2
      update_config: {order: start-first}
    x-mesoctl:
      routes: [${new URL(SITE_URL).origin}]
      health: {http: /health, interval: 2s}
      spread: hostname
  db:
    image: postgres:16
    environment:
      POSTGRES_PASSWORD: \${DB_PASSWORD}
    healthcheck:
      test: pg_isready -h 127.0.0.1
      interval: 2s
    volumes:
      - data:/var/lib/postgresql/data
volumes:
  data:
`;
export const DB_PASSWORD = 'password-of-the-database';
export const ENV_FILE = `DB_PASSWORD=${DB_PASSWORD}\n`;

const SETUP = `${CLIENTS}# dnsmasq --conf-file= --pid-file= --no-resolv --no-hosts --bind-interfaces --listen-address=127.0.0.53 --local=/test/ --address=/test/${MASTER_IP}
${cluster({ agents: AGENTS })}
m1# echo ${ADMIN.password} | mesoctl user create ${ADMIN.name} --level admin --password
m1# mesoctl user create ingress --level ingress --renewable >ingress.token
m1# MESOCTL_MASTER=${MASTER_IP}:5050 MESOCTL_CA_FILE=/var/lib/mesoctl/master/security/ca.pem MESOCTL_TOKEN_FILE=ingress.token mesoctl ingress start --name edge >ingress.log 2>&1 &`;

export interface JourneyCluster {
  /** restic's settings for the S3 server, as the text of a secret. The repository does not exist yet. */
  readonly backupSettings: string;
  /** Returns the end of each daemon's log. */
  logs(): string;
  stop(): Promise<void>;
}

export async function startJourneyCluster(): Promise<JourneyCluster> {
  const lab = new Lab();
  try {
    await lab.start(new Map([['guestbook', guestbookArchive()]]));
    for (const name of ['m1', ...AGENTS]) lab.machine(name);
    await installTraefik(lab);
    const s3 = await startS3Server(lab.network.ipOf(CLIENTS));
    lab.defer(s3.stop);
    await lab.run(SETUP);
    return { backupSettings: s3.envFile(), logs: () => lab.logs(), stop: () => lab.stop() };
  } catch (error) {
    await lab.stop();
    throw error;
  }
}
