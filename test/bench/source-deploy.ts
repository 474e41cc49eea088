/**
 * Times a one-line change on its way to three agents, beside a push and three concurrent pulls through Debian's docker-registry with podman,
 * which then replaces a container on each host. That container uses the host's network and no cgroup, and no SSH is involved.
 * podman builds for both, and the build's time counts for neither. Every receiver has the 100 MB below the changed layer.
 * mesoctl uses TLS and a login, and the registry neither. It needs root, podman, crun, docker-registry and busybox-static, and changes only its own networks.
 *
 *   npm run bench -- source-deploy [rounds, 3]
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { execa } from 'execa';
import { DockerRegistry } from '../contract/images/docker-registry.js';
import { CLIENTS } from '../failover/network.js';
import { builderEnvironment, writeFiles } from '../harness/builders.js';
import { mesoctlPath } from '../harness/process.mjs';
import { AGENTS, SourceCluster } from '../images/source-cluster.js';
import { recordFigures } from './figures.js';
import { printHeader, printRuns } from './report.js';

const ROUNDS = Number(process.argv[2] ?? 3);
const POLL_MS = 25;
const CONTAINER_PORT = 8000;
const CONTAINER_FLAGS = [
  '--name=web',
  '--network=host',
  '--cgroups=disabled',
  '--stop-signal=KILL',
  '--ulimit=nofile=1024,nproc=4096',
];
const DEPLOY_TOTAL = 'mesoctl: from the command to the new page on all agents';
const PODMAN_TOTAL = 'registry: from the push to the new page on all hosts';
/** A builder that records the start and end of each build. */
const TIMED_PODMAN = `#!/bin/bash
[ "$1" = build ] || exec podman "$@"
start=$EPOCHREALTIME; podman "$@" && echo "$start $EPOCHREALTIME" >"$0.times"`;

async function compare(cluster: SourceCluster, registry: string): Promise<void> {
  const { network, scratchDir } = cluster.site;
  const run = execa({ cwd: cluster.source, env: { ...cluster.env, BUILDAH_FORMAT: 'docker', LC_ALL: 'C' } });
  const [builder, image] = [join(scratchDir, 'podman'), `${registry}/shop/web`];
  writeFileSync(builder, TIMED_PODMAN, { mode: 0o755 });
  const receivers = AGENTS.map((name) => ({ name, env: builderEnvironment(join(scratchDir, `p-${name}`)) }));
  const onReceivers = (...words: string[]) =>
    Promise.all(
      receivers.map(({ env, name }) =>
        execa('env', [...network.launcherOf(name), 'podman', '--runtime=crun', ...words], { env }),
      ),
    );

  async function deploy(page: string): Promise<Record<string, number>> {
    const startMs = Date.now();
    const command = run(process.execPath, [mesoctlPath, 'project', 'deploy', '--builder', builder]);
    const pushed = new Promise<number>((resolve) =>
      command.stderr.on('data', (text) => String(text).includes(': uploaded') && resolve(Date.now())),
    );
    const served = pushed.then(() => cluster.untilServed(page, POLL_MS)).then(Date.now);
    const [pushedMs, servedMs] = await Promise.all([pushed, served, command]);
    const [buildMs = 0, builtMs = 0] = readFileSync(`${builder}.times`, 'utf8')
      .split(' ')
      .map((seconds) => Number(seconds) * 1000);
    return {
      [DEPLOY_TOTAL]: servedMs - startMs - (builtMs - buildMs),
      '  before the build': buildMs - startMs,
      '  export and push': pushedMs - builtMs,
      '  release: plan, pull, stop and start': servedMs - pushedMs,
    };
  }

  async function pushAndPull(page: string): Promise<Record<string, number>> {
    await run('podman', ['build', '--tag', image, '.']);
    const startMs = Date.now();
    await run('podman', ['push', '--tls-verify=false', image]);
    const pushedMs = Date.now();
    await onReceivers('pull', '--tls-verify=false', image);
    const pulledMs = Date.now();
    const [servedMs] = await Promise.all([
      cluster.untilServed(page, POLL_MS, CONTAINER_PORT).then(Date.now),
      onReceivers('run', '--detach', '--replace', ...CONTAINER_FLAGS, image),
    ]);
    return {
      [PODMAN_TOTAL]: servedMs - startMs,
      '  push and pulls, without starting a container': pulledMs - startMs,
      '  podman push': pushedMs - startMs,
    };
  }

  const results = new Map<string, number[]>();
  try {
    // Round 0 transfers the lower layers.
    for (let round = 0; round <= ROUNDS; round++)
      for (const measure of round % 2 === 0 ? [pushAndPull, deploy] : [deploy, pushAndPull]) {
        const page = `${measure.name} ${round}`;
        writeFiles(cluster.source, { 'index.html': page });
        for (const [name, ms] of Object.entries(await measure(page)))
          if (round > 0) results.set(name, [...(results.get(name) ?? []), ms]);
      }
  } finally {
    await onReceivers('rm', '--force', '--ignore', 'web');
  }
  for (const [name, runs] of results) printRuns(name, runs, 'ms');
  for (const [system, name] of Object.entries({ mesoctl: DEPLOY_TOTAL, 'A script with podman': PODMAN_TOTAL }))
    for (const ms of results.get(name) ?? [])
      recordFigures({ 'Time until three hosts serve the change, s': ms / 1000 }, system);
}

if (process.env.MESOCTL_TEST_PRIVATE_NETWORK === '1') {
  printHeader('a one-line change on three agents');
  const cluster = new SourceCluster();
  const { network, scratchDir } = cluster.site;
  const registry = await DockerRegistry.start(join(scratchDir, 'registry'), {
    address: `${network.ipOf(CLIENTS)}:5000`,
  });
  try {
    await cluster.start(100 * 2 ** 20);
    await compare(cluster, registry.name);
  } finally {
    await registry.stop();
    await cluster.stop();
  }
} else {
  // crun does not run where both versions of cgroups are visible.
  const setUp = `[ ! -d /sys/fs/cgroup/unified ] || mount --move /sys/fs/cgroup/unified /sys/fs/cgroup
    mkdir -p /run/netns && mount -t tmpfs netns /run/netns && ip link set lo up && exec "$@"`;
  const self = [process.execPath, ...process.execArgv, ...process.argv.slice(1)];
  await execa('unshare', ['--net', '--mount', 'sh', '-c', setUp, 'sh', ...self], {
    env: { MESOCTL_TEST_PRIVATE_NETWORK: '1' },
    stdio: 'inherit',
  });
}
