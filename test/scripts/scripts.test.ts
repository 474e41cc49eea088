/** Runs the scripts of every release on this checkout's build, and in the long form also on their own release. */
import { chmodSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, symlinkSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { execa } from 'execa';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { DockerRegistry } from '../contract/images/docker-registry.js';
import { waitForScheduler } from '../e2e/services-fixture.js';
import { type Cluster, type DaemonOptions, startCluster, untilAgentsActive } from '../harness/cluster.mjs';
import { isLong } from '../harness/long.js';
import { mesoctlPath, projectRoot } from '../harness/process.mjs';
import { copyPython } from '../harness/python.js';
import { BUILD_TIMEOUT_MS, checkOutRelease, RELEASE_0_2_SECRETS, RELEASES, type Release } from '../upgrade/released.js';
import { install } from './install-programs.js';

const ROOT = import.meta.dirname;
const LIBRARY = join(ROOT, 'library.sh');
const REGISTRY = '127.0.0.1:5000';
const SCRIPT_TIMEOUT_SECS = 600;
/** Removes the settings of the harness, so that the daemons have their defaults. */
const WITH_DEFAULTS = ['env', '-u', 'MESOS_SERVICES', '-u', 'MESOS_STABILITY_PERIOD'];
const SOURCE_FOLDERS = ['clients', 'integrations'];
const OWN_CLUSTER_LINE = '\n# Cluster: own\n';
/** The ports of these clusters lie above the ephemeral range, which ends at 60999. */
const OWN_CLUSTER_FIRST_PORT = 61_000;
const OWN_AGENT_PORTS = 10;

vi.setConfig({ maxConcurrency: 10, testTimeout: (SCRIPT_TIMEOUT_SECS + 30) * 1000 });

interface Script {
  /** The path below this folder. */
  readonly path: string;
  /** The value of MESOCTL_COMPOSE_RULES. */
  readonly rules?: string;
  /** The commit whose libraries and integrations are in $SOURCE. The default is this checkout. */
  readonly source?: string;
}

const COMMITS = readdirSync(ROOT).filter((name) => /^[0-9a-f]+$/.test(name));

function scriptsOf(commit: string): Script[] {
  return readdirSync(join(ROOT, commit)).map((name) => ({ path: `${commit}/${name}` }));
}

function contains({ path }: Script, text: string): boolean {
  return readFileSync(join(ROOT, path), 'utf8').includes(text);
}

/** Adds `source` to a script that uses $SOURCE. */
function withOwnSource(script: Script): Script {
  return contains(script, '$SOURCE') ? { ...script, source: dirname(script.path) } : script;
}

function titleOf({ path, rules, source }: Script): string {
  if (rules !== undefined) return `${path} with the rules of ${rules}`;
  return source === undefined ? path : `${path} with its own libraries`;
}

/** Runs the scripts concurrently on the daemons and commands of `release`, or of this checkout. */
function testScripts(scripts: readonly Script[], release?: Release): void {
  const hasServices = release?.hasServices ?? true;
  let binPath: string;
  let programs: Awaited<ReturnType<typeof install>>;
  let python: string;
  let shared: Cluster;
  let registry: DockerRegistry;
  let directoryCount = 0;

  /** Starts a master, and two agents that each offer `portCount` ports, beginning at `firstPort`. */
  async function startOpenCluster(master: DaemonOptions, firstPort: number, portCount: number): Promise<Cluster> {
    const daemon = { binPath, launcher: WITH_DEFAULTS };
    const cluster = await startCluster({
      master: { ...daemon, ...master },
      agents: 2,
      agent: { ...daemon, args: hasServices ? ['--docker-registry', `http://${REGISTRY}`] : [] },
      agentOptions: [firstPort, firstPort + portCount].map((first) => ({
        resources: `cpus:16;mem:16384;disk:65536;ports:[${first}-${first + portCount - 1}]`,
      })),
    });
    try {
      await untilAgentsActive(cluster);
      if (hasServices) await waitForScheduler(cluster.master);
      return cluster;
    } catch (error) {
      await cluster.stop();
      throw error;
    }
  }

  /** Runs bash in a new directory, which is also its home. A failure shows its output. */
  async function runBash(name: string, args: readonly string[], variables: NodeJS.ProcessEnv = {}): Promise<void> {
    const cwd = join(shared.scratchDir, `${name}-${++directoryCount}`);
    mkdirSync(cwd);
    const PATH = [join(shared.scratchDir, 'bin'), process.env.PATH].join(':');
    const env = { PATH, HOME: cwd, LIBRARY, REGISTRY, PYTHON: python, ...programs.variables, ...variables };
    // Unlike the option of execa, timeout(1) also stops the script's children.
    const command = [String(SCRIPT_TIMEOUT_SECS), 'bash', ...args];
    const options = { cwd, env, extendEnv: false, stdin: 'ignore', all: true, reject: false } as const;
    const { all, exitCode } = await execa('timeout', command, options);
    expect(exitCode, all).toBe(0);
  }

  async function extractSource(commit: string): Promise<string> {
    const directory = mkdtempSync(join(shared.scratchDir, 'source-'));
    const archive = join(directory, 'source.tar');
    await execa('git', ['archive', '--output', archive, commit, ...SOURCE_FOLDERS], { cwd: projectRoot });
    await execa('tar', ['-xf', archive], { cwd: directory });
    return directory;
  }

  async function runScript(script: Script, index: number): Promise<void> {
    const { path, rules, source } = script;
    const SOURCE = source === undefined ? projectRoot : await extractSource(source);
    const run = (variables?: NodeJS.ProcessEnv) =>
      runBash(basename(path, '.sh'), [join(ROOT, path)], { MESOCTL_COMPOSE_RULES: rules, SOURCE, ...variables });
    if (!contains(script, OWN_CLUSTER_LINE)) return run();
    const firstPort = OWN_CLUSTER_FIRST_PORT + 2 * index * OWN_AGENT_PORTS;
    const own = await startOpenCluster({ env: { MESOS_SERVICES_PORT: '0' } }, firstPort, OWN_AGENT_PORTS);
    try {
      const [{ pid, port }] = own.agents;
      await run({ MESOCTL_MASTER: own.master.address, AGENT_PID: String(pid), AGENT_PORT: String(port) });
    } finally {
      await own.stop();
    }
  }

  beforeAll(async () => {
    if (process.env.MESOCTL_TEST_PRIVATE_NETWORK !== '1')
      throw new Error('The scripts use default ports and need a private network. Run: npm run test:system -- scripts');
    binPath = release === undefined ? mesoctlPath : (await checkOutRelease(release)).binPath;
    programs = await install();
    shared = await startOpenCluster({ port: 5050 }, 31_000, 500);
    // Apps and jobs without an image run as the user nobody.
    chmodSync(shared.scratchDir, 0o755);
    python = await copyPython(join(shared.scratchDir, 'python'));
    mkdirSync(join(shared.scratchDir, 'bin'));
    symlinkSync(binPath, join(shared.scratchDir, 'bin/mesoctl'));
    symlinkSync(programs.traefik, join(shared.scratchDir, 'bin/traefik'));
    registry = await DockerRegistry.start(join(shared.scratchDir, 'registry'), { address: REGISTRY });
    await runBash('setup', ['-c', '. "$LIBRARY"; push_image busybox 1']);
  }, BUILD_TIMEOUT_MS);

  afterAll(async () => {
    await registry?.stop();
    await shared?.stop();
  });

  for (const [index, script] of scripts.entries()) it.concurrent(titleOf(script), () => runScript(script, index));
}

it('the scripts pass shellcheck', async () => {
  await execa('shellcheck', [LIBRARY, ...COMMITS.flatMap(scriptsOf).map(({ path }) => path)], { cwd: ROOT });
});

describe('on this build', () => {
  const scripts = COMMITS.flatMap((commit) =>
    scriptsOf(commit).map((script) => (commit === RELEASE_0_2_SECRETS.commit ? { ...script, rules: '0.2.0' } : script)),
  );
  const withOwnLibraries = scripts.map(withOwnSource).filter(({ source }) => source !== undefined);
  testScripts([...scripts, ...withOwnLibraries, { path: '142d5a1c5/compose-export.sh' }]);
});

for (const release of isLong ? RELEASES : [])
  describe(`on the release ${release.commit}`, () =>
    testScripts(scriptsOf(release.commit).map(withOwnSource), release));
