// Command lines, files and variables that were written for mesos-master and mesos-agent.
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { extractMesosOnlyFlags } from '../../../src/cli/cluster/daemon/daemon-flags.js';
import { translateMesosFlags } from '../../../src/cli/tools/migrate/translate-flags.js';
import { AGENT_FLAGS } from '../../../src/daemon/config/agent-flags.js';
import { loadAgentConfig, loadMasterConfig } from '../../../src/daemon/config/load-config.js';
import { MASTER_FLAGS } from '../../../src/daemon/config/master-flags.js';
import { UNIMPLEMENTED_AGENT_FLAGS, UNIMPLEMENTED_MASTER_FLAGS } from '../../../src/daemon/config/mesos-flags.js';

const DAEMONS = {
  master: { table: MASTER_FLAGS, mesosTable: UNIMPLEMENTED_MASTER_FLAGS, load: loadMasterConfig },
  agent: { table: AGENT_FLAGS, mesosTable: UNIMPLEMENTED_AGENT_FLAGS, load: loadAgentConfig },
};

/** Loads the flags of Mesos on `line`, and returns the warnings and the words that are left for the parser. */
function start(daemon: keyof typeof DAEMONS, line: string, own: Record<string, string> = {}) {
  const { table, mesosTable, load } = DAEMONS[daemon];
  const { words, mesosFlags } = extractMesosOnlyFlags(line.split(' '), table, mesosTable);
  return { words, warnings: load({ flags: { ...mesosFlags, ...own }, env: { MESOS_MASTER: 'm1' } }).warnings };
}

test.each([
  ['master', '--registry=in_memory', '--registry'],
  ['master', '--quorum 1', '--quorum'],
  ['master', '--log_dir /var/log/mesos', '--log-dir'],
  ['master', '--no-hostname_lookup', '--hostname-lookup'],
  ['master', '--allocator=HierarchicalDRF', '--allocator'],
  ['master', '--hooks=', '--hooks'],
  ['agent', '--no-systemd_enable_support', '--systemd-enable-support'],
  ['agent', '--systemd_enable_support=false', '--systemd-enable-support'],
  ['agent', '--cgroups_limit_swap=0', '--cgroups-limit-swap'],
  ['agent', '--no-cgroups_limit_swap', '--cgroups-limit-swap'],
  ['agent', '--launcher=posix', '--launcher'],
  ['agent', '--zk_session_timeout=20secs', '--zk-session-timeout'],
  ['agent', '--quiet', '--quiet'],
] as const)('the %s accepts %s with a warning', (daemon, line, name) => {
  expect(start(daemon, `${line} m1 --port 1`)).toEqual({
    words: ['m1', '--port', '1'],
    warnings: [expect.stringContaining(`${name} has no effect: `)],
  });
});

test.each([
  ['master', '--firewall_rules={}', 'endpoints cannot be disabled'],
  ['master', '--max_executors_per_slave=3', 'network/port_mapping is not supported'],
  ['master', '--quorum=2', 'Use --peers or --join instead'],
  ['master', '--ip_discovery_command=/bin/ip', 'Use --ip instead'],
  ['agent', '--cgroups_limit_swap', 'swap limits are not supported'],
] as const)('the %s refuses %s with the reason', (daemon, line, reason) => {
  expect(() => start(daemon, line)).toThrow(reason);
});

test('a master that has peers accepts any quorum', () => {
  expect(start('master', '--quorum=2', { name: 'm1', peers: 'm1=m1:5060' }).warnings).toHaveLength(1);
});

test('leaves a flag of the other daemon, and a negated flag that is no boolean, to the parser', () => {
  expect(start('master', '--launcher=posix --no-registry').words).toEqual(['--launcher=posix', '--no-registry']);
});

test('only warns about variables, and never prints a value', () => {
  expect(loadMasterConfig({ flags: {}, env: { MESOS_MODULES: 'hunter2' } }).warnings).toEqual([
    'MESOS_MODULES has no effect: Mesos modules are not supported',
  ]);
});

test('treats the keys of a configuration file like flags', () => {
  const directory = mkdtempSync(join(tmpdir(), 'mesoctl-flags-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const configFile = join(directory, 'master.json');
  const load = (content: object) => {
    writeFileSync(configFile, JSON.stringify(content));
    return loadMasterConfig({ flags: {}, env: {}, configFile }).warnings;
  };
  expect(load({ registry: 'in_memory' })).toEqual([expect.stringContaining('has no effect')]);
  expect(() => load({ modules: { libraries: [] } })).toThrow('"modules" of the configuration file is not supported');
});

test('accepts deprecated names and values of flags that exist here', () => {
  const env = { MESOS_ALLOWED_CAPABILITIES: '{"capabilities": ["NET_RAW"]}' };
  const flags = { master: 'm1', isolation: 'filesystem/posix,posix/cpu,linux/capabilities' };
  expect(loadAgentConfig({ flags, env }).config.effectiveCapabilities).toEqual(['NET_RAW']);
  expect(loadMasterConfig({ flags: { whitelist: '*' }, env: {} }).config.whitelist).toBeUndefined();
});

test.each(['master', 'agent'] as const)(
  'migrate check reports as lost exactly what the %s refuses or marks as needing action',
  (daemon) => {
    const { table, mesosTable } = DAEMONS[daemon];
    for (const name of Object.keys(mesosTable)) {
      const run = () => start(daemon, `--${name}=x`, { ip: '127.0.0.1', join: 'm1:5060' });
      const isLost = translateMesosFlags(table, { [name]: 'x' })[0]?.isLost === true;
      const needsAction = mesosTable[name]?.needsAction === true;
      if (needsAction) expect(isLost, name).toBe(true);
      if (isLost && !needsAction) expect(run, name).toThrow('is not supported');
      else expect(run, name).not.toThrow();
    }
  },
);
