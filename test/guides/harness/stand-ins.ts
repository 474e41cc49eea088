/** Stand-ins for the public images that the guides name, assembled from installed Debian packages. */
import { readdirSync, realpathSync } from 'node:fs';
import { join } from 'node:path';
import { directory, symlink } from '../../images/layers.js';
import { buildServerImages, IMAGES, postgresHome, type ServerImage } from '../../images/server-images.js';

const NGINX_CONFIG = `user nginx;
error_log /var/log/nginx/error.log notice;
events {}
http {
  access_log /var/log/nginx/access.log;
  include /etc/nginx/conf.d/*.conf;
}
`;

function busybox(): ServerImage {
  return {
    user: 'nobody',
    installed: { binaries: ['/usr/bin/setpriv'] },
    entrypoint: 'entrypoint.sh',
    files: [],
    config: { Entrypoint: undefined, Cmd: ['/bin/sh'] },
  };
}

function nginx(): ServerImage {
  const image = IMAGES.nginx();
  return {
    ...image,
    files: [
      ...image.files.filter(({ path }) => path.startsWith('var/')),
      { path: 'etc/nginx/nginx.conf', data: NGINX_CONFIG },
      { path: 'etc/nginx/conf.d/default.conf', data: 'server { listen 80; root /usr/share/nginx/html; }\n' },
      { path: 'usr/share/nginx/html/index.html', data: '<!DOCTYPE html>\n<title>Welcome to nginx!</title>\n' },
    ],
    config: { ...image.config, Entrypoint: undefined, Volumes: undefined, ExposedPorts: { '80/tcp': {} } },
  };
}

function withPrograms(image: ServerImage, programs: readonly string[], config: object): ServerImage {
  const installed = { ...image.installed, binaries: [...image.installed.binaries, ...programs] };
  return { ...image, installed, config: { ...image.config, ...config } };
}

function redis(): ServerImage {
  return withPrograms(IMAGES.redis(), ['/usr/bin/redis-cli'], { ExposedPorts: { '6379/tcp': {} } });
}

function postgres(): ServerImage {
  const programs = ['pg_dump', 'pg_dumpall', 'pg_restore', 'createdb'].map((name) => join(postgresHome(), 'bin', name));
  return withPrograms(IMAGES.postgres(), programs, { Volumes: { '/var/lib/postgresql/data': {} } });
}

function python(): ServerImage {
  const library = realpathSync('/usr/bin/python3').replace('/bin/', '/lib/');
  const extensions = readdirSync(join(library, 'lib-dynload')).filter((name) => /^_(ssl|hashlib|sqlite3)\./.test(name));
  return {
    ...busybox(),
    installed: {
      binaries: ['/usr/bin/python3', ...extensions.map((name) => join(library, 'lib-dynload', name))],
      data: [library],
      exclude: ['config-3*', 'test', 'distutils', 'lib2to3', 'pydoc_data', 'unittest', 'ensurepip', 'venv'],
    },
    files: [directory('usr/local'), symlink('usr/local/bin/python', '/usr/bin/python3')],
    config: { Entrypoint: undefined, Cmd: ['python3'] },
  };
}

const STAND_INS = { busybox, nginx, redis, postgres, python };
const ALIASES: Readonly<Record<string, string>> = { alpine: 'busybox', debian: 'busybox', ubuntu: 'busybox' };

/** Returns the `docker save` archive that stands for every tag of an official image, or undefined if there is none. */
export function standInArchive(image: string): string | undefined {
  const name = ALIASES[image] ?? image;
  if (!Object.hasOwn(STAND_INS, name)) return undefined;
  return join(buildServerImages({ images: STAND_INS, packages: [], source: import.meta.filename }), `${name}.tar`);
}

/** Builds all stand-ins unless they are cached, and returns their archives. */
export function listStandInArchives(): readonly string[] {
  return Object.keys(STAND_INS).flatMap((name) => standInArchive(name) ?? []);
}
