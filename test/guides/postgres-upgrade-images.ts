/** Stand-ins with PostgreSQL 17 from conda-forge: the server, and an image that also has Debian's older version. */
import { dirname, join } from 'node:path';
import { installFromConda } from '../harness/conda.js';
import { directory, symlink } from '../images/layers.js';
import { buildServerImages, IMAGES, postgresHome, SERVER_UID, type ServerImage } from '../images/server-images.js';
import type { ExtraImages } from './harness/mirror.js';

const BIN = '/usr/lib/postgresql/17/bin';
const DATA = '/var/lib/postgresql/data';
const CONTROL_PROGRAMS = ['pg_controldata', 'pg_ctl', 'pg_resetwal'];
const PROGRAMS = 'postgres initdb psql pg_isready vacuumdb pg_upgrade pg_dump pg_dumpall pg_restore'.split(' ');

/** The programs stay below `prefix`, because conda has written that path into them. */
function server(prefix: string): ServerImage {
  const image = IMAGES.postgres();
  const programs = [...PROGRAMS, ...CONTROL_PROGRAMS].map((name) => `bin/${name}`);
  const parents = prefix.split('/').map((_, i, parts) => parts.slice(1, i + 1).join('/'));
  return {
    ...image,
    installed: {
      binaries: [...programs, 'lib/plpgsql.so', 'lib/dict_snowball.so'].map((path) => join(prefix, path)),
      data: [join(prefix, 'share')],
      exclude: ['doc', 'gtk-doc', 'info', 'locale', 'man', 'terminfo', '*--*--*.sql', 'zoneinfo/*/*'],
    },
    files: [...image.files, ...parents.slice(1).map((path) => directory(path)), symlink(dirname(BIN).slice(1), prefix)],
    config: {
      ...image.config,
      // The official image has this setting in the template of postgresql.conf.
      Cmd: ['postgres', '-c', 'listen_addresses=*'],
      Env: [`PATH=/usr/local/bin:/usr/bin:/bin:${BIN}`, `PGDATA=${DATA}`, 'TZ=UTC'],
      Volumes: { [DATA]: {} },
    },
  };
}

/** It has the variables and the directories of the image tianon/postgres-upgrade. */
function upgrader(prefix: string): ServerImage {
  const [old, next] = [IMAGES.postgres().installed, server(prefix)];
  const oldBin = join(postgresHome(), 'bin');
  const directories = ['15', '15/data', '17', '17/data'].map((path) => `var/lib/postgresql/${path}`);
  return {
    ...next,
    installed: {
      binaries: [...next.installed.binaries, ...old.binaries, ...CONTROL_PROGRAMS.map((name) => join(oldBin, name))],
      data: [...(next.installed.data ?? []), ...(old.data ?? [])],
      exclude: next.installed.exclude ?? [],
    },
    files: [...next.files, ...directories.map((path) => directory(path, 0o755, SERVER_UID))],
    config: {
      Env: [
        ...[`PATH=/usr/local/bin:/usr/bin:/bin:${BIN}`, 'TZ=UTC', `PGBINOLD=${oldBin}`, `PGBINNEW=${BIN}`],
        ...['PGDATAOLD=/var/lib/postgresql/15/data', 'PGDATANEW=/var/lib/postgresql/17/data'],
      ],
      WorkingDir: '/var/lib/postgresql',
    },
  };
}

export async function buildUpgradeImages(): Promise<ExtraImages> {
  const prefix = dirname(await installFromConda('postgresql', 17));
  const images = { server: () => server(prefix), upgrader: () => upgrader(prefix) };
  const dir = buildServerImages({ images, packages: [], source: import.meta.filename });
  return new Map([
    ['postgres:17', join(dir, 'server.tar')],
    ['tianon/postgres-upgrade', join(dir, 'upgrader.tar')],
  ]);
}
