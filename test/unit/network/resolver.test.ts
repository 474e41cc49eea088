/** The resolv.conf of containers that have their own network namespace. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { formatExtraHosts, withDnsSettings } from '../../../src/runtime/network/name-settings.js';
import {
  buildContainerResolvConf,
  hasReachableNameServers,
  readUsableResolvConf,
} from '../../../src/runtime/network/resolver.js';

let dir: string;
beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), 'mesoctl-resolver-'));
});
afterEach(() => rmSync(dir, { recursive: true, force: true }));

function write(name: string, text: string): string {
  writeFileSync(join(dir, name), text);
  return join(dir, name);
}

it('merges the DNS settings of all networks that have a name server', async () => {
  const first = { nameservers: ['10.0.0.1', '10.0.0.2'], domain: 'a.test', search: ['a.test'], options: ['ndots:2'] };
  const second = { nameservers: ['10.0.0.2', '10.0.1.1'], domain: 'b.test', search: ['b.test'], options: [] };
  const silent = { nameservers: [], domain: 'c.test', search: [], options: [] };
  expect(await buildContainerResolvConf([undefined, silent, first, second].map((dns) => ({ dns })))).toBe(
    'domain a.test\nsearch a.test b.test\noptions ndots:2\nnameserver 10.0.0.1\nnameserver 10.0.0.2\nnameserver 10.0.1.1\n',
  );
});

it("uses the host's resolv.conf without its loopback name servers", async () => {
  const stub = write('stub', '# by systemd-resolved\nnameserver 127.0.0.53\noptions edns0\nsearch corp.test\n');
  const behind = write('behind', 'nameserver 192.0.2.53\nnameserver ::1\nsearch corp.test\n');
  const plain = write('plain', 'nameserver 127.0.0.1\nnameserver 192.0.2.1\n');
  expect(await readUsableResolvConf([plain, behind])).toBe('nameserver 192.0.2.1\n');
  expect(await readUsableResolvConf([stub, behind])).toBe('nameserver 192.0.2.53\nsearch corp.test\n');
  expect(await readUsableResolvConf([stub, join(dir, 'none')])).toBe(
    '# by systemd-resolved\noptions edns0\nsearch corp.test\n',
  );
  expect(await readUsableResolvConf([join(dir, 'none')])).toBeUndefined();
  expect(await hasReachableNameServers([stub, behind])).toBe(true);
  expect(await hasReachableNameServers([stub])).toBe(false);
});

it('the forwarder of a network takes the place of the name servers on loopback', async () => {
  const interfaces = [{}, { dnsForwarder: '10.200.0.1' }];
  const stub = write('stub', 'nameserver 127.0.0.53\nnameserver ::1\nnameserver 192.0.2.1\nsearch corp.test\n');
  const behind = write('behind', 'nameserver 192.0.2.53\n');
  expect(await buildContainerResolvConf(interfaces, [stub, behind])).toBe(
    'nameserver 10.200.0.1\nnameserver 192.0.2.1\nsearch corp.test\n',
  );
  expect(await buildContainerResolvConf(interfaces, [behind])).toBe('nameserver 192.0.2.53\n');
});

it.each([
  [{}, 'nameserver 10.0.0.1,domain a,search b,options rotate'],
  [{ servers: ['10.0.0.2'] }, 'domain a,search b,options rotate,nameserver 10.0.0.2'],
  [{ search: ['c', 'd'] }, 'nameserver 10.0.0.1,options rotate,search c d'],
  [{ search: ['.'] }, 'nameserver 10.0.0.1,options rotate'],
  [{ options: ['ndots:2', 'edns0'] }, 'nameserver 10.0.0.1,domain a,search b,options ndots:2 edns0'],
])('replaces only the lines that the DNS settings %j concern', (dns, lines) => {
  const text = 'nameserver 10.0.0.1\ndomain a\nsearch b\noptions rotate\n';
  expect(withDnsSettings(text, { dns } as never)).toBe(`${lines.replaceAll(',', '\n')}\n`);
});

it.each([
  ['host-gateway', '10.0.0.1'],
  ['10.0.0.7', '10.0.0.7'],
])('resolves --add-host db:%s to %s', (given, address) => {
  expect(formatExtraHosts({ extraHosts: [['db', given]] } as never, '10.0.0.1')).toBe(`${address}\tdb\n`);
});
