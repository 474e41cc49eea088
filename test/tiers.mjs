// The table of test tiers. Each tier is a vitest project (vitest.config.ts); the test commands (tools/test.mjs) and
// CI (tools/ci.mjs) read the same rows.
import { COSTS } from '../tools/test/costs.mjs';
import { EXCLUDED_FILES } from './sanitizers/excluded-files.mjs';

/**
 * @typedef {object} Tier
 * @property {string} name
 * @property {string} summary
 * @property {string[]} [folders] Folders below test/ that hold the tier's files. Default: the folder of its name.
 * @property {string} [kind] The tier takes only the files named *.KIND.test.ts.
 * @property {string[]} [excludedKinds] The tier leaves out the files of these kinds, which its job runs in another tier.
 * @property {string[]} [excludedFiles] The tier leaves out these files, which another tier runs.
 * @property {string[]} [files] The tier takes only these files, and takes them away from the tier of their folder.
 * @property {Record<string, string>} [env] Environment variables of the tier's workers.
 * @property {string[]} [setupFiles] Modules that run before each test file.
 * @property {string[]} [needs] Keys of PREREQUISITES in tools/test/prerequisites.mjs.
 * @property {Record<string, number>} [conda] Major versions of conda-forge packages to cache before the tier starts.
 * @property {string[]} [installers] Modules below test/ whose `install()` caches other programs before the tier starts.
 * @property {string[]} [longNeeds] Additional prerequisites of the long form.
 * @property {boolean} [hasLongForm] `npm run test:long` runs the tier, with `isLong` (test/harness/long.ts) set.
 * @property {boolean} [isSelectedByPath] `npm test -- PATH` runs the tier's matching files together with its own.
 * @property {boolean} [hasPrivateNetwork] Each test file runs in new network and mount namespaces.
 */

const UNIT_FOLDERS = ['unit', 'golden', 'sim'];

/** The folders of test/unit whose code depends on the version of Node. */

/** Files of these kinds belong only to the tier of that kind. A *.prop.test.ts file is in the tier of its folder as well. */
const EXCLUSIVE_KINDS = ['mocked', 'slow'];

/** A file in the unit folders whose recorded CPU time exceeds this belongs to the integration tier. */
const MAX_UNIT_CPU_SECONDS = 0.8;

/** The tiers of `npm test`. They need only what the README lists. @type {Tier[]} */
export const DEFAULT_TIERS = [
  { name: 'smoke', summary: 'a task, a framework, an app, `top` and a failover on real daemons' },
  {
    name: 'unit',
    summary: 'unit, property and golden tests',
    folders: UNIT_FOLDERS,
    hasLongForm: true,
  },
  {
    name: 'mocked',
    summary: 'unit tests that replace a module with vi.mock',
    folders: ['unit'],
    kind: 'mocked',
  },
];

const GO = ['go', 'golang-github-mesos-mesos-go-dev', 'golang-github-gogo-protobuf-dev'];
const DOCKER = ['root', 'docker.io', 'iproute2', 'iptables', 'busybox-static'];
const NETWORK_DISKS = ['nbdkit', 'libnbd-bin', 'fuse3', 'xfsprogs'];
const SERVERS = ['postgresql', 'redis-server', 'nginx', 'default-jdk-headless', 'python3-gunicorn'];
const CONTAINERS = [
  ...['root', 'iproute2', 'iptables', 'nftables', 'containernetworking-plugins', 'git-history'],
  ...['passt', 'slirp4netns', 'ufw', 'iperf3', 'socat'],
  ...['busybox-static', 'lxc', 'docker-registry', 'e2fsprogs', 'openssl', 'curl', 'procps'],
  ...['bzip2', 'xz-utils', 'zstd'],
];
const SANITIZERS = ['clang-22', 'libclang-rt-22-dev', 'llvm-22'];
const GUEST = ['qemu-system-x86', 'busybox-static', 'cpio', 'kmod', 'xz-utils'];

/** The tiers of `npm run test:system`. @type {Tier[]} */
export const SYSTEM_TIERS = [
  {
    name: 'year',
    summary: 'two teams and a seeded operator use a secured cluster while its clocks advance by months',
    needs: [
      ...['root', 'iproute2', 'nftables', 'busybox-static', 'dnsmasq-base', 'curl', 'micromamba', 'restic'],
      ...SERVERS,
    ],
    conda: { traefik: 3, 'minio-server': 2025 },
    hasLongForm: true,
    hasPrivateNetwork: true,
  },
  {
    name: 'replicas',
    summary: 'the examples of databases that replicate themselves survive power cuts, partitions, releases and drains',
    needs: [
      ...['root', 'iproute2', 'nftables', 'busybox-static', 'dnsmasq-base', 'buildah', 'mmdebstrap'],
      ...['micromamba', 'restic'],
    ],
    conda: { 'minio-server': 2025 },
    longNeeds: ['default-jdk-headless', 'maven'],
    installers: ['postgres', 'valkey', 'kafka'].map((name) => `replicas/install-${name}.ts`),
    hasLongForm: true,
    hasPrivateNetwork: true,
  },
  {
    name: 'frameworks',
    summary: 'Singularity, Toil, task_processing and libmesos, as published, through failovers and restarts',
    needs: [...DOCKER, 'micromamba', 'maven', 'zookeeper', 'libsvn1', 'libsasl2-modules', 'openssl', 'curl'],
    longNeeds: ['git-history', 'nftables'],
    installers: ['frameworks/install-singularity.ts', 'frameworks/install-python.ts'],
    hasLongForm: true,
    hasPrivateNetwork: true,
  },
  {
    name: 'clients',
    summary: 'the client libraries are linted, tested, documented, installed and run against a secured cluster',
    needs: [
      ...['root', 'iproute2', 'openssl', 'micromamba', 'jdk', 'maven'],
      ...['gcc', 'cmake', 'libcurl4-openssl-dev', 'nlohmann-json3-dev', 'libgtest-dev'],
      ...['clang-tidy-22', 'clang-format-22', 'doxygen'],
    ],
    hasLongForm: true,
  },
  {
    name: 'engines',
    summary: 'Spark, Dask, Open MPI and Snakemake, as published, run on a secured cluster of two agents',
    needs: [
      ...['root', 'iproute2', 'nftables', 'busybox-static', 'dnsmasq-base', 'openssl', 'python3-venv'],
      ...['micromamba', 'openmpi-bin', 'libopenmpi-dev', 'mpich', 'libmpich-dev', 'jdk', 'maven'],
    ],
    longNeeds: ['default-jdk-headless'],
    installers: ['dask', 'openmpi', 'snakemake', 'spark'].map((name) => `engines/install-${name}.ts`),
    hasLongForm: true,
    hasPrivateNetwork: true,
  },
  {
    name: 'containers',
    summary: 'namespaces, images, networks, volumes and LXC',
    needs: CONTAINERS,
    hasLongForm: true,
  },
  {
    name: 'sanitizers',
    summary: 'the container tests, on a supervisor with AddressSanitizer and UndefinedBehaviorSanitizer',
    folders: ['sanitizers', 'containers'],
    excludedFiles: EXCLUDED_FILES,
    needs: [...CONTAINERS, ...SANITIZERS],
    installers: ['sanitizers/sanitized-supervisor.ts'],
    setupFiles: ['test/sanitizers/setup.ts'],
    hasPrivateNetwork: true,
  },
  {
    name: 'docker',
    summary: 'tasks in a real Docker Engine',
    needs: [...DOCKER, 'nftables', 'curl', 'docker-registry'],
    hasLongForm: true,
  },
  {
    name: 'images',
    summary: 'images are built, real servers run from them, and containers are compared with those of docker run',
    needs: [...DOCKER, 'nftables', 'docker-registry', 'skopeo', 'buildah', 'podman', ...SERVERS],
    hasLongForm: true,
    hasPrivateNetwork: true,
  },
  {
    name: 'backups',
    summary: 'running databases are cloned, saved to S3 with restic, and restored',
    needs: [
      'root',
      'iproute2',
      'nftables',
      'busybox-static',
      'git-history',
      'micromamba',
      'openssl',
      'podman',
      'procps',
      'restic',
      'sqlite3',
      ...SERVERS,
    ],
    longNeeds: ['xfsprogs'],
    conda: { 'minio-server': 2025, restic: 0 },
    installers: ['upgrade/install-releases.ts'],
    hasLongForm: true,
    hasPrivateNetwork: true,
  },
  {
    name: 'storage',
    summary: 'PostgreSQL keeps its commits on network block devices, through a CSI plugin that passes csi-sanity',
    needs: [
      'root',
      'iproute2',
      'nftables',
      'busybox-static',
      'procps',
      'micromamba',
      'restic',
      'go',
      ...NETWORK_DISKS,
      ...SERVERS,
    ],
    conda: { 'minio-server': 2025 },
    hasLongForm: true,
    installers: ['storage/install-csi.ts'],
    hasPrivateNetwork: true,
  },
  {
    name: 'kills',
    summary: "agent, supervisors and executors are killed at each point of a container's life",
    needs: ['root'],
    hasLongForm: true,
  },
  {
    name: 'guest',
    summary: 'cgroup v2 limits in a QEMU guest',
    folders: ['vm'],
    needs: [...GUEST, ...DOCKER, 'lxc', 'xfsprogs', 'e2fsprogs'],
  },
  {
    name: 'cluster',
    summary: 'clusters of several masters on loopback, under restarts and kills',
    hasLongForm: true,
  },
  {
    name: 'commands',
    summary: 'the command line against real daemons',
    needs: ['root', 'rsyslog', 'micromamba'],
  },
  {
    name: 'founding',
    summary: 'masters lose their disks and restart; a second cluster never forms',
    hasLongForm: true,
  },
  {
    name: 'failover',
    summary: 'leaders are killed, stopped and partitioned; the history is linearizable',
    needs: ['root', 'iproute2', ...GO],
    hasLongForm: true,
    hasPrivateNetwork: true,
  },
  {
    name: 'secured',
    summary: 'certificate renewal, CA rotation and a packet capture across network namespaces',
    needs: ['root', 'iproute2', 'wireshark-common'],
    hasLongForm: true,
    hasPrivateNetwork: true,
  },
  {
    name: 'multihost',
    summary: 'two teams run apps and jobs on a secured cluster of six hosts, with DNS and partitions',
    needs: [
      'root',
      'iproute2',
      'nftables',
      'busybox-static',
      'dnsmasq-base',
      'docker-registry',
      'chromium-headless-shell',
      'git-history',
      'glewlwyd',
      'libmpich-dev',
      'micromamba',
      'mpich',
      'pebble',
      'python3-marathon',
      ...SERVERS,
      ...['docker.io', 'iptables', 'amqp-tools', 'python3-rq', 'rabbitmq-server', 'sqlite3'],
      ...['wireguard-go', 'wireguard-tools'],
    ],
    conda: { traefik: 3, 'docker-compose': 5 },
    installers: ['multihost/install-release.ts'],
    hasLongForm: true,
    hasPrivateNetwork: true,
  },
  {
    name: 'guides',
    summary: 'the commands of every guide in docs/ print what the guide shows',
    needs: [
      ...['root', 'iproute2', 'nftables', 'busybox-static', 'dnsmasq-base', 'curl', 'jq', 'procps', 'openssl'],
      ...['micromamba', 'restic', 'podman', 'docker-registry', 'prometheus', 'rsyslog', 'lxc', 'bind9-dnsutils'],
      ...['openmpi-bin', 'libopenmpi-dev', 'mpich', 'libmpich-dev', 'sqlite3', 'socat'],
      'go',
      ...NETWORK_DISKS,
      ...SERVERS,
    ],
    conda: { traefik: 3, 'minio-server': 2025, postgresql: 17 },
    installers: ['storage/install-csi.ts', 'guides/install-python.ts'],
    hasPrivateNetwork: true,
  },
  {
    name: 'compose',
    summary: 'Compose files are read as docker-compose reads them',
    needs: ['micromamba'],
    conda: { 'docker-compose': 5 },
  },
  {
    name: 'services',
    summary: 'rolling updates and scheduled jobs while their scheduler is killed',
    hasLongForm: true,
  },
  {
    name: 'api',
    summary: "the native API is used with Python's urllib, and fuzzed with Schemathesis",
    needs: ['micromamba'],
    hasLongForm: true,
  },
  {
    name: 'fuzz',
    summary: 'coverage-guided fuzzing of the code that reads untrusted bytes',
    needs: ['micromamba', ...SANITIZERS],
    installers: ['fuzz/install-jazzer.ts'],
    hasLongForm: true,
  },
  {
    name: 'upgrade',
    summary: 'rolling upgrades from the older releases, and clusters of two releases',
    needs: ['git-history'],
    hasLongForm: true,
  },
  {
    name: 'last-release',
    summary: 'a rolling upgrade from the newest release',
    folders: ['upgrade'],
    files: ['test/upgrade/rolling-4290e64ec.test.ts'],
    needs: ['git-history'],
    hasLongForm: true,
  },
  {
    name: 'scripts',
    summary: "scripts that follow each release's manual still have the same outcomes",
    needs: [
      ...['root', 'iproute2', 'nftables', 'busybox-static', 'docker-registry', 'restic', 'curl', 'jq', 'shellcheck'],
      ...['git-history', 'micromamba', 'python3-venv', 'openmpi-bin', 'libopenmpi-dev', 'jdk'],
    ],
    installers: ['scripts/install-programs.ts', 'upgrade/install-releases.ts'],
    hasLongForm: true,
    hasPrivateNetwork: true,
  },
  {
    name: 'interop',
    summary: 'third-party clients: mesos-go, Marathon clients, Prometheus, nginx, dig, OpenSSL',
    needs: [
      ...GO,
      ...DOCKER,
      ...['nginx', 'prometheus', 'python3-marathon', 'bind9-dnsutils', 'openssl', 'curl', 'wget'],
      ...['prometheus-alertmanager', 'micromamba'],
    ],
    conda: { ntfy: 2 },
  },
  {
    name: 'drivers',
    summary: 'frameworks on the libmesos drivers, with a real ZooKeeper',
    needs: ['root', 'iproute2', ...GO, 'zookeeper'],
    hasLongForm: true,
  },
  {
    name: 'languages',
    summary: 'the example frameworks that use the Mesos v1 API without a client library',
    needs: ['go'],
  },
  {
    name: 'terminal',
    summary: 'shell completion, manual pages, and `top` in tmux',
    needs: ['zsh', 'fish', 'tmux', 'mandoc', 'groff'],
  },
  {
    name: 'web',
    summary: 'every page of the web UI in a real browser',
    needs: ['root', 'iproute2', 'chromium-headless-shell', 'nginx', 'micromamba'],
    conda: { traefik: 3 },
    hasLongForm: true,
    hasPrivateNetwork: true,
  },
  {
    name: 'journey',
    summary: "a team's everyday work, from a Compose file to a restore and a drain, is done in a browser alone",
    folders: ['web'],
    files: ['test/web/journey.test.ts'],
    needs: [
      ...['root', 'iproute2', 'nftables', 'busybox-static', 'dnsmasq-base', 'procps', 'openssl', 'micromamba'],
      ...['restic', 'chromium-headless-shell', ...SERVERS],
    ],
    conda: { traefik: 3, 'minio-server': 2025 },
    hasPrivateNetwork: true,
  },
  {
    name: 'release',
    summary: 'the files of a release are built, installed and used',
    needs: [
      ...['root', 'iproute2', 'mmdebstrap', 'micromamba', 'git-history', 'postgresql', 'busybox-static'],
      ...['python3-venv', 'jdk', 'maven', 'doxygen'],
    ],
    longNeeds: [...GUEST, 'lintian', 'qemu-user-static', 'g++-aarch64-linux-gnu'],
    hasLongForm: true,
  },
  {
    name: 'node',
    summary: 'a secured cluster runs an app on the oldest supported Node',
    folders: ['other-node'],
    needs: ['root', 'micromamba'],
  },
  {
    name: 'e2e',
    summary: 'real daemons and commands on loopback',
    folders: ['e2e', 'contract', 'harness'],
    isSelectedByPath: true,
  },
  // Files start in the order of this table. The last three tiers rarely wait, so they keep the cores busy at the end of a run.
  {
    name: 'simulation',
    summary: 'Raft, services and the allocator in long simulations, and the bugs that these must find',
    folders: UNIT_FOLDERS,
    kind: 'slow',
    hasLongForm: true,
  },
  {
    name: 'integration',
    summary: 'the expensive unit, property and golden tests, and samples of the simulations',
    folders: UNIT_FOLDERS,
    files: Object.keys(COSTS).filter((path) => isUnitFile(path) && COSTS[path][1] > MAX_UNIT_CPU_SECONDS),
    isSelectedByPath: true,
    hasLongForm: true,
  },
  {
    name: 'properties',
    summary: 'the property tests of the unit and integration tiers, with twice their CPU time budget',
    folders: UNIT_FOLDERS,
    kind: 'prop',
    env: { MESOCTL_RANDOM_BUDGET_MS: '200' },
  },
];

export const TIERS = [...DEFAULT_TIERS, ...SYSTEM_TIERS];

/** The system tiers of each CI job (.ci/run). The landing job runs `npm test` first. */
export const JOBS = {
  landing: [
    ...['integration', 'e2e', 'multihost', 'containers', 'kills', 'cluster', 'commands', 'founding', 'failover'],
    ...['secured', 'compose', 'services', 'terminal', 'web', 'last-release'],
  ],
  compatibility: [
    ...['guest', 'upgrade', 'scripts', 'frameworks', 'clients', 'release', 'node', 'interop', 'drivers', 'languages'],
    ...['engines', 'guides', 'journey', 'images', 'backups', 'docker', 'api', 'year', 'properties', 'simulation'],
    ...['replicas', 'storage', 'fuzz', 'sanitizers'],
  ],
};

/** Returns the folders of a tier's test files, relative to the project root. */
export function foldersOf({ name, folders = [name] }) {
  return folders.map((folder) => `test/${folder}/`);
}

function isUnitFile(path) {
  return (
    UNIT_FOLDERS.some((folder) => path.startsWith(`test/${folder}/`)) &&
    !EXCLUSIVE_KINDS.some((kind) => path.endsWith(`.${kind}.test.ts`))
  );
}

/** Returns the glob patterns of a tier's test files, as vitest takes them. */
export function patternsOf(tier) {
  const folders = foldersOf(tier);
  if (tier.files !== undefined) return { include: tier.files, exclude: [] };
  if (tier.kind !== undefined)
    return { include: folders.map((folder) => `${folder}**/*.${tier.kind}.test.ts`), exclude: [] };
  const taken = TIERS.flatMap(({ files = [] }) => files).filter((path) => folders.some((one) => path.startsWith(one)));
  return {
    include: folders.map((folder) => `${folder}**/*.test.{ts,tsx}`),
    exclude: [
      ...[...EXCLUSIVE_KINDS, ...(tier.excludedKinds ?? [])].map((kind) => `**/*.${kind}.test.ts`),
      ...taken,
      ...(tier.excludedFiles ?? []),
    ],
  };
}
