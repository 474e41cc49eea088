/** The admin socket of a secured master serves only the owner of the master. Running as another user needs root. */
import { chmodSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { CliRun, mesoctl } from '../e2e/cli-process.js';
import { startMaster } from '../harness/cluster.mjs';
import { sweep } from '../harness/process.mjs';

const NOBODY_UID = 65_534;

it('lets the owner of a master create the first account, and rejects other local users', async () => {
  const home = mkdtempSync(join(tmpdir(), 'mesoctl-admin-socket-'));
  onTestFinished(() => rmSync(home, { recursive: true, force: true }));
  const master = await startMaster({ args: ['--security', 'required'] });
  onTestFinished(async () => {
    await master.stop();
    await sweep(master.scratchDir);
  });
  const env = {
    XDG_CONFIG_HOME: join(home, 'admin'),
    MESOCTL_ADMIN_SOCKET: join(master.workDir, 'security/admin.sock'),
  };
  expect(await mesoctl(['user', 'create', 'adm', '--level', 'admin'], env)).toMatchObject({ status: 0 });
  chmodSync(home, 0o755);
  const other = new CliRun(['user', 'create', 'eve', '--level', 'admin'], { ...env, HOME: home }, NOBODY_UID);
  expect(await other.done).toMatchObject({ status: 4 });
  expect(JSON.parse((await mesoctl(['user', 'list', '--json'], env)).stdout)).toMatchObject([{ name: 'adm' }]);
});
