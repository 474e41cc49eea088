/** `mesoctl dev` as an ordinary user. The test needs root to become that user. */
import { type ChildProcess, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { chownSync, mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Readable } from 'node:stream';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { CommandHost } from '../e2e/cli-process.js';
import { startDev } from '../e2e/dev-fixture.js';
import { FakeHost } from '../harness/fake-host.js';
import { mesoctlPath, sweep, until } from '../harness/process.mjs';
import { tar } from '../unit/fetcher/archives.js';

const NOBODY = 65534;
const IMAGE = '127.0.0.1:5000/web:1';
const read = `require('node:fs').readFileSync(${JSON.stringify(mesoctlPath)})`;
const isCheckoutReadable = spawnSync(process.execPath, ['-e', read], { uid: NOBODY, gid: NOBODY }).status === 0;

it('runs a task without root, and reports the reduced isolation', async (context) => {
  context.skip(!isCheckoutReadable, 'other users cannot read this checkout');
  const script = 'id -u; echo $$ $(ls -d /proc/[0-9]* | wc -l); exit 9';
  const { status, stdout, stderr } = await startDev(['--', 'sh', '-c', script], { HOME: '/' }, NOBODY).done;
  const [uid, processes = ''] = stdout.split('\n');
  expect(status).toBe(9);
  expect(uid).toBe(String(NOBODY));
  expect(stderr).toContain('reduced isolation: without ');
  // Where user namespaces are allowed, the task has its own pid namespace.
  if (stderr.includes('namespaces/pid,')) expect(Number(processes.split(' ')[1])).toBeLessThan(20);
});

describe.skipIf(!isCheckoutReadable)(
  'the cluster of an ordinary user (needs a checkout that other users can read)',
  () => {
    let host: FakeHost;
    let dir: string;
    let registry: ChildProcess;
    let dev: ChildProcess;
    let commands: CommandHost;
    const mesoctl = (...args: string[]) => commands.run(args, { MESOCTL_MASTER: '127.0.0.1:5050' });

    beforeAll(async () => {
      host = await FakeHost.open();
      dir = mkdtempSync(join(tmpdir(), 'mesoctl-unprivileged-'));
      chownSync(dir, NOBODY, NOBODY);
      const layer = tar([
        { path: 'bin/busybox', data: readFileSync('/bin/busybox'), mode: 0o755 },
        { path: 'bin/sh', type: '2', linkPath: 'busybox' },
        { path: 'www/index.html', data: 'hello\n' },
      ]);
      writeFileSync(join(dir, 'layer.tar'), layer);
      registry = host.start(process.execPath, [
        join(import.meta.dirname, 'one-image-registry.mjs'),
        join(dir, 'layer.tar'),
      ]);
      await once(registry.stdout as Readable, 'data');
      // The fake host gets what a workstation has: a tun device with udev's default mode, and a default route, which leads nowhere here.
      host.shell(`set -e; mount -t tmpfs net /dev/net; mknod -m 666 /dev/net/tun c 10 200
      ip link add eth0 up type veth peer name peer0; ip link set peer0 up
      ip address add 192.0.2.1/24 dev eth0; ip route add default via 192.0.2.2`);
      // Other tests' agents have mounts below /dev/shm, which would keep an ordinary user from bind-mounting it.
      host.shell('umount --lazy /dev/shm; mount -t tmpfs shm /dev/shm');
      const user = [`--reuid=${NOBODY}`, `--regid=${NOBODY}`, '--clear-groups'];
      const env = { PATH: process.env.PATH, HOME: dir, TMPDIR: dir };
      dev = host.start('setpriv', [...user, process.execPath, mesoctlPath, 'dev', '--services'], {
        env,
        stdio: 'ignore',
      });
      commands = new CommandHost({ node: [...host.launcher, process.execPath] });
      await until('the services respond', async () => (await mesoctl('app', 'list')).status === 0, { pollMs: 500 });
    });
    afterAll(async () => {
      await commands?.stop();
      if (dev?.kill('SIGTERM')) await once(dev, 'exit');
      registry?.kill();
      await host?.close();
      await sweep(dir);
    });

    it('runs exec commands and COMMAND health checks inside the container', async () => {
      const healthChecks = [
        { protocol: 'COMMAND', command: { value: 'test -e /www/index.html' }, delaySeconds: 0, intervalSeconds: 1 },
      ];
      const container = { type: 'DOCKER', docker: { image: IMAGE } };
      const app = { id: '/checked', cmd: 'busybox sleep 1000', cpus: 0.1, mem: 32, container, healthChecks };
      writeFileSync(join(dir, 'app.json'), JSON.stringify(app));
      const ran = await mesoctl('app', 'deploy', join(dir, 'app.json'));
      expect(ran.status, ran.stderr).toBe(0);
      expect(await mesoctl('app', 'exec', 'checked', '--', 'busybox cat /www/index.html; exit 3')).toMatchObject({
        status: 3,
        stdout: 'hello\n',
        stderr: '',
      });
    });

    it.each([
      ['host', 'conf/key', undefined],
      ['image', '/run/secrets/key', { docker: { image: IMAGE } }],
    ])(
      'provides secrets and files on the file system of the %s, and hides the stored values',
      async (id, path, image) => {
        const call = JSON.stringify({ type: 'SET_SECRET', set_secret: { name: 'db', value: btoa('xyzzy') } });
        host.run('curl', ['-sf', '--noproxy', '*', '--json', call, '127.0.0.1:5050/api/mesoctl/v1']);
        const files = { [path]: { secret: 'db' }, 'site.conf': { content: 'hello' } };
        // The container shares the host's /dev/shm, where this agent stores the values.
        const container = { type: 'MESOS', ...image, linuxInfo: { ipcInfo: { mode: 'SHARE_PARENT' } } };
        const app = {
          id,
          cmd: 'busybox sleep 1000',
          cpus: 0.1,
          mem: 32,
          env: { PW: { secret: 'db' } },
          files,
          container,
        };
        writeFileSync(join(dir, 'app.json'), JSON.stringify(app));
        const ran = await mesoctl('app', 'deploy', join(dir, 'app.json'));
        expect(ran.status, ran.stderr).toBe(0);
        const store = `/dev/shm/mesoctl-private-${NOBODY}`;
        const script = `cd $MESOS_SANDBOX; echo $PW $(busybox cat ${path} site.conf) $(busybox stat -c %a ${path} site.conf); busybox ls ${store} 2>&1`;
        expect((await mesoctl('app', 'exec', id, '--', script)).stdout).toBe('xyzzy xyzzyhello 400 444\n');
        expect(host.run('ls', [store])).toContain('secret-values');
      },
    );

    const publish = (name: string) =>
      mesoctl(
        'app',
        'run',
        name,
        '--image',
        IMAGE,
        '--mem',
        '32',
        '--publish',
        '80',
        '--',
        'busybox httpd -f -p 80 -h /www',
      );

    /** Makes a program unusable on the fake host for the rest of the test. */
    function uninstall(program: string): void {
      const path = host.shell(`realpath "$(command -v ${program})"`).trim();
      host.run('mount', ['--bind', '/dev/null', path]);
      onTestFinished(() => void host.run('umount', [path]));
    }

    it.each([
      ['slirp4netns', 'pasta'],
      ['pasta', 'slirp4netns'],
    ])('publishes a port with %s, and closes it with the app', async (name, other) => {
      uninstall(other);
      const ran = await publish(name);
      expect(ran.status, ran.stderr).toBe(0);
      const port = ran.stdout.trim().split(':').at(-1);
      for (const ip of ['127.0.0.1', '192.0.2.1'])
        await until(
          `${ip} serves the page`,
          () => host.try('curl', ['-s', '--noproxy', '*', `${ip}:${port}`]).stdout === 'hello\n',
        );
      expect((await mesoctl('app', 'exec', name, '--', 'busybox wget -qO- 127.0.0.1')).stdout).toBe('hello\n');
      expect((await mesoctl('app', 'scale', name, '0')).status).toBe(0);
      await until('the port is closed', () => !host.run('ss', ['-ltn']).includes(`:${port} `));
    });

    it('suggests installing slirp4netns or running the agent as root when neither network helper exists', async () => {
      uninstall('pasta');
      uninstall('slirp4netns');
      expect((await publish('unpublished')).stderr).toMatch(/apt-get install slirp4netns.+run the agent as root/s);
      const { stdout } = await mesoctl('why', 'app', 'unpublished');
      expect(stdout).toContain('slirp4netns');
      expect(stdout).not.toContain('app logs');
    });
  },
);
