/** The images of the projects in this folder, assembled from installed Debian packages. */
import { execFileSync } from 'node:child_process';
import { existsSync, realpathSync } from 'node:fs';
import { dirname } from 'node:path';
import { directory } from '../../images/layers.js';
import { buildServerImages, IMAGES, type ServerImage } from '../../images/server-images.js';

const find = (...args: readonly string[]) => execFileSync('find', args, { encoding: 'utf8' }).trim().split('\n');

/** Like the official image, it has a default site in conf.d. */
function nginx(): ServerImage {
  const image = IMAGES.nginx();
  const files = [
    ...image.files.filter(({ path }) => path !== 'etc/nginx/nginx.conf'),
    { path: 'etc/nginx/nginx.conf', data: 'user nginx; events {} http { include conf.d/*.conf; }' },
    { path: 'etc/nginx/conf.d/default.conf', data: 'server { listen 80; return 200 "default site"; }' },
  ];
  return { ...image, files, config: { ...image.config, ExposedPorts: { '80/tcp': {} } } };
}

function redis(): ServerImage {
  const image = IMAGES.redis();
  const installed = { binaries: [...image.installed.binaries, '/usr/bin/redis-cli'] };
  return { ...image, installed, config: { ...image.config, ExposedPorts: { '6379/tcp': {} } } };
}

/** gunicorn and RQ. */
function python(): ServerImage {
  const image = IMAGES.gunicorn();
  const { binaries, data = [], exclude = [] } = image.installed;
  const packages = ['rq', 'redis', 'click', 'deprecated', 'wrapt', 'async_timeout', 'croniter', 'dateutil', 'pytz'];
  // Which of these RQ needs depends on its version.
  const paths = packages.map((name) => `/usr/lib/python3/dist-packages/${name}`).filter(existsSync);
  const installed = { binaries, data: [...data, ...paths], exclude: exclude.filter((name) => name !== 'asyncio') };
  return { ...image, installed };
}

/** It has no entry point, so it also serves as a plain BusyBox that runs as root. */
function sqlite(): ServerImage {
  const installed = { binaries: ['/usr/bin/sqlite3'] };
  return { user: 'app', installed, entrypoint: 'entrypoint.sh', files: [], config: { Entrypoint: [] } };
}

function rabbitmq(): ServerImage {
  const server = realpathSync('/usr/lib/rabbitmq/bin/rabbitmq-server');
  const clients = ['declare-queue', 'publish', 'get'].map((name) => `/usr/bin/amqp-${name}`);
  return {
    user: 'rabbitmq',
    installed: {
      binaries: [
        ...find('/usr/lib/erlang', '-name', 'beam.smp', '-o', '-name', 'epmd', '-o', '-name', 'crypto.so'),
        ...clients,
      ],
      data: ['/usr/bin/erl', '/usr/lib/erlang', dirname(dirname(server))],
      // The server needs no plugin named rabbitmq_* except rabbitmq_prelaunch.
      exclude: ['escript', 'include', 'snmp-*', 'plugins/rabbitmq_[!p]*', 'rabbitmq_peer*', 'rabbitmq_prometheus*'],
    },
    entrypoint: 'entrypoint.sh',
    files: [directory('data')],
    config: {
      Cmd: [server],
      Env: [
        'PATH=/usr/local/bin:/usr/bin:/bin',
        'HOME=/data',
        'RABBITMQ_MNESIA_BASE=/data/mnesia',
        'RABBITMQ_LOGS=-',
        'RABBITMQ_LOG_BASE=/tmp',
      ],
      ExposedPorts: { '5672/tcp': {} },
    },
  };
}

/** Returns a directory with one archive for each image. */
export function buildProjectImages(): string {
  return buildServerImages({
    images: { nginx, postgres: IMAGES.postgres, python, rabbitmq, redis, sqlite },
    packages: ['amqp-tools', 'erlang-base', 'python3-rq', 'rabbitmq-server', 'sqlite3'],
    source: import.meta.filename,
  });
}
