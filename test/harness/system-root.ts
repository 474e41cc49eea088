/** The root file system of a small system with an init of its own, as tests of LXC need one: busybox, which needs no libraries. */
import { copyFileSync, mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

const PROGRAMS = 'cat echo grep hostname id ls mknod mount ps readlink sh sleep tail touch'.split(' ');
/** What the init runs; the words in its output. */
export const BOOTED = 'system is up';
export const HALTED = 'going down';

/** One that needs no libraries: Debian's busybox-static. */

/** `service`: a line of a shell. */
export function makeSystemRoot(dir: string, service = 'exec sleep 1000'): void {
  for (const name of ['bin', 'sbin', 'etc', 'tmp']) mkdirSync(join(dir, name), { recursive: true });
  copyFileSync('/bin/busybox', join(dir, 'bin/busybox'));
  for (const name of PROGRAMS) symlinkSync('busybox', join(dir, 'bin', name));
  symlinkSync('../bin/busybox', join(dir, 'sbin/init'));
  writeFileSync(join(dir, 'etc/service'), service);
  const actions = [
    `sysinit:/bin/sh -c "echo ${BOOTED}, \`hostname\`"`,
    'respawn:/bin/sh /etc/service',
    `shutdown:/bin/echo ${HALTED}`,
  ];
  writeFileSync(join(dir, 'etc/inittab'), actions.map((action) => `::${action}\n`).join(''));
}
