/** The next steps that `app import` suggests for each kind of definition. */
import { expect, test, vi } from 'vitest';
import { type ServicesSession, withServicesSession } from '../../../src/cli/shared/sessions/services-session.js';
import { type ImportFlags, importApps } from '../../../src/cli/tools/import/import-apps.js';
import { readMarathonSource } from '../../../src/cli/tools/import/marathon-source.js';
import { FakeConsole } from './support/fake-console.js';

vi.mock('../../../src/cli/tools/import/marathon-source.js', () => ({ readMarathonSource: vi.fn() }));
vi.mock('../../../src/cli/shared/sessions/services-session.js', () => ({ withServicesSession: vi.fn() }));

const JOB = { name: 'tidy', command: 'echo tidy', schedule: 'R/2027-01-01T03:00:00Z/P1D' };
const APPS = { apps: [{ id: '/web', cmd: './serve' }] };
const PODS = [
  { id: '/pod', containers: [{ name: 'a', resources: { cpus: 1, mem: 32 }, exec: { command: { shell: './a' } } }] },
];

/** Imports the documents into an empty cluster, and returns the messages. */
async function importDocuments(...documents: readonly object[]): Promise<string> {
  const console = new FakeConsole();
  const none = async () => [];
  const services = {
    apps: none,
    jobs: none,
    groups: none,
    native: { plan: none, apply: none },
    defaultUser: async () => 'nobody',
    accountDefaults: async () => ({}),
  };
  const session = {
    cluster: { console, timeoutMs: 30_000 },
    console,
    services,
    nowMs: () => Date.UTC(2026, 0, 1),
  } as unknown as ServicesSession;
  vi.mocked(readMarathonSource).mockResolvedValue({ documents, name: 'source.json', warnings: [] });
  vi.mocked(withServicesSession).mockImplementation((_, use) => use(session));
  expect(await importApps('source.json', { timeout: '30s' } as ImportFlags), console.stdout).toBe(0);
  return console.stderr;
}

test('suggests no app commands after importing only a job', async () => {
  const messages = await importDocuments(JOB);
  expect(messages).toMatch(/See: mesoctl job list\..*--only JOB --user root --force/s);
  expect(messages).not.toContain('mesoctl app');
});

test('gives no hint about the user for a job that sets runAsUser', async () => {
  expect(await importDocuments({ ...JOB, runAsUser: 'root' })).not.toContain('without a user');
});

test('suggests app set for a pod, and no forced import', async () => {
  const messages = await importDocuments(PODS);
  expect(messages).toContain('mesoctl app set APP --user root');
  expect(messages).not.toContain('--force');
});

test('suggests the commands for both kinds after importing apps and jobs', async () => {
  expect(await importDocuments(APPS, JOB)).toMatch(
    /See: mesoctl app list\. For jobs: mesoctl job list\..*For a job, .*Try: mesoctl app set APP --user root/s,
  );
});

test('does not claim that an image with Docker semantics runs as the default user', async () => {
  const docker = { image: 'nginx' };
  const app = (type: string) => ({ id: '/web', container: { type, docker } });
  expect(await importDocuments([app('DOCKER')], [{ id: 'tidy', run: { cmd: 'tidy', docker } }])).not.toContain(
    'nobody',
  );
  expect(await importDocuments([app('MESOS')])).toContain('run as nobody');
});
