/** A machine with systemd powers off while PostgreSQL runs. The steps follow docs/reference/daemons.md#powering-off-an-agent. */
import assert from 'node:assert/strict';
import { copyFileSync, writeFileSync } from 'node:fs';
import { until } from '../harness/process.mjs';
import { serverImageArchive } from '../images/server-images.js';
import { Machines, SLOW_POLL } from './machines.js';
import type { Releases } from './make.js';

/** Stands in for the network, and records the task processes that exist when it goes down. */
const NETWORK_UNIT = `[Unit]
Wants=network.target
Before=network.target
[Service]
Type=oneshot
RemainAfterExit=yes
ExecStop=/bin/sh -c '{ echo down; cat /proc/[0-9]*/comm | grep -x -e postgres -e sleep; true; } >/srv/at-network-down'
[Install]
WantedBy=multi-user.target
`;
/** PostgreSQL archives its last WAL file when it stops, which then takes longer than any default grace period. */
const SLOW_STOP = "-c archive_mode=on -c 'archive_command=sleep 35'";
const TASK_PIDS = 'grep -lsx sleep /proc/[0-9]*/comm; head -qn 1 $(find /var/lib/mesoctl -name postmaster.pid); true';

export function declarePowerOffTests(scratch: string, releases: Releases): void {
  const machines = new Machines<'m1'>('power', scratch);
  const run = (script: string) => machines.at('m1').run(script);
  const psql = (query: string) => `mesoctl app exec db -- psql -U postgres -Atc "${query}"`;
  const countLogged = (words: string) =>
    `find /var/lib/mesoctl/agent -name stderr -type f | xargs cat | grep -c '${words}'`;

  async function untilSaid(script: string, expected: string): Promise<void> {
    let said = '';
    const probe = async () => {
      said = await run(`${script} || true`);
      return said === expected;
    };
    await until(`"${script}" prints "${expected}"`, probe, { ...SLOW_POLL, explain: () => said });
  }

  /** Powers the machine off and on, and checks how PostgreSQL has stopped for the `count`th time. */
  async function powerCycle(count: number): Promise<void> {
    await machines.at('m1').shutDown('poweroff');
    await machines.at('m1').boot();
    assert.equal(await run('cat /srv/at-network-down; rm /srv/at-network-down'), 'down');
    // The image's STOPSIGNAL requests a fast shutdown. SIGTERM would request a smart one.
    assert.equal(await run(`${countLogged('received fast shutdown request')} || true`), String(count));
    assert.equal(await run(`${countLogged('database system is shut down')} || true`), String(count));
    await untilSaid(psql('select count(*) from orders'), '1000');
    assert.equal(await run(countLogged('database system was shut down at')), String(count + 1));
  }

  machines.step('PostgreSQL runs next to a process 1 that ignores its stop signal', async () => {
    const first = await releases.first();
    await machines.boot(['m1'], () => first);
    await run('mkdir /srv/images');
    writeFileSync(machines.at('m1').pathOf('/srv/images/postgres.tar'), serverImageArchive('postgres'));
    writeFileSync(machines.at('m1').pathOf('/etc/systemd/system/fake-network.service'), NETWORK_UNIT);
    await run(`apt-get install -y /srv/mesoctl.deb
      echo MESOS_DOCKER_REGISTRY=/srv/images >>/etc/default/mesoctl-agent
      systemctl enable --now fake-network mesoctl-master mesoctl-agent
      flags='--image postgres --network host --cpus 0.1 --timeout 8mins'
      mesoctl app run db $flags --mem 256 --grace 3mins -v data:/var/lib/postgresql -- postgres ${SLOW_STOP}
      mesoctl app run stubborn $flags --mem 32 --grace 2secs -- sleep 86400`);
    await untilSaid(psql('select 1'), '1');
    await run(psql('create table orders as select generate_series(1, 1000) as id'));
  });

  machines.step('restarting the units and upgrading the package stop no task', async () => {
    copyFileSync(releases.newest().ownDeb, machines.at('m1').pathOf('/srv/mesoctl.deb'));
    const pids = await run(TASK_PIDS);
    assert.match(pids, /^\/proc\/\d+\/comm\n/);
    await run(`systemctl restart mesoctl-agent 'mesoctl-agent-*'
      systemctl stop 'mesoctl-agent-*'
      dpkg --force-confold --install /srv/mesoctl.deb`);
    await untilSaid(psql('select count(*) from orders'), '1000');
    assert.equal(await run(TASK_PIDS), pids);
    assert.equal(await run(`${countLogged('shutdown request')} || true`), '0');
  });

  // The shutdown unit was stopped or did not exist before the upgrade, so the package must have started it.
  machines.step('a power-off stops PostgreSQL cleanly before the network, and it returns with its data', async () => {
    const agentIds = 'mesoctl agent list --no-header --columns agent';
    const before = await run(agentIds);
    await powerCycle(1);
    assert.equal(await run(agentIds), before);
  });

  machines.step('a power-off also stops the tasks of an agent that was stopped first', async () => {
    await run('systemctl stop mesoctl-agent');
    await powerCycle(2);
  });
}
