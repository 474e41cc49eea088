import { existsSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { getErrorMessage } from '../../../src/base/error.js';
import type { CniNetwork } from '../../../src/runtime/network/cni/cni-network.js';
import { type CniNetworks, cniNetworks } from '../../../src/runtime/network/cni/cni-networks.js';
import type { AttachRequest, Network } from '../../../src/runtime/network/network.js';
import { FakeCniPlugins } from './fake-cni-plugins.js';

const ID = '00000000-0000-4000-8000-000000000001';
const INTERFACE = { containerId: ID, namespacePath: '/run/none', interfaceName: 'eth0' };
const ADDRESS = { cniVersion: '1.0.0', ips: [{ address: '10.1.2.3/24' }] };

function request(more: Partial<AttachRequest> = {}): AttachRequest {
  return { ...INTERFACE, portMappings: [], info: { name: 'web' }, ...more };
}

function echoJson(result: unknown): string {
  return `echo '${JSON.stringify(result)}'`;
}

function isAlive(pid: number): boolean {
  try {
    return !/^State:\s+[ZX]/m.test(readFileSync(`/proc/${pid}/status`, 'utf8'));
  } catch {
    return false;
  }
}

describe('CNI networks', () => {
  let written: FakeCniPlugins;
  let networks: CniNetworks;
  let warnings: string[];
  beforeEach(() => {
    written = new FakeCniPlugins();
    warnings = [];
    const logger = {
      debug: () => undefined,
      info: () => undefined,
      warn: (fields: object) => void warnings.push(JSON.stringify(fields)),
      error: () => undefined,
      child: () => logger,
    };
    networks = cniNetworks({
      pluginDirs: ['/no/such/directory', written.pluginDir],
      configDir: written.configDir,
      logger,
    });
  });
  afterEach(() => written.remove());

  async function find(name = 'web', plan?: unknown): Promise<Network> {
    const network = await networks.find(name, plan);
    if (network === undefined) throw new Error(`no network ${name}`);
    return network;
  }

  async function attach(more: Partial<AttachRequest> = {}) {
    const network = await find();
    const plan = JSON.parse(JSON.stringify(await network.plan(request(more)))) as unknown;
    return { network, plan, attached: await network.attach(request(more), plan) };
  }

  it.each([
    [{ type: 'bridge', isGateway: true }, true],
    [{ type: 'bridge', isDefaultGateway: true }, true],
    [{ type: 'ptp' }, true],
    [{ type: 'macvlan' }, false],
  ])('prepares the host before %j runs, with forwarding: %s', async (plugin, expected) => {
    written.write(plugin.type, echoJson(ADDRESS));
    written.configure('web.conf', { name: 'web', cniVersion: '1.0.0', ...plugin });
    networks = cniNetworks({
      pluginDirs: [written.pluginDir],
      configDir: written.configDir,
      prepareHost: (_, needsForwarding) => Promise.reject(new Error(`forwarding: ${needsForwarding}`)),
    });
    await expect(attach()).rejects.toThrow(`forwarding: ${expected}`);
    expect(written.calls()).toEqual([]);
  });

  describe('a plugin chain', () => {
    const MAPPING = { hostPort: 31000, containerPort: 80, protocol: 'tcp' as const };
    const info = { name: 'web', labels: { labels: [{ key: 'zone', value: 'a' }] } };

    beforeEach(() => {
      written.write('first', echoJson({ ...ADDRESS, from: 'first' }));
      written.write('second', echoJson({ ...ADDRESS, from: 'second' }));
      written.configure('web.conflist', {
        name: 'web',
        cniVersion: '1.0.0',
        plugins: [
          { type: 'first', bridge: 'br0', args: { mine: 1 } },
          { type: 'second', capabilities: { portMappings: true, dns: true } },
        ],
      });
    });

    it('runs ADD in order and passes each result to the next plugin', async () => {
      const { attached } = await attach({ portMappings: [MAPPING], info });
      expect(attached).toEqual({
        addresses: [{ version: 4, address: '10.1.2.3' }],
        dns: undefined,
        result: { ...ADDRESS, from: 'second' },
      });
      const args = { 'org.apache.mesos': { network_info: info } };
      const common = { name: 'web', cniVersion: '1.0.0' };
      const calls = written.calls();
      expect(calls.map(({ input }) => input)).toEqual([
        { ...common, type: 'first', bridge: 'br0', args: { mine: 1, ...args } },
        {
          ...common,
          type: 'second',
          capabilities: { portMappings: true, dns: true },
          args,
          runtimeConfig: { portMappings: [MAPPING] },
          prevResult: { ...ADDRESS, from: 'first' },
        },
      ]);
      expect(calls[0]?.environment).toEqual({
        CNI_COMMAND: 'ADD',
        CNI_CONTAINERID: ID,
        CNI_NETNS: '/run/none',
        CNI_IFNAME: 'eth0',
        CNI_PATH: `/no/such/directory:${written.pluginDir}`,
        PATH: expect.stringContaining('/usr/sbin:'),
      });
    });

    it('runs DEL in reverse with the saved configuration, even without the file or the namespace', async () => {
      const { attached, plan } = await attach({ portMappings: [MAPPING], info });
      const added = written.calls();
      written.configure('web.conflist', 'nothing');
      expect(await networks.find('web')).toBeUndefined();

      const network = await find('web', plan);
      await network.detach({ ...INTERFACE, namespacePath: undefined }, plan, attached.result);
      const calls = written.calls();
      expect(calls.map(({ plugin }) => plugin)).toEqual(['second', 'first']);
      expect(calls[0]?.input).toEqual({ ...added[1]?.input, prevResult: attached.result });
      expect(calls[1]?.input).toEqual({ ...added[0]?.input, prevResult: attached.result });
      expect(calls[0]?.environment).toMatchObject({ CNI_COMMAND: 'DEL', CNI_CONTAINERID: ID });
      expect(calls[0]?.environment).not.toHaveProperty('CNI_NETNS');
    });

    it('continues DEL after a plugin fails, and names that plugin', async () => {
      const { network, plan } = await attach();
      written.calls();
      written.write('second', 'echo stuck >&2; exit 1');
      await expect(network.detach(INTERFACE, plan, undefined)).rejects.toThrow('network web: plugin second: stuck');
      expect(written.calls().map(({ plugin, input }) => [plugin, input.prevResult])).toEqual([
        ['second', undefined],
        ['first', undefined],
      ]);
    });

    it('stops ADD at the first failing plugin', async () => {
      written.write('first', `${echoJson({ code: 103, msg: 'no address left', details: 'in 10.1.2.0/24' })}; exit 1`);
      await expect(attach()).rejects.toMatchObject({
        code: 'LAUNCH_FAILED',
        message: 'network web: plugin first: no address left: in 10.1.2.0/24',
      });
      expect(written.calls()).toHaveLength(1);
    });
  });

  it.each([
    { code: 11, msg: 'no lease yet' },
    { code: 999, msg: 'iptables v1.8.9 (nf_tables): CHAIN_USER_ADD failed (File exists): chain CNI-HOSTPORT-MASQ' },
  ])('detaches and retries after the temporary error $msg', async (error) => {
    const count = join(written.pluginDir, 'count');
    const passing = `[ $CNI_COMMAND = DEL ] || { echo >> ${count}; [ $(wc -l < ${count}) -gt 2 ]; }`;
    written.write('plugin', `${passing} || { ${echoJson(error)}; exit 1; }; ${echoJson(ADDRESS)}`);
    written.configure('web.conf', { name: 'web', type: 'plugin' });
    expect((await attach()).attached.addresses).toHaveLength(1);
    const commands = written.calls().map(({ environment }) => environment.CNI_COMMAND);
    expect(commands).toEqual(['ADD', 'DEL', 'ADD', 'DEL', 'ADD']);
  });

  it('recovery kills only the orphaned plugin of the given container', async () => {
    const left = join(written.pluginDir, 'left');
    // The plugin hangs and has started a daemon. Only the plugin may be killed.
    const script = `setsid sleep 1000 & echo "$$ $!" > ${left}; sleep 1000`;
    written.write('plugin', `[ $CNI_COMMAND = DEL ] || { ${script}; }`);
    written.configure('web.conf', { name: 'web', type: 'plugin' });
    const plan = await (await find()).plan(request());
    const attaching = (await find()).attach(request(), plan).then(() => 'attached', getErrorMessage);
    await expect.poll(() => existsSync(left) && readFileSync(left, 'utf8')).toMatch(/^\d+ \d+\n/);
    const earlier = { interfaceName: 'eth0', plan };
    await (await find('web', plan)).recover?.([{ ...earlier, containerId: '00000000-0000-4000-8000-000000000002' }]);
    const [plugin = 0, other = 0] = readFileSync(left, 'utf8').split(' ').map(Number);
    expect(isAlive(plugin)).toBe(true);
    expect(await find('web', plan)).toBe(await find('web', plan));
    await (await find('web', plan)).recover?.([{ ...earlier, containerId: ID }]);
    expect(isAlive(plugin)).toBe(false);
    expect(isAlive(other)).toBe(true);
    process.kill(other, 'SIGKILL');
    expect(await attaching).toContain('the process was killed by SIGKILL');
  });

  it('kills the plugin when the attach is aborted', async () => {
    const begun = join(written.pluginDir, 'begun');
    written.write('plugin', `[ $CNI_COMMAND = DEL ] || { echo $$ > ${begun}; sleep 1000; }`);
    written.configure('web.conf', { name: 'web', type: 'plugin' });
    const destroyed = new AbortController();
    const attaching = attach({ signal: destroyed.signal }).then(() => 'attached', getErrorMessage);
    await expect.poll(() => existsSync(begun) && readFileSync(begun, 'utf8')).toMatch(/\n/);
    destroyed.abort(new Error('the container was destroyed'));
    expect(await attaching).toContain('the container was destroyed');
    expect(isAlive(Number(readFileSync(begun, 'utf8')))).toBe(false);
  });

  it('runs CHECK unless it is disabled or unsupported', async () => {
    written.write(
      'plugin',
      `[ $CNI_COMMAND != CHECK ] || { ${echoJson({ code: 100, msg: 'no route' })}; exit 1; }; ${echoJson(ADDRESS)}`,
    );
    const check = async (more: object) => {
      written.configure('web.conf', { name: 'web', type: 'plugin', ...more });
      const { attached, network, plan } = await attach();
      await (network as CniNetwork).check(INTERFACE, plan, attached.result);
    };
    await expect(check({})).rejects.toThrow('network web: plugin plugin: no route');
    expect(written.calls()[1]?.input.prevResult).toEqual(ADDRESS);
    await check({ plugins: [{ type: 'plugin' }], disableCheck: true });
    written.write('plugin', echoJson(ADDRESS), ['0.3.1']);
    await check({});
  });

  it.each([
    ['0.2.0', { ip4: { ip: '10.1.2.3/24', gateway: '10.1.2.1' }, ip6: { ip: 'fd00::3/64' } }],
    [
      '0.3.1',
      {
        interfaces: [{ name: 'br0' }, { name: 'eth0', sandbox: '/run/none' }],
        ips: [
          { version: '4', address: '10.1.2.1/24', interface: 0 },
          { version: '4', address: '10.1.2.3/24', interface: 1 },
          { version: '6', address: 'fd00::3/64' },
        ],
      },
    ],
    ['1.1.0', { ips: [{ address: '10.1.2.3/24' }, { address: 'fd00::3/64' }] }],
  ])('reads results of version %s', async (cniVersion, result) => {
    const dns = { nameservers: ['10.1.2.1'], domain: 'lan', search: ['a.lan'], options: ['ndots:2'] };
    written.write('plugin', echoJson({ cniVersion, dns, ...result }), [cniVersion]);
    written.configure('web.conf', { name: 'web', type: 'plugin', cniVersion });
    expect((await attach()).attached).toMatchObject({
      addresses: [
        { version: 4, address: '10.1.2.3' },
        { version: 6, address: 'fd00::3' },
      ],
      dns,
    });
    expect(written.calls()[0]?.input.cniVersion).toBe(cniVersion);
  });

  it.each([
    ['prints no result', 'true', /returned an invalid result/],
    ['prints half a result', 'echo "{"', /returned an invalid result/],
    ['names no address', echoJson({ ips: [{ address: 'somewhere' }] }), /returned an invalid result/],
    ['fails with only an error code', 'echo \'{"code": 11}\'; exit 1', /plugin plugin: try again later$/],
    ['fails without output', 'exit 3', /plugin plugin: the process failed with status 3 and no output$/],
    ['is killed', 'kill -9 $$', /plugin plugin: the process was killed by SIGKILL$/],
    ['fails with very long output', 'yes | head -c 100000; exit 1', /^.{900,1100}$/],
    ['never stops printing', 'yes', /exceeded the output size limit$/],
  ])('fails the launch with a clear error when a plugin %s', async (_, script, message) => {
    written.write('plugin', script);
    written.configure('web.conf', { name: 'web', type: 'plugin' });
    await expect(attach()).rejects.toMatchObject({ code: 'LAUNCH_FAILED', message: expect.stringMatching(message) });
  });

  describe('network settings requested by a task', () => {
    beforeEach(() => {
      written.write('plugin', echoJson(ADDRESS));
      written.configure('web.conf', { name: 'web', type: 'plugin', capabilities: { ips: true } });
    });

    it('passes a requested IP address to the plugin, and fails if it is not assigned', async () => {
      const asking = (ip_address: string) => ({ info: { name: 'web', ip_addresses: [{ ip_address }] } });
      await attach(asking('10.1.2.3'));
      const { args, runtimeConfig } = written.calls()[0]?.input ?? {};
      expect(runtimeConfig).toEqual({ ips: ['10.1.2.3'] });
      expect(args).toMatchObject({ cni: { ips: ['10.1.2.3'] } });
      written.write('plugin', echoJson({ ips: [{ address: 'fd00::1:2/64' }] }));
      await attach(asking('FD00:0:0:0::1:2/64'));
      await expect(attach(asking('10.1.2.4'))).rejects.toThrow(
        'network web: the CNI plugins did not assign the address 10.1.2.4',
      );
    });

    it('fails if no address of the requested protocol is assigned', async () => {
      const ofVersion = (protocol: 'IPv4' | 'IPv6') => ({ info: { name: 'web', ip_addresses: [{ protocol }] } });
      await attach(ofVersion('IPv4'));
      await expect(attach(ofVersion('IPv6'))).rejects.toThrow('the CNI plugins did not assign an IPv6 address');
    });

    it('rejects port mappings if no plugin supports them', async () => {
      const portMappings = [{ hostPort: 31000, containerPort: 80, protocol: 'udp' as const }];
      await expect((await find()).plan(request({ portMappings }))).rejects.toThrow(/cannot map ports: .* portMappings/);
      expect(written.calls()).toEqual([]);
    });
  });

  describe('the configuration directory', () => {
    it('is read again when it changes', async () => {
      written.write('plugin', echoJson(ADDRESS));
      expect(await networks.names()).toEqual([]);
      written.configure('any-name', { name: 'web', type: 'plugin' });
      expect(await networks.names()).toEqual(['web']);
      written.configure('any-name', { name: 'other', type: 'plugin' });
      expect(await networks.names()).toEqual(['other']);
      expect(await networks.find('web')).toBeUndefined();
    });

    it('reports each invalid file once, and explains why its network is unavailable', async () => {
      written.write('plugin', echoJson(ADDRESS));
      written.configure('1', { name: 'good', type: 'plugin' });
      written.configure('2', { name: 'good', type: 'plugin' });
      written.configure('3', '{');
      written.configure('4', { name: 'web', type: 'plugin', ipam: { type: 'absent' } });
      written.configure('5', { name: 'a b', type: 'plugin' });
      written.configure('6', { name: 'c', plugins: [{ type: '../plugin' }] });
      written.configure('7', { name: 'd', type: 'plugin', args: { 'org.apache.mesos': {} } });
      written.configure('8', { name: 'e', type: 'plugin', cniVersion: 1 });
      written.configure('9', { name: 'f', plugins: [] });
      written.configure('.10', 'of an editor');
      expect(await networks.names()).toEqual(['good']);
      const errors = (await networks.errors()).map(({ message, path }) => `${path.slice(-1)} ${message}`);
      expect(errors).toEqual([
        '2 another file already defines the network good',
        expect.stringMatching(/^3 line 1: /),
        `4 plugin absent not found in /no/such/directory, ${written.pluginDir}`,
        expect.stringMatching(/^5 `name` must be /),
        '6 `type` must be the name of a program, not a path: ../plugin',
        '7 `args` must not contain org.apache.mesos, which the agent sets',
        '8 `cniVersion` must be a version such as 1.0.0',
        '9 `plugins` must be a list of at least one plugin',
      ]);
      await expect(networks.find('web')).rejects.toThrow(/^network web: .*\/4: plugin absent not found in /);
      expect(await networks.find('unknown')).toBeUndefined();
      expect(warnings).toHaveLength(8);
    });

    it("tolerates byte-order marks, CRLF, editor backups and podman's lock", async () => {
      written.write('plugin', echoJson(ADDRESS));
      const text = JSON.stringify({ name: 'web', type: 'plugin' }, undefined, 2).replaceAll('\n', '\r\n');
      written.configure('web.conf', `\ufeff${text}`);
      written.configure('web.conf~', text);
      written.configure('cni.lock', '');
      expect(await networks.names()).toEqual(['web']);
      expect(await networks.errors()).toEqual([]);
      written.configure('web.conf', `${text.slice(0, -1)} // mine\n}`);
      expect((await networks.errors())[0]?.message).toBe('line 4: comments are not allowed in JSON');
    });

    it('may be missing', async () => {
      rmSync(written.configDir, { recursive: true });
      expect(await networks.names()).toEqual([]);
      expect((await networks.errors())[0]?.message).toContain('ENOENT');
    });
  });

  describe('CNI version negotiation', () => {
    async function versionOf(named: object, ...supported: (readonly string[] | 'silent')[]): Promise<unknown> {
      for (const [index, versions] of supported.entries()) written.write(`p${index}`, echoJson(ADDRESS), versions);
      written.configure('web.conf', {
        name: 'web',
        plugins: supported.map((_, index) => ({ type: `p${index}` })),
        ...named,
      });
      return ((await (await find()).plan(request())) as { cniVersion: string }).cniVersion;
    }

    it('picks the newest version that all plugins and the configuration support', async () => {
      const [old, recent] = [
        ['0.3.1', '0.4.0'],
        ['0.4.0', '1.0.0', '1.1.0', '7.0.0'],
      ];
      expect(await versionOf({}, recent)).toBe('1.1.0');
      expect(await versionOf({}, old, recent)).toBe('0.4.0');
      expect(await versionOf({ cniVersion: '1.0.0' }, recent)).toBe('1.0.0');
      expect(await versionOf({ cniVersions: ['0.4.0', '1.1.0'] }, recent)).toBe('1.1.0');
    });

    it('uses the configured version, or 0.1.0, if a plugin does not support VERSION', async () => {
      expect(await versionOf({ cniVersion: '0.3.0' }, 'silent')).toBe('0.3.0');
      expect(await versionOf({}, 'silent')).toBe('0.1.0');
    });

    it('fails if there is no common version', async () => {
      await expect(versionOf({ cniVersion: '0.4.0' }, ['1.0.0'])).rejects.toThrow(/no CNI version .*p0: 1.0.0/);
    });
  });
});
