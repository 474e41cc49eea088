/** The recipe of integrations/snakemake, and the leases on which it and the other engines rely. */
import { mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { execa } from 'execa';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { testIsolation } from '../harness/cluster.mjs';
import { isLong } from '../harness/long.js';
import { makeNvidiaTree, nvidiaLauncher } from '../harness/nvidia-tree.js';
import { projectRoot } from '../harness/process.mjs';
import { EngineCluster, MEMBER } from './engine-cluster.js';
import { install } from './install-snakemake.js';

const README = readFileSync(join(projectRoot, 'integrations/snakemake/README.md'), 'utf8');
const RECIPE = /^snakemake [^`]+(?=\n```)/m.exec(README)?.[0];
const SNAKEFILE = `
rule square:
    output: "square-{n}"
    shell: "echo $(({wildcards.n} * {wildcards.n})) $MESOCTL_RUN_ID > {output}"
rule train:
    output: "model"
    resources: gpu=1
    shell: "python -c 'import snakemake' && echo $MARATHON_APP_RESOURCE_GPUS > {output}"
rule report:
    input: "model"
    output: "report"
    shell: "python -c 'import snakemake' && echo $(cat {input}) $MARATHON_APP_RESOURCE_GPUS > {output}"
rule broken:
    output: "nothing"
    shell: "echo exit-$((3 + 4)) >&2; exit 7"
rule sleep:
    output: "sleep-{n}"
    threads: 2
    shell: "sleep 900"
`;
const SESSION = `
import sys, mesoctl
client = mesoctl.connect()
env = {name.upper(): {"secret": f"session/{name}"} for name in ("key", "shared")}
client.apply({"kind": "job", "name": "session", "cmd": "sleep 900", "cpus": 2, "env": env},
             lease="10s", allow_missing_secrets=True)
client.keep_alive("job", "session")
for secret in ({"name": "session/key", "job": "session"}, {"name": "session/shared"}):
    client.call({"type": "SET_SECRET", "set_secret": {**secret, "value": "a2V5"}})
client.run("session")
client.run("session")
sys.stdin.read()
`;

let cluster: EngineCluster;
let python: string;

beforeAll(async () => {
  cluster = new EngineCluster();
  python = cluster.cached(join(await install(), 'python'));
  await cluster.start();
}, 600_000);
afterAll(() => cluster?.stop());

function start(file: string, args: readonly string[], cwd = cluster.sharedDir, more = {}) {
  const env = { ...cluster.envOf(), ...more };
  return execa(file, args, { cwd, env, extendEnv: false, detached: true, reject: false, all: true });
}

function snakemake(targets: readonly string[]) {
  const cwd = mkdtempSync(join(cluster.sharedDir, 'workflow-'));
  writeFileSync(join(cwd, 'Snakefile'), SNAKEFILE);
  // As `activate` does, but with the path that tasks can read.
  const command = `PATH=${dirname(python)}:$PATH; exec python -m ${RECIPE} --seconds-between-status-checks 1 ${targets.join(' ')}`;
  // A team's tasks cannot run as the user of this test.
  return { cwd, program: start('sh', ['-c', command], cwd, cluster.envOf('admin')) };
}

const activeStates = async () => (await cluster.activeRuns('admin')).map(({ state }) => state).sort();
const untilActive = (...states: readonly string[]) =>
  expect.poll(activeStates, { timeout: 120_000, interval: 500 }).toEqual(states);

describe('Snakemake', { timeout: 600_000 }, () => {
  it('completes each job in a run of its own', async () => {
    const targets = Array.from({ length: isLong ? 20 : 3 }, (_, n) => `square-${n}`);
    const { cwd, program } = snakemake(targets);
    const { all, exitCode } = await program;
    expect(exitCode, all).toBe(0);
    const outputs = targets.map((name) => readFileSync(join(cwd, name), 'utf8').split(' '));
    expect(outputs.map(([square]) => Number(square))).toEqual(targets.map((_, n) => n * n));
    expect(new Set(outputs.map(([, run]) => run)).size).toBe(targets.length);
  });

  it('reports a failing rule with its output', async () => {
    const { all, exitCode } = await snakemake(['broken']).program;
    expect(exitCode).toBe(1);
    expect(all).toMatch(/exit-7.*Error in rule broken/s);
  });

  it('stops its running and waiting runs at Ctrl-C', async () => {
    const { program } = snakemake(['sleep-1', 'sleep-2', 'sleep-3']);
    await untilActive('running', 'running', 'waiting');
    process.kill(-Number(program.pid), 'SIGINT');
    await program;
    await untilActive();
  });
});

it('keeps the leased work of a team through an outage, and removes it with its own secrets after SIGKILL', async () => {
  const clients = [
    start(python, ['-Bc', SESSION], undefined, { PYTHONPATH: join(projectRoot, 'clients/python/src') }),
    start('mesoctl', ['job', 'run', '--lease', '10s', '--cpus', '2', '--', 'sleep', '900']),
  ];
  await untilActive('running', 'running', 'waiting');
  await cluster.withoutMaster(async () => undefined);
  // This run's lease is longer, and is never renewed. Its end shows that the others would have expired by then.
  const marker = start('mesoctl', ['job', 'run', '--lease', '12s', '--', 'true']);
  await untilActive('running', 'running', 'waiting', 'waiting');
  marker.kill('SIGKILL');
  await untilActive('running', 'running', 'waiting');
  const secrets = async () => (await cluster.output(MEMBER, 'secret', 'list')).match(/session\/\w+/g);
  expect(await secrets()).toEqual(['session/key', 'session/shared']);

  for (const client of clients) client.kill('SIGKILL');
  await untilActive();
  await expect(cluster.get('jobs/session')).rejects.toThrow('404');
  await expect.poll(secrets, { timeout: 90_000, interval: 1_000 }).toEqual(['session/shared']);
}, 600_000);

it('stops the run of job run --lease at SIGTERM, without waiting for the lease', async () => {
  const client = start('mesoctl', ['job', 'run', '--lease', '1h', '--', 'sleep', '900']);
  await untilActive('running');
  client.kill('SIGTERM');
  await untilActive();
}, 600_000);

it.each([
  ['60', 'needs a unit'],
  ['60s --detach', 'cannot be used with --lease'],
])('refuses job run --lease %s', async (flags, message) => {
  const { all } = await start('mesoctl', `job run --lease ${flags} -- true`.split(' '));
  expect(all).toContain(message);
});

// The tests above rely on the size of the cluster, so this one is last.
it('Snakemake runs rules with and without a GPU in the active virtual environment', async () => {
  const nvidia = cluster.path('nvidia');
  makeNvidiaTree(nvidia, 1, true);
  const token = (await cluster.output('admin', 'token', 'create', '--join', 'agent')).trim();
  const isolation = `${testIsolation() ?? 'auto'},cgroups/devices,gpu/nvidia`;
  const launcher = ['env', `PATH=${nvidia}/usr/bin:${process.env.PATH}`, ...nvidiaLauncher(nvidia)];
  cluster.network.add('gpu');
  const args = ['--token', token, '--resources', 'cpus:2;mem:4096;disk:4096'];
  await cluster.site.startAgent('gpu', args, cluster.envOf().MESOCTL_MASTER, { isolation, launcher });
  const { cwd, program } = snakemake(['report']);
  const { all, exitCode } = await program;
  expect(exitCode, all).toBe(0);
  expect(readFileSync(join(cwd, 'report'), 'utf8')).toBe('1 0\n');
}, 600_000);
