/** The systemd units on two machines. The steps follow docs/start/install.md and docs/reference/installation.md, with typical mistakes, from one machine to a secured cluster. */
import assert from 'node:assert/strict';
import { until } from '../harness/process.mjs';
import { Machines, SLOW_POLL, scriptOfManual } from './machines.js';
import type { Release } from './make.js';

type Name = 'm1' | 'a1';

export function declareUnitTests(scratch: string, release: () => Release): void {
  const machines = new Machines<Name>('units', scratch);
  const onMaster = (script: string) => machines.at('m1').run(script);
  const onAgent = (script: string) => machines.at('a1').run(script);
  const scriptsOf = (page: string) => (words: string) =>
    scriptOfManual(page, words).replaceAll('10.0.0.1', machines.network.ipOf('m1'));
  const guide = scriptsOf('start/install.md');
  const reference = scriptsOf('reference/installation.md');
  const stateOf = (name: Name, unit: string) => machines.at(name).run(`systemctl show -P ActiveState mesoctl-${unit}`);

  async function untilSaid(name: Name, script: string, expected: string): Promise<void> {
    let said = '';
    const probe = async () => {
      said = await machines.at(name).run(`${script} || true`);
      return said === expected;
    };
    await until(`"${script}" prints "${expected}"`, probe, { ...SLOW_POLL, explain: () => said });
  }
  const untilLogged = (name: Name, words: string) =>
    untilSaid(name, `journalctl -q -u 'mesoctl-*' | grep -q '${words}' && echo yes`, 'yes');
  const untilKept = () => untilSaid('m1', 'mesoctl task list --no-header --columns name,state | xargs', 'kept RUNNING');
  const untilAgents = (...names: Name[]) =>
    untilSaid(
      'm1',
      'mesoctl agent list --filter state=active --no-header --columns host | sort',
      names.map((name) => machines.network.ipOf(name)).join('\n'),
    );

  /** Reboots without an IP address and adds it after `act`, which waits until the daemon has tried to start. */
  async function bootBeforeAddress(name: Name, act: () => Promise<void>): Promise<void> {
    await machines.at(name).shutDown();
    machines.network.setAddress('del', name);
    await machines.at(name).powerOn();
    await act();
    machines.network.setAddress('add', name);
  }

  machines.step("the README's command creates a single-machine cluster", async () => {
    await machines.boot(['m1', 'a1'], release);
    await onMaster('cd /srv; apt install -y ./mesoctl.deb && systemctl enable --now mesoctl-master mesoctl-agent');
    await onMaster('mesoctl task launch -d --timeout 4mins --name kept -- "echo started >>/srv/starts; sleep 86400"');
  });

  machines.step('a mistyped address fails the start, and the master starts again once it is corrected', async () => {
    await onMaster(`cp /etc/default/mesoctl-master /srv/settings
      printf '%s\\n' MESOS_IP=192.0.2.1 MESOS_IP_WAIT=1secs >>/etc/default/mesoctl-master
      if systemctl restart mesoctl-master; then exit 1; fi`);
    await untilLogged('m1', '192.0.2.1 is not an address of this machine (timed out after');
    await onMaster('cp /srv/settings /etc/default/mesoctl-master; systemctl restart mesoctl-master');
    await onMaster('test ! -e /var/lib/mesoctl/master/security');
    await untilKept();
  });

  machines.step('a settings file that systemd cannot parse fails the start', async () => {
    await onMaster(`printf 'MESOS_CLUSTER=f\\374r\\n' >>/etc/default/mesoctl-master
      if systemctl restart mesoctl-master; then exit 1; fi
      cp /srv/settings /etc/default/mesoctl-master; systemctl restart mesoctl-master`);
  });

  machines.step("the manual's commands secure the cluster and add an agent, and the task keeps running", async () => {
    const [ofMaster, ofAgent] = [guide('token create'), guide('MESOS_TOKEN_FILE')];
    const token = await onMaster(ofMaster);
    await onAgent('apt-get install -y /srv/mesoctl.deb; echo MESOS_RESOURCES=far:1 >>/etc/default/mesoctl-agent');
    for (const on of [onMaster, onAgent]) await on(`echo ${token} >/etc/mesoctl/join-token\n${ofAgent}`);
    await untilAgents('m1', 'a1');
    await untilKept();
  });

  machines.step("the manual's commands restore a backup, and the agents reconnect", async () => {
    await onMaster(`cd /srv\n${reference('snapshot save')}`);
    await onMaster(`cd /srv\n${reference('snapshot restore').replace('--name m1', '--name m1 --confirm m1')}`);
    await untilAgents('m1', 'a1');
    await untilKept();
    assert.equal(await onMaster('cat /srv/starts'), 'started');
  });

  machines.step('an agent with tasks restarts without a route to its masters', async () => {
    const launch =
      'mesoctl task launch -d --timeout 4mins --name far --resources "cpus:0.1;mem:32;far:1" -- sleep 86400';
    await onMaster(launch);
    machines.network.setAddress('del', 'a1');
    await onAgent('systemctl restart mesoctl-agent');
    machines.network.setAddress('add', 'a1');
    await untilAgents('m1', 'a1');
    await untilSaid('m1', 'mesoctl task list --no-header --columns state --filter name=far', 'RUNNING');
  });

  machines.step('an agent whose address appears after boot registers with that address', async () => {
    await bootBeforeAddress('a1', () => untilLogged('a1', 'no route to the masters"'));
    await untilSaid('a1', 'systemctl is-active mesoctl-agent', 'active');
    await untilAgents('m1', 'a1');
  });

  machines.step('a master starts when its address appears long after boot', async () => {
    await onMaster('echo MESOS_IP_WAIT=1secs >>/etc/default/mesoctl-master');
    await bootBeforeAddress('m1', () =>
      untilLogged('m1', `${machines.network.ipOf('m1')} is not an address of this machine (timed out after`),
    );
    await untilAgents('m1', 'a1');
  });

  machines.step(
    'reinstalling the package does not start an agent that was stopped while it waited to join',
    async () => {
      await onMaster('systemctl stop mesoctl-master');
      await onAgent(
        `systemctl stop mesoctl-agent; rm -r /var/lib/mesoctl/agent; systemctl start --no-block mesoctl-agent`,
      );
      // In the start-post state, the unit's shell is already waiting for the agent.
      await untilSaid(
        'a1',
        'test -d /var/lib/mesoctl/agent/checkpoint && systemctl show -P SubState mesoctl-agent',
        'start-post',
      );
      await onAgent('systemctl stop mesoctl-agent; dpkg-reconfigure mesoctl');
      assert.equal(await stateOf('a1', 'agent'), 'inactive');
    },
  );
}
