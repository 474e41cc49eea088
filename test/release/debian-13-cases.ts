/** The Debian package on Debian 13, with that release's kernel, systemd and nftables. */
import assert from 'node:assert/strict';
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll } from 'vitest';
import type { DoctorReport } from '../../src/runtime/doctor/doctor-report.js';
import { createSteps } from '../harness/steps.js';
import type { Release } from './make.js';
import { debian13, SystemGuest } from './system-guest.js';

const SLOW = { timeout: 30 * 60_000 };
/** The job succeeds only if it reaches the private port. */
const PROJECT = `kind: project
name: shop
release: {stable_for: 0s}
services:
  db: {cmd: exec /srv/busybox httpd -f -p 5432 -h /etc, ports: [5432], cpus: 0.1, mem: 64M}
  query: {kind: job, cmd: 'until /srv/busybox wget -qO- http://db:5432/debian_version; do sleep 1; done', needs: {db: ready}, cpus: 0.1, mem: 64M}`;

export function declareDebian13Tests(scratch: string, release: () => Release): void {
  const step = createSteps();
  let guest: SystemGuest;
  afterAll(() => guest?.stop());

  step(
    'installs, and doctor finds every default isolator and a working bridge',
    async () => {
      const directory = join(scratch, 'debian-13');
      mkdirSync(directory);
      const files = { '/srv/mesoctl.deb': release().file('_amd64.deb'), '/srv/busybox': '/bin/busybox' };
      guest = await SystemGuest.boot(directory, files, await debian13(['libatomic1', 'iproute2', 'nftables']));
      assert.match(await guest.run('cat /etc/debian_version; uname -r'), /^13\..*\n.*deb13/);
      await guest.run('apt-get install -y --no-install-recommends /srv/mesoctl.deb');
      const { reduced, rows }: DoctorReport = JSON.parse(await guest.run('mesoctl doctor --json'));
      assert.deepEqual(reduced, []);
      assert.deepEqual(
        rows.filter(({ group, state }) => group === 'machine' && state !== 'ok'),
        [],
      );
    },
    SLOW,
  );

  step(
    'the units start, and a task is killed at its memory limit',
    async () => {
      await guest.run("systemctl enable --now mesoctl-master mesoctl-agent || ! journalctl -n 50 -u 'mesoctl-*'");
      const output = await guest.run('mesoctl task launch --mem 32 -- tail /dev/zero || echo "status $?"');
      assert.match(output, /memory[\s\S]*status [1-9]/i);
    },
    SLOW,
  );

  step(
    "a project's services reach each other's private ports",
    async () => {
      await guest.run(`mesoctl project deploy --timeout 8m -f - <<'END'\n${PROJECT}\nEND`);
      assert.match(await guest.run('mesoctl job run shop.query'), /^13\./m);
      assert.match(await guest.run('nft list set ip mesoctl0 served'), /elements = \{ 3\d{4} \}/);
    },
    SLOW,
  );

  step(
    'tasks keep running while the daemons restart',
    async () => {
      const findServer = () => guest.run("/srv/busybox ps -o pid,args | grep '[0-9] /srv/busybox httpd'");
      const before = await findServer();
      await guest.run('systemctl restart mesoctl-master mesoctl-agent');
      await guest.run('timeout 300 sh -c "until mesoctl app exec shop/db -- true; do sleep 1; done"');
      assert.equal(await findServer(), before);
    },
    SLOW,
  );
}
