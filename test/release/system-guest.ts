/**
 * A QEMU guest that boots a minimal Debian from disk, with systemd and cgroup v2. It receives commands over a serial
 * line. Its network is isolated, except for one host loopback port that is forwarded to its port 5050.
 */
import { once } from 'node:events';
import { copyFileSync, mkdirSync, readFileSync, readlinkSync, symlinkSync, writeFileSync } from 'node:fs';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import { basename, join } from 'node:path';
import { createInterface } from 'node:readline';
import { execa, type ResultPromise } from 'execa';
import { freePorts } from '../harness/cluster.mjs';
import { projectRoot, until } from '../harness/process.mjs';
import { bareDebian, GUEST_CACHE } from './bare-debian.js';

/** The guest's address in QEMU's user-mode network. */
export const GUEST_IP = '10.0.2.15';
const MODULES = ['virtio_pci', 'virtio_blk', 'virtio_net', 'crc32c_generic', 'ext4', 'overlay'];
const DEADLINE_MS = 600_000;

const INIT = `#!/bin/busybox sh
/bin/busybox --install -s /bin
mount -t devtmpfs devtmpfs /dev
for module in $(cat /modules/order); do insmod /modules/$module; done
ip address add ${GUEST_IP}/24 dev eth0 && ip link set eth0 up
until mount -t ext4 /dev/vda /root; do sleep 0.1; done
exec switch_root /root /sbin/init
`;

/** Guest script that runs each base64 input line as a script, and replies with the exit status and base64 output. */
const LISTENER = `stty raw -echo
echo up
while read -r line; do
  printf %s "$line" | base64 -d >/run/script
  sh -e /run/script </dev/null >/run/output 2>&1
  echo "$? $(base64 -w0 /run/output)"
done
`;

const LISTENER_UNIT = `[Service]
Environment=HOME=/root DEBIAN_FRONTEND=noninteractive
ExecStart=/bin/sh -c 'exec sh /listener </dev/ttyS1 >/dev/ttyS1'
`;

export interface GuestSystem {
  readonly root: string;
  /** `modules` is the directory that contains lib/modules. */
  readonly kernel: { readonly image: string; readonly version: string; readonly modules: string };
}

/** Debian 12 with the kernel of test/vm/guest.sh. The guest itself cannot load modules. */
async function debian12(): Promise<GuestSystem> {
  await execa(join(projectRoot, 'test/vm/guest.sh'), ['--setup']);
  const version = readFileSync(join(GUEST_CACHE, 'kernel-version'), 'utf8').trim();
  const kernel = { image: join(GUEST_CACHE, 'vmlinux'), version, modules: join(GUEST_CACHE, 'kernel') };
  return { root: await bareDebian(), kernel };
}

/** Debian 13 with `packages` and its own kernel. */
export async function debian13(packages: readonly string[]): Promise<GuestSystem> {
  // The kernel depends on an initramfs generator, and this is the cheapest.
  const root = await bareDebian(['tiny-initramfs', 'linux-image-amd64', ...packages], 'trixie');
  const image = join(root, readlinkSync(join(root, 'vmlinuz')));
  return { root, kernel: { image, version: basename(image).replace('vmlinuz-', ''), modules: root } };
}

async function makeInitramfs(directory: string, { modules, version }: GuestSystem['kernel']): Promise<string> {
  const tree = join(directory, 'initramfs.tree');
  for (const name of ['bin', 'dev', 'modules', 'root']) mkdirSync(join(tree, name), { recursive: true });
  copyFileSync('/bin/busybox', join(tree, 'bin/busybox'));
  writeFileSync(join(tree, 'init'), INIT, { mode: 0o755 });
  const asked = ['-d', modules, '-S', version, '--show-depends', '--all', ...MODULES];
  const paths = new Set((await execa('modprobe', asked)).stdout.match(/(?<=^insmod )\S+/gm));
  for (const path of paths) copyFileSync(path, join(tree, 'modules', basename(path)));
  await execa('find', ['modules', '-name', '*.xz', '-exec', 'unxz', '{}', '+'], { cwd: tree });
  writeFileSync(join(tree, 'modules/order'), [...paths].map((path) => basename(path, '.xz')).join('\n'));
  await execa('sh', ['-c', 'find . | cpio --quiet -o -H newc -R 0:0 >../initramfs'], { cwd: tree });
  return join(directory, 'initramfs');
}

async function makeDisk(directory: string, root: string, files: Readonly<Record<string, string>>): Promise<string> {
  const [tree, disk] = [join(directory, 'root'), join(directory, 'disk')];
  await execa('cp', ['-a', root, tree]);
  writeFileSync(join(tree, 'etc/hostname'), 'guest\n');
  // Debian's installer writes this file, and no package does.
  writeFileSync(join(tree, 'etc/hosts'), '127.0.0.1 localhost\n127.0.1.1 guest\n');
  writeFileSync(join(tree, 'listener'), LISTENER);
  const units = join(tree, 'etc/systemd/system');
  writeFileSync(join(units, 'listener.service'), LISTENER_UNIT);
  symlinkSync('../listener.service', join(units, 'multi-user.target.wants/listener.service'));
  // Mask the serial getty, which would wait for udev. The guest has no udev.
  symlinkSync('/dev/null', join(units, 'serial-getty@ttyS0.service'));
  for (const [to, from] of Object.entries(files)) copyFileSync(from, join(tree, to));
  await execa('mkfs.ext4', ['-q', '-d', tree, disk, '4G']);
  return disk;
}

export class SystemGuest {
  readonly #lines: string[] = [];
  #line: Socket | undefined;
  #machine: ResultPromise<{ reject: false }> | undefined;

  private constructor(
    readonly directory: string,
    /** Host port that is forwarded to the guest's port 5050. */
    readonly port: number,
  ) {}

  /** Boots a guest. `files` maps guest paths to the host files that are copied there. */
  static async boot(
    directory: string,
    files: Readonly<Record<string, string>>,
    system?: GuestSystem,
  ): Promise<SystemGuest> {
    const { kernel, root } = system ?? (await debian12());
    const [initramfs, disk] = await Promise.all([makeInitramfs(directory, kernel), makeDisk(directory, root, files)]);
    const guest = new SystemGuest(directory, (await freePorts(1))[0] as number);
    try {
      await guest.#start(kernel.image, initramfs, disk);
      return guest;
    } catch (error) {
      await guest.stop();
      throw error;
    }
  }

  async #start(image: string, initramfs: string, disk: string): Promise<void> {
    const server = createServer((line) => {
      this.#line = line;
      line.on('error', () => undefined);
      createInterface({ input: line }).on('line', (text) => this.#lines.push(text));
      server.close();
    });
    await once(server.listen(0, '127.0.0.1').unref(), 'listening');
    // Without norandmaps, QEMU retranslates Node's code at every start.
    const kernel =
      'console=ttyS0 quiet cgroup_no_v1=all mitigations=off nokaslr norandmaps init_on_alloc=0 audit=0 apparmor=0 nowatchdog no_timer_check cryptomgr.notests random.trust_cpu=on';
    const flags =
      `-M q35 -accel tcg,thread=multi -cpu qemu64,+ssse3,+sse4.1,+sse4.2,+popcnt,+rdrand,+rdseed -smp 2 -m 2048
      -nodefaults -no-user-config -display none -monitor none -device virtio-net-pci,netdev=net,romfile=`.split(/\s+/);
    this.#machine = execa(
      'qemu-system-x86_64',
      [
        ...flags,
        ...['-kernel', image, '-initrd', initramfs, '-append', kernel],
        ...['-drive', `file=${disk},format=raw,if=virtio,cache=unsafe`],
        ...['-netdev', `user,id=net,restrict=on,hostfwd=tcp:127.0.0.1:${this.port}-:5050`],
        ...['-serial', `file:${join(this.directory, 'console')}`],
        ...['-serial', `tcp:127.0.0.1:${(server.address() as AddressInfo).port}`],
      ],
      { reject: false },
    );
    await this.#untilUp();
  }

  async #next(what: string): Promise<string> {
    const probe = async () => {
      if (this.#machine?.nodeChildProcess.exitCode !== null)
        throw new Error(`QEMU exited: ${(await this.#machine)?.stderr}`);
      return this.#lines.shift();
    };
    const explain = () => readFileSync(join(this.directory, 'console'), 'utf8').slice(-3000);
    return until(what, probe, { deadlineMs: DEADLINE_MS, explain });
  }

  async #untilUp(): Promise<void> {
    while (!(await this.#next('the guest boots')).endsWith('up'));
  }

  /** Runs `script` in the guest as root with `sh -e`, and resolves with its combined stdout and stderr. */
  async run(script: string): Promise<string> {
    this.#line?.write(`${Buffer.from(script).toString('base64')}\n`);
    const [status, encoded = ''] = (await this.#next(script)).split(' ');
    const output = Buffer.from(encoded, 'base64').toString().trim();
    if (status !== '0') throw new Error(`exit status ${status} of: ${script}\n${output}`);
    return output;
  }

  async reboot(): Promise<void> {
    this.#line?.write(`${Buffer.from('systemctl reboot').toString('base64')}\n`);
    await this.#untilUp();
  }

  async stop(): Promise<void> {
    this.#machine?.kill('SIGKILL');
    await this.#machine;
    this.#line?.destroy();
  }
}
