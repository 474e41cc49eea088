/** The workload of the team `shop`: a Compose project with PostgreSQL, a migration, a routed web service and backups. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { execa } from 'execa';
import { assertPresent } from '../../src/base/assert.js';
import type { CliResult } from '../e2e/cli-process.js';
import { sendHttps } from '../multihost/https.js';
import { SITE_CA } from '../multihost/ingress.js';
import { MONTHLY_CRON } from './calendar.js';
import { HOST, type Site } from './site.js';
import { Visitors } from './visitors.js';

/** The agent that never gets the database and is never switched off, so that a leak has the whole year to show. */
export const STEADY_AGENT = 'a1';

const AS_OWNER = 'PGPASSWORD=$(cat /run/secrets/owner) psql -h db -U postgres -v ON_ERROR_STOP=1';
/** Each password has its own database user, so the old one works until the new one is deployed. */
const MIGRATION = `login=$(cat /run/secrets/login)
${AS_OWNER} -c "create table if not exists orders (id int primary key); grant all on orders to public;
  drop role if exists $login; create role $login login password '$login'"`;

/** What varies between the releases. */
export interface Version {
  readonly version: string;
  /** The name of the web service. */
  readonly service: string;
  readonly defect?: 'crash' | 'errors';
}

export interface Volume {
  readonly hostname: string;
  readonly state: string;
  readonly backup?: { readonly last_at?: string };
}

export class Shop {
  /** Each visitor stores the row with its own number. */
  readonly visitors = new Visitors('the shop', 250, (number) =>
    sendHttps(`https://${HOST}/${number}`, { method: 'POST', ca: SITE_CA.certificate }),
  );
  /** The releases without a defect, oldest first. The last one runs. */
  readonly releases: (Version & { readonly number: number })[] = [];
  /** The database user of the web service, which is also its password. */
  login = 'login0';
  #versions = 0;

  constructor(private readonly site: Site) {}

  get current(): Version {
    return this.releases.at(-1) ?? { version: 'v0', service: 'web' };
  }

  async start(): Promise<void> {
    const { site } = this;
    site.write('shop/shop.py', readFileSync(join(import.meta.dirname, 'shop.py'), 'utf8'));
    site.write('shop/owner', 'password-of-the-owner');
    await site.must('sue', 'secret', 'set', 'shop/backup', '--file', site.write('backup.env', site.s3.envFile()));
    await this.release(this.current);
    await site.must('sue', 'volume', 'backup', 'shop', '--init');
    this.visitors.start();
  }

  nextVersion(changes: Partial<Version> = {}): Version {
    return { service: this.current.service, version: `v${++this.#versions}`, ...changes };
  }

  deploy(version: Version): Promise<CliResult> {
    this.site.write('shop/login', this.login);
    this.site.write('shop/compose.yaml', JSON.stringify(composeFileOf(version)));
    return this.site.run('sue', 'project', 'deploy', '--prune', '--yes');
  }

  /** Deploys a version that must succeed. */
  async release(version: Version): Promise<void> {
    const { status, stdout } = await this.deploy(version);
    if (status !== 0) throw new Error(`The release of ${version.version} exited with ${status}:\n${stdout}`);
    await this.recordRelease(version);
  }

  async recordRelease(version: Version): Promise<void> {
    const history = await this.site.read<{ number: number }[]>('sue', 'project', 'history', 'shop');
    this.releases.push({ ...version, number: Math.max(...history.map(({ number }) => number)) });
  }

  async sql(statement: string): Promise<void> {
    await this.site.must('sue', 'app', 'exec', 'shop/db', '--', 'sh', '-c', `${AS_OWNER} -c '${statement}'`);
  }

  async volume(): Promise<Volume> {
    const copies = await this.site.read<Volume[]>('sue', 'volume', 'list', 'shop:data');
    return assertPresent(copies.find(({ state }) => state === 'in-use') ?? copies[0], 'the shop has a volume');
  }

  async databaseAgent(): Promise<string> {
    const [{ hostname }, { agents, network }] = [await this.volume(), this.site.cluster];
    return assertPresent(
      agents.find((name) => network.ipOf(name) === hostname),
      `${hostname} is an agent`,
    );
  }

  /** Unlike the visitors, curl follows the calendar, so it also rejects an expired certificate. */
  async readRows(): Promise<ReadonlySet<number>> {
    const flags = ['--silent', '--show-error', '--fail-with-body', '--max-time', '60', '--noproxy', '*'];
    const ca = this.site.write('site-ca.pem', SITE_CA.certificate);
    const { stdout } = await execa('curl', [...flags, '--cacert', ca, `https://${HOST}/rows`]);
    return new Set(stdout.split(' ').filter(Boolean).map(Number));
  }
}

function composeFileOf({ defect, service, version }: Version): object {
  const check = { interval: '2s', timeout: '30s', retries: 10 };
  return {
    name: 'shop',
    services: {
      db: {
        image: 'postgres',
        command: ['postgres', '-c', 'shared_buffers=16MB', '-c', 'min_wal_size=32MB', '-c', 'max_wal_size=32MB'],
        restart: 'always',
        environment: { POSTGRES_PASSWORD_FILE: '/run/secrets/owner', POSTGRES_HOST_AUTH_METHOD: 'password' },
        secrets: ['owner'],
        volumes: ['data:/var/lib/postgresql'],
        healthcheck: { ...check, test: 'pg_isready -h 127.0.0.1' },
        deploy: { placement: { constraints: [`node.labels.node != ${STEADY_AGENT}`] } },
      },
      migrate: {
        image: 'postgres',
        command: ['sh', '-c', MIGRATION.replaceAll('$', () => '$$')],
        depends_on: { db: { condition: 'service_healthy' } },
        secrets: ['owner', 'login'],
      },
      [service]: {
        image: 'gunicorn',
        command: ['python3', '/app/shop.py'],
        init: true,
        restart: 'always',
        environment: { VERSION: version, DEFECT: defect ?? '' },
        depends_on: { migrate: { condition: 'service_completed_successfully' } },
        secrets: ['login'],
        volumes: ['./shop.py:/app/shop.py:ro'],
        tmpfs: ['/data'],
        expose: [8000],
        healthcheck: { ...check, test: 'wget -qO- http://127.0.0.1:8000/' },
        deploy: { replicas: 2, update_config: { order: 'start-first', parallelism: 2 } },
        'x-mesoctl': { routes: [`https://${HOST}`] },
      },
    },
    volumes: { data: { 'x-mesoctl': { size: '200M' } } },
    secrets: { owner: { file: './owner' }, login: { file: './login' } },
    'x-mesoctl': {
      backup: { secret: 'shop/backup', cron: MONTHLY_CRON, keep: { last: 3 }, max_pause: '40s' },
      release: { stable_for: '3s' },
    },
  };
}
