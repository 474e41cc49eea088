/**
 * Images of five servers, assembled from installed Debian packages. They are shaped like the official images: the entry point
 * starts as root, prepares the data directory and drops privileges to a user that only the image knows.
 */
import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  realpathSync,
  renameSync,
  rmSync,
  statSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import { homedir, tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { type ImageParts, savedFiles } from '../contract/images/saved-image.js';
import { type TarEntry, tar } from '../unit/fetcher/archives.js';
import { busyboxLayer, copy, directory, type InstalledFiles, installedLayer, sourcePath, symlink } from './layers.js';

/** The uid and gid of the unprivileged user in each image. */
export const SERVER_UID = 999;

const PATH = '/usr/local/bin:/usr/sbin:/usr/bin:/bin';
const PACKAGES = ['postgresql-[0-9]*', 'redis-tools', 'nginx', 'openjdk-*-jre-headless', 'python3-gunicorn'];
const CACHE_RETENTION_MS = 24 * 3600 * 1000;

export interface ServerImage {
  readonly user: string;
  readonly installed: InstalledFiles;
  /** The name of a script in test/images/files. */
  readonly entrypoint: string;
  readonly files: readonly TarEntry[];
  readonly config: object;
}

/** Images that are built and cached together. */
interface ImageSet {
  readonly images: Readonly<Record<string, () => ServerImage>>;
  /** The Debian packages that they need, besides those of the five servers. */
  readonly packages: readonly string[];
  /** The path of the module that defines them. */
  readonly source: string;
}

export const IMAGES = { postgres, redis, nginx, jvm, gunicorn };

/** Returns the directory of the newest PostgreSQL that is installed. */
export function postgresHome(): string {
  return `/usr/lib/postgresql/${Math.max(...readdirSync('/usr/lib/postgresql').map(Number))}`;
}

function postgres(): ServerImage {
  const home = postgresHome();
  const data = '/var/lib/postgresql/data';
  return {
    user: 'postgres',
    installed: {
      binaries: [
        'bin/postgres',
        'bin/initdb',
        'bin/psql',
        'bin/pg_basebackup',
        'bin/pg_isready',
        'lib/plpgsql.so',
        'lib/dict_snowball.so',
      ].map((name) => join(home, name)),
      data: [home.replace('/lib/', '/share/'), '/usr/share/zoneinfo/UTC'],
      exclude: ['man', '*--*--*.sql'],
    },
    entrypoint: 'postgres-entrypoint.sh',
    files: [directory('var/lib/postgresql', 0o750, SERVER_UID), directory('var/run/postgresql', 0o2775, SERVER_UID)],
    config: {
      Cmd: ['postgres'],
      Env: [`PATH=${PATH}:${home}/bin`, `PGDATA=${data}`, 'TZ=UTC'],
      ExposedPorts: { '5432/tcp': {} },
      StopSignal: 'SIGINT',
      Volumes: { [dirname(data)]: {} },
    },
  };
}

function redis(): ServerImage {
  return {
    user: 'redis',
    installed: { binaries: ['/usr/bin/redis-server'] },
    entrypoint: 'entrypoint.sh',
    files: [directory('data', 0o755, SERVER_UID)],
    config: { Cmd: ['redis-server', '--protected-mode', 'no'], WorkingDir: '/data', Volumes: { '/data': {} } },
  };
}

function nginx(): ServerImage {
  return {
    user: 'nginx',
    installed: { binaries: ['/usr/sbin/nginx'] },
    entrypoint: 'nginx-entrypoint.sh',
    files: [
      copy('nginx.conf', 'etc/nginx/nginx.conf'),
      directory('data'),
      directory('var/lib/nginx'),
      symlink('var/log/nginx/access.log', '/dev/stdout'),
      symlink('var/log/nginx/error.log', '/dev/stderr'),
    ],
    config: { Cmd: ['nginx', '-g', 'daemon off;'], StopSignal: 'SIGQUIT', Volumes: { '/data': {} } },
  };
}

function jvm(): ServerImage {
  const home = realpathSync('/usr/lib/jvm/default-java');
  const libraries = ['server/libjvm', 'libjava', 'libjimage', 'libnet', 'libextnet', 'libnio'].map(
    (name) => `lib/${name}.so`,
  );
  const data = ['conf', 'lib/jvm.cfg', 'lib/modules', 'lib/tzdb.dat'];
  return {
    user: 'app',
    installed: {
      binaries: ['bin/java', ...libraries].map((name) => join(home, name)),
      data: data.map((name) => join(home, name)),
      exclude: ['*.properties'],
    },
    entrypoint: 'entrypoint.sh',
    files: [directory('data'), { path: 'app/FileServer.class', data: compileJava(home, 'FileServer') }],
    config: {
      Cmd: ['java', 'FileServer'],
      Env: [`PATH=${home}/bin:${PATH}`],
      WorkingDir: '/app',
      Volumes: { '/data': {} },
    },
  };
}

function compileJava(home: string, className: string): Buffer {
  const output = mkdtempSync(join(tmpdir(), 'mesoctl-javac-'));
  try {
    execFileSync(join(home, 'bin/javac'), ['-d', output, sourcePath(`${className}.java`)]);
    return readFileSync(join(output, `${className}.class`));
  } finally {
    rmSync(output, { recursive: true });
  }
}

function gunicorn(): ServerImage {
  const library = realpathSync('/usr/bin/python3').replace('/bin/', '/lib/');
  const extensions = readdirSync(join(library, 'lib-dynload')).filter((name) => /^_(ssl|ctypes)\./.test(name));
  // Which of the last two gunicorn imports depends on its version.
  const packages = ['gunicorn', 'pkg_resources', 'packaging'].map((name) => `/usr/lib/python3/dist-packages/${name}`);
  return {
    user: 'app',
    installed: {
      binaries: ['/usr/bin/python3', ...extensions.map((name) => join(library, 'lib-dynload', name))],
      data: [library, ...packages.filter(existsSync)],
      exclude: ['config-3*', 'test', 'distutils', 'lib2to3', 'pydoc_data', 'unittest', 'asyncio'],
    },
    entrypoint: 'entrypoint.sh',
    files: [directory('data'), copy('file_server.py', 'app/file_server.py')],
    config: {
      Cmd: 'python3 -m gunicorn --bind :8000 --workers 2 --timeout 0 --access-logfile - file_server:app'.split(' '),
      WorkingDir: '/app',
      Volumes: { '/data': {} },
    },
  };
}

function assemble({ config, entrypoint, files, installed, user }: ServerImage, base: readonly Buffer[]): ImageParts {
  const top = tar([
    { path: 'etc/passwd', data: `root:x:0:0::/root:/bin/sh\n${user}:x:${SERVER_UID}:${SERVER_UID}::/:/bin/sh\n` },
    { path: 'etc/group', data: `root:x:0:\n${user}:x:${SERVER_UID}:\n` },
    copy(entrypoint, 'usr/local/bin/docker-entrypoint.sh', 0o755),
    ...files,
  ]);
  return {
    layers: [...base, installedLayer(installed), top],
    config: { Entrypoint: ['docker-entrypoint.sh'], Env: [`PATH=${PATH}`], ...config },
  };
}

/** Builds one image, in the format of `docker save`. */
export function serverImageArchive(name: keyof typeof IMAGES): Buffer {
  return archiveOf(name, IMAGES[name]());
}

function archiveOf(name: string, image: ServerImage): Buffer {
  const base = [busyboxLayer(), installedLayer({ binaries: ['/usr/bin/setpriv'] })];
  return tar(savedFiles({ [`${name}:latest`]: assemble(image, base) }));
}

/** Builds the images unless they are cached, and returns a directory for an agent's `--docker-registry`. */
export function buildServerImages(
  set: ImageSet = { images: IMAGES, packages: [], source: import.meta.filename },
): string {
  const cache = join(process.env.XDG_CACHE_HOME || join(homedir(), '.cache'), 'mesoctl-test/images');
  const target = join(cache, cacheKey(set));
  mkdirSync(cache, { recursive: true });
  if (!existsSync(target)) buildInto(target, set);
  utimesSync(target, new Date(), new Date());
  // Recently used builds stay, because a run in another checkout may be reading them.
  for (const path of readdirSync(cache).map((name) => join(cache, name))) {
    const usedAt = statSync(path, { throwIfNoEntry: false })?.mtimeMs ?? 0;
    if (usedAt < Date.now() - CACHE_RETENTION_MS) rmSync(path, { recursive: true, force: true });
  }
  return target;
}

/** The result is published by a rename, so concurrent and interrupted runs never see half a build. */
function buildInto(target: string, { images }: ImageSet): void {
  const staging = mkdtempSync(`${target}.`);
  try {
    for (const [name, define] of Object.entries(images))
      writeFileSync(join(staging, `${name}.tar`), archiveOf(name, define()));
    renameSync(staging, target);
  } catch (error) {
    if (!existsSync(target)) throw error;
  } finally {
    rmSync(staging, { recursive: true, force: true });
  }
}

/** Covers the versions of the servers and the sources of the images. */
function cacheKey({ packages, source }: ImageSet): string {
  const hash = createHash('sha256').update(execFileSync('dpkg-query', ['--show', ...PACKAGES, ...packages]));
  const builders = ['layers.ts', 'server-images.ts'].map((name) => join(import.meta.dirname, name));
  for (const path of [source, ...builders, ...readdirSync(sourcePath('.')).map(sourcePath)])
    hash.update(readFileSync(path));
  return hash.digest('hex').slice(0, 16);
}
