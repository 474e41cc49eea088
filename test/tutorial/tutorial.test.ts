/**
 * Follows docs/tutorial.md on three hosts, one test per section. In a `console` block, a line with a prompt is a
 * command that must succeed, and the lines after it must be in its output. Other blocks are files, named by their first line.
 */
import { execFileSync } from 'node:child_process';
import { chmodSync, mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { afterAll, beforeAll, expect } from 'vitest';
import { assertPresent } from '../../src/base/assert.js';
import { Network } from '../failover/network.js';
import { installFromConda } from '../harness/conda.js';
import { projectRoot, sweep, until } from '../harness/process.mjs';
import { createSteps } from '../harness/steps.js';
import { buildServerImages } from '../images/server-images.js';
import { RootShell } from './root-shell.js';

const HOSTS = ['m1', 'm2', 'm3'];
const RESOLVER_IP = '127.0.0.53';
const READY_FILE = 'ready.json';

/** The values that a reader copies from the output of a command. */
const PLACEHOLDERS = [
  { name: 'AGENT_TOKEN', command: '--join agent', value: /mcj_\S+/ },
  { name: 'MASTER_TOKEN', command: '--join master', value: /mcj_\S+/ },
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

const step = createSteps();
const tutorial = readFileSync(join(projectRoot, 'docs/tutorial.md'), 'utf8');
for (const section of tutorial.split(/^## /m).filter((text) => text.includes('```'))) {
  const follow = async () => {
    for (const [, language, content = ''] of section.matchAll(/^```(\w+)\n(.*?)^```/gms)) {
      if (language !== 'console') await saveFile(content);
      else for (const entry of content.split(/^(?=\w+# )/m)) await runCommand(entry);
    }
  };
  step(`the commands of tutorial step "${section.split('\n')[0]}" work`, follow, { timeout: 600_000 });
}
