/**
 * Manages a project from a laptop, while the cluster is behind a cloud's NAT. The laptop reaches only port 5050 of m1,
 * which is a follower.
 */
import { afterAll, beforeAll, expect } from 'vitest';
import { until } from '../harness/process.mjs';
import { createSteps } from '../harness/steps.js';
import { Cloud } from '../multihost/cloud.js';
import { cluster } from './harness/clusters.js';
import { Lab } from './harness/lab.js';
import { installTraefik } from './traefik.js';

const HOSTS = ['m1', 'm2', 'm3'];
const SLOW = { timeout: 600_000 };

/** These files extend the sample project, examples/counter. */
const FILES = {
  '.env': 'DB_PASSWORD=example\nCOMPOSE_FILE=compose.yaml:cloud.yaml\n',
  'cloud.yaml': `
services:
  migrate:
    image: postgres:16
    depends_on: {db: {condition: service_healthy}}
    secrets: [db]
    command: [sh, -c, "PGPASSWORD=$$(cat /run/secrets/db) psql -h db -U postgres -c 'create table visits (number serial)'"]
  web:
    depends_on: {migrate: {condition: service_completed_successfully}}
    environment: {GREETING: "\${GREETING:-Hello}"}
    deploy: {mode: global}
    labels:
      traefik.http.routers.counter.rule: Host(\`counter.example.com\`)
      traefik.http.routers.counter.tls: true
      traefik.http.services.counter.loadbalancer.server.port: 8000
  mailer:
    image: python:3.12
    command: python3 -m mailer
    profiles: [broken]
secrets:
  db: {environment: DB_PASSWORD}
x-mesoctl:
  release: {stable_for: 3s}
`,
};

const step = createSteps();
let lab: Lab;

const onLaptop = (command: string) => lab.run(`laptop$ ${command}`);
const visit = () =>
  lab.run(
    'm1# curl -sS --cacert certs/counter.crt --resolve counter.example.com:443:10.0.0.1 https://counter.example.com/',
  );

beforeAll(async () => {
  lab = new Lab();
  await lab.start();
  await installTraefik(lab);
  for (const name of [...HOSTS, 'laptop']) lab.machine(name);
  lab.values.set('PUBLIC_ADDRESS', new Cloud(lab.network, HOSTS, 'laptop').allow('m1', 5050));
  await lab.run(`${cluster({ masters: ['m2', 'm1', 'm3'], agents: HOSTS })}
m1# mkdir certs && openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=counter -addext subjectAltName=DNS:counter.example.com -keyout certs/counter.key -out certs/counter.crt
m1# mesoctl ingress start --cert-dir certs --judge-releases >ingress.log 2>&1 &
laptop$ cd examples/counter`);
  for (const [name, content] of Object.entries(FILES)) await lab.saveFile(name, content);
}, SLOW.timeout);

afterAll(() => lab?.stop());

step('the laptop logs in through one port of a follower, which relays to all other ports', logIn, SLOW);
step('a release from the laptop shows the output of its migration, and serves HTTPS', deploy, SLOW);
step('a failed release shows its cause on the laptop, and is rolled back as a whole', failRelease, SLOW);
step('the laptop rolls back a release that succeeded, and the data stays', rollBack, SLOW);
step('logs, exec and forward work from the laptop', inspectDatabase, SLOW);
step('the laptop stops the project, exports its volume, starts and restarts it', exportVolume, SLOW);

async function logIn(): Promise<void> {
  expect(await lab.run('m1# mesoctl master list')).toMatch(/^m1 .* voter /m);
  await lab.run(`m1# mesoctl user create ann --level operate >/mnt/token
m1# cp /var/lib/mesoctl/master/security/ca.pem /mnt/`);
  await onLaptop('mesoctl login PUBLIC_ADDRESS --ca /mnt/ca.pem --token-file /mnt/token');
  const report = await onLaptop('mesoctl context test');
  for (const port of [5050, 8080, 5051]) expect(report).toContain(`:${port}: through`);
}

async function deploy(): Promise<void> {
  const output = await onLaptop('mesoctl project deploy');
  expect(output).toContain('CREATE TABLE');
  expect(output).toContain('counter: release 1 succeeded');
  expect(await visit()).toContain('Hello, visitor 1');
  expect(await onLaptop('GREETING=Welcome mesoctl project deploy')).toContain('counter: release 2 succeeded');
  expect(await visit()).toContain('Welcome, visitor 2');
}

async function failRelease(): Promise<void> {
  const output = await onLaptop('GREETING=Howdy mesoctl project deploy --profile broken || echo "exit status $?"');
  expect(output).toContain('No module named mailer');
  expect(output).toContain('counter/web: rolled back');
  expect(output).toContain('counter: release 3 failed and was rolled back.');
  expect(output).toContain('exit status 1');
}

async function rollBack(): Promise<void> {
  await onLaptop('mesoctl project rollback counter 1');
  expect(await onLaptop('mesoctl project history counter')).toContain('rollback to 1');
  expect(await visit()).toContain('Hello, visitor 3');
}

async function inspectDatabase(): Promise<void> {
  const count = (label: string) => `"select '${label}: ' || count(*) from visits"`;
  expect(await onLaptop('mesoctl app logs counter/db')).toContain('ready to accept connections');
  expect(
    await onLaptop(`echo ${count('exec')} | mesoctl app exec -i counter/db -- env PGPASSWORD=example psql -U postgres`),
  ).toContain('exec: 3');
  await onLaptop('mesoctl app forward counter/db 15432:5432 >forward.log 2>&1 &');
  await until('the port is forwarded', async () => (await onLaptop('cat forward.log || true')).includes('15432'));
  expect(await onLaptop(`PGPASSWORD=example psql -h 127.0.0.1 -p 15432 -U postgres -c ${count('forward')}`)).toContain(
    'forward: 3',
  );
}

async function exportVolume(): Promise<void> {
  await onLaptop('mesoctl project stop counter');
  await onLaptop('mesoctl volume export counter:data data.tar');
  expect(await onLaptop('tar tf data.tar')).toContain('PG_VERSION');
  await onLaptop('mesoctl project start counter');
  await onLaptop('mesoctl project restart counter');
  expect(await visit()).toContain('Hello, visitor 4');
}
