/**
 * The packages up to 0.4.0 have their units in /lib, which is a link to /usr/lib. dpkg takes those for two places, so a
 * file that moves between them can be deleted after it was unpacked (DEP-17).
 */
import assert from 'node:assert/strict';
import { copyFileSync } from 'node:fs';
import { RELEASE_0_4 } from '../upgrade/released.js';
import { Machines } from './machines.js';
import { type Release, releasedDeb } from './make.js';

const UNITS = ['agent-shutdown', 'agent', 'ingress', 'master'].map((name) => `mesoctl-${name}.service`);
const FILES = [...UNITS, 'system.slice.d/10-mesoctl.conf'];

export function declareMovedUnitTests(scratch: string, suite: string, release: () => Release): void {
  const machines = new Machines<'m1'>(suite, scratch);
  const run = (script: string) => machines.at('m1').run(script);
  const readMasterPid = () => run('systemctl show -P MainPID mesoctl-master');

  async function checkUnits(directory: string): Promise<void> {
    const listed = await run("dpkg --listfiles mesoctl | grep -E 'systemd/system/.*(service|conf)$'");
    assert.deepEqual(listed.split('\n').sort(), FILES.map((file) => `${directory}/${file}`).sort());
    assert.equal(
      await run(`cd ${directory}; cat ${FILES.join(' ')} >/dev/null; dpkg --verify mesoctl | grep systemd || true`),
      '',
    );
    assert.equal(await run('echo $(systemctl is-enabled mesoctl-master mesoctl-agent || true)'), 'enabled disabled');
    assert.equal(await run('systemctl is-active mesoctl-master'), 'active');
  }

  machines.step('0.4.0 runs an enabled master', async () => {
    const old = await releasedDeb(RELEASE_0_4, scratch);
    await machines.boot(['m1'], release, [], suite);
    copyFileSync(old.ownDeb, machines.at('m1').pathOf('/srv/old.deb'));
    await run('dpkg --install /srv/old.deb; systemctl enable --now mesoctl-master');
    await checkUnits('/lib/systemd/system');
  });

  for (const [change, file, directory] of [
    ['an upgrade', 'mesoctl', '/usr/lib/systemd/system'],
    ['a downgrade', 'old', '/lib/systemd/system'],
    ['a second upgrade', 'mesoctl', '/usr/lib/systemd/system'],
  ] as const)
    machines.step(`${change} keeps the units and their enablement, and restarts the master`, async () => {
      const before = await readMasterPid();
      await run(`dpkg --install /srv/${file}.deb`);
      await checkUnits(directory);
      assert.notEqual(await readMasterPid(), before);
    });

  machines.step('the link that 0.4.0 enabled starts the master at boot, and can be disabled', async () => {
    await machines.at('m1').shutDown();
    await machines.at('m1').boot();
    await checkUnits('/usr/lib/systemd/system');
    assert.equal(await run('systemctl disable mesoctl-master; find /etc/systemd -name "mesoctl*"'), '');
  });

  machines.step('a purge leaves no unit, and keeps the link /lib', async () => {
    await run('dpkg --purge mesoctl');
    assert.equal(await run('find /etc/systemd /usr/lib/systemd -name "*mesoctl*"; readlink /lib'), 'usr/lib');
  });
}
