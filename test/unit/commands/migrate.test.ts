/**
 * Tests `mesoctl migrate check`: large documents, compatibility with Mesos, flag translation, generated commands and
 * password redaction.
 */

import { spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { type FlagTable, toMesosFlagName } from '../../../src/base/flags/flag.js';
import { runMigrateCheck } from '../../../src/cli/tools/migrate/run-migrate-check.js';
import { masterStartCommands, translateMasterFlags } from '../../../src/cli/tools/migrate/start-commands.js';
import { StreamingJsonParser } from '../../../src/cli/tools/migrate/streaming-json.js';
import { TaskFeatureAnalyzer } from '../../../src/cli/tools/migrate/task-features.js';
import { translateMesosFlags } from '../../../src/cli/tools/migrate/translate-flags.js';
import { AGENT_FLAGS } from '../../../src/daemon/config/agent-flags.js';
import { loadAgentConfig, loadMasterConfig } from '../../../src/daemon/config/load-config.js';
import { MASTER_FLAGS } from '../../../src/daemon/config/master-flags.js';
import { UNIMPLEMENTED_AGENT_FLAGS, UNIMPLEMENTED_MASTER_FLAGS } from '../../../src/daemon/config/mesos-flags.js';
import { csiContainer } from '../../harness/csi-messages.js';
import {
  AGENT_DEFAULTS,
  agent,
  cluster,
  clusterOf10,
  clusterOf14,
  clusterOf19,
  clusterOf111,
  DOCKER_CONTAINER,
  framework,
  type Json,
  MASTER_DEFAULTS,
  type OldCluster,
  oldDriver,
  task,
} from '../../harness/old-mesos.js';
import { projectRoot } from '../../harness/process.mjs';
import { schemaErrors } from '../../harness/schemas.js';
import { FakeConsole } from './support/fake-console.js';

const directories: string[] = [];
afterAll(() => {
  for (const path of directories) rmSync(path, { recursive: true });
});

function save(old: OldCluster, { withFlags = true } = {}): string {
  const path = mkdtempSync(join(tmpdir(), 'mesoctl-migrate-'));
  directories.push(path);
  const { agentFlags, flags, ...documents } = old;
  for (const [name, document] of Object.entries({ ...documents, flags: { flags } }))
    writeFileSync(join(path, name), JSON.stringify(document));
  mkdirSync(join(path, 'agents'));
  for (const { hostname } of withFlags ? (old.slaves.slaves as Json[]) : [])
    writeFileSync(join(path, 'agents', `${hostname}.json`), JSON.stringify({ flags: agentFlags }));
  return path;
}

interface CheckOutput {
  readonly status: number;
  readonly text: string;
  // biome-ignore lint/suspicious/noExplicitAny: the schema is held against it
  readonly json: any;
}

async function check(place: string): Promise<CheckOutput> {
  const run = async (json: boolean) => {
    const console = new FakeConsole();
    const status = await runMigrateCheck(place, { json, timeout: '1mins' }, console);
    return { status, stdout: console.stdout };
  };
  const [text, json] = [await run(false), await run(true)];
  const document = JSON.parse(json.stdout);
  expect(schemaErrors('migrate-check', document)).toEqual([]);
  expect(json.status).toBe(text.status);
  expect(document.works).toBe(text.status === 0);
  return { status: text.status, text: text.stdout, json: document };
}

/** Returns the arguments into which a shell splits `command`. */
function wordsOf(command: string): readonly string[] {
  const script = `mesoctl() { printf '%s\\0' "$@"; }; ${command}`;
  const { status, stdout } = spawnSync('sh', ['-c', script], { encoding: 'utf8' });
  expect(status).toBe(0);
  return stdout.split('\0').slice(0, -1);
}

/** Converts arguments to flags as the command-line parser does. */
function flagsOf(words: readonly string[]): Record<string, string | boolean> {
  const flags: Record<string, string | boolean> = {};
  for (const [at, word] of words.entries()) {
    if (!word.startsWith('--')) continue;
    const next = words[at + 1];
    if (word.startsWith('--no-')) flags[word.slice(5)] = false;
    else flags[word.slice(2)] = next === undefined || next.startsWith('--') ? true : next;
  }
  return flags;
}

const CLUSTERS: Readonly<Record<string, () => OldCluster>> = {
  '1.0, Marathon and Chronos': clusterOf10,
  '1.4, Singularity': clusterOf14,
  '1.9, a framework of today': clusterOf19,
  '1.11, DC/OS': clusterOf111,
};

describe('StreamingJsonParser', () => {
  const document = {
    name: 'a "b" \\ [c',
    deep: { list: [{ kept: '}' }] },
    frameworks: [
      { name: 'x', tasks: [{ id: '1 ] "' }, { id: '2', more: [{}, []] }], dropped: [{ a: '\\"]' }] },
      { name: 'é', tasks: [], dropped: [] },
    ],
  };
  const text = Buffer.from(JSON.stringify(document, null, 1));

  it.each([1, 2, 3, 7, 1000])('parses a document in chunks of %i bytes', (size) => {
    const tasks: unknown[] = [];
    const parts = new StreamingJsonParser({
      'frameworks.tasks': (one) => tasks.push(one),
      'frameworks.dropped': undefined,
    });
    for (let at = 0; at < text.length; at += size) parts.write(text.subarray(at, at + size));
    expect(parts.end()).toEqual({
      ...document,
      frameworks: document.frameworks.map((one) => ({ ...one, tasks: [], dropped: [] })),
    });
    expect(tasks).toEqual(document.frameworks[0]?.tasks);
  });

  it.each([1, 40, text.length - 1])('rejects a document that is truncated after %i bytes', (size) => {
    const parts = new StreamingJsonParser({ 'frameworks.tasks': undefined });
    parts.write(text.subarray(0, size));
    expect(() => parts.end()).toThrow(SyntaxError);
  });
});

describe('flags of Mesos', () => {
  const own = new Set(
    [...Object.values(MASTER_FLAGS), ...Object.values(AGENT_FLAGS)].flatMap(({ spec }) => [
      spec.name,
      ...('aliases' in spec ? (spec.aliases ?? []) : []),
    ]),
  );

  it('that mesoctl implements are absent from the table of Mesos-only flags', () => {
    for (const [table, mesosTable] of [
      [MASTER_FLAGS, UNIMPLEMENTED_MASTER_FLAGS],
      [AGENT_FLAGS, UNIMPLEMENTED_AGENT_FLAGS],
    ] as const) {
      const names = Object.values<FlagTable[string]>(table).flatMap(({ spec }) => [spec.name, ...(spec.aliases ?? [])]);
      expect(names.filter((name) => toMesosFlagName(name) in mesosTable)).toEqual([]);
    }
  });

  it('have explanations that mention only existing flags', () => {
    const named = Object.values({ ...UNIMPLEMENTED_MASTER_FLAGS, ...UNIMPLEMENTED_AGENT_FLAGS }).flatMap(
      ({ reason }) => reason.match(/--[a-z][a-z-]+/g) ?? [],
    );
    expect(named.length).toBeGreaterThan(5);
    expect(named.filter((flag) => flag !== '--version' && !own.has(flag.slice(2)))).toEqual([]);
  });

  it('that docs/reference/mesos-flags.md compares all exist', () => {
    const page = readFileSync(join(projectRoot, 'docs/reference/mesos-flags.md'), 'utf8');
    const [, rows = ''] = /\n\| Flag \| Behaviour in mesoctl \|\n([\s\S]*?)\n\n/.exec(page) ?? [];
    const named = rows.split('\n').flatMap((row) => row.split('|')[1]?.match(/(?<=`--)\w[\w-]+/g) ?? []);
    expect(named.length).toBeGreaterThan(20);
    const known = new Set([...own, 'config'].map(toMesosFlagName));
    expect(named.filter((name) => !known.has(toMesosFlagName(name)))).toEqual([]);
  });

  it('are omitted when they have their Mesos default, unless mesoctl behaves differently', () => {
    const remarks = [{ name: 'hostname_lookup', isLost: false }];
    expect(translateMesosFlags(MASTER_FLAGS, MASTER_DEFAULTS as Record<string, string>)).toMatchObject(remarks);
    expect(translateMesosFlags(AGENT_FLAGS, AGENT_DEFAULTS as Record<string, string>)).toMatchObject(remarks);
  });

  it.each([
    ['cgroups/cpu,cgroups/mem,gpu/nvidia', ['--isolation', 'auto,cgroups/devices,gpu/nvidia'], undefined],
    ['cgroups/all,network/cni,docker/runtime', [], undefined],
    ['cgroups/mem,cgroups/net_cls', [], 'not supported: cgroups/net_cls'],
    ['posix/cpu,posix/mem', [], 'mesoctl limits tasks to the memory that they requested'],
  ])('are translated for --isolation=%s', (isolation, words, remark) => {
    const [matched] = translateMesosFlags(AGENT_FLAGS, { isolation });
    expect([matched?.words ?? [], matched?.remark]).toEqual([words, remark]);
  });

  it('that name the work directory are translated to a sibling directory', () => {
    const words = translateMesosFlags(AGENT_FLAGS, {
      work_dir: '/data/mesos/',
      docker_store_dir: '/tmp/mesos/store/docker',
    });
    expect(words.map((flag) => flag.words)).toEqual([['--work-dir', '/data/mesos-mesoctl']]);
  });

  it.each([
    ['nvidia_gpu_devices', '[ 0, 2 ]', ['--nvidia-gpu-devices', '0, 2']],
    [
      'effective_capabilities',
      '{"capabilities":["NET_RAW"]}',
      ['--effective-capabilities', '{"capabilities":["NET_RAW"]}'],
    ],
    ['image_gc_config', 'image_disk_headroom: 0.2', []],
    ['modules', 'libraries {\n  modules { parameters { key: "k" value: "hunter2" } }\n}', []],
  ])('are parsed in the format that Mesos reports: %s', (name, value, words) => {
    const [matched] = translateMesosFlags(AGENT_FLAGS, { [name]: value });
    expect(matched?.words).toEqual(words);
    expect(JSON.stringify(matched)).not.toContain('hunter2');
    expect(matched?.isLost).toBe(name === 'modules');
  });

  it.each([
    ['{"PATH": "/bin", "JAVA_HOME": "/opt/java"}', true],
    ['{"PATH": "/bin", "PGPASS": "x"}', false],
    ['{"PATH": "http://ann:x@lan/"}', false],
  ])('with environment variables are passed on only if they hold no secrets: %s', (value, isPassedOn) => {
    const [matched] = translateMesosFlags(AGENT_FLAGS, { executor_environment_variables: value });
    expect(matched?.words).toEqual(isPassedOn ? ['--executor-environment-variables', value] : []);
  });

  it.each([
    ['zk://zk1:2181,zk2:2181/mesos', ['--zk', 'zk://zk1:2181,zk2:2181/mesos']],
    ['file:///etc/mesos/zk', ['--zk', 'file:///etc/mesos/zk']],
    ['zk://ann:x@zk1:2181/mesos', []],
  ])('that name a ZooKeeper are passed on, unless with a password: %s', (zk, words) => {
    expect(translateMesosFlags(MASTER_FLAGS, { zk, zk_session_timeout: '20secs' })).toMatchObject([
      { words, isLost: false },
      { words: ['--zk-session-timeout', '20secs'] },
    ]);
    expect(translateMesosFlags(AGENT_FLAGS, { zk_session_timeout: '20secs' })).toEqual([]);
  });

  it.each([
    ['docker_stop_timeout', '30secs', ['--docker-stop-timeout', '30secs'], false],
    ['hadoop_home', '/opt/hadoop', [], true],
    ['docker_volume_chown', 'true', [], true],
  ])('that tasks depend on are passed on or reported as lost: %s', (name, value, words, isLost) => {
    expect(translateMesosFlags(AGENT_FLAGS, { [name]: value })).toMatchObject([{ words, isLost }]);
  });

  it('that are unknown are reported as lost', () => {
    expect(translateMesosFlags(MASTER_FLAGS, { new_flag: 'x' })).toMatchObject([{ isLost: true, words: [] }]);
  });
});

describe.each(Object.entries(CLUSTERS))('migrate check of Mesos %s', (_, make) => {
  it('generates commands that masters and agents accept', async () => {
    const { json } = await check(save(make()));
    expect(json.commands.length).toBeGreaterThan(1);
    for (const { command, starts } of json.commands) {
      if (starts === null) continue;
      const [noun, verb, ...words] = wordsOf(command);
      expect([noun, verb]).toEqual(starts === 'master' ? ['master', 'start'] : ['agent', 'join']);
      const flags = flagsOf(words);
      const loaded =
        starts === 'master'
          ? loadMasterConfig({ flags, env: {} })
          : loadAgentConfig({ flags: { ...flags, master: words[0] }, env: {} });
      expect(loaded.warnings).toEqual([]);
    }
  });

  it('prints no passwords', async () => {
    const { json, text } = await check(save(make()));
    for (const secret of ['hunter2', 'aHVudGVyMg']) expect(text + JSON.stringify(json)).not.toContain(secret);
  });

  it("produces a report even without the agents' flags", async () => {
    const { json, text } = await check(save(make(), { withFlags: false }));
    expect(json.agents_read).toBe(0);
    expect(text).toContain('3 of 3 agents did not report their flags');
  });
});

describe('the migration report', () => {
  it('matches the example in docs/migrate/mesos.md', async () => {
    const page = readFileSync(join(projectRoot, 'docs/migrate/mesos.md'), 'utf8');
    const [, example = ''] = /```text\n([\s\S]*?)```/.exec(page) ?? [];
    const web = [0, 1, 2, 3, 4, 5].map((n) => task(1, n, { container: DOCKER_CONTAINER }));
    const image = { type: 'MESOS', mesos: { image: { type: 'DOCKER', docker: { name: 'python:3.12-slim' } } } };
    const rlimit_info = { rlimits: [{ type: 'RLMT_NOFILE', soft: 1000, hard: 1000 }] };
    const pods = [0, 1, 2, 3, 4].map((n) => task(2, n, { container: n === 0 ? { ...image, rlimit_info } : image }));
    const frameworks = [framework(1, 'marathon', web, oldDriver(1)), framework(2, 'pods', pods, { role: 'eng' })];
    const path = save(cluster('1.9.0', frameworks, { flags: { cluster: 'lab' } }));
    expect((await check(path)).text.replaceAll(path, 'old-master:5050').slice(0, example.length)).toBe(example);
  });

  it('accepts frameworks that use libmesos and recommends --no-services for Marathon', async () => {
    const { status, text, json } = await check(save(clusterOf10()));
    expect(status).toBe(0);
    expect(text).toMatch(/^Yes: all workloads can run on mesoctl \(2 frameworks\)\./);
    expect(text).toContain('role *\n  to do    Marathon itself: start masters with --no-services');
    expect(text).toContain(
      'chronos-2.4.0  works  2 tasks on 2 agents, role *\n  works    the legacy driver (libmesos), ',
    );
    const ours = await check(save(cluster('1.12.0', [framework(1, 'marathon', [])])));
    expect(ours.text).not.toContain('--no-services');
    expect(json.frameworks[0]).toMatchObject({ name: 'marathon', driver: 'libmesos', tasks: 6, agents: 3 });
    expect(json.masters).toBe(3);
    expect(text).toContain('The cluster has 3 masters: pass them all');
  });

  it("names the flag that puts Marathon's bridged tasks into the network that agents have", async () => {
    const container = { type: 'MESOS', network_infos: [{ name: 'mesos-bridge', ip_addresses: [{}] }] };
    const { text } = await check(save(cluster('1.9.0', [framework(1, 'marathon', [task(1, 1, { container })])])));
    expect(text).toContain('to do    network mesos-bridge (1): Marathon with --mesos_bridge_name bridge, or ');
  });

  it('accepts custom executors and lists their requirements', async () => {
    const { status, text } = await check(save(clusterOf14()));
    expect(status).toBe(0);
    expect(text).toMatch(/^Yes: all workloads can run on mesoctl \(1 framework\)\.\n\nMesos 1\.4\.3 at /);
    expect(text).toContain('to do    custom executors: keep libmesos on the agents');
  });

  it('accepts CSI volumes, and lists their plugin and secrets as requirements', async () => {
    const container = csiContainer({ node_stage_secrets: { key: { type: 'REFERENCE', reference: { name: 'k' } } } });
    const { status, text } = await check(save(cluster('1.11.0', [framework(1, 'db', [task(1, 1, { container })])])));
    expect(status).toBe(0);
    expect(text).toMatch(
      /to do +CSI volumes \(1\): the plugin disks as a system service.*\n.*; each referenced secret/,
    );
  });

  it('keeps the released feature names in --json', async () => {
    const { json } = await check(save(clusterOf14()));
    expect(json.frameworks[0].uses.map((use: Json) => use.what)).toContain('executors of its own');
  });

  it('lists every feature that a framework uses', async () => {
    const { status, json } = await check(save(clusterOf19()));
    expect(status).toBe(0);
    const uses = new Map(json.frameworks[0].uses.map((one: Json) => [one.what, one]));
    expect([...uses.keys()].sort()).toEqual([
      'GPUs',
      'command tasks',
      'dynamic reservations of eng',
      'health checks (HTTP)',
      'images of registries',
      'network overlay',
      'persistent volumes of eng',
      'rlimits',
      'task groups (default executor)',
      'the v1 HTTP API',
      'volumes of the driver rexray',
      'volumes of the machine',
    ]);
    expect(uses.get('rlimits')).toMatchObject({ hint: 'agents with --isolation auto,posix/rlimits', tasks: 1 });
    const commands = json.commands.map(({ command }: { command: string }) => command);
    expect(commands[0]).toContain('--cluster lab --offer-timeout 5mins --weights eng=2.5');
    expect(commands.filter((one: string) => one.includes('gpu/nvidia'))).toHaveLength(1);
    expect(commands.at(-1)).toBe('mesoctl quota set eng --guarantee cpus=8,mem=4096');
  });

  it('treats unsupported features and flags of the old cluster as incompatibilities', async () => {
    const { status, text } = await check(save(clusterOf111()));
    expect(status).toBe(6);
    expect(text).toContain('- CSI volumes: container.volumes.source.csi_volume with block access: use mount (hdfs)');
    expect(text).toContain('(--modules)');
    expect(text).toContain(`--acls '{"permissive": false}' --authenticate-frameworks`);
    const only = cluster('1.11.0', [], { flags: { rate_limits: '{}' } });
    expect((await check(save(only))).text).toMatch(/^Not quite: /);
  });

  it('prints one command for similar agents, even if some did not report their flags', async () => {
    const agents = [1, 2, 3, 4].map((n) => agent(n, { attributes: { rack: n < 4 ? "b'2" : 'c', level: 3 } }));
    const old = cluster('1.9.0', [], { agents, agentFlags: { attributes: "rack:b'2;level:3" } });
    const path = save(old);
    for (const name of ['node-2', 'node-4']) rmSync(join(path, 'agents', `${name}.json`));
    const { json } = await check(path);
    const lines = json.commands.filter(({ starts }: Json) => starts === 'agent');
    expect(lines.map(({ flags_read, machines }: Json) => [machines, flags_read])).toEqual([
      [['node-1', 'node-2', 'node-3'], true],
      [['node-4'], false],
    ]);
    expect(wordsOf(lines[0].command)).toContain("rack:b'2;level:3");
    expect(wordsOf(lines[1].command)).toContain('rack:c;level:3');
  });

  it('fits the terminal width except for commands, and has a start command for each master', async () => {
    const console = new FakeConsole({ columns: 80, color: true });
    await runMigrateCheck(save(clusterOf111()), { json: false, timeout: '1mins' }, console);
    // biome-ignore lint/suspicious/noControlCharactersInRegex: colours are what is looked for
    const lines = console.stdout.replaceAll(/\u001b\[[\d;]*m/g, '').split('\n');
    expect(lines.filter((line) => line.length > 80 && !line.startsWith('  mesoctl '))).toEqual([]);
    const addresses = ['m1', '10.0.0.2', 'm3'].map((host) => ({ host, port: 5050 }));
    const lines3 = masterStartCommands({
      addresses,
      flags: translateMasterFlags({ port: '5050', cluster: 'lab' }),
      weights: '',
    });
    const peers = '--peers m1=m1:5060,m2=10.0.0.2:5060,m3=m3:5060';
    expect(lines3.map(({ command }) => command)).toEqual([
      `mesoctl master start --name m1 ${peers} --ip 0.0.0.0 --insecure --cluster lab`,
      `mesoctl master start --name m2 ${peers} --ip 10.0.0.2 --insecure --cluster lab`,
      `mesoctl master start --name m3 ${peers} --ip 0.0.0.0 --insecure --cluster lab`,
    ]);
  });

  it('groups frameworks that use the same features', async () => {
    const jobs = Array.from({ length: 7 }, (_, n) => framework(n, `job-${n}`, [task(n, 1)], { role: `r${n % 2}` }));
    const container = { type: 'MESOS', mesos: { image: { type: 'APPC', appc: { name: 'old' } } } };
    const other = framework(8, 'other', [task(8, 1, { container })]);
    const { text } = await check(save(cluster('1.9.0', [...jobs, other])));
    // Incompatible frameworks come first.
    expect(text).toMatch(
      /\nother {2}not yet {2}1 task on 1 agent, role \*\n {2}not yet {2}appc images \(1\)\n.*\n\njob-0, /,
    );
    expect(text).toContain(
      'job-0, job-1, job-2, job-3, job-4 and 2 more  works  7 frameworks, 7 tasks, roles r0, r1\n  works    the v1 HTTP API, command tasks (7)\n',
    );
  });

  it('prints no escape sequences from framework names', async () => {
    const old = cluster('1.9.0', [framework(1, 'a\u001b[2Jb', [task(1, 1)], oldDriver(1))]);
    expect((await check(save(old))).text).not.toContain('\u001b');
  });
});

describe('migrate check input', () => {
  const failure = async (place: string) => {
    const error = await runMigrateCheck(place, { json: false, timeout: '5secs' }, new FakeConsole()).catch((e) => e);
    return [error.code, error.message, error.suggestions.join(' ')];
  };

  it('rejects an empty directory or an unsupported URL with a suggestion', async () => {
    const empty = mkdtempSync(join(tmpdir(), 'mesoctl-migrate-'));
    directories.push(empty);
    expect(await failure(empty)).toEqual(['NOT_FOUND', expect.stringContaining('no file "state"'), expect.any(String)]);
    for (const place of ['https://m1:5050', 'http://ann:hunter2@m1:5050']) {
      const [code, message, suggestion] = await failure(place);
      expect(code).toBe('BAD_INPUT');
      expect(message + suggestion).not.toContain('hunter2');
      expect(suggestion).toContain('curl');
    }
    expect(await failure('old/none here')).toEqual(['BAD_INPUT', expect.any(String), expect.any(String)]);
  });

  it('accepts UTF-16 and byte order marks, as Windows shells write them', async () => {
    const path = join(save(clusterOf14()), 'state');
    const text = `\uFEFF${readFileSync(path, 'utf8')}`;
    for (const bytes of [Buffer.from(text), Buffer.from(text, 'utf16le'), Buffer.from(text, 'utf16le').swap16()]) {
      writeFileSync(path, bytes);
      expect((await check(path)).text).toContain('Mesos 1.4');
    }
  });

  it.each([
    ['an HTML page', '<!DOCTYPE html><html>', /received HTML instead of JSON/],
    ['a truncated document', '{"frameworks": [{"tasks": [{"id": "1"', /unexpected end of JSON input/],
    ['other JSON', '{"status": "ok"}', /is not a Mesos master/],
    ['a list', '[1, 2]', /is not a Mesos master/],
    ['nothing', '', /is not a valid Mesos master response/],
    ['an agent', '{"master_hostname": "m1.lan", "frameworks": []}', /is a Mesos agent, not a master/],
  ])('fails with PROTOCOL if the state file holds %s', async (_, text, expected) => {
    const path = join(save(clusterOf14()), 'other');
    writeFileSync(path, text);
    expect(await failure(path)).toEqual(['PROTOCOL', expect.stringMatching(expected), expect.any(String)]);
  });
});

it('reports that a task with a secret reference needs that secret in the new cluster', () => {
  const source = { type: 'SECRET', secret: { type: 'REFERENCE', reference: { name: '/db' } } };
  const container = { type: 'MESOS', volumes: [{ container_path: 'key', mode: 'RO', source }] };
  expect(new TaskFeatureAnalyzer().of({ container })).toMatchObject([
    { what: 'secrets as files', verdict: 'otherwise', hint: expect.stringContaining('mesoctl secret set') },
  ]);
});
