/** Loads a PostgreSQL server with pgbench, and checks copies of its files. */
import { readFileSync, rmSync } from 'node:fs';
import { execa } from 'execa';
import { expect } from 'vitest';
import { until } from '../harness/process.mjs';
import { postgresHome } from '../images/server-images.js';

export const WAIT = { deadlineMs: 240_000, pollMs: 250 };
export const BIN = `${postgresHome()}/bin`;
export const INITDB = 'initdb --username postgres --auth trust --no-sync --wal-segsize 1';
const BALANCES = [
  'abalance) from pgbench_accounts',
  'tbalance) from pgbench_tellers',
  'bbalance) from pgbench_branches',
];
/** Yields the number of transactions, and no row unless all balances equal the history. */
export const AUDIT = `select count(*) from pgbench_history having ${BALANCES.map((one) => `sum(delta) = (select sum(${one})`).join(' and ')}`;

/** Returns the manual's backup command for PostgreSQL. */
export function documentedBackupCommand(): string {
  const page = readFileSync(new URL('../../docs/operate/database-backups.md', import.meta.url), 'utf8');
  return /^ +pg_basebackup .*\n.*/m.exec(page)?.[0] ?? expect.unreachable();
}

const login = (host: string, port: number) => ['-h', host, '-p', String(port), '-U', 'postgres', 'postgres'];

export function query(host: string, port: number, sql: string): Promise<string> {
  const ask = async () => (await execa(`${BIN}/psql`, [...login(host, port), '-Atc', sql], { reject: false })).stdout;
  return until(`a row for ${sql}`, async () => (await ask()) || undefined, { ...WAIT, pollMs: 1_000 });
}

/** Runs `work` under load, and expects that no transaction fails. */
export async function underPgbench(host: string, port: number, work: () => Promise<void>): Promise<void> {
  await query(host, port, 'select 1');
  await execa(`${BIN}/pgbench`, [...login(host, port), '-iq']);
  const bench = execa(`${BIN}/pgbench`, [...login(host, port), '-n', '-c2', '-R60', '-T900'], { reject: false });
  try {
    await query(host, port, AUDIT);
    await work();
  } finally {
    // pgbench takes this for the end of its time, and prints its report.
    bench.kill('SIGALRM');
  }
  expect(await bench).toMatchObject({ exitCode: 0, stdout: expect.stringContaining('failed transactions: 0 ') });
}

/** Recovers the data directory `root`/pg, deletes `root`, and returns the number of transactions. */
export async function auditCopy(root: string): Promise<number> {
  rmSync(`${root}/pg/postmaster.pid`);
  await execa('chown', ['-R', '65534', root]);
  const { stderr, stdout } = await execa(`${BIN}/postgres`, ['--single', '-F', '-D', `${root}/pg`, 'postgres'], {
    uid: 65_534,
    cwd: '/',
    input: AUDIT,
  });
  rmSync(root, { recursive: true });
  expect(stderr).toContain('automatic recovery in progress');
  expect(stdout).toContain('count = ');
  return Number(/count = "(\d+)"/.exec(stdout)?.[1]);
}
