/**
 * Follows docs/tutorial.md on three hosts, one test per section. In a `console` block, a line with a prompt is a
 * command that must succeed, and the lines after it must be in its output. Other blocks are files, named by their first line.
 *
 * The hosts are behind a cloud's NAT. The project is managed from a laptop outside, which reaches only one port of m1.
 */
import { execFileSync } from 'node:child_process';
import { chmodSync, mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { afterAll, beforeAll, expect } from 'vitest';
import { assertPresent } from '../../src/base/assert.js';
import { CLIENTS, Network } from '../failover/network.js';
import { RootShell } from '../guides/harness/root-shell.js';
import { installFromConda } from '../harness/conda.js';
import { projectRoot, sweep, until } from '../harness/process.mjs';
import { createSteps } from '../harness/steps.js';
import { buildServerImages } from '../images/server-images.js';
import { Cloud } from '../multihost/cloud.js';

const HOSTS = ['m1', 'm2', 'm3'];
const LAPTOP = 'laptop';
const RESOLVER_IP = '127.0.0.53';
const READY_FILE = 'ready.json';

/** The values that a reader copies from the output of a command. */
const PLACEHOLDERS = [
  { name: 'AGENT_TOKEN', command: '--join agent', value: /mcj_\S+/ },
  { name: 'MASTER_TOKEN', command: '--join master', value: /mcj_\S+/ },
  { name: 'ACCESS_TOKEN', command: '--level operate', value: /mct_\S+/ },
  ...['web', 'status'].map((app) => ({ name: 'ADDRESS', command: `app show ${app}`, value: /[\w.]+:3[12]\d{3}\b/ })),
];

/** The commands that a reader repeats, and the output to wait for. */
const REPEATED: Readonly<Record<string, RegExp>> = {
  'm1# getent hosts leader.mesos': /\.1\s+leader\.mesos/,
  'm1# mesoctl master list': /((leader|voter)\s+connected.*){3}/s,
  'm1# mesoctl agent list': /(\bACTIVE\b.*){3}/is,
  'm1# mesoctl agent show 10.0.0.3': /\bDRAINED\b/i,
  'm2# mesoctl master list': /^m[23] .* leader /m,
};

/** The commands of m1 that run on the laptop instead. */
const MOVED_TO_LAPTOP = /^m1(?=# mesoctl (project |volume export blog:))/gm;

/** What the laptop also does, after the section with that title. m1 has been a follower since its restart. */
const LAPTOP_COMMANDS: Readonly<Record<string, string>> = {
  'Create an account': `laptop# echo ACCESS_TOKEN >token && mesoctl login PUBLIC_ADDRESS --ca CA_FILE --token-file token
laptop# mesoctl context test
:5050: through
:8080: through
:5051: through`,
  'Break the project, and roll it back': `laptop# mesoctl app logs blog/postgres
ready to accept connections
laptop# echo "select 'exec: ' || count(*) from visits" | mesoctl app exec -i blog/postgres -- env PGPASSWORD=change-me psql -U postgres
exec: 3
laptop# mesoctl app forward blog/postgres 15432:5432 >forward.log & until grep -qs 15432 forward.log; do sleep 0.2; done
laptop# PGPASSWORD=change-me psql -h 127.0.0.1 -p 15432 -U postgres -c "select 'forward: ' || count(*) from visits"
forward: 3`,
};

const shells = new Map<string, RootShell>();
const copied = new Map<string, string>();
let scratchDir: string;
let network: Network;

beforeAll(async () => {
  const traefik = join(await installFromConda('traefik', 3), 'traefik');
  network = Network.createAroundTest(HOSTS);
  scratchDir = mkdtempSync(join(tmpdir(), 'mesoctl-test-'));
  chmodSync(scratchDir, 0o755);
  writeFileSync(join(scratchDir, 'resolv.conf'), `nameserver ${RESOLVER_IP}\n`);
  // The mount is private to this process and its children.
  execFileSync('mount', ['--bind', join(scratchDir, 'resolv.conf'), '/etc/resolv.conf']);
  const [built, images] = [buildServerImages(), join(scratchDir, 'images')];
  mkdirSync(images);
  symlinkSync(join(built, 'redis.tar'), join(images, 'redis.tar'));
  symlinkSync(join(built, 'postgres.tar'), join(images, 'postgres.tar'));
  symlinkSync(join(built, 'gunicorn.tar'), join(images, 'python.tar'));
  copied.set('PUBLIC_ADDRESS', new Cloud(network, HOSTS).allow('m1', 5050));
  copied.set('CA_FILE', join(scratchDir, 'm1/state/master/security/ca.pem'));
  shells.set(LAPTOP, new RootShell(LAPTOP, join(scratchDir, LAPTOP), network.launcherOf(CLIENTS), {}));
  for (const host of HOSTS) {
    const home = join(scratchDir, host);
    const env = {
      MESOS_DOCKER_REGISTRY: images,
      MESOS_CGROUPS_ROOT: `${basename(scratchDir)}-${host}`,
      MESOS_READY_FILE: join(home, READY_FILE),
    };
    // At a higher priority, other tests cannot delay the masters enough to cause an election.
    shells.set(host, new RootShell(host, home, ['nice', '-n', '-15', ...network.launcherOf(host)], env));
    symlinkSync(traefik, join(home, 'bin/traefik'));
  }
}, 300_000);

afterAll(async () => {
  await Promise.all([...shells.values()].map((shell) => shell.stop()));
  await sweep(scratchDir);
});

function substitute(text: string): string {
  return text
    .replace(/10\.0\.0\.(\d)/g, (_, n) => network.ipOf(`m${n}`))
    .replace(/\b[A-Z_]+\b/g, (word) => copied.get(word) ?? word);
}

async function saveFile(content: string): Promise<void> {
  const name = basename(assertPresent(/^# (\S+)/.exec(content)?.[1], 'the first line names the file'));
  for (const shell of shells.values()) {
    writeFileSync(join(shell.home, name), substitute(content));
    if (name !== 'mesos.conf') continue;
    const flags = `--no-resolv --no-hosts --bind-interfaces --listen-address=${RESOLVER_IP}`;
    expect(await shell.run(`dnsmasq ${flags} --conf-file=$HOME/${name}`)).toEqual({ status: 0, output: '' });
  }
}

async function runCommand(entry: string): Promise<void> {
  const [line = '', ...expectedLines] = entry.trim().split('\n');
  const [, host = '', command = ''] = /^(\w+)# (.*)/.exec(line) ?? [];
  const shell = assertPresent(shells.get(host), `"${line}" begins with a prompt`);
  let result = { status: 0, output: '' };
  const explain = () =>
    [line, result.output, ...['master', 'agent', 'ingress'].map((name) => shell.read(`${name}.log`).slice(-3000))].join(
      '\n',
    );
  const attempt = async () => {
    result = await shell.run(substitute(command));
    return REPEATED[line]?.test(result.output) ?? true;
  };
  rmSync(join(shell.home, READY_FILE), { force: true });
  await until('the output is as the tutorial describes', attempt, { pollMs: 1000, explain });
  expect(result.status, explain()).toBe(0);
  for (const expected of expectedLines) expect(result.output, line).toContain(expected);
  const isReady = () =>
    command.includes('ingress start')
      ? shell.read('ingress.log').includes('received the route table')
      : shell.read(READY_FILE) !== '';
  if (command.endsWith('&')) await until('the daemon is ready', isReady, { explain });
  for (const { name, value } of PLACEHOLDERS.filter((it) => command.endsWith(it.command)))
    copied.set(name, assertPresent(value.exec(result.output)?.[0], `${name} is in the output of ${explain()}`));
}

async function runCommands(block: string): Promise<void> {
  for (const entry of block.split(/^(?=\w+# )/m)) await runCommand(entry);
}

const step = createSteps();
const tutorial = readFileSync(join(projectRoot, 'docs/tutorial.md'), 'utf8');
for (const title of Object.keys(LAPTOP_COMMANDS)) expect(tutorial).toContain(`. ${title}\n`);
for (const section of tutorial.split(/^## /m).filter((text) => text.includes('```'))) {
  const [heading = ''] = section.split('\n');
  const follow = async () => {
    for (const [, language, content = ''] of section.matchAll(/^```(\w+)\n(.*?)^```/gms)) {
      if (language !== 'console') await saveFile(content);
      else await runCommands(content.replace(MOVED_TO_LAPTOP, LAPTOP));
    }
    const more = LAPTOP_COMMANDS[heading.replace(/^\d+\. /, '')];
    if (more !== undefined) await runCommands(more);
  };
  step(`the commands of tutorial step "${heading}" work`, follow, { timeout: 600_000 });
}
