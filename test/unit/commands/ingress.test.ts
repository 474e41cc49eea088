/** Flags, certificates and the generated file of the ingress. test/multihost checks how Traefik behaves with them. */
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { parse } from 'yaml';
import { systemClock } from '../../../src/base/system/clock.js';
import { type IngressFlags, parseIngressFlags } from '../../../src/cli/cluster/daemon/ingress-flags.js';
import { createTerminalLogger } from '../../../src/cli/cluster/daemon/terminal-logger.js';
import { CertificateDirectory } from '../../../src/daemon/ingress/certificate-directory.js';
import { buildTraefikConfig } from '../../../src/daemon/ingress/traefik-config.js';
import { identityOf, newAuthority } from '../../harness/identities.js';

const DAY_MS = 86_400_000;

const optionsOf = (flags: Partial<IngressFlags> = {}, args: readonly string[] = []) =>
  parseIngressFlags({ 'http-port': 80, 'https-port': 443, name: 'edge', ...flags }, args);

describe('flags', () => {
  test('--listen accepts lists, ranges and repetitions', () => {
    expect([...optionsOf({ listen: ['5432, 9000-9002', '9002'] }).listenPorts]).toEqual([5432, 9000, 9001, 9002]);
  });

  test.each<Partial<IngressFlags>>([
    ...['0', '65536', '9-8', '53/udp', '79-81', '2000-3000'].map((text) => ({ listen: [text] })),
    { 'https-port': 80 },
    { name: 'two words' },
    { 'acme-email': '' },
    { 'acme-directory': 'http://ca.test', 'acme-email': 'a@b.test' },
    { 'cert-dir': '' },
  ])('%j is rejected with the name of the flag', (flags) => {
    expect(() => optionsOf(flags)).toThrow(`--${Object.keys(flags)[0]}: `);
  });

  test.each(['--configFile=x', '--providers.file.filename=x'])('%s is not passed to Traefik', (arg) => {
    expect(() => optionsOf({}, [arg])).toThrow('--extra-config');
  });
});

describe('the Traefik configuration', () => {
  const backends = [{ host: 'fd00::1', port: 31000 }];
  const route = {
    scheme: 'https',
    host: 'a.test',
    path: '',
    app: '/web',
    role: 'a',
    stripPath: false,
    middlewares: [],
    backends,
  };
  const httpOf = (...args: Parameters<typeof buildTraefikConfig>) =>
    parse(buildTraefikConfig(...args).text, { merge: true }).http;

  test.each([
    { host: 'a`) || Host(`b' },
    { path: '/{{env "HOME"}}' },
    { path: '/a\n' },
    { middlewares: ['api@internal'] },
    { scheme: 'udp' },
  ])('omits only the route with %j', (change) => {
    const invalid = { ...route, ...change };
    const { text } = buildTraefikConfig([route], [], optionsOf());
    expect(buildTraefikConfig([invalid, route], [], optionsOf())).toEqual({
      text,
      invalid: [invalid],
      targets: new Map(),
    });
  });

  test('omits only the backend whose host is invalid', () => {
    const mixed = { ...route, backends: [{ host: '{{', port: 1 }, ...backends] };
    expect(buildTraefikConfig([mixed], [], optionsOf())).toEqual(buildTraefikConfig([route], [], optionsOf()));
  });

  test('shares a service between the routes of an app, but not between apps with similar ids', () => {
    const table = ['/a/b', '/a/b', '/a.b'].map((app, i) => ({ ...route, app, host: `${i}.test` }));
    const { services } = httpOf(table, [], optionsOf());
    expect(Object.keys(services)).toEqual(['mesoctl-unavailable', 'mesoctl-a_b-1', 'mesoctl-a_b-2']);
    expect(services['mesoctl-a_b-1'].loadBalancer.servers).toEqual([{ url: 'http://[fd00::1]:31000' }]);
  });

  test('orders certificates only for DNS names that no file covers', () => {
    const hosts = ['a.test', 'x.b.test', 'y.x.b.test', 'c.test', '*.c.test', '*', '192.0.2.1', 'localhost'];
    const table = [...hosts.map((host) => ({ ...route, host })), { ...route, scheme: 'http', host: 'd.test' }];
    const files = [{ hosts: ['a.test', '*.b.test'], chainPem: '', keyPem: '' }];
    const { routers } = httpOf(table, files, optionsOf({ 'acme-email': 'a@b.test' }));
    expect(routers['mesoctl-https'].tls.domains).toEqual([{ main: 'y.x.b.test' }, { main: 'c.test' }]);
  });
});

describe('--cert-dir', () => {
  const authority = newAuthority();
  const issue = (name: string, days = 1) => identityOf(authority, 'agent', { names: [name], days });

  function openDirectory(clock = systemClock) {
    const root = mkdtempSync(join(tmpdir(), 'mesoctl-test-'));
    onTestFinished(() => rmSync(root, { recursive: true }));
    const warnings: string[] = [];
    const logger = createTerminalLogger({
      level: 'warn',
      color: false,
      nowMs: () => 0,
      write: (line) => warnings.push(line),
    });
    const directory = new CertificateDirectory(root, clock, logger);
    /** Writes the files, and returns the chains that are then served. */
    const load = async (files: Record<string, string>) => {
      for (const [name, text] of Object.entries(files)) {
        mkdirSync(dirname(join(root, name)), { recursive: true });
        writeFileSync(join(root, name), text);
      }
      await directory.refresh();
      return directory.certificates.map(({ chainPem }) => chainPem);
    };
    return { directory, load, root, warnings };
  }

  test("reads certbot's layout, pairs and combined files, and prefers the newest certificate", async () => {
    const { load, root, warnings } = openDirectory();
    const [a, b, c, old] = [issue('a.test', 4), issue('b.test', 3), issue('c.test', 2), issue('b.test')];
    symlinkSync('.archive', join(root, 'a.test'));
    const chains = await load({
      '.archive/README': 'text',
      '.archive/cert.pem': a.certificate,
      '.archive/chain.pem': authority.certificate,
      '.archive/fullchain.pem': a.certificate + authority.certificate,
      '.archive/privkey.pem': a.key,
      'b-old.pem': old.certificate + old.key,
      'b.crt': b.certificate,
      'private/b.key': b.key,
      'c.pem': (c.key + c.certificate).replaceAll('\n', '\r\n'),
    });
    expect(chains).toEqual([a.certificate + authority.certificate, b.certificate, c.certificate]);
    expect(warnings).toEqual([]);
  });

  test.each([
    ['in a new file', 'new.pem', ['a.test']],
    ['with a further name', 'new.pem', ['a.test', 'b.test']],
    ['in the same file', 'old.pem', ['a.test']],
  ])('serves a renewed certificate %s only once it is valid', async (_, file, names) => {
    let unixMs = Date.now();
    const { directory, load } = openDirectory({ ...systemClock, now: () => ({ unixMs, monotonicMs: 0 }) });
    const old = issue('a.test', 9);
    const later = vi.spyOn(Date, 'now').mockReturnValue(unixMs + 5 * DAY_MS);
    const renewed = identityOf(authority, 'agent', { names, days: 9 });
    later.mockRestore();
    await load({ 'old.pem': old.certificate + old.key });
    expect(await load({ [file]: `# Renewed\n${renewed.certificate}${renewed.key}` })).toEqual([old.certificate]);
    expect(await directory.refresh()).toBe(false);
    unixMs += 6 * DAY_MS;
    expect(await directory.refresh()).toBe(true);
    expect(await load({})).toEqual([renewed.certificate]);
  });

  test('keeps the old pair until both files are renewed, and drops a deleted certificate', async () => {
    const { load, root, warnings } = openDirectory();
    const [old, renewed] = [issue('a.test'), issue('a.test')];
    symlinkSync('absent', join(root, 'dangling.pem'));
    await load({ 'a.crt': old.certificate, 'a.key': old.key });
    // The comments change the sizes, because these writes may fall within one tick of the file system's clock.
    expect(await load({ 'a.crt': `# The renewed certificate\n${renewed.certificate}` })).toEqual([old.certificate]);
    expect(warnings.join()).toMatch(/a\.crt.*no key/);
    expect(await load({ 'a.key': `# The renewed key\n${renewed.key}` })).toEqual([renewed.certificate]);
    rmSync(join(root, 'a.crt'));
    expect(await load({})).toEqual([]);
  });
});
