import { once } from 'node:events';
import { readlinkSync } from 'node:fs';
import { afterEach, describe, expect, it } from 'vitest';
import { FakeHost } from '../harness/fake-host.js';

const SERVER = `require('node:net').createServer((socket) => socket.end('hello')).listen(7000, () => console.log('up'))`;
const CLIENT = `require('node:net').connect(7000, '192.0.2.2').pipe(process.stdout)`;

describe('a fake host', () => {
  const hosts: FakeHost[] = [];
  const open = async (): Promise<FakeHost> => {
    const host = await FakeHost.open();
    hosts.push(host);
    return host;
  };
  afterEach(() => Promise.all(hosts.splice(0).map((host) => host.close())));

  it('has its own network namespace and mounts, and reports failed commands', async () => {
    const host = await open();
    expect(host.shell('readlink /proc/self/ns/net')).not.toBe(`${readlinkSync('/proc/self/ns/net')}\n`);
    expect(host.shell('mount -t tmpfs fake-host-test /mnt && grep -c fake-host-test /proc/mounts')).toBe('1\n');
    expect(host.shell('ip -o link')).toMatch(/^1: lo: <LOOPBACK,UP[^\n]*\n$/);
    expect(() => host.run('sh', ['-c', 'echo why >&2; exit 3'])).toThrow(/exit status 3\nwhy/);
  });

  it('reaches another fake host over a virtual link', async () => {
    const [host, other] = [await open(), await open()];
    host.connect(other, 'cable', '192.0.2.1/24', '192.0.2.2/24');
    const server = other.start(process.execPath, ['-e', SERVER], { stdio: ['ignore', 'pipe', 'inherit'] });
    if (server.stdout !== null) await once(server.stdout, 'data');
    expect(host.run(process.execPath, ['-e', CLIENT])).toBe('hello');
    server.kill();
    await once(server, 'exit');
  });
});
