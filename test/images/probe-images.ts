/** Small images that run probe.sh. They have the same files, and differ in what their configuration declares. */
import { linkSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { savedFiles } from '../contract/images/saved-image.js';
import { tar } from '../unit/fetcher/archives.js';
import { busyboxLayer, directory, symlink } from './layers.js';

/** `daemon` and `staff` exist on a Debian host too, with other ids. */
const PASSWD = `root:x:0:0::/root:/bin/sh
app:x:1200:1300::/home/app:/bin/sh
daemon:x:1201:1301::/var/empty:/bin/false
`;
const GROUP = `root:x:0:
wheel:x:10:root
app:x:1300:
daemon:x:1301:
staff:x:1400:daemon,app
media:x:1401:app
`;

const CONFIGS = {
  plain: { Cmd: ['probe', 'from CMD'] },
  'no-passwd': { Entrypoint: ['/bin/probe'] },
  declared: {
    Entrypoint: ['probe', 'from ENTRYPOINT'],
    Cmd: ['from CMD'],
    User: 'app',
    WorkingDir: '/home/app',
    Env: ['PATH=/opt/bin:/bin', 'MODE=image', 'EMPTY=', 'TEXT=a b=$MODE'],
    StopSignal: 'SIGQUIT',
    Volumes: { '/srv/seeded': {} },
  },
  numeric: {
    Cmd: ['probe'],
    User: '4000:4001',
    WorkingDir: '/not/in/image',
    Env: ['HOME=/from/image'],
    StopSignal: '10',
    Volumes: { '/srv/missing': {} },
  },
  'shell-form': {
    Entrypoint: ['/bin/sh', '-c', 'exec probe "$0" "$HOME"'],
    Cmd: ['from CMD'],
    StopSignal: 'SIGRTMIN+3',
  },
};

export type ProbeImage = keyof typeof CONFIGS;

/** Writes the images into a directory for `--docker-registry`. Returns the path of an archive for `docker load`. */
export function writeProbeImages(imageDir: string): string {
  const probe = { data: readFileSync(join(import.meta.dirname, 'probe.sh')), mode: 0o755 };
  const app = { uid: 1200, gid: 1300 };
  const files = tar([
    { path: 'bin/probe', ...probe },
    { path: 'opt/bin/other-probe', ...probe },
    directory('home/app', 0o755, app.uid, app.gid),
    directory('srv'),
    directory('srv/empty', 0o700, app.uid, app.gid),
    directory('srv/seeded', 0o2775, app.uid, 1400),
    directory('srv/seeded/nested', 0o1777, 1201),
    { path: 'srv/seeded/nested/.hidden', mode: 0o600, ...app },
    { path: 'srv/seeded/setuid', mode: 0o4755, ...app },
    { path: 'srv/seeded/deleted' },
    { ...symlink('srv/seeded/link', '/etc/passwd'), ...app },
    symlink('srv/alias', '/srv/seeded'),
  ]);
  const top = tar([
    { path: 'etc/passwd', data: PASSWD },
    { path: 'etc/group', data: GROUP },
    directory('srv'),
    directory('srv/seeded', 0o2775, app.uid, 1400),
    { path: 'srv/seeded/.wh.deleted' },
    { path: 'srv/seeded/added', ...app },
  ]);
  const base = [busyboxLayer(), files];
  const images = Object.entries(CONFIGS).map(
    ([name, config]) => [`${name}:latest`, { config, layers: name === 'no-passwd' ? base : [...base, top] }] as const,
  );
  const archive = join(imageDir, 'all.tar');
  writeFileSync(archive, tar(savedFiles(Object.fromEntries(images))));
  for (const name of Object.keys(CONFIGS)) linkSync(archive, join(imageDir, `${name}.tar`));
  return archive;
}
