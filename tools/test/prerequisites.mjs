// What system tiers need beyond the README's prerequisites: how each item is detected, and how to get it.
import { spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { delimiter, isAbsolute, join } from 'node:path';

const GO_SOURCES = '/usr/share/gocode/src/github.com';

/** Debian packages, each with a program or a path that shows it is installed, from Debian or from elsewhere. */
const PACKAGES = {
  'amqp-tools': '/usr/bin/amqp-get',
  'bind9-dnsutils': 'dig',
  buildah: 'buildah',
  'busybox-static': '/bin/busybox',
  bzip2: 'bzip2',
  'chromium-headless-shell': 'chromium-headless-shell',
  'clang-22': 'clang-22',
  'clang-format-22': 'clang-format-22',
  'clang-tidy-22': 'clang-tidy-22',
  'containernetworking-plugins': '/usr/lib/cni/bridge',
  cpio: 'cpio',
  curl: 'curl',
  // The server images and older versions of Spark use Debian's JDK, whichever JDK is on the PATH.
  'default-jdk-headless': '/usr/lib/jvm/default-java/bin/javac',
  'dnsmasq-base': 'dnsmasq',
  pebble: 'pebble',
  'wireguard-go': 'wireguard-go',
  'wireguard-tools': 'wg',
  glewlwyd: 'glewlwyd',
  'docker-registry': 'docker-registry',
  'docker.io': 'dockerd',
  doxygen: 'doxygen',
  e2fsprogs: 'mkfs.ext4',
  fish: 'fish',
  fuse3: 'fusermount3',
  'g++-aarch64-linux-gnu': 'aarch64-linux-gnu-g++',
  'golang-github-gogo-protobuf-dev': `${GO_SOURCES}/gogo/protobuf`,
  'golang-github-mesos-mesos-go-dev': `${GO_SOURCES}/mesos/mesos-go`,
  groff: 'groff',
  iperf3: 'iperf3',
  iproute2: 'ip',
  iptables: 'iptables',
  jq: 'jq',
  kmod: 'modprobe',
  'libclang-rt-22-dev': '/usr/lib/llvm-22/lib/clang/22/lib/linux',
  'libcurl4-openssl-dev': '/usr/share/doc/libcurl4-openssl-dev',
  'libgtest-dev': '/usr/include/gtest/gtest.h',
  'libmpich-dev': '/usr/share/doc/libmpich-dev',
  'libnbd-bin': 'nbdfuse',
  'libopenmpi-dev': '/usr/share/doc/libopenmpi-dev',
  'libsasl2-modules': '/usr/share/doc/libsasl2-modules',
  libsvn1: '/usr/share/doc/libsvn1',
  lintian: 'lintian',
  'llvm-22': 'llvm-symbolizer-22',
  lxc: 'lxc-start',
  mandoc: 'mandoc',
  mmdebstrap: 'mmdebstrap',
  mpich: 'mpiexec.hydra',
  nbdkit: 'nbdkit',
  nftables: 'nft',
  nginx: '/usr/sbin/nginx',
  'nlohmann-json3-dev': '/usr/include/nlohmann/json.hpp',
  'openmpi-bin': 'mpirun.openmpi',
  openssl: 'openssl',
  passt: 'pasta',
  shellcheck: 'shellcheck',
  skopeo: 'skopeo',
  slirp4netns: 'slirp4netns',
  socat: 'socat',
  podman: '/usr/bin/podman',
  postgresql: 'pg_createcluster',
  procps: 'pgrep',
  prometheus: 'promtool',
  'prometheus-alertmanager': 'prometheus-alertmanager',
  'python3-gunicorn': '/usr/lib/python3/dist-packages/gunicorn',
  'python3-marathon': '/usr/lib/python3/dist-packages/marathon',
  'python3-rq': '/usr/lib/python3/dist-packages/rq',
  'python3-venv': '/usr/share/doc/python3-venv',
  'qemu-system-x86': 'qemu-system-x86_64',
  'qemu-user-static': 'qemu-aarch64-static',
  'rabbitmq-server': '/usr/lib/rabbitmq/bin/rabbitmq-server',
  restic: 'restic',
  rsyslog: '/usr/sbin/rsyslogd',
  'redis-server': '/usr/bin/redis-server',
  sqlite3: '/usr/bin/sqlite3',
  tmux: 'tmux',
  ufw: '/usr/sbin/ufw',
  wget: 'wget',
  'wireshark-common': 'dumpcap',
  xfsprogs: 'mkfs.xfs',
  'xz-utils': 'xz',
  zookeeper: '/usr/share/java/zookeeper.jar',
  zsh: 'zsh',
  zstd: 'zstd',
};

/** Prerequisites that apt cannot install. */
const OTHERS = {
  root: { isMet: () => process.geteuid?.() === 0, remedy: 'run it as root' },
  micromamba: {
    isMet: () => isInstalled('micromamba'),
    remedy: 'put micromamba on the PATH (it installs other versions of Node)',
  },
  jdk: {
    isMet: () => hasVersion(['javac', '--version'], 25, 0),
    remedy: 'put JDK 25 or later on the PATH',
  },
  maven: {
    isMet: () => hasVersion(['mvn', '--version'], 3, 10),
    remedy: 'put Maven 3.10 or later on the PATH',
  },
  'git-history': {
    isMet: () => gitOutput('rev-parse', '--is-shallow-repository') === 'false',
    remedy: 'run it in a git clone with the whole history (git fetch --unshallow)',
  },
  cmake: { isMet: () => hasVersion(['cmake', '--version'], 4, 4), remedy: 'put CMake 4.4 or later on the PATH' },
  gcc: { isMet: () => hasVersion(['c++', '-dumpfullversion'], 16, 0), remedy: 'put GCC 16 or later on the PATH' },
  go: { isMet: () => hasVersion(['go', 'version'], 1, 27), remedy: 'put Go 1.27 or later on the PATH' },
};

/** Returns whether the first version number that a command prints is at least `major`.`minor`. */
function hasVersion([program, ...args], major, minor) {
  const version = spawnSync(program, args, { encoding: 'utf8' }).stdout?.match(/\b(?:go)?(\d+)(?:\.(\d+))?\b/);
  return Boolean(version) && (Number(version[1]) - major || Number(version[2] ?? 0) - minor) >= 0;
}

/** Returns the trimmed output of a git command in this checkout, or undefined if the command fails. */
function gitOutput(...args) {
  const { status, stdout } = spawnSync('git', args, { cwd: import.meta.dirname, encoding: 'utf8' });
  return status === 0 ? stdout.trim() : undefined;
}

function isInstalled(programOrPath) {
  if (isAbsolute(programOrPath)) return existsSync(programOrPath);
  // The PATH of an ordinary user lacks the sbin folders, and an installed package must not be reported as missing.
  const folders = [...(process.env.PATH ?? '').split(delimiter), '/usr/sbin', '/sbin'];
  return folders.some((folder) => existsSync(join(folder, programOrPath)));
}

/** Returns the Debian packages among `needs` that are not installed. */
export function findMissingPackages(needs) {
  const packages = [...new Set(needs)].filter((name) => !Object.hasOwn(OTHERS, name));
  return packages.filter((name) => {
    if (!Object.hasOwn(PACKAGES, name))
      throw new Error(`Unknown prerequisite "${name}". Add it to ${import.meta.filename}`);
    return !isInstalled(PACKAGES[name]);
  });
}

/** Returns what the user has to do before a tier with these `needs` can run. Empty if the tier can run. */
export function findRemedies(needs) {
  const packages = findMissingPackages(needs);
  const unmet = Object.entries(OTHERS).filter(([name, { isMet }]) => needs.includes(name) && !isMet());
  return [
    ...(packages.length > 0 ? [`apt-get install --no-install-recommends ${packages.join(' ')}`] : []),
    ...unmet.map(([, { remedy }]) => remedy),
  ];
}
