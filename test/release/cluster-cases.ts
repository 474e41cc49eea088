/**
 * A secured cluster of machines with systemd and the Debian package: founded, upgraded over ssh by the script of the manual, and its masters rebooted one
 * after the other, all under tasks that must not notice.
 */
import assert from 'node:assert/strict';
import { copyFileSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Network } from '../failover/network.js';
import { projectRoot, until } from '../harness/process.mjs';
import type { Tier } from '../harness/tier.mjs';
import { bareDebian } from './bare-debian.js';
import { CLOCK, describeTicks } from './clock-task.js';
import type { Releases } from './make.js';
import { SystemContainer } from './system-container.js';

const MASTERS = ['m1', 'm2', 'm3'] as const;
/** One machine is both. */
const AGENTS = ['a1', 'm3'] as const;
const NODES = ['m1', 'm2', 'm3', 'a1'] as const;
/** Where the operator sits. */
const DESK = 'desk';
const MASTER_LIST = MASTERS.map((name) => `${name}:5050`).join(',');
const PATIENT = { deadlineMs: 300_000, pollMs: 500 };

type Name = (typeof NODES)[number] | typeof DESK;

/** The one block of docs/high-availability.md that installs packages, for `version`. */
function upgradeScript(version: string): string {
  const manual = readFileSync(join(projectRoot, 'docs/high-availability.md'), 'utf8');
  const blocks = [...manual.matchAll(/^```sh\n(.*?)^```$/gms)].map(([, block = '']) => block);
  const [script, ...others] = blocks.filter((block) => block.includes('apt-get install'));
  assert.ok(script !== undefined && others.length === 0);
  return script.replace(/^version=\S+/m, `version=${version}`);
}

export function addClusterCases(tier: Tier, scratch: string, releases: Releases): () => Promise<void> {
  const machines = new Map<Name, SystemContainer>();
  let network: Network | undefined;
  /** The tasks that have to stay. */
  let tasks = '';
  /** Each case begins where the one before has ended. */
  let isSound = true;

  function at(name: Name): SystemContainer {
    const machine = machines.get(name);
    if (machine === undefined) throw new Error(`there is no machine ${name}`);
    return machine;
  }
  const ask = (command: string) => at(DESK).run(`mesoctl ${command}`);
  const listed = (kind: string, columns: string) =>
    ask(`${kind} list --no-header --columns ${columns} | tr -s ' ' | sort`);
  const runningTasks = () => ask('task list -o name --filter state=RUNNING | sort');
  const leads = async (name: Name) => (await listed('master', 'name,role')).includes(`${name} leader`);
  const tokenOf = (command: string) => at('m1').run(`mesoctl ${command} --timeout 2mins`);
  /** Each agent has a resource of its name. */
  const launch = (agent: Name, rest: string) =>
    ask(`task launch --resources 'cpus:0.1;mem:32;${agent}:1' --timeout 2mins ${rest}`);

  function add(name: string, act: () => Promise<string | undefined> | Promise<void>): void {
    const logOf = async (machine: SystemContainer) =>
      machine.run('journalctl -q -n 8 --no-pager -u "mesoctl-*" | cut -c1-300').catch(() => '');
    const actOrTell = async () => {
      if (!isSound) throw new Error('an earlier case failed');
      isSound = false;
      const note = await act().catch(async (error: Error) => {
        throw new Error([error.message, ...(await Promise.all([...machines.values()].map(logOf)))].join('\n'));
      });
      isSound = true;
      return note;
    };
    tier.add(`cluster: ${name}`, actOrTell, { deadlineMs: 30 * 60_000 });
  }

  async function bootAll(): Promise<void> {
    const debian = await bareDebian(['jq', 'libatomic1', 'openssh-server']);
    const net = Network.create(`mesoctl-${process.pid}`);
    network = net;
    for (const name of [...NODES, DESK] as const) {
      net.add(name);
      machines.set(name, new SystemContainer(name, debian, join(scratch, name), net.launcherOf(name)));
      await at(name).boot();
    }
    const hosts = [...machines.keys()].map((name) => `${net.ipOf(name)} ${name}\n`).join('');
    await at(DESK).run(`ssh-keygen -q -t ed25519 -N '' -f ~/.ssh/id_ed25519
      echo StrictHostKeyChecking accept-new >~/.ssh/config`);
    const key = await at(DESK).run('cat ~/.ssh/id_ed25519.pub');
    for (const machine of machines.values()) {
      writeFileSync(machine.pathOf('/etc/hosts'), `127.0.0.1 localhost\n${hosts}`);
      await machine.run(`mkdir -p ~/.ssh; echo '${key}' >~/.ssh/authorized_keys`);
    }
  }

  async function joinAgent(name: Name): Promise<void> {
    await at(name).run(`echo ${await tokenOf('token create --join agent')} >/etc/mesoctl/join-token
      printf '%s\\n' MESOS_MASTER=${MASTER_LIST} MESOS_TOKEN_FILE=/etc/mesoctl/join-token MESOS_RESOURCES=${name}:9 >>/etc/default/mesoctl-agent
      systemctl enable --now mesoctl-agent`);
  }

  /** After `act` the same tasks run as before, and the clock has never been started again. */
  async function unnoticed(act: () => Promise<void>): Promise<string> {
    await at('a1').run(': >/srv/ticks');
    await act();
    await until('all tasks are known to run', async () => (await runningTasks()) === tasks, PATIENT);
    assert.equal(await at('a1').run('cat /srv/starts'), 'started');
    return describeTicks(await at('a1').run('cat /srv/ticks'));
  }

  add('is founded as the manual has it', async () => {
    const first = await releases.first();
    await bootAll();
    for (const [name, machine] of machines) {
      copyFileSync((name === DESK ? releases.newest() : first).file('_amd64.deb'), machine.pathOf('/srv/mesoctl.deb'));
      // The first package does not bring that directory.
      await machine.run('apt-get install -y /srv/mesoctl.deb; mkdir -p /etc/mesoctl');
    }
    const ipOf = (name: Name) => network?.ipOf(name);
    const peers = MASTERS.map((name) => `${name}=${ipOf(name)}:5060`).join(',');
    await ask('security init --out /root/cluster.pem');
    for (const name of MASTERS) {
      await at(DESK).run(`scp /root/cluster.pem ${name}:`);
      await at(name).run(`install -o mesoctl -m 600 /root/cluster.pem /etc/mesoctl/cluster.pem
        printf '%s\\n' MESOS_NAME=${name} MESOS_IP=${ipOf(name)} MESOS_PEERS=${peers} MESOS_SECURITY_FILE=/etc/mesoctl/cluster.pem >>/etc/default/mesoctl-master
        systemctl enable --now mesoctl-master`);
    }
    await at(DESK).run(`scp m1:/var/lib/mesoctl/master/security/ca.pem /root/
      echo ${await tokenOf('user create ann --level admin')} | mesoctl login ${MASTER_LIST} --ca /root/ca.pem --token-file -`);
    return first.version;
  });

  add('agents join, and run tasks and an app', async () => {
    await joinAgent('a1');
    await launch('a1', `-d --name clock -- '${CLOCK}'`);
    await ask('app run sleeper -n 2 --timeout 4mins --cpus 0.1 --mem 32 -- sleep 86400');
    await joinAgent('m3');
    await launch('m3', '-d --name beside -- sleep 86400');
    tasks = await runningTasks();
    assert.equal(tasks.split('\n').length, 4);
  });

  add('the script of the manual upgrades it, and no task notices', () =>
    unnoticed(async () => {
      const { version } = releases.newest();
      for (const name of NODES)
        copyFileSync(releases.newest().file('_amd64.deb'), at(name).pathOf(`/tmp/mesoctl_${version}_amd64.deb`));
      assert.doesNotMatch(await listed('master', 'version'), new RegExp(version));
      await at(DESK).run(upgradeScript(version));
      const versions = `${await listed('master', 'version')}\n${await listed('agent', 'version')}`.split('\n');
      assert.deepEqual(
        versions.map((one) => one.split('+')[0]),
        [...MASTERS, ...AGENTS].map(() => version),
      );
    }),
  );

  for (const [what, how] of [
    ['are rebooted', 'shutDown'],
    ['lose their power', 'powerOff'],
  ] as const)
    add(
      `the masters ${what} one after the other, each while it leads, and no task of another machine notices`,
      async () => {
        if (tasks.includes('beside')) await ask('task kill beside --yes');
        tasks = await runningTasks();
        return unnoticed(async () => {
          for (const name of MASTERS) {
            if (!(await leads(name))) await ask(`master transfer ${name}`);
            await until(`${name} has all tasks`, async () => (await runningTasks()) === tasks, PATIENT);
            if (how === 'powerOff') network?.cut(name, 'both');
            await at(name)[how]();
            if (how === 'shutDown') network?.cut(name, 'both');
            assert.equal(await launch('a1', '-- echo hi'), 'hi');
            network?.heal(name, 'both');
            await at(name).boot();
            await ask('upgrade check --wait --timeout 4mins');
          }
          assert.equal(await launch('m3', '-- echo hi'), 'hi');
        });
      },
    );

  return async () => {
    for (const machine of machines.values()) await machine.powerOff();
    network?.remove();
  };
}
