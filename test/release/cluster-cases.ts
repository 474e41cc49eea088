/**
 * A secured cluster of systemd machines with the Debian package. It is bootstrapped, upgraded over ssh with the manual's
 * script, and in the long form its masters are rebooted sequentially. Its tasks must keep running throughout.
 */
import assert from 'node:assert/strict';
import { copyFileSync } from 'node:fs';
import { isLong } from '../harness/long.js';
import { until } from '../harness/process.mjs';
import { CLOCK, describeTicks } from './clock-task.js';
import { Machines, SLOW_POLL, scriptOfManual } from './machines.js';
import type { Releases } from './make.js';

const MASTERS = ['m1', 'm2', 'm3'] as const;
/** m3 runs both a master and an agent. */
const AGENTS = ['a1', 'a2', 'm3'] as const;
const NODES = ['m1', 'm2', 'm3', 'a1', 'a2'] as const;
/** The operator's workstation. */
const WORKSTATION = 'desk';
const MASTER_LIST = MASTERS.map((name) => `${name}:5050`).join(',');

type Name = (typeof NODES)[number] | typeof WORKSTATION;

export function declareClusterTests(scratch: string, commit: string, releases: Releases): void {
  const machines = new Machines<Name>(commit.slice(0, 7), scratch);
  /** Names of the tasks that must keep running, one per line. */
  let tasks = '';

  const at = (name: Name) => machines.at(name);
  const ask = (command: string) => at(WORKSTATION).run(`mesoctl ${command}`);
  const listed = (kind: string, columns: string) =>
    ask(`${kind} list --no-header --columns ${columns} | tr -s ' ' | sort`);
  const runningTasks = () => ask('task list -o name --filter state=RUNNING | sort');
  const leads = async (name: Name) => (await listed('master', 'name,role')).includes(`${name} leader`);
  const tokenOf = (command: string) => at('m1').run(`mesoctl ${command} --timeout 2mins`);
  /** Launches a task on `agent`, by requesting the custom resource that is named after it. */
  const launch = (agent: Name, rest: string) =>
    ask(`task launch --resources 'cpus:0.1;mem:32;${agent}:1' --timeout 2mins ${rest}`);

  async function authorizeWorkstation(): Promise<void> {
    await at(WORKSTATION).run(`ssh-keygen -q -t ed25519 -N '' -f ~/.ssh/id_ed25519
      echo StrictHostKeyChecking accept-new >~/.ssh/config`);
    const key = await at(WORKSTATION).run('cat ~/.ssh/id_ed25519.pub');
    for (const name of NODES) await at(name).run(`mkdir -p ~/.ssh; echo '${key}' >~/.ssh/authorized_keys`);
  }

  async function joinAgent(name: Name): Promise<void> {
    await at(name).run(`echo ${await tokenOf('token create --join agent')} >/etc/mesoctl/join-token
      printf '%s\\n' MESOS_MASTER=${MASTER_LIST} MESOS_TOKEN_FILE=/etc/mesoctl/join-token MESOS_RESOURCES=${name}:9 >>/etc/default/mesoctl-agent
      systemctl enable --now mesoctl-agent`);
  }

  /** Asserts that the same tasks are running after `act`, and that those on `agents` are the same processes. */
  async function assertTasksUndisturbed(agents: readonly Name[], act: () => Promise<void>): Promise<string> {
    const listSleepers = () =>
      Promise.all(agents.map((name) => at(name).run("grep -lsa '^sleep.86400' /proc/[0-9]*/cmdline || true")));
    const sleepers = await listSleepers();
    assert.ok(!sleepers.includes(''), 'every agent runs a task');
    await at('a1').run(': >/srv/ticks');
    await act();
    assert.deepEqual(await listSleepers(), sleepers);
    await until('all tasks are reported as running', async () => (await runningTasks()) === tasks, SLOW_POLL);
    assert.equal(await at('a1').run('cat /srv/starts'), 'started');
    return describeTicks(await at('a1').run('cat /srv/ticks'));
  }

  machines.step("the manual's commands bootstrap the cluster", async () => {
    const first = await releases.first();
    await machines.boot([...NODES, WORKSTATION], (name) => (name === WORKSTATION ? releases.newest() : first), [
      'jq',
      'openssh-server',
    ]);
    await authorizeWorkstation();
    await Promise.all(
      [...NODES, WORKSTATION].map((name) => at(name as Name).run('apt-get install -y /srv/mesoctl.deb')),
    );
    const ipOf = (name: Name) => machines.network.ipOf(name);
    const peers = MASTERS.map((name) => `${name}=${ipOf(name)}:5060`).join(',');
    await ask('security init --out /root/cluster.pem');
    for (const name of MASTERS) {
      await at(WORKSTATION).run(`scp /root/cluster.pem ${name}:`);
      await at(name).run(`install -o mesoctl -m 600 /root/cluster.pem /etc/mesoctl/cluster.pem
        printf '%s\\n' MESOS_NAME=${name} MESOS_IP=${ipOf(name)} MESOS_PEERS=${peers} MESOS_SECURITY_FILE=/etc/mesoctl/cluster.pem >>/etc/default/mesoctl-master
        systemctl enable --now mesoctl-master`);
    }
    await at(WORKSTATION).run(`scp m1:/var/lib/mesoctl/master/security/ca.pem /root/
      echo ${await tokenOf('user create ann --level admin')} | mesoctl login ${MASTER_LIST} --ca /root/ca.pem --token-file -`);
    return first.version;
  });

  machines.step('agents join and run tasks and an app', async () => {
    await joinAgent('a1');
    await launch('a1', `-d --name clock -- '${CLOCK}'`);
    await ask('app run sleeper -n 2 --timeout 4mins --cpus 0.1 --mem 32 -- sleep 86400');
    await joinAgent('a2');
    await launch('a2', '-d --name second -- sleep 86400');
    await joinAgent('m3');
    await launch('m3', '-d --name beside -- sleep 86400');
    tasks = await runningTasks();
    assert.equal(tasks.split('\n').length, 5);
  });

  machines.step("the manual's script upgrades the cluster without restarting a task", () =>
    assertTasksUndisturbed(AGENTS, async () => {
      const { version } = releases.newest();
      for (const name of NODES)
        copyFileSync(releases.newest().ownDeb, at(name).pathOf(`/tmp/mesoctl_${version}_amd64.deb`));
      assert.doesNotMatch(await listed('master', 'version'), new RegExp(version));
      const output = await at(WORKSTATION).run(scriptOfManual('operate/upgrades.md', 'apt-get install'));
      // The first report precedes the upgrade, and the last one follows it.
      const rollbacks = output.match(/^ROLLBACK (.*\n)( .*\n)*/gm) ?? [];
      for (const report of [rollbacks[0], rollbacks.at(-1)])
        assert.match(report ?? '', new RegExp(`masters to .*\\+${commit.slice(0, 7)}: yes`));
      const versions = `${await listed('master', 'version')}\n${await listed('agent', 'version')}`.split('\n');
      assert.deepEqual(
        versions.map((one) => one.split('+')[0]),
        [...MASTERS, ...AGENTS].map(() => version),
      );
    }),
  );

  if (!isLong) return;
  for (const [what, how] of [
    ['are rebooted', 'shutDown'],
    ['are killed with their machines', 'powerOff'],
  ] as const)
    machines.step(
      `tasks on other machines keep running while the masters ${what} sequentially, each as the leader`,
      async () => {
        if (tasks.includes('beside')) await ask('task kill beside --yes');
        tasks = await runningTasks();
        return assertTasksUndisturbed(['a1', 'a2'], async () => {
          for (const name of MASTERS) {
            if (!(await leads(name))) await ask(`master transfer ${name}`);
            await until(`${name} has all tasks`, async () => (await runningTasks()) === tasks, SLOW_POLL);
            if (how === 'powerOff') machines.network.cut(name, 'both');
            await at(name)[how]();
            if (how === 'shutDown') machines.network.cut(name, 'both');
            assert.equal(await launch('a1', '-- echo hi'), 'hi');
            machines.network.heal(name, 'both');
            await at(name).boot();
            await ask('upgrade check --wait --timeout 4mins');
          }
          assert.equal(await launch('m3', '-- echo hi'), 'hi');
        });
      },
    );
}
