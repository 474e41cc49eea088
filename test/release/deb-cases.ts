/** The Debian package on a minimal machine with systemd: installed, upgraded while tasks run, rebooted, removed and purged. */
import assert from 'node:assert/strict';
import { mkdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { execa } from 'execa';
import { afterAll } from 'vitest';
import { cleanEnvironment, startAgent } from '../harness/cluster.mjs';
import { isAlive, mesoctlPath, sweep, until } from '../harness/process.mjs';
import { createSteps } from '../harness/steps.js';
import { CLOCK, describeTicks } from './clock-task.js';
import type { Release, Releases } from './make.js';
import { GUEST_IP, SystemGuest } from './system-guest.js';

const DEADLINE_MS = 30 * 60_000;
const UNITS = 'mesoctl-master mesoctl-agent';
const SLOW_POLL = { deadlineMs: 300_000, pollMs: 1000 };
/** The master is insecure so that the host can join as an agent and run commands, which are slow in the guest. */
const SETTINGS = `MESOS_IP=0.0.0.0\nMESOS_ADVERTISE_IP=${GUEST_IP}\nMESOS_INSECURE=true`;

export function declareDebTests(scratch: string, releases: Releases): void {
  const declareStep = createSteps();
  const directory = join(scratch, 'guest');
  let booted: SystemGuest | undefined;
  let first: Release | undefined;
  let outsider: Awaited<ReturnType<typeof startAgent>> | undefined;

  function guest(): SystemGuest {
    if (booted === undefined) throw new Error('The guest is not running because an earlier case failed');
    return booted;
  }
  const run = (script: string) => guest().run(script);

  /** Declares a step whose failure includes the end of the guest's journal. */
  function step(title: string, body: () => Promise<unknown>): void {
    const withLogs = () =>
      body().catch(async (error: Error) => {
        const log = await booted
          ?.run('journalctl -q -n 25 --no-pager -o cat -u "mesoctl-*" | cut -c1-300')
          .catch(() => '');
        throw new Error(`${error.message}\n${log ?? ''}`);
      });
    declareStep(title, withLogs, { timeout: DEADLINE_MS });
  }

  async function ask(...args: readonly string[]): Promise<string> {
    const master = ['--master', `127.0.0.1:${guest().port}`];
    return (await execa(mesoctlPath, [...master, ...args], { env: cleanEnvironment(), extendEnv: false })).stdout;
  }

  async function untilRunning(name: string): Promise<void> {
    const probe = async () => {
      const state = await fetch(`http://127.0.0.1:${guest().port}/tasks`, { signal: AbortSignal.timeout(10_000) });
      const { tasks } = (await state.json()) as { tasks: { name: string; state: string }[] };
      return tasks.some((task) => task.name === name && task.state === 'TASK_RUNNING');
    };
    await until(`the master reports ${name} as running`, () => probe().catch(() => false), SLOW_POLL);
  }

  const statesOfUnits = (verb: string) => run(`echo $(systemctl ${verb} ${UNITS} || true)`);
  const pidsOfTasks = () =>
    run(
      'find /sys/fs/cgroup/mesos -name cgroup.procs | xargs cat | while read -r pid; do grep -qsa of-tas[k] /proc/$pid/cmdline && echo $pid || true; done | sort -n | head -n 2',
    );

  step('installs on a minimal Debian and starts no daemon', async () => {
    mkdirSync(directory);
    first = await releases.first();
    await execa('sh', ['-c', 'apt-get download libatomic1 && mv libatomic1_*.deb libatomic1.deb'], { cwd: directory });
    booted = await SystemGuest.boot(directory, {
      '/srv/first.deb': first.file('_amd64.deb'),
      '/srv/newest.deb': releases.newest().file('_amd64.deb'),
      '/srv/libatomic1.deb': join(directory, 'libatomic1.deb'),
    });
    assert.equal(await run('command -v node gcc python3 ip || stat -fc %T /sys/fs/cgroup'), 'cgroup2fs');
    await run('apt-get install -y --no-install-recommends /srv/libatomic1.deb /srv/first.deb');
    assert.equal(await statesOfUnits('is-enabled'), 'disabled disabled');
    assert.equal(await statesOfUnits('is-active'), 'inactive inactive');
    assert.ok((await run('mesoctl --version')).startsWith(`mesoctl/${first.version}`));
    return first.version;
  });

  step('an invalid setting fails the start, and systemd does not keep retrying', async () => {
    await run('cp /etc/default/mesoctl-agent /srv/settings; echo MESOS_PORT=none >>/etc/default/mesoctl-agent');
    await run('if systemctl start mesoctl-agent; then exit 1; fi');
    assert.equal(await run('systemctl show -P ActiveState mesoctl-agent'), 'failed');
    assert.match(await run('journalctl -q -o cat -u mesoctl-agent'), /MESOS_PORT/);
    await run('cp /srv/settings /etc/default/mesoctl-agent');
  });

  step('master and agent listen when systemctl returns, and the master does not run as root', async () => {
    await run(`echo '${SETTINGS}' >>/etc/default/mesoctl-master; systemctl enable --now ${UNITS}`);
    await run(`bash -c ': </dev/tcp/127.0.0.1/5050 && : </dev/tcp/127.0.0.1/5051'`);
    assert.equal(await run('stat -c %U /proc/$(systemctl show -P MainPID mesoctl-master)'), 'mesoctl');
    const exposure = /: (\d\.\d)/.exec(
      await run('systemd-analyze security --offline=true /usr/lib/systemd/system/mesoctl-master.service | tail -n 1'),
    )?.[1];
    assert.ok(Number(exposure) < 2.5, `exposure ${exposure}`);
    return `exposure ${exposure} of 10`;
  });

  step("tasks have their limits and do not inherit the agent's OOM score or file limit", async () => {
    const look = 'cat /proc/self/oom_score_adj; ulimit -Sn; grep NoNewPrivs /proc/self/status';
    assert.match(await run(`mesoctl task launch 2>/dev/null -- '${look}'`), /^0\n1024\nNoNewPrivs:\s0$/);
    assert.match(
      await run('mesoctl task launch --mem 32 -- tail /dev/zero || echo "status $?"'),
      /memory[\s\S]*status [1-9]/i,
    );
    await ask('task', 'launch', '-d', '--name', 'clock', '--cpus', '0.5', '--mem', '64', '--', CLOCK);
    assert.match(await run('cat $(find /sys/fs/cgroup/mesos -name memory.max)'), /^67108864$/m);
  });

  step('the hardened master keeps an app running', async () => {
    await run('mesoctl app run sleeper --timeout 8mins --cpus 0.1 --mem 32 -- sleep 86400');
    await untilRunning('sleeper');
  });

  for (const [name, file, flags] of [
    ['an upgrade', 'newest', ''],
    ['a downgrade', 'first', '--allow-downgrades'],
    ['a second upgrade', 'newest', ''],
  ] as const)
    step(`tasks keep running and settings are preserved during ${name}`, async () => {
      const [pids, daemons] = [await pidsOfTasks(), await run(`systemctl show -P MainPID ${UNITS}`)];
      assert.match(pids, /^\d+/);
      await run(`: >/srv/ticks; apt-get install -y -o Dpkg::Options::=--force-confold ${flags} /srv/${file}.deb`);
      assert.equal(await statesOfUnits('is-active'), 'active active');
      const now = (await run(`systemctl show -P MainPID ${UNITS}`)).split(/\s+/);
      assert.ok(!daemons.split(/\s+/).some((pid) => now.includes(pid)), 'both were started again');
      await untilRunning('clock');
      const { version } = file === 'first' ? (first as Release) : releases.newest();
      for (const list of ['agent', 'master'])
        await until(
          `${list} list shows ${version}`,
          async () => (await ask(list, 'list', '--json')).includes(version),
          SLOW_POLL,
        );
      assert.equal((await pidsOfTasks()).split('\n')[0], pids.split('\n')[0]);
      assert.equal(await run('cat /srv/starts'), 'started');
      assert.ok((await run('cat /etc/default/mesoctl-master')).endsWith(SETTINGS));
      return `${version}; ${describeTicks(await run('cat /srv/ticks'))}`;
    });

  step('the units start at boot, and a task on another machine keeps running', async () => {
    outsider = await startAgent({
      master: `127.0.0.1:${guest().port}`,
      resources: 'cpus:1;mem:256;outside:1',
      isolation: 'posix/cpu,posix/mem',
    });
    const pidFile = join(outsider.scratchDir, 'pid');
    const task = ['--name', 'outside', '--resources', 'cpus:0.1;mem:32;outside:1'];
    await ask('task', 'launch', '-d', ...task, '--', `echo started >>${pidFile}; exec sleep 86400`);
    await guest().reboot();
    await until('both are active', async () => (await statesOfUnits('is-active')) === 'active active', SLOW_POLL);
    await untilRunning('outside');
    await untilRunning('sleeper');
    assert.equal(readFileSync(pidFile, 'utf8'), 'started\n');
    assert.ok(isAlive(outsider.pid));
    await outsider.unregister();
  });

  step('removing the package stops tasks and daemons, and keeps settings and data', async () => {
    const ours = `grep -lsaE '^(/usr/lib/mesoctl|mesoctl-supervisor|sleep.86400)' /proc/[0-9]*/cmdline || true`;
    await ask('task', 'launch', '-d', '--', 'sleep', '86400');
    assert.notEqual(await run(ours), '');
    assert.doesNotMatch(await run('apt-get remove -y mesoctl'), /still run|warning/);
    assert.equal(await run(ours), '');
    await run('test ! -e /usr/lib/mesoctl; test -s /etc/default/mesoctl-master; ls /var/lib/mesoctl/master/*');
  });

  step('purging deletes the settings and names the remaining data, which a new installation opens', async () => {
    assert.match(await run('apt-get purge -y mesoctl'), /\/var\/lib\/mesoctl was not removed/);
    assert.equal(await run('find /etc /usr /lib/systemd -name "*mesoctl*"'), '');
    await run(
      `apt-get install -y /srv/newest.deb; echo '${SETTINGS}' >>/etc/default/mesoctl-master; systemctl start ${UNITS}`,
    );
    await untilRunning('sleeper');
  });

  step("the manual's commands restore a snapshot", async () => {
    const workDir = '/var/lib/mesoctl/master';
    await run('mesoctl master snapshot save /srv/snapshot');
    await run(`systemctl stop mesoctl-master; mv ${workDir} ${workDir}-old
      install -d -o mesoctl -g mesoctl -m 700 ${workDir}
      mesoctl master snapshot restore /srv/snapshot --work-dir ${workDir} --name guest --raft-address ${GUEST_IP}:5060 --confirm guest
      systemctl start mesoctl-master`);
    await untilRunning('sleeper');
  });

  step('reinstalling starts a failed unit but not a stopped one', async () => {
    await run(`systemctl stop mesoctl-master; cp /etc/default/mesoctl-agent /srv/settings
      echo MESOS_PORT=none >>/etc/default/mesoctl-agent; systemctl enable mesoctl-agent; systemctl restart mesoctl-agent || true
      cp /srv/settings /etc/default/mesoctl-agent`);
    assert.equal(await statesOfUnits('is-active'), 'inactive failed');
    await run('dpkg-reconfigure mesoctl');
    assert.equal(await statesOfUnits('is-active'), 'inactive active');
  });

  step("the manual's commands bootstrap a secured cluster", async () => {
    await run('apt-get purge -y mesoctl; rm -r /var/lib/mesoctl; apt-get install -y /srv/newest.deb');
    await run(
      'mesoctl security init --out /root/cluster.pem; install -o mesoctl -m 600 /root/cluster.pem /etc/mesoctl/',
    );
    const master = `MESOS_IP=${GUEST_IP}\nMESOS_NAME=m1\nMESOS_PEERS=m1=${GUEST_IP}:5060\nMESOS_SECURITY_FILE=/etc/mesoctl/cluster.pem`;
    await run(`echo '${master}' >>/etc/default/mesoctl-master; systemctl enable --now mesoctl-master`);
    await run('mesoctl token create --join agent >/etc/mesoctl/join-token');
    const settings = `MESOS_MASTER=${GUEST_IP}:5050\nMESOS_TOKEN_FILE=/etc/mesoctl/join-token`;
    await run(`echo '${settings}' >>/etc/default/mesoctl-agent; systemctl enable --now mesoctl-agent`);
    assert.equal(await run('mesoctl task launch 2>/dev/null -- echo hi'), 'hi');
  });

  afterAll(async () => {
    await booted?.stop();
    if (outsider !== undefined) await sweep(outsider.scratchDir);
  });
}
