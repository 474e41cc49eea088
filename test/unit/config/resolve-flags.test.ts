import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { MesoError } from '../../../src/base/error.js';
import { environmentNamesOf, type FlagTable, toMesosFlagName } from '../../../src/base/flags/flag.js';
import { AGENT_FLAGS } from '../../../src/daemon/config/agent-flags.js';
import { type ConfigSources, loadAgentConfig, loadMasterConfig } from '../../../src/daemon/config/load-config.js';
import { MASTER_FLAGS } from '../../../src/daemon/config/master-flags.js';
import { parseAttributes } from '../../../src/offers/resources/attributes.js';
import { Resources } from '../../../src/offers/resources/resources.js';

let dir: string;

beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), 'mesoctl-config-'));
});
afterEach(() => {
  rmSync(dir, { recursive: true });
});

function master(sources: Partial<ConfigSources> = {}) {
  return loadMasterConfig({ flags: {}, env: {}, ...sources });
}

function agent(sources: Partial<ConfigSources> = {}) {
  return loadAgentConfig({ flags: { master: 'm1:5050' }, env: {}, ...sources });
}

function errorOf(run: () => unknown): MesoError {
  try {
    run();
  } catch (error) {
    if (error instanceof MesoError) return error;
    throw error;
  }
  throw new Error('nothing was thrown');
}

describe('defaults', () => {
  it('match Mesos for a master', () => {
    const { config, warnings } = master();
    expect(warnings).toEqual([]);
    expect(config).toMatchObject({
      ip: '127.0.0.1',
      port: 5050,
      insecure: false,
      allocationIntervalMs: 1000,
      offerTimeoutMs: undefined,
      agentPingTimeoutMs: 15_000,
      maxAgentPingTimeouts: 5,
      agentReregisterTimeoutMs: 600_000,
      minAllocatableResources: 'cpus:0.01|mem:32',
      roleSorter: 'drf',
      filterGpuResources: true,
      rootSubmissions: true,
      roles: undefined,
      weights: {},
      fairSharingExcludedResourceNames: [],
      recoveryAgentRemovalLimitPercent: 100,
      allocatorAgentRecoveryFactor: 0.8,
      allocatorRecoveryTimeoutMs: 600_000,
      claims: true,
      preemptionGraceMs: 120_000,
      registryGcIntervalMs: 900_000,
      registryMaxAgentAgeMs: 14 * 86_400_000,
      registryMaxAgentCount: 102_400,
      maxCompletedFrameworks: 50,
      maxCompletedTasksPerFramework: 1000,
      maxUnreachableTasksPerFramework: 1000,
      maxOperatorEventStreamSubscribers: 1000,
      logLevel: 'info',
    });
  });

  it('match Mesos for an agent', () => {
    expect(agent().config).toMatchObject({
      masters: ['m1:5050'],
      port: 5051,
      resources: undefined,
      defaultRole: '*',
      isolation: undefined,
      cgroupsRoot: 'mesos',
      enableCfs: false,
      pidsLimit: 4096,
      switchUser: true,
      executorShutdownGracePeriodMs: 5000,
      executorReregistrationTimeoutMs: 2000,
      recoveryTimeoutMs: 900_000,
      registrationBackoffFactorMs: 1000,
      gcDelayMs: 7 * 86_400_000,
      gcDiskHeadroom: 0.1,
      diskWatchIntervalMs: 60_000,
      executorEnvironmentVariables: {},
      fetcherCacheSizeBytes: 2 * 1024 ** 3,
      fetcherStallTimeoutMs: 60_000,
      fetcherCommands: {},
      dockerRegistry: 'https://registry-1.docker.io',
      dockerConfig: undefined,
      imageGc: { headroom: 0.1, intervalMs: 3_600_000, excludedImages: [] },
    });
  });

  it('put the work directory under XDG_STATE_HOME unless running as root', () => {
    const { workDir } = master({ env: { XDG_STATE_HOME: '/state' } }).config;
    expect(workDir).toBe(process.geteuid?.() === 0 ? '/var/lib/mesoctl/master' : '/state/mesoctl/master');
  });
});

describe('precedence', () => {
  const configFile = () => {
    const path = join(dir, 'flags.json');
    writeFileSync(path, JSON.stringify({ port: 1003, agent_ping_timeout: '3secs', weights: 'a=2' }));
    return path;
  };

  it('is flag, environment, file, default', () => {
    const env = { MESOS_PORT: '1002', MESOS_MAX_AGENT_PING_TIMEOUTS: '7' };
    const both = { configFile: configFile(), env };
    expect(master({ ...both, flags: { port: '1001' } }).config.port).toBe(1001);
    const { config } = master(both);
    expect(config).toMatchObject({ port: 1002, maxAgentPingTimeouts: 7, agentPingTimeoutMs: 3000, weights: { a: 2 } });
    expect(config.maxCompletedFrameworks).toBe(50);
  });

  it('accepts deprecated and libprocess variables, and prefers current names', () => {
    const { config } = master({ env: { MESOS_SLAVE_PING_TIMEOUT: '20secs', LIBPROCESS_PORT: '1234' } });
    expect(config).toMatchObject({ agentPingTimeoutMs: 20_000, port: 1234 });
    expect(
      master({ env: { MESOS_AGENT_PING_TIMEOUT: '2secs', MESOS_SLAVE_PING_TIMEOUT: '20secs' } }).config
        .agentPingTimeoutMs,
    ).toBe(2000);
  });

  it('ignores an empty variable and strips a trailing carriage return', () => {
    expect(master({ env: { MESOS_PORT: '' } }).config.port).toBe(5050);
    const crlf = agent({ env: { MESOS_HOSTNAME: 'node-19\r', MESOS_PORT: '25061\r' } });
    expect(crlf.config).toMatchObject({ hostname: 'node-19', port: 25061 });
    expect(agent({ flags: { master: 'm1', hostname: 'node-19\r' } }).config.hostname).toBe('node-19');
  });

  it('reports effective values under their Mesos names', () => {
    const { flags } = master({ flags: { 'work-dir': '/w', cluster: 'lab', insecure: true } }).config;
    expect(flags).toMatchObject({ work_dir: '/w', cluster: 'lab', insecure: 'true', agent_ping_timeout: '15secs' });
    expect(flags).not.toHaveProperty('offer_timeout');
  });
});

describe('file:// values', () => {
  it('are read, without the last line break', () => {
    const path = join(dir, 'value');
    writeFileSync(path, 'cpus:3;mem:100\n');
    expect(agent({ flags: { master: 'm:1', resources: `file://${path}` } }).config.resources).toBe('cpus:3;mem:100');
    writeFileSync(path, '{"A": "1"}\n');
    const env = { MESOS_EXECUTOR_ENVIRONMENT_VARIABLES: `file://${path}` };
    expect(agent({ env }).config.executorEnvironmentVariables).toEqual({ A: '1' });
  });

  it('may have a byte-order mark, CRLF or UTF-16, but not Latin-1', () => {
    const path = join(dir, 'value');
    const config = (text: string | Uint8Array, flag: string) => {
      writeFileSync(path, text);
      return agent({ flags: { master: 'm:1', [flag]: `file://${path}` } }).config;
    };
    const { attributes = '' } = config('\uFEFFrack:b2\r\nzone:eu-1\r\n', 'attributes');
    expect(parseAttributes(attributes)).toMatchObject([{ text: { value: 'b2' } }, { text: { value: 'eu-1' } }]);
    expect(config(Buffer.from('\uFEFFcpus:3\r\n', 'utf16le'), 'resources').resources).toBe('cpus:3');
    expect(config('namespaces/pid\nnamespaces/mnt\n', 'isolation').isolation).toEqual([
      'namespaces/pid',
      'namespaces/mnt',
    ]);
    const error = errorOf(() => config(Buffer.from('rack:M\xFCnchen\n', 'latin1'), 'attributes'));
    expect(error.message).toMatch(/attributes.*0xFC in line 1.*Windows-1252/);
  });

  it('skip comments in lists', () => {
    const path = join(dir, 'list');
    writeFileSync(path, '# teams\nweb # the shop\n#old\ndb\n');
    expect(master({ flags: { roles: `file://${path}` } }).config.roles).toEqual(['web', 'db']);
  });

  it('are used as the path itself for a path flag', () => {
    expect(master({ flags: { whitelist: 'file:///etc/hosts' } }).config.whitelist).toBe('/etc/hosts');
  });

  it('fail with an error naming the flag and file if unreadable', () => {
    const error = errorOf(() => master({ flags: { weights: `file://${dir}/none` } }));
    expect(error.code).toBe('BAD_INPUT');
    expect(error.details).toMatchObject({ flag: 'weights' });
    expect(error.message).toContain(`${dir}/none`);
  });
});

describe('image flags', () => {
  const config = (flags: Readonly<Record<string, string>>) => agent({ flags: { master: 'm:1', ...flags } }).config;

  it('accept the Mesos formats', () => {
    const interval = '{"image_disk_watch_interval": {"nanoseconds": 60000000000}, "excluded_images": ["a:1"]}';
    expect(config({ 'image-gc-config': interval }).imageGc).toEqual({
      headroom: 0.1,
      intervalMs: 60_000,
      excludedImages: ['a:1'],
    });
    expect(config({ 'docker-registry': 'file:///srv/images' }).dockerRegistry).toBe('/srv/images');
  });

  it('hide registry credentials in reported flags and errors', () => {
    const secret = '{"auths": {"r": {"auth": "c2VjcmV0"}}}';
    const { dockerConfig, flags } = config({ 'docker-config': secret });
    expect(dockerConfig).toBe(secret);
    expect(JSON.stringify(flags)).not.toContain('c2VjcmV0');
    const error = errorOf(() => config({ 'docker-config': '{"auth": "c2VjcmV0"' }));
    expect(JSON.stringify([error.message, error.details])).not.toContain('c2VjcmV0');
    expect(config({ 'docker-config': '/etc/docker.json' }).flags.docker_config).toBe('/etc/docker.json');
  });

  it.each([
    ['docker-registry', 'registry.lan'],
    ['docker-mirrors', '{"docker.io": "https://mirror.lan"}'],
    ['image-gc-config', '{"image_disk_headroom": 2}'],
    ['image-gc-config', '{"headroom": 0.2}'],
    ['image-gc-config', '{"excluded_images": ["Debian 12"]}'],
    ['image-gc-config', '{"image_disk_watch_interval": "1ms"}'],
  ])('refuse --%s %s', (name, value) => {
    expect(errorOf(() => config({ [name]: value })).code).toBe('BAD_INPUT');
  });
});

describe('validation', () => {
  it('accepts a ratio as a fraction or a percentage', () => {
    const shareOf = (share: string) =>
      agent({ flags: { master: 'm:1', 'gc-disk-headroom': share } }).config.gcDiskHeadroom;
    expect(['0.25', '25%', '25 %'].map(shareOf)).toEqual([0.25, 0.25, 0.25]);
  });

  it.each([
    ['port', '65536'],
    ['port', 'http'],
    ['port', '-1'],
    ['ip', 'localhost'],
    ['agent-ping-timeout', '999ms'],
    ['agent-ping-timeout', '16mins'],
    ['agent-ping-timeout', '15'],
    ['max-agent-ping-timeouts', '0'],
    ['agent-reregister-timeout', '500ms'],
    ['role-sorter', 'fifo'],
    ['weights', 'a=0'],
    ['cluster', 'M\uFFFDnchen'],
    ['weights', 'a'],
    ['roles', 'a b'],
    ['min-allocatable-resources', 'cpus:x'],
    ['agent-removal-rate-limit', '1'],
    ['agent-removal-rate-limit', '0/1secs'],
    ['recovery-agent-removal-limit', '50'],
    ['recovery-agent-removal-limit', '101%'],
    ['domain', '{"fault_domain": {}}'],
    ['domain', 'eu'],
    ['advertise-port', '0'],
    ['cluster', ' '],
    ['logging-level', 'loud'],
    ['insecure', 'maybe'],
  ])('refuses --%s "%s", naming flag, value and what is allowed', (name, value) => {
    const error = errorOf(() => master({ flags: { [name]: value } }));
    expect(error.code).toBe('BAD_INPUT');
    expect(error.message).toContain(`--${name}`);
    expect(error.message).toContain(value);
    expect(error.details).toMatchObject({ flag: name, value });
    expect(error.suggestions.join()).toContain(`--${name} expects `);
  });

  it.each([
    ['isolation', 'cgroups/nothing'],
    ['isolation', 'namespaces/pid'],
    ['isolation', ''],
    ['resources', 'cpus=4'],
    ['resources', '[{"name": 1}]'],
    ['attributes', 'rack'],
    ['default-role', 'a b'],
    ['cgroups-root', '/sys/fs/cgroup'],
    ['cgroups-root', '../x'],
    ['pids-limit', '0'],
    ['executor-environment-variables', '{"A": 1}'],
    ['executor-reregistration-timeout', '16secs'],
    ['registration-backoff-factor', '2mins'],
    ['reconfiguration-policy', 'any'],
    ['gc-disk-headroom', '1.5'],
    ['max-log-size', '10'],
    ['master', 'zk://zk1:2181/mesos'],
    ['master', 'a b'],
  ])('rejects the agent flag --%s "%s"', (name, value) => {
    const error = errorOf(() => agent({ flags: { master: 'm:1', [name]: value } }));
    expect(error.code).toBe('BAD_INPUT');
    expect(error.details).toMatchObject({ flag: name });
  });

  it('names the variable or the file where the value came from', () => {
    expect(errorOf(() => master({ env: { MESOS_SLAVE_PING_TIMEOUT: 'x' } })).message).toContain(
      'MESOS_SLAVE_PING_TIMEOUT',
    );
    const path = join(dir, 'flags.json');
    writeFileSync(path, '{"agent_ping_timeout": 5}');
    expect(errorOf(() => master({ configFile: path })).message).toContain(
      '"agent_ping_timeout" of the configuration file',
    );
    writeFileSync(path, '\uFEFF{"port": 5052}\r\n');
    expect(master({ configFile: path }).config.port).toBe(5052);
    writeFileSync(path, '{"quorum": "2"}');
    expect(errorOf(() => master({ configFile: path })).message).toContain('"quorum"');
    writeFileSync(path, '[]');
    expect(errorOf(() => master({ configFile: path })).message).toContain('JSON object');
  });

  it.each([
    ['port', '"5055"', { port: 5055 }],
    ['resources', "'cpus:4;mem:10'", { resources: 'cpus:4;mem:10' }],
    ['attributes', '"rack:b2"', { attributes: 'rack:b2' }],
    ['hostname', '"node-19"', { hostname: 'node-19' }],
    ['work-dir', 'file://localhost/srv/agent', { workDir: '/srv/agent' }],
  ])('strips literal quotes or a file:// prefix: --%s %s', (name, value, expected) => {
    const variable = `MESOS_${name.replaceAll('-', '_').toUpperCase()}`;
    expect(agent({ flags: { master: 'm:1', [name]: value } }).config).toMatchObject(expected);
    expect(agent({ env: { MESOS_MASTER: 'm:1', [variable]: value } }).config).toMatchObject(expected);
  });

  it.each([
    ['work-dir', '~/mesos', 'was not expanded by a shell'],
    ['weights', 'a=1,a=2', 'role a is listed twice; using the last weight'],
    ['roles', 'a;b', 'commas'],
    ['domain', '{"region":{"name":"eu"},"zone":{"name":"a"}}', '"fault_domain" is missing'],
  ])('accepts a probably unintended value with a warning: --%s %s', (name, value, why) => {
    expect(master({ flags: { [name]: value } }).warnings).toEqual([expect.stringContaining(why)]);
  });

  it.each([
    ['{"port": 1,\n "port": 5052}', 'line 2: "port" is a duplicate key; using the last value'],
    ['{"raft_port": 7, "port": 5052, "slave_ping_timeout": "1secs", "agent_ping_timeout": "2secs"}', 'same flag'],
  ])('warns about duplicate keys in a configuration file: %j', (text, why) => {
    const path = join(dir, 'flags.json');
    writeFileSync(path, text);
    const { config, warnings } = master({ configFile: path });
    expect(config.port).toBe(5052);
    expect(warnings).toEqual([expect.stringContaining(why)]);
  });

  it('bases warnings on the contents of a file:// value', () => {
    const path = join(dir, 'domain.json');
    writeFileSync(path, '{"fault_domain": {"region": {"name": "eu"}, "zone": {"name": "a"}}}');
    expect(master({ flags: { domain: `file://${path}` } }).warnings).toEqual([]);
    writeFileSync(path, '{"region": {"name": "eu"}}');
    expect(master({ flags: { domain: `file://${path}` } }).warnings).toHaveLength(1);
  });

  it('warns about suspicious hostnames and attributes', () => {
    const warnings = (flags: Readonly<Record<string, string>>) =>
      agent({ flags: { master: 'm:1', ...flags } }).warnings;
    for (const hostname of ['node 19', 'node-19:5051', 'http://node-19', 'node-19,'])
      expect(warnings({ hostname })).toEqual([expect.stringContaining('not a valid hostname')]);
    expect(warnings({ attributes: 'ssd:1;rack:b2,zone:eu' })).toEqual([
      expect.stringContaining('"rack:b2,zone:eu" is parsed as a single attribute'),
    ]);
    for (const hostname of ['node-19', 'N\u00FC_1.example', '10.0.0.1', '::1'])
      expect(warnings({ hostname })).toEqual([]);
    expect(warnings({ attributes: 'rack:b2;zone:a,b;url:http://x:1' })).toEqual([]);
  });

  it.each([
    ['{\n  "port": 5052,\n}', 'line 3: trailing comma'],
    ['{\n  // ours\n  "port": 5052}', 'line 2: comments are not allowed in JSON'],
    ["{'port': 5052}", 'line 1: JSON strings must use double quotes'],
    ['{"port" 5052}', 'line 1: unexpected "5"'],
    [' \n', 'input is empty'],
  ])('reports the line and cause of a syntax error in a configuration file: %j', (text, why) => {
    const path = join(dir, 'flags.json');
    writeFileSync(path, text);
    expect(errorOf(() => master({ configFile: path })).message).toContain(why);
  });

  it('accepts JSON arrays for list flags in a configuration file', () => {
    const path = join(dir, 'flags.json');
    writeFileSync(path, '{"roles": ["eng", "ops"], "peers": ["m1=a:1", "m2=b:1"], "name": "m1"}');
    expect(master({ configFile: path }).config).toMatchObject({
      roles: ['eng', 'ops'],
      peers: [{ name: 'm1' }, { name: 'm2' }],
    });
    writeFileSync(path, '{"master": ["a", "b:1"], "resources": ["cpus:4", "mem:10"]}');
    const { masters, resources } = loadAgentConfig({ flags: {}, env: {}, configFile: path }).config;
    expect(masters).toEqual(['a:5050', 'b:1']);
    expect(String(Resources.parse(resources ?? ''))).toBe('cpus:4; mem:10');
  });

  it('redacts the join token in reported flags', () => {
    const { flags, token } = agent({ flags: { master: 'm:1', token: 'mcj_secret' } }).config;
    expect([token, flags.token]).toEqual(['mcj_secret', 'mcj_...']);
  });

  it('accepts a short re-registration timeout with a warning', () => {
    const { config, warnings } = master({ flags: { 'agent-reregister-timeout': '1secs' } });
    expect(config.agentReregisterTimeoutMs).toBe(1000);
    expect(warnings).toHaveLength(1);
    expect(warnings[0]).toContain('10mins');
    expect(master({ flags: { 'agent-reregister-timeout': '10mins' } }).warnings).toEqual([]);
  });

  it('parses and validates capabilities given as a list or as Mesos JSON', () => {
    const read = (value: string) =>
      agent({ flags: { master: 'm1', 'bounding-capabilities': value } }).config.boundingCapabilities;
    expect(read('net_raw, CAP_KILL')).toEqual(['NET_RAW', 'KILL']);
    expect(read('{"capabilities": ["NET_RAW", "KILL"]}')).toEqual(['NET_RAW', 'KILL']);
    expect(read('')).toEqual([]);
    expect(errorOf(() => read('NET_RAW,ROOT')).message).toContain('"ROOT" is not a known capability');
    expect(errorOf(() => read('{"capabilites": ["KILL"]}')).message).toContain('the key "capabilities" is missing');
    const flags = { master: 'm1', 'bounding-capabilities': 'KILL', 'effective-capabilities': 'KILL,CHOWN' };
    expect(errorOf(() => agent({ flags })).message).toMatch(/--effective-capabilities includes CHOWN/);
  });

  it('warns about flags whose isolator is not enabled', () => {
    const warnings = (isolation: string) =>
      agent({
        flags: {
          master: 'm1',
          isolation,
          'seccomp-config-dir': '/etc/seccomp',
          'seccomp-profile-name': 'default.json',
          'disallow-sharing-agent-pid-namespace': 'true',
        },
      }).warnings;
    const idle = (flag: string, isolator: string) =>
      `--${flag} has no effect: --isolation does not include ${isolator}`;
    expect(warnings('auto')).toEqual([idle('seccomp-profile-name', 'linux/seccomp')]);
    expect(warnings('posix/cpu,linux/seccomp')).toEqual([
      idle('disallow-sharing-agent-pid-namespace', 'namespaces/pid'),
    ]);
    const devices = '{"allowed_devices": [{"device": {"path": "/dev/fuse"}, "access": {"read": true}}]}';
    const allowing = (isolation: string) =>
      agent({ flags: { master: 'm1', isolation, 'allowed-devices': devices } }).warnings;
    expect(allowing('auto')).toEqual([idle('allowed-devices', 'cgroups/devices or linux/devices')]);
    expect(allowing('auto,linux/devices')).toEqual([]);
  });

  it('requires a master address for an agent', () => {
    const error = errorOf(() => loadAgentConfig({ flags: {}, env: {} }));
    expect(error.code).toBe('BAD_INPUT');
    expect(error.suggestions).toEqual(['mesoctl agent join 127.0.0.1:5050', 'mesoctl agent join MASTER_HOST:5050']);
    const flags = { resources: 'cpus:2;mem:64', insecure: true, 'switch-user': false, port: undefined };
    expect(errorOf(() => loadAgentConfig({ flags, env: {} })).suggestions[0]).toBe(
      "mesoctl agent join 127.0.0.1:5050 --resources 'cpus:2;mem:64' --insecure --no-switch-user",
    );
    expect(loadAgentConfig({ flags: {}, env: { MESOS_MASTER: 'a,b:1' } }).config.masters).toEqual(['a:5050', 'b:1']);
  });

  it.each([
    [{ 'resource-estimator': 'org_apache_mesos_FixedResourceEstimator' }, '--oversubscribed-resources'],
    [{ 'qos-controller': 'org_apache_mesos_LoadQoSController' }, '--qos-load5-threshold'],
    [{ 'oversubscribed-resources': 'cpus(eng):4' }, undefined],
    [{ 'resource-estimator': 'guess' }, undefined],
  ])('rejects incomplete or invalid oversubscription flags: %o', (given, suggested) => {
    const error = errorOf(() => agent({ flags: { master: 'm1:5050', ...given } }));
    expect(error.code).toBe('BAD_INPUT');
    if (suggested !== undefined) expect(error.suggestions.join()).toContain(suggested);
  });

  it('reads structured values', () => {
    const { config } = master({
      flags: {
        weights: 'eng=2.5, ops=1',
        'agent-removal-rate-limit': '1/20mins',
        'recovery-agent-removal-limit': '50%',
        domain: '{"fault_domain":{"region":{"name":"eu"},"zone":{"name":"a"}}}',
        roles: 'eng, ops',
        'logging-level': 'WARNING',
      },
    });
    expect(config).toMatchObject({
      weights: { eng: 2.5, ops: 1 },
      agentRemovalRateLimit: { count: 1, perMs: 1_200_000 },
      recoveryAgentRemovalLimitPercent: 50,
      domain: { fault_domain: { region: { name: 'eu' }, zone: { name: 'a' } } },
      roles: ['eng', 'ops'],
      logLevel: 'warn',
    });
  });
});

describe.each([
  ['master', MASTER_FLAGS as FlagTable],
  ['agent', AGENT_FLAGS as FlagTable],
])('the %s flag table', (_, table) => {
  it('has no duplicate names, aliases or variables', () => {
    const names = Object.values(table).flatMap(({ spec }) => [spec.name, ...(spec.aliases ?? [])]);
    expect(new Set(names).size).toBe(names.length);
    const variables = Object.values(table).flatMap(({ spec }) => environmentNamesOf(spec));
    expect(new Set(variables).size).toBe(variables.length);
  });

  it('gives each flag a well-formed name, a summary and its allowed values', () => {
    for (const { spec } of Object.values(table)) {
      expect(spec.name).toMatch(/^[a-z][a-z0-9]*(-[a-z0-9]+)*$/);
      expect(toMesosFlagName(spec.name)).toMatch(/^[a-z0-9_]+$/);
      expect(spec.summary.length).toBeGreaterThan(10);
      expect(spec.kind.allowed.length).toBeGreaterThan(3);
    }
  });
});

describe('--published-port-sources', () => {
  const load = (value: string) => agent({ flags: { master: 'm1:5050', 'published-port-sources': value } }).config;

  it('takes addresses and subnets of both families', () => {
    const sources = ['10.0.0.0/16', '192.0.2.7', '0.0.0.0/0', 'fd00::/64', '::1'];
    expect(load(sources.join(', ')).publishedPortSources).toEqual(sources);
  });

  it.each(['10.0.0.1/8', 'example.com', 'fd00::/129', 'fe80::1%eth0', '10.0.0.0/8 accept'])('refuses %s', (source) => {
    expect(errorOf(() => load(`::1,${source}`)).message).toContain(`"${source}" is neither an IP address nor a subnet`);
  });

  it('refuses an empty list', () => {
    expect(errorOf(() => load(',')).message).toContain('must name a source');
  });
});
