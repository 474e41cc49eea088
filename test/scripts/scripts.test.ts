/** Runs the scripts of every release on this checkout's build, and in the long form also on their own release. */
import { chmodSync, mkdirSync, readdirSync, symlinkSync } from 'node:fs';
import { basename, join } from 'node:path';
import { execa } from 'execa';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { DockerRegistry } from '../contract/images/docker-registry.js';
import { waitForScheduler } from '../e2e/services-fixture.js';
import { type Cluster, startCluster, untilAgentsActive } from '../harness/cluster.mjs';
import { isLong } from '../harness/long.js';
import { mesoctlPath } from '../harness/process.mjs';
import { BUILD_TIMEOUT_MS, checkOutRelease, RELEASE_0_2_SECRETS, RELEASES, type Release } from '../upgrade/released.js';

const ROOT = import.meta.dirname;
const LIBRARY = join(ROOT, 'library.sh');
const REGISTRY = '127.0.0.1:5000';
const SCRIPT_TIMEOUT_SECS = 600;
/** Removes the settings of the harness, so that the daemons have their defaults. */
const WITH_DEFAULTS = ['env', '-u', 'MESOS_SERVICES', '-u', 'MESOS_STABILITY_PERIOD'];

vi.setConfig({ maxConcurrency: 10, testTimeout: (SCRIPT_TIMEOUT_SECS + 30) * 1000 });

interface Script {
  /** The path below this folder. */
  readonly path: string;
  /** The value of MESOCTL_COMPOSE_RULES. */
  readonly rules?: string;
}

const COMMITS = readdirSync(ROOT).filter((name) => /^[0-9a-f]+$/.test(name));

function scriptsOf(commit: string): Script[] {
  return readdirSync(join(ROOT, commit)).map((name) => ({ path: `${commit}/${name}` }));
}

/** Runs the scripts concurrently on one cluster of `release`, or of this checkout. */
function testScripts(scripts: readonly Script[], release?: Release): void {
  let cluster: Cluster;
  let registry: DockerRegistry;
  let directoryCount = 0;

  /** Runs bash in a new directory, which is also its home. A failure shows its output. */
  async function runBash(name: string, args: readonly string[], rules?: string): Promise<void> {
    const cwd = join(cluster.scratchDir, `${name}-${++directoryCount}`);
    mkdirSync(cwd);
    const PATH = `${join(cluster.scratchDir, 'bin')}:${process.env.PATH}`;
    const env = { PATH, HOME: cwd, LIBRARY, REGISTRY, ...(rules && { MESOCTL_COMPOSE_RULES: rules }) };
    // Unlike the option of execa, timeout(1) also stops the script's children.
    const command = [String(SCRIPT_TIMEOUT_SECS), 'bash', ...args];
    const options = { cwd, env, extendEnv: false, stdin: 'ignore', all: true, reject: false } as const;
    const { all, exitCode } = await execa('timeout', command, options);
    expect(exitCode, all).toBe(0);
  }

  beforeAll(async () => {
    if (process.env.MESOCTL_TEST_PRIVATE_NETWORK !== '1')
      throw new Error('The scripts use default ports and need a private network. Run: npm run test:system -- scripts');
    const binPath = release === undefined ? mesoctlPath : (await checkOutRelease(release)).binPath;
    const hasServices = release?.hasServices ?? true;
    const daemon = { binPath, launcher: WITH_DEFAULTS };
    cluster = await startCluster({
      master: { ...daemon, port: 5050 },
      agents: 2,
      agent: { ...daemon, args: hasServices ? ['--docker-registry', `http://${REGISTRY}`] : [] },
      agentOptions: ['31000-31499', '31500-31999'].map((ports) => ({
        resources: `cpus:16;mem:16384;disk:65536;ports:[${ports}]`,
      })),
    });
    // Apps and jobs without an image run as the user nobody.
    chmodSync(cluster.scratchDir, 0o755);
    mkdirSync(join(cluster.scratchDir, 'bin'));
    symlinkSync(binPath, join(cluster.scratchDir, 'bin/mesoctl'));
    registry = await DockerRegistry.start(join(cluster.scratchDir, 'registry'), { address: REGISTRY });
    await runBash('setup', ['-c', '. "$LIBRARY"; push_image busybox 1']);
    await untilAgentsActive(cluster);
    if (hasServices) await waitForScheduler(cluster.master);
  }, BUILD_TIMEOUT_MS);

  afterAll(async () => {
    await registry?.stop();
    await cluster?.stop();
  });

  for (const { path, rules } of scripts)
    it.concurrent(rules === undefined ? path : `${path} with the rules of ${rules}`, () =>
      runBash(basename(path, '.sh'), [join(ROOT, path)], rules),
    );
}

it('the scripts pass shellcheck', async () => {
  await execa('shellcheck', [LIBRARY, ...COMMITS.flatMap(scriptsOf).map(({ path }) => path)], { cwd: ROOT });
});

describe('on this build', () => {
  const scripts = COMMITS.flatMap((commit) =>
    scriptsOf(commit).map((script) => (commit === RELEASE_0_2_SECRETS.commit ? { ...script, rules: '0.2.0' } : script)),
  );
  testScripts([...scripts, { path: '142d5a1c5/compose-export.sh' }]);
});

for (const release of isLong ? RELEASES : [])
  describe(`on the release ${release.commit}`, () => testScripts(scriptsOf(release.commit), release));
