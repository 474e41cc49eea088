/** The same image and flags give the same container under `app run` as under `docker run`, which is the oracle. */
import { spawn } from 'node:child_process';
import { chmodSync, mkdtempSync, readlinkSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { DockerEngine } from '../harness/docker-engine.js';
import { ImageCluster } from './image-cluster.js';
import { writeProbeImages } from './probe-images.js';
import { appRunner, docker, dockerRunner, observe, type ProbeCase, type Report } from './probe-runners.js';

/** The flags of `app run` that select each way to run a container. */
const MODES = {
  containerizer: [],
  'user namespace': ['--host-user', 'nobody'],
  'Docker containerizer': ['--runtime', 'docker', '--network', 'host'],
};

type Mode = keyof typeof MODES;

interface Case extends ProbeCase {
  /** Default: only the agent's own containerizer. */
  readonly modes?: readonly Mode[];
}

const ALL_MODES = Object.keys(MODES) as Mode[];

const CASES: Readonly<Record<string, Case>> = {
  'an image with only CMD': { image: 'plain', execs: [[], ['--user', 'app']], modes: ALL_MODES },
  'an image with USER, WORKDIR, ENV, ENTRYPOINT and STOPSIGNAL': {
    image: 'declared',
    execs: [[], ['--user', 'root']],
    modes: ALL_MODES,
  },
  'a numeric USER and STOPSIGNAL, with a WORKDIR and a VOLUME that the image lacks': { image: 'numeric' },
  'an ENTRYPOINT in shell form and a real-time STOPSIGNAL': { image: 'shell-form' },
  'an image without /etc/passwd': { image: 'no-passwd' },

  '--user with a name that has another uid on the host': { image: 'plain', flags: ['--user', 'daemon'] },
  '--user with a uid of the image': { image: 'plain', flags: ['--user', '1200'] },
  '--user with an unknown uid': { image: 'declared', flags: ['--user', '4000'] },
  '--user with a group name': { image: 'plain', flags: ['--user', 'app:staff'] },
  '--user root with an unknown gid, over USER': { image: 'declared', flags: ['--user', 'root:4001'] },

  'arguments after ENTRYPOINT': { image: 'declared', args: ['--flag', '', 'two words', '$MODE', '*'] },
  'arguments without ENTRYPOINT': { image: 'plain', args: ['/opt/bin/other-probe', 'one'] },
  "--entrypoint on the image's PATH, which drops CMD": { image: 'declared', flags: ['--entrypoint', 'other-probe'] },
  'an empty --entrypoint': {
    image: 'declared',
    flags: ['--entrypoint', ''],
    args: ['probe', 'one'],
    modes: ['containerizer', 'Docker containerizer'],
  },
  '--env over ENV, HOME, HOSTNAME and PATH': {
    image: 'declared',
    flags: ['MODE=flag', 'TEXT=', 'HOME=/tmp', 'HOSTNAME=other', 'PATH=/bin'].flatMap((entry) => ['--env', entry]),
    execs: [[]],
  },
  'the parameters init, group-add and env': {
    image: 'declared',
    parameters: ['init=true', 'group-add=wheel', 'group-add=77', 'env=MODE=parameter'],
    execs: [[]],
  },
  'all options together': {
    image: 'declared',
    flags: [
      ...['--user', '1201:1401', '--workdir', '/opt/bin', '--entrypoint', './other-probe'],
      ...['--stop-signal', 'usr2', '--shm-size', '100M', '--hostname', 'db-1'],
    ],
    args: ['two words'],
    execs: [[]],
    modes: ALL_MODES,
  },

  'the parameters add-host, dns and sysctl': {
    image: 'plain',
    parameters: [
      ...['add-host=extra:10.9.0.1', 'add-host=extra:fd00::1', 'dns=10.9.0.2', 'dns=10.9.0.3', 'dns-search=a.test'],
      ...[
        'dns-search=b.test',
        'dns-option=ndots:2',
        'sysctl=kernel.msgmax=9000',
        'sysctl=kernel.sem=250 32000 100 128',
      ],
    ],
    script: "grep extra /etc/hosts; grep '^[a-z]' /etc/resolv.conf | sort; cd /proc/sys/kernel; cat msgmax sem",
    modes: ALL_MODES,
  },
  'tmpfs over a filled and a missing directory, with options, and around and inside volumes': {
    image: 'plain',
    parameters: [
      ...['tmpfs=/srv/seeded', 'tmpfs=/srv/missing:size=1m,mode=750,uid=1200,gid=1400,exec'],
      ...['tmpfs=/srv/new', 'tmpfs=/srv/locked:ro', 'tmpfs=/srv/empty/cache'],
    ],
    volumes: ['/srv/empty', '/srv/new/data'],
    script:
      "grep ' /srv.* tmpfs ' /proc/mounts | cut -d' ' -f2,4 | sed -E 's/,(relatime|inode64|(mode|[ug]id)=[0-9]+)//g' | sort; head -c 2000000 /dev/zero >/srv/missing/big",
    modes: ALL_MODES,
  },
  'read-only, which leaves volumes, tmpfs and the VOLUME of the image writable': {
    image: 'declared',
    flags: ['--user', 'root', '--workdir', '/not/in/image'],
    parameters: ['read-only=true', 'tmpfs=/run'],
    volumes: ['/srv/empty'],
    script: 'touch /new /tmp/new /etc/hosts /run/new /dev/shm/new /srv/seeded/new /srv/empty/new',
    execs: [[]],
    modes: ALL_MODES,
  },

  'new volumes over a filled, an empty and a missing directory': {
    image: 'declared',
    volumes: ['/srv/seeded', '/srv/empty', '/srv/missing'],
    modes: ALL_MODES,
  },
  'a new read-only volume behind a symbolic link': { image: 'plain', volumes: ['/srv/alias:ro'], modes: ALL_MODES },
  'a volume inside another, and --workdir in a volume': {
    image: 'plain',
    flags: ['--workdir', '/srv/empty/work'],
    volumes: ['/srv/seeded/nested', '/srv/seeded', '/srv/empty'],
    modes: ALL_MODES,
  },
  'a volume whose owner, mode and contents changed before a restart': {
    image: 'plain',
    volumes: ['/srv/seeded'],
    beforeRestart: 'cd /srv/seeded; rm -f added; touch new; chown 77:88 . new; chmod 710 .',
    modes: ALL_MODES,
  },
  'a volume and --workdir that are missing in a host directory': {
    image: 'plain',
    flags: ['--workdir', '/srv/empty/work'],
    hostDirectory: '/srv/empty',
    volumes: ['/srv/empty/cache'],
  },
  'a missing host directory over a filled directory': {
    image: 'declared',
    hostDirectory: '/srv/seeded',
    modes: ['containerizer', 'Docker containerizer'],
  },
};

const CAP_MKNOD = 1n << 27n;

let scratchDir: string;
let engine: DockerEngine;
let cluster: ImageCluster;

beforeAll(async () => {
  scratchDir = mkdtempSync(join(tmpdir(), 'mesoctl-probes-'));
  chmodSync(scratchDir, 0o755);
  // The engine shares this worker's private network, and changes nothing in it.
  engine = await DockerEngine.start(
    { start: (program, args = [], options = {}) => spawn(program, args, options) },
    ...['--bridge=none', '--iptables=false', '--ip-forward=false'],
  );
  await docker(engine, 'load', '--input', writeProbeImages(scratchDir));
  cluster = await ImageCluster.start(scratchDir, [
    '--containerizers',
    'mesos,docker',
    '--docker-socket',
    engine.socketPath,
  ]);
}, 300_000);

afterAll(async () => {
  try {
    await cluster?.stop();
  } finally {
    await engine?.close();
    rmSync(scratchDir, { recursive: true, force: true });
  }
});

describe.concurrent('app run gives the same container as docker run', () => {
  for (const [title, { modes = ['containerizer'] as const, ...probe }] of Object.entries(CASES)) {
    let oracle: ReturnType<typeof observe> | undefined;
    test.each(modes)(`${title} (%s)`, async (mode) => {
      oracle ??= observe(dockerRunner(engine), probe, scratchDir);
      const expected = await oracle;
      // A broken probe would give equal, empty reports.
      expect(Object.keys(expected.started ?? {})).toEqual(
        expect.arrayContaining(['Uid', 'Groups', 'CapBnd', 'workdir', 'env', 'argument', 'process', 'file']),
      );
      const actual = await observe(appRunner(cluster, MODES[mode]), probe, scratchDir);
      expect(actual).toEqual(withDocumentedDifferences(expected, mode, probe));
    });
  }
});

describe.concurrent('a task fails like docker run, and names the cause', () => {
  test.each([
    { title: 'a user that only the host has', flags: ['--user', 'www-data'], cause: 'www-data' },
    { title: 'a group that only the host has', flags: ['--user', 'app:www-data'], cause: 'www-data' },
    { title: 'an entry point that is not on the PATH', flags: ['--entrypoint', 'other-probe'], cause: 'other-probe' },
    { title: 'a working directory that is a file', flags: ['--workdir', '/etc/passwd'], cause: '/etc/passwd' },
  ])('$title', ({ cause, flags }) => expectBothToFail(flags, cause));

  test('a working directory that is a dangling link in a volume, which stays', async () => {
    const { link, flags } = volumeWithDanglingLink();
    await expectBothToFail([...flags, '--workdir', '/srv/empty/current'], '/srv/empty/current');
    expect(readlinkSync(link)).toBe('release');
  });
});

test('a nested volume does not replace a dangling link in a host directory', async () => {
  const { link, flags } = volumeWithDanglingLink();
  const nested = ['--volume', `${scratchDir}/nested:/srv/empty/current`];
  const { stderr } = await cluster.try('task', 'launch', '--image', 'plain', ...flags, ...nested, '--', 'true');
  expect(readlinkSync(link)).toBe('release');
  expect(stderr).toContain('/srv/empty/current');
});

function volumeWithDanglingLink() {
  const directory = mkdtempSync(join(scratchDir, 'volume-'));
  const link = join(directory, 'current');
  symlinkSync('release', link);
  return { link, flags: ['--volume', `${directory}:/srv/empty`] };
}

async function expectBothToFail(flags: readonly string[], cause: string): Promise<void> {
  const oracle = docker(engine, 'run', '--pull=never', '--network=host', ...flags, 'plain', 'true');
  await expect(oracle).rejects.toMatchObject({ stderr: expect.stringContaining(cause) });
  const { status, stderr } = await cluster.try('task', 'launch', '--image', 'plain', ...flags, '--args', '--', 'true');
  expect(stderr).toContain(cause);
  expect(status).not.toBe(0);
}

/** Applies the differences from Docker that docs/reference/containers.md lists. */
function withDocumentedDifferences(reports: Record<string, Report>, mode: Mode, { volumes }: ProbeCase) {
  if (mode === 'Docker containerizer') return reports;
  const losesSetuid = mode === 'user namespace' && volumes?.some((path) => /seeded|alias/.test(path));
  const adjust = (key: string, value: string) => {
    if (key.startsWith('Cap')) return (BigInt(`0x${value}`) & ~CAP_MKNOD).toString(16).padStart(16, '0');
    return key === 'file' && losesSetuid ? value.replace(/ 4755$/, ' 755') : value;
  };
  const result = structuredClone(reports);
  for (const report of Object.values(result))
    for (const [key, values] of Object.entries(report)) report[key] = values.map((value) => adjust(key, value));
  return result;
}
