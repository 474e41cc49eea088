/** Builds a minimal root filesystem with its own init for LXC tests, from a statically linked busybox. */
import { copyFileSync, mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

const PROGRAMS = 'cat echo grep hostname id ls mknod mount ps readlink sh sleep tail touch'.split(' ');
/** The messages that init prints at boot and at shutdown. */
export const BOOTED = 'system is up';
export const HALTED = 'going down';

/** Creates the root filesystem in `dir` from Debian's busybox-static. `service` is the shell command that init runs. */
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
