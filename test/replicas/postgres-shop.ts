/** The project of examples/postgres-ha on a site, and the clients that write to it through `db-leader`. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';
import type { CliResult } from '../e2e/cli-process.js';
import { EXAMPLE, install } from './install-postgres.js';
import { ReplicaSite } from './site.js';

export const DB = 'shop/db';
export const ETCD = 'shop/etcd';
export const SERVICES = [DB, ETCD] as const;
/** The clients of postgres-client/writer.py. The first has timeouts, and the second has the defaults of libpq. */
const CLIENTS = ['tuned', 'default'] as const;
const PASSWORDS = ['db-superuser', 'db-replication', 'db-app'];
/** Only a scheduled backup could try to use these settings. */
const UNUSED_BACKUP_SETTINGS = 'RESTIC_REPOSITORY=/nonexistent\nRESTIC_PASSWORD=unused\n';

/** Only a hang takes this long. */
export const TIMEOUT = { timeout: 900_000 };

export const secondsOf = (ms: number) => `${(ms / 1000).toFixed(1)} s`;

export class PostgresShop {
  readonly site = new ReplicaSite();
  readonly #file = join(this.site.copy(EXAMPLE), 'shop.yaml');
  readonly #original = readFileSync(this.#file, 'utf8');
  #releases = 0;

  /** Starts the cluster, and sets the secrets. Call `site.stop` even if this rejects. */
  async start(backupSettings?: string): Promise<void> {
    const { site } = this;
    await Promise.all([site.start(), site.addBaseImage('docker.io/library/debian:trixie-slim', await install())]);
    await this.setSecrets(backupSettings);
  }

  async setSecrets(backupSettings = UNUSED_BACKUP_SETTINGS): Promise<void> {
    for (const name of PASSWORDS) await this.#setSecret(name, `password of ${name}`);
    await this.#setSecret('backup', backupSettings);
  }

  async #setSecret(name: string, value: string): Promise<void> {
    writeFileSync(this.site.cluster.path(name), value);
    await this.site.must(`secret set shop/${name} --file`, this.site.cluster.path(name));
  }

  /** Deploys the example's file, after `edit` has changed its text. */
  deploy(flags: readonly string[] = [], edit = (text: string) => text): Promise<CliResult> {
    writeFileSync(this.#file, edit(this.#original));
    return this.redeploy(...flags);
  }

  /** Deploys the last file again, which waits for its release. */
  redeploy(...flags: readonly string[]): Promise<CliResult> {
    return this.site.run('project deploy -f', this.#file, ...flags);
  }

  /** Changes a variable of both services. */
  release(...flags: readonly string[]): Promise<CliResult> {
    const variable = `$&      RELEASE: r${++this.#releases}\n`;
    return this.deploy(['--no-build', ...flags], (text) => text.replaceAll(/^ {4}env:\n/gm, variable));
  }

  async startClients(): Promise<void> {
    await this.site.deployApp(this.site.copy('test/replicas/postgres-client'), {
      name: 'client',
      build: '.',
      role: 'marathon',
      scope: 'shop',
      env: { PGHOST: 'db-leader', PGUSER: 'app', PGPASSWORD: { secret: 'shop/db-app' } },
      rollout: { min_healthy: '0s' },
      ...this.site.clientKeys,
    });
    await this.untilWritten();
  }

  async untilWritten(): Promise<void> {
    await Promise.all(CLIENTS.map((name) => this.site.record(name).progress()));
  }

  /** Returns the machine of the member that `db-leader` leads to. */
  primaryMachine(): Promise<string> {
    const find = async () => (await this.site.members(DB)).find(({ isLeader }) => isLeader)?.machine;
    return this.site.cluster.until('a member leads', find);
  }

  /** Returns the tasks of all members. */
  async taskIds(): Promise<readonly string[]> {
    const lists = await Promise.all(SERVICES.map((app) => this.site.members(app)));
    return lists.flat().flatMap(({ isRunning, taskId }) => (isRunning ? [taskId] : []));
  }

  /** Returns the rows of a client that the primary has. */
  async storedRows(client: string): Promise<readonly number[]> {
    const query = () => this.site.must('app exec client -- psql -Atc', `select id from ${client}_rows`);
    return (await this.site.cluster.until('the primary answers a query', query)).trim().split('\n').map(Number);
  }

  failuresSince(sinceMs: number): number {
    return CLIENTS.reduce((sum, name) => sum + this.site.record(name).failuresSince(sinceMs), 0);
  }

  /** Waits for more writes, expects that no acknowledged row is missing, and describes the pauses since `sinceMs`. */
  async audit(sinceMs: number): Promise<string> {
    await this.untilWritten();
    const notes = CLIENTS.map(async (name) => {
      const record = this.site.record(name);
      expect(await record.missing(() => this.storedRows(name)), `lost rows of the ${name} client`).toEqual([]);
      return `${name} client: paused ${secondsOf(record.longestPauseMs(sinceMs))}, ${record.failuresSince(sinceMs)} failed`;
    });
    return (await Promise.all(notes)).join('; ');
  }
}

export function expectSuccess({ status, stderr, stdout }: CliResult): void {
  expect(status, stdout + stderr).toBe(0);
}
