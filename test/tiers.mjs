// The table of test tiers. Each tier is a vitest project (vitest.config.ts); the test commands (tools/test.mjs) and the
// CI selection (tools/test/select-tiers.mjs) read the same rows.

/**
 * @typedef {object} Tier
 * @property {string} name
 * @property {string} summary
 * @property {string[]} [folders] Folders below test/ that hold the tier's files. Default: the folder of its name.
 * @property {string} [kind] The tier takes only the files named *.KIND.test.ts.
 * @property {Record<string, string>} [env] Environment variables of the tier's workers.
 * @property {number} [seedOffset] Is added to the commit's seed, so that the tier checks other cases than `npm test`.
 * @property {string[]} [needs] Keys of PREREQUISITES in tools/test/prerequisites.mjs.
 * @property {Record<string, number>} [conda] Major versions of conda-forge packages to cache before the tier starts.
 * @property {string[]} [installers] Modules below test/ whose `install()` caches other programs before the tier starts.
 * @property {string[]} [longNeeds] Additional prerequisites of the long form.
 * @property {string[]} [sources] Path prefixes of the code that the tier exists to test. A change there selects it in CI.
 * @property {number} [seconds] Approximate share of a CI run on two cores. It orders tiers and sizes the rotation.
 * @property {boolean} [hasLongForm] `npm run test:long` runs the tier, with `isLong` (test/harness/long.ts) set.
 * @property {boolean} [isNeverRerun] A failure is final: the tier is deterministic, or a rerun could hide a real fault.
 * @property {boolean} [hasPrivateNetwork] Each test file runs in a new network namespace.
 */

const UNIT_FOLDERS = ['unit', 'golden', 'sim'];

/** The tiers of `npm test`. They need only what the README lists. @type {Tier[]} */
export const DEFAULT_TIERS = [
  { name: 'e2e', summary: 'real daemons and commands on loopback', folders: ['e2e', 'contract', 'harness'] },
  {
    name: 'unit',
    summary: 'unit, property and golden tests, and samples of the simulations',
    folders: UNIT_FOLDERS,
    hasLongForm: true,
    isNeverRerun: true,
  },
  {
    name: 'mocked',
    summary: 'unit tests that replace a module with vi.mock',
    folders: ['unit'],
    kind: 'mocked',
    isNeverRerun: true,
  },
];

const GO = ['golang-go', 'golang-github-mesos-mesos-go-dev', 'golang-github-gogo-protobuf-dev'];
const DOCKER = ['root', 'docker.io', 'iproute2', 'iptables', 'busybox-static'];
const SERVERS = ['postgresql', 'redis-server', 'nginx', 'default-jdk-headless', 'python3-gunicorn'];
const GUEST = ['qemu-system-x86', 'busybox-static', 'cpio', 'kmod', 'xz-utils'];

/** The tiers of `npm run test:system`. @type {Tier[]} */
export const SYSTEM_TIERS = [
  {
    name: 'frameworks',
    summary: 'Singularity, Toil, task_processing and libmesos, as published, through failovers and restarts',
    needs: [...DOCKER, 'micromamba', 'maven', 'zookeeper', 'libsvn1', 'libsasl2-modules', 'openssl', 'curl'],
    longNeeds: ['git-history', 'nftables'],
    installers: ['frameworks/install-singularity.ts', 'frameworks/install-python.ts'],
    sources: ['src/daemon/master/', 'src/daemon/agent/', 'src/daemon/libprocess/', 'src/offers/', 'docs/migration.md'],
    seconds: 200,
    hasLongForm: true,
    hasPrivateNetwork: true,
  },
  {
    name: 'clients',
    summary: 'the Python, Java and C++ libraries are linted, tested, installed and run against a secured cluster',
    needs: [
      ...['root', 'iproute2', 'openssl', 'python3-venv', 'default-jdk-headless', 'maven'],
      ...['cmake', 'libcurl4-openssl-dev', 'nlohmann-json3-dev', 'libgtest-dev', 'clang-tidy', 'clang-format'],
    ],
    sources: [
      'clients/',
      'examples/',
      'src/client/',
      'src/sdk/',
      'src/services/api/',
      'src/cli/context/',
      'src/services/http/native/',
    ],
    seconds: 200,
    hasLongForm: true,
  },
  {
    name: 'containers',
    summary: 'namespaces, images, networks, volumes and LXC',
    needs: [
      ...['root', 'iproute2', 'iptables', 'nftables', 'containernetworking-plugins', 'git-history'],
      ...['passt', 'slirp4netns', 'ufw'],
      ...['busybox-static', 'lxc', 'docker-registry', 'e2fsprogs', 'openssl', 'curl', 'procps'],
      ...['bzip2', 'xz-utils', 'zstd'],
    ],
    sources: ['src/runtime/', 'src/daemon/agent/'],
    seconds: 260,
    hasLongForm: true,
  },
  {
    name: 'docker',
    summary: 'tasks in a real Docker Engine',
    needs: [...DOCKER, 'nftables', 'curl', 'docker-registry'],
    sources: ['src/runtime/docker/', 'src/runtime/supervisor/', 'src/runtime/network/bridge/'],
    seconds: 65,
    hasLongForm: true,
  },
  {
    name: 'images',
    summary: 'images are built, real servers run from them, and containers are compared with those of docker run',
    needs: [...DOCKER, 'nftables', 'docker-registry', 'skopeo', 'buildah', 'podman', ...SERVERS],
    sources: [
      'src/runtime/',
      'src/daemon/agent/',
      'src/services/placement/',
      'src/cli/launch/',
      'src/cli/image/',
      'src/wire/docker-',
    ],
    seconds: 55,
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
      'micromamba',
      'podman',
      'postgresql',
      'procps',
      'restic',
      'sqlite3',
    ],
    longNeeds: ['xfsprogs'],
    conda: { 'minio-server': 2025, restic: 0 },
    sources: [
      'docs/disaster-recovery.md',
      'src/runtime/volumes/',
      'src/runtime/cgroups/',
      'src/cli/volume/',
      'src/services/core/',
      'src/daemon/agent/shell/',
    ],
    seconds: 85,
    hasLongForm: true,
    hasPrivateNetwork: true,
  },
  {
    name: 'kills',
    summary: "agent, supervisors and executors are killed at each point of a container's life",
    needs: ['root'],
    sources: ['src/runtime/supervisor/', 'src/runtime/launcher/', 'src/daemon/agent/checkpoint/'],
    seconds: 10,
    hasLongForm: true,
  },
  {
    name: 'guest',
    summary: 'cgroup v2 limits in a QEMU guest',
    folders: ['vm'],
    needs: [...GUEST, ...DOCKER, 'lxc', 'xfsprogs', 'e2fsprogs'],
    sources: ['src/runtime/cgroups/', 'src/runtime/isolators/', 'src/runtime/disk/', 'src/runtime/devices/'],
    seconds: 220,
  },
  {
    name: 'cluster',
    summary: 'clusters of several masters on loopback, under restarts and kills',
    sources: [
      'src/daemon/master/',
      'src/daemon/auth/',
      'src/raft/node/',
      'src/daemon/link/',
      'src/cli/master/',
      'src/client/',
    ],
    seconds: 85,
    hasLongForm: true,
  },
  {
    name: 'commands',
    summary: 'the command line against real daemons',
    needs: ['root', 'rsyslog'],
    sources: [
      'docs/logs.md',
      'src/cli/',
      'src/commands/',
      'src/daemon/dev/',
      'src/daemon/emulator/',
      'src/services/',
      'src/client/',
    ],
    seconds: 115,
  },
  {
    name: 'founding',
    summary: 'masters lose their disks and restart; a second cluster never forms',
    sources: ['src/raft/core/bootstrap/', 'src/raft/node/', 'src/raft/sqlite/'],
    seconds: 50,
    hasLongForm: true,
  },
  {
    name: 'failover',
    summary: 'leaders are killed, stopped and partitioned; the history is linearizable',
    needs: ['root', 'iproute2', ...GO],
    sources: ['src/raft/', 'src/daemon/master/registry/', 'src/daemon/link/'],
    seconds: 40,
    hasLongForm: true,
    hasPrivateNetwork: true,
  },
  {
    name: 'secured',
    summary: 'certificate renewal, CA rotation and a packet capture across network namespaces',
    needs: ['root', 'iproute2', 'wireshark-common'],
    sources: [
      'src/security/',
      'src/net/',
      'src/daemon/auth/',
      'src/daemon/agent/auth/',
      'src/daemon/master/accounts/',
      'src/daemon/master/auth/',
      'src/daemon/master/ca/',
      'src/daemon/master/http/auth/',
    ],
    seconds: 25,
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
    sources: [
      'examples/mpi/',
      'src/cli/ingress/',
      'src/daemon/master/sso/',
      'src/services/',
      'src/runtime/volumes/',
      'src/cli/volume/',
      'src/cli/compose/',
      'src/cli/project/',
      'src/security/',
      'src/runtime/network/',
      'src/daemon/link/',
      'src/cli/context/',
    ],
    seconds: 400,
    hasLongForm: true,
    hasPrivateNetwork: true,
  },
  {
    name: 'tutorial',
    summary: 'the commands of docs/tutorial.md on three hosts',
    needs: [
      'root',
      'iproute2',
      'nftables',
      'busybox-static',
      'dnsmasq-base',
      'curl',
      'procps',
      'openssl',
      'micromamba',
      ...SERVERS,
    ],
    conda: { traefik: 3 },
    sources: ['docs/tutorial.md'],
    seconds: 40,
    hasPrivateNetwork: true,
  },
  {
    name: 'compose',
    summary: 'Compose files are read as docker-compose reads them',
    needs: ['micromamba'],
    conda: { 'docker-compose': 5 },
    sources: ['src/cli/compose/'],
    seconds: 3,
    isNeverRerun: true,
  },
  {
    name: 'services',
    summary: 'rolling updates and scheduled jobs while their scheduler is killed',
    sources: ['src/services/', 'src/daemon/master/history/', 'src/daemon/master/notifications/'],
    seconds: 75,
    hasLongForm: true,
  },
  {
    name: 'api',
    summary: "the native API is used with Python's urllib, and fuzzed with Schemathesis",
    needs: ['python3-venv'],
    sources: ['src/services/http/', 'src/services/api/', 'src/services/plan/', 'src/services/spec/native/'],
    seconds: 70,
    hasLongForm: true,
  },
  {
    name: 'upgrade',
    summary: 'rolling upgrades from each release, and clusters of two releases',
    needs: ['git-history'],
    sources: [
      ...['src/wire/proto/mesoctl/', 'src/daemon/link/', 'src/daemon/master/registry/', 'src/daemon/agent/checkpoint/'],
      ...['src/raft/sqlite/', 'src/raft/transport/', 'src/services/store/', 'src/cli/upgrade/'],
      'src/services/compat/',
    ],
    seconds: 210,
    hasLongForm: true,
  },
  {
    name: 'scripts',
    summary: "scripts that follow each release's manual still have the same outcomes",
    needs: ['root', 'iproute2', 'nftables', 'busybox-static', 'docker-registry', 'restic', 'curl', 'jq', 'shellcheck'],
    longNeeds: ['git-history'],
    sources: ['src/cli/'],
    seconds: 60,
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
    sources: [
      'src/daemon/master/notifications/',
      'src/wire/',
      'src/http/',
      'src/services/http/',
      'src/services/auth/',
      'src/services/dns/',
      'src/daemon/metrics/',
      'monitoring/',
    ],
    seconds: 45,
  },
  {
    name: 'drivers',
    summary: 'frameworks on the libmesos drivers, with a real ZooKeeper',
    needs: ['root', 'iproute2', ...GO, 'zookeeper'],
    sources: ['src/daemon/libprocess/', 'src/daemon/master/drivers/', 'src/daemon/agent/drivers/'],
    seconds: 40,
    hasLongForm: true,
  },
  {
    name: 'languages',
    summary: 'the example frameworks that use the Mesos v1 API without a client library',
    needs: GO,
    sources: ['examples/go/', 'examples/javascript/'],
    seconds: 20,
  },
  {
    name: 'terminal',
    summary: 'shell completion, manual pages, and `top` in tmux',
    needs: ['zsh', 'fish', 'tmux', 'mandoc', 'groff'],
    sources: ['src/cli/completion/', 'src/cli/top/', 'src/views/tui/', 'man/'],
    seconds: 25,
  },
  {
    name: 'web',
    summary: 'every page of the web UI in a real browser',
    needs: ['root', 'iproute2', 'chromium-headless-shell', 'nginx'],
    sources: [
      'src/views/web/',
      'src/views/web-backend/',
      'src/views/control/',
      'src/views/operations/',
      'tools/web.mjs',
    ],
    seconds: 110,
    hasLongForm: true,
    // Chromium aborts its requests with ERR_NETWORK_CHANGED whenever another test adds an interface to its namespace.
    hasPrivateNetwork: true,
  },
  {
    name: 'release',
    summary: 'the files of a release are built, installed and used',
    needs: [
      ...['root', 'iproute2', 'mmdebstrap', 'micromamba', 'git-history', 'postgresql', 'busybox-static'],
      ...['python3-venv', 'default-jdk-headless', 'maven'],
    ],
    longNeeds: [...GUEST, 'lintian', 'qemu-user-static', 'g++-aarch64-linux-gnu'],
    sources: [
      'packaging/',
      'tools/release',
      'tools/prepare.mjs',
      'package.json',
      'tools/bundle.mjs',
      'src/cli/single-executable/',
      'bin/',
      'docs/install.md',
    ],
    seconds: 130,
    hasLongForm: true,
  },
  {
    name: 'node',
    summary: 'unit tests on the Node and the SQLite that releases carry',
    folders: ['other-node'],
    needs: ['micromamba'],
    sources: ['package-lock.json'],
    seconds: 45,
    hasLongForm: true,
    isNeverRerun: true,
  },
  // Files start in the order of this table. These two tiers never wait, so they keep the cores busy at the end of a run.
  {
    name: 'simulation',
    summary: 'Raft, services and the allocator in long simulations, and the bugs that these must find',
    folders: UNIT_FOLDERS,
    kind: 'slow',
    sources: [
      'src/raft/core/',
      'src/raft/sqlite/',
      'src/offers/',
      'src/simulator/',
      'src/services/core/',
      'test/sim/',
      'test/reference/',
    ],
    seconds: 100,
    hasLongForm: true,
    isNeverRerun: true,
  },
  {
    name: 'properties',
    summary: 'the property tests of the unit tier, with another seed and twice their CPU time budget',
    folders: UNIT_FOLDERS,
    kind: 'prop',
    env: { MESOCTL_RANDOM_BUDGET_MS: '200' },
    seedOffset: 1,
    sources: ['src/offers/', 'src/daemon/master/core/', 'src/daemon/agent/core/', 'src/services/core/'],
    seconds: 35,
    isNeverRerun: true,
  },
];

export const TIERS = [...DEFAULT_TIERS, ...SYSTEM_TIERS];

/** Returns the folders of a tier's test files, relative to the project root. */
export function foldersOf({ name, folders = [name] }) {
  return folders.map((folder) => `test/${folder}/`);
}

/** Files of these kinds belong only to the tier of that kind. A *.prop.test.ts file is in the unit tier as well. */
export const EXCLUSIVE_KINDS = ['mocked', 'slow'];

/** Returns whether a file in one of the tier's folders is a test file of the tier. */
export function isFileOf({ kind }, path) {
  const hasKind = (name) => path.endsWith(`.${name}.test.ts`);
  return kind === undefined ? /\.test\.tsx?$/.test(path) && !EXCLUSIVE_KINDS.some(hasKind) : hasKind(kind);
}
