/**
 * Command tasks on a real agent: command line, environment, user, working directory, output files and namespaces.
 * Unsupported fields are rejected by name.
 */
import { existsSync, readdirSync, readlinkSync, statSync } from 'node:fs';
import { hostname } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { AgentClient } from '../../src/client/agent-client.js';
import { agentOf, Framework, startAgentCluster } from '../e2e/agent-fixture.js';
import { type Json, scalars } from '../harness/api.mjs';
import type { Cluster } from '../harness/cluster.mjs';

/** A reference to a secret that does not exist. */
const SECRET = { type: 'SECRET', secret: { type: 'REFERENCE', reference: { name: 'x' } } };

const NOBODY = 65534;
const FLAG_VARIABLES = { FROM_FLAG: 'flag', OVERRIDDEN: 'flag', MESOS_SANDBOX: 'lie', MESOS_FRAMEWORK_ID: 'lie' };

describe('a command task', () => {
  let cluster: Cluster;
  let framework: Framework;

  beforeAll(async () => {
    const variables = ['--executor-environment-variables', JSON.stringify(FLAG_VARIABLES)];
    const logs = ['--max-log-size', '4KB', '--max-log-files', '2'];
    cluster = await startAgentCluster([...variables, ...logs], { AGENT_SECRET: 'hidden' });
    framework = await Framework.subscribe(cluster);
  });
  afterAll(() => cluster?.stop());

  it('reports STARTING, RUNNING and FINISHED with container, process and address', async () => {
    const { task, end } = await framework.run('true');
    expect(task.states()).toEqual(['TASK_STARTING', 'TASK_RUNNING', 'TASK_FINISHED']);
    expect(end.message).toBe('Command exited with status 0');
    const running = task.statuses()[1];
    expect(running).toMatchObject({
      source: 'SOURCE_EXECUTOR',
      executor_id: { value: task.id },
      container_status: {
        container_id: { value: expect.stringMatching(/^[0-9a-f-]{36}$/) },
        executor_pid: expect.any(Number),
        network_infos: [{ ip_addresses: [{ protocol: 'IPv4', ip_address: '127.0.0.1' }] }],
      },
    });
    const uuids = task.statuses().map((status) => status.uuid);
    expect(new Set(uuids).size).toBe(3);
    const times = task.statuses().map((status) => status.timestamp);
    expect(times).toEqual([...times].sort((a, b) => a - b));
  });

  it('runs a shell line through sh, and argv without one', async () => {
    const shell = await framework.run('echo "$0 $((6 * 7))" | tr 4 x; exit 3');
    expect(shell.end).toMatchObject({ state: 'TASK_FAILED', message: 'Command exited with status 3' });
    expect(shell.task.stdout).toBe('/bin/sh x2\n');
    const words = ['printf', '%s|', 'a b', '$HOME', '', "it's", '*', 'ü'];
    const argv = await framework.run({ shell: false, value: 'printf', arguments: words });
    expect(argv.task.stdout).toBe("a b|$HOME||it's|*|ü|");
    const bare = await framework.run({ shell: false, value: 'pwd' });
    expect(bare.task.stdout).toBe(`${bare.task.sandbox}\n`);
  });

  it.each([
    ['exit 137', 'Command exited with status 137'],
    ['kill -9 $$', 'Command terminated with signal Killed'],
    ['kill -15 $$', 'Command terminated with signal Terminated'],
    ['ulimit -c 0; kill -11 $$', 'Command terminated with signal Segmentation fault'],
    ['ulimit -c unlimited; kill -6 $$', 'Command terminated with signal Aborted (core dumped)'],
  ])('distinguishes exit codes from signals: %s', async (command, message) => {
    const { end } = await framework.run(`cd /tmp/. && cd - >/dev/null; ${command}`);
    // Whether a core is dumped depends on the machine (core_pattern, disk space).
    expect(end.state).toBe('TASK_FAILED');
    expect([message, message.replace(' (core dumped)', '')]).toContain(end.message);
  });

  it("gets the Mesos variables and its own, but not the agent's environment", async () => {
    const variables = [
      { name: 'OVERRIDDEN', value: 'task' },
      { name: 'EMPTY', value: '' },
      { name: 'LINES', value: 'a\nb' },
      { name: 'MESOS_ALLOCATION_ROLE', value: 'lie' },
    ];
    const { task } = await framework.run({ value: 'cat /proc/self/environ', environment: { variables } });
    const entries = task.stdout.split('\0').filter((entry) => entry !== '');
    const environment = Object.fromEntries(entries.map((entry) => entry.split(/=(.*)/s)));
    expect(entries).toHaveLength(Object.keys(environment).length);
    const endpoint = agentOf(cluster).address;
    expect(environment).toMatchObject({
      FROM_FLAG: 'flag',
      OVERRIDDEN: 'task',
      EMPTY: '',
      LINES: 'a\nb',
      HOME: task.sandbox,
      PWD: task.sandbox,
      MESOS_SANDBOX: task.sandbox,
      MESOS_DIRECTORY: task.sandbox,
      MESOS_FRAMEWORK_ID: framework.scheduler.frameworkId.value,
      MESOS_EXECUTOR_ID: task.id,
      MESOS_TASK_ID: task.id,
      MESOS_SLAVE_ID: task.statuses()[0].agent_id.value,
      MESOS_SLAVE_PID: `slave(1)@${endpoint}`,
      MESOS_AGENT_ENDPOINT: endpoint,
      MESOS_CHECKPOINT: '1',
      MESOS_RECOVERY_TIMEOUT: '15mins',
      MESOS_SUBSCRIPTION_BACKOFF_MAX: '2secs',
      MESOS_EXECUTOR_SHUTDOWN_GRACE_PERIOD: '5secs',
      MESOS_HTTP_COMMAND_EXECUTOR: '0',
      MESOS_ALLOCATION_ROLE: '*',
      LIBPROCESS_IP: '127.0.0.1',
      LIBPROCESS_PORT: '0',
    });
    expect(environment).toHaveProperty('PATH');
    expect(environment).not.toHaveProperty('AGENT_SECRET');
  });

  it('cannot override its role by a variable name with an equals sign', async () => {
    const variables = ['MESOS_ALLOCATION_ROLE=admin', ''].map((name) => ({ name, value: 'x' }));
    const { task, end } = await framework.run({ value: 'env', environment: { variables } });
    expect(end.state).toBe('TASK_FINISHED');
    expect(task.stdout.match(/^MESOS_ALLOCATION_ROLE=.*/gm)).toEqual([expect.not.stringContaining('admin')]);
  });

  it("runs as the requested user, who owns the sandbox but cannot access the agent's state", async () => {
    const { workDir } = agentOf(cluster);
    const script = [
      'id -u; id -g; id -G; stat -c "%u %g %a" .; cd "$MESOS_SANDBOX" && touch mine && echo entered',
      'grep -E "^Cap(Eff|Prm|Amb)" /proc/self/status',
      `for dir in . runtime checkpoint slaves "$MESOS_SANDBOX/.." "$MESOS_SANDBOX/../../.."; do`,
      `  case $dir in /*) ;; *) dir=${workDir}/$dir;; esac; touch "$dir/x" && echo "wrote $dir"; done`,
      `cat ${workDir}/checkpoint/* ${workDir}/runtime/containers/*/* && echo read; kill -9 1 && echo killed init; true`,
    ].join('\n');
    const { task, end } = await framework.run({ user: 'nobody', value: script });
    expect(end.state).toBe('TASK_FINISHED');
    const zeros = '0'.repeat(16);
    expect(task.stdout).toBe(
      `${NOBODY}\n${NOBODY}\n${NOBODY}\n${NOBODY} ${NOBODY} 750\nentered\nCapPrm:\t${zeros}\nCapEff:\t${zeros}\nCapAmb:\t${zeros}\n`,
    );
    for (const name of ['.', 'stdout', 'stderr', 'mine']) expect(statSync(join(task.sandbox, name)).uid).toBe(NOBODY);
    expect(statSync(join(task.sandbox, '..')).uid).toBe(0);
  });

  it('runs as the user of the framework when the command names none', async () => {
    const other = await framework.makeRoom({ user: 'nobody' });
    onTestFinished(() => framework.takeBack(other));
    const { task } = await other.run('id -un');
    expect(task.stdout).toBe('nobody\n');
  });

  it('is dropped if its user does not exist', async () => {
    const { task, end } = await framework.run({ user: 'no-such-user', value: 'touch ran' });
    expect(end).toMatchObject({ source: 'SOURCE_AGENT', reason: 'REASON_EXECUTOR_TERMINATED' });
    expect(end.message).toContain('"no-such-user" does not exist');
    expect(task.states()).toEqual([expect.stringMatching(/^TASK_(LOST|DROPPED)$/)]);
  });

  it.each([
    [{ shell: false, value: '/no/such/program' }, /execute "\/no\/such\/program": ENOENT/],
    [{ shell: false, value: '/etc/passwd' }, /EACCES/],
    [{ shell: false, value: 'true', arguments: ['true', 'x'.repeat(200_000)] }, /E2BIG/],
    [{ shell: true }, /command\.value/],
    [{ shell: false, value: '' }, /command\.value/],
    [{ value: 'true a\0b' }, /NUL/],
  ])('fails to launch if its command cannot be executed, case %#', async (command, message) => {
    const { task, end } = await framework.run(command);
    expect(end).toMatchObject({ state: 'TASK_FAILED', reason: 'REASON_CONTAINER_LAUNCH_FAILED' });
    expect(end.message).toMatch(message);
    expect(task.states()).not.toContain('TASK_RUNNING');
  });

  it('runs with an id of 255 characters, and fails with a longer one', async () => {
    const fits = await framework.run('true', { id: 'i'.repeat(255) });
    expect(fits.end.state).toBe('TASK_FINISHED');
    const { end } = await framework.run('true', { id: 'j'.repeat(256) });
    expect(['TASK_ERROR', 'TASK_FAILED']).toContain(end.state);
  });

  it('has separate stdout and stderr logs, rotated up to --max-log-files', async () => {
    const lines = 'i=1000; while [ $i -lt 2900 ]; do echo "out $i"; echo "err $i" >&2; i=$((i+1)); done';
    const { task } = await framework.run(lines);
    const files = ['stderr', 'stderr.1', 'stderr.2', 'stdout', 'stdout.1', 'stdout.2'];
    const marks = ['.stderr.offset', '.stdout.offset', 'stderr.truncated', 'stdout.truncated'];
    expect(readdirSync(task.sandbox).sort()).toEqual([...files, ...marks].sort());
    for (const name of files) expect(statSync(join(task.sandbox, name)).size).toBeLessThanOrEqual(4096);
    for (const [name, word] of [
      ['stdout', 'out'],
      ['stderr', 'err'],
    ]) {
      const text = [`${name}.2`, `${name}.1`, name].map((each) => task.file(each ?? '')).join('');
      expect(text.endsWith(`${word} 2899\n`)).toBe(true);
      expect(text).toMatch(new RegExp(`^(${word} \\d+\\n)+$`));
    }
  });

  it('has its rotated log served as one file to Mesos clients, and per file to mesoctl', async () => {
    const { task } = await framework.run('seq 10000 11499');
    const whole = Array.from({ length: 1500 }, (_, i) => `${10_000 + i}\n`).join('');
    const path = `${task.sandbox}/stdout`;
    const { address, url } = agentOf(cluster);
    const read = async (offset: number) => (await fetch(`${url}/files/read?path=${path}&offset=${offset}`)).json();
    expect(await read(-1)).toEqual({ offset: whole.length, data: '' });
    expect(await read(4000)).toEqual({ offset: 4000, data: whole.slice(4000) });
    const response = await fetch(`${url}/api/v1`, {
      method: 'POST',
      headers: { 'Content-Type': 'application/json' },
      body: JSON.stringify({ type: 'READ_FILE', read_file: { path, offset: 8994 } }),
    });
    expect(await response.json()).toMatchObject({ read_file: { size: whole.length, data: btoa('11499\n') } });
    const client = new AgentClient({ agent: address, format: 'json' });
    onTestFinished(() => client.close());
    expect(Buffer.from((await client.readFile(path, 0)).data).toString()).toBe(task.file('stdout'));
  });

  it("is not blocked by closing its output or by another task's output flood", async () => {
    const flood = await framework.start('exec cat /dev/zero');
    await flood.reaches('TASK_RUNNING');
    const { end } = await framework.run('exec >&- 2>&-; sleep 0.1; exit 4');
    expect(end.message).toBe('Command exited with status 4');
    for (const name of ['stdout', 'stdout.1', 'stdout.2'])
      expect(statSync(join(flood.sandbox, name), { throwIfNoEntry: false })?.size ?? 0).toBeLessThanOrEqual(4096);
    await flood.kill(0);
    expect((await flood.ended()).state).toBe('TASK_KILLED');
  });

  it('has its own pid, mount, IPC, UTS and cgroup namespaces, and is not pid 1', async () => {
    const script = [
      'echo "pid $$"; ps -e -o comm= > ps; echo $(cat ps)',
      'hostname; ipcmk -M 64 >/dev/null; ipcs -m | grep -c 0x; touch /dev/shm/agent-test; ls /dev/shm',
      'mkdir m; mount -t tmpfs none m && touch m/inside; grep ^0: /proc/self/cgroup',
      'for n in pid mnt ipc uts cgroup net user; do readlink /proc/self/ns/$n; done; hostname changed',
    ].join('\n');
    const { task, end } = await framework.run(script);
    expect(end.state).toBe('TASK_FINISHED');
    const lines = task.stdout.trim().split('\n');
    expect(Number(lines[0]?.split(' ')[1])).toBeGreaterThan(1);
    expect(lines[1]?.trim().split(' ')).toEqual(['mesoctl-init', 'sh', 'ps']);
    expect(lines.slice(2, 6)).toEqual([hostname(), '1', 'agent-test', '0::/']);
    expect(existsSync('/dev/shm/agent-test')).toBe(false);
    expect(readdirSync(join(task.sandbox, 'm'))).toEqual([]);
    expect(hostname()).not.toBe('changed');
    const own = lines.slice(6);
    const ours = ['pid', 'mnt', 'ipc', 'uts', 'cgroup', 'net', 'user'].map((name) =>
      readlinkSync(`/proc/self/ns/${name}`),
    );
    expect(own.map((link, i) => link === ours[i])).toEqual([false, false, false, false, false, true, true]);
    const named = await framework.run('hostname', { info: { container: { type: 'MESOS', hostname: 'asked-for' } } });
    expect(named.task.stdout).toBe('asked-for\n');
  });

  it('can mount a sandbox directory read-only at another path', async () => {
    const volumes = [{ mode: 'RO', container_path: 'shown', host_path: 'data' }];
    const { task } = await framework.run('echo x > data/a && cat shown/a; touch shown/b 2>&1', {
      info: mesos({ volumes }),
    });
    expect(task.stdout).toMatch(/^x\n.*Read-only file system\n$/);
  });

  it('inherits no extra file descriptors and no blocked or ignored signals', async () => {
    const { task } = await framework.run('ls /proc/self/fd | tr "\\n" " "; grep -E "^Sig(Blk|Ign)" /proc/self/status');
    expect(task.stdout).toBe(`0 1 2 3 SigBlk:\t${'0'.repeat(16)}\nSigIgn:\t${'0'.repeat(16)}\n`);
  });

  it('runs despite ignored fields, which its status lists as labels', async () => {
    const info = mesos({
      docker: { image: 'alpine' },
      network_infos: [{ port_mappings: [{ host_port: 31000, container_port: 80 }] }],
      rlimit_info: { rlimits: [{ type: 'RLMT_NOFILE', soft: 10, hard: 10 }] },
      linux_info: {
        effective_capabilities: { capabilities: ['NET_RAW'] },
        seccomp: { profile_name: 'x' },
        shm_size: 1,
      },
    });
    const { end } = await framework.run('true', { info });
    expect(end).toMatchObject({
      state: 'TASK_FINISHED',
      labels: { labels: Array(6).fill({ key: 'mesoctl.ignored-field' }) },
    });
  });

  it.each([
    ['container.docker', { container: { type: 'DOCKER', docker: { image: 'alpine' } } }],
    ['container.mesos.image.type APPC', mesos({ mesos: { image: { type: 'APPC', appc: { name: 'alpine' } } } })],
    ['no secret x', mesos({ volumes: [{ mode: 'RW', container_path: 'p', source: SECRET }] })],
    ['no network "net"', mesos({ network_infos: [{ name: 'net' }] })],
    ['limits.cpus', { limits: { cpus: { value: 1 } } }],
    ['limits.mem', { limits: { mem: { value: 64 } } }],
    ['gpus', { resources: scalars({ cpus: 0.1, mem: 32, gpus: 1 }) }],
    [
      'no secret x for role *',
      {
        command: {
          value: 'touch ran',
          environment: {
            variables: [{ name: 'S', type: 'SECRET', ...SECRET }],
          },
        },
      },
    ],
  ])('is rejected without running, with an error that names %s', async (field, info: Json) => {
    const { task, end } = await framework.run('touch ran', { info });
    expect(['TASK_FAILED', 'TASK_ERROR']).toContain(end.state);
    expect(end.message).toContain(field);
    expect(task.states()).not.toContain('TASK_RUNNING');
    if (task.containerId !== undefined) expect(existsSync(join(task.sandbox, 'ran'))).toBe(false);
  });
});

function mesos(more: Json): Json {
  return { container: { type: 'MESOS', ...more } };
}
