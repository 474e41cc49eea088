/**
 * A secured cluster whose follower is served below a path prefix by Debian's nginx, configured as in
 * docs/operate/reverse-proxy.md.
 */
import { strict as assert } from 'node:assert';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { findServicesClient } from '../../src/services/api/connection/find-client.js';
import type { CommandHost } from '../e2e/cli-process.js';
import { freePorts } from '../harness/cluster.mjs';
import { projectRoot, until } from '../harness/process.mjs';
import type { SecuredCluster } from '../harness/secured-cluster.js';
import { runNginx } from '../interop/nginx.js';
import { PASSWORD } from './real-apps.js';

/** Starts nginx, and creates the accounts `ann` (operate), `eve` (operate, role `lab`) and `vic` (view). Commands act as `admin`. */
export async function setUpProxiedCluster(secured: SecuredCluster, commands: CommandHost) {
  const { masters, scratchDir } = secured.daemons;
  const write = (name: string, text: string) => {
    writeFileSync(join(scratchDir, name), text, { mode: 0o600 });
    return join(scratchDir, name);
  };
  const access = await secured.accessOf({ name: 'admin', level: 'ADMIN', password: PASSWORD });
  const authorization = String(access.authorization?.());
  const responses = await Promise.all(masters.map((master) => secured.ask(master, '/tasks', { authorization })));
  const follower = masters[responses.findIndex(({ status }) => status === 307)];
  assert.ok(follower);
  const [port] = await freePorts(1);
  const manual = readFileSync(join(projectRoot, 'docs/operate/reverse-proxy.md'), 'utf8');
  const example = String(/```nginx\n *# mesoctl\.conf\n([^`]+)```/.exec(manual)?.[1])
    .replace('listen 443', `listen 127.0.0.1:${port}`)
    .replace(/server [\d.:]+;/g, `server ${follower.address};`)
    .replaceAll('/ops.', '/node.')
    .replaceAll('/etc/nginx', join(follower.workDir, 'security'));
  const nginx = runNginx(scratchDir, example);
  await until('nginx responds', () => fetch(`http://127.0.0.1:${port}`).catch(() => undefined), {
    explain: () => nginx.log(),
  });

  await secured.accessOf({ name: 'ann', level: 'OPERATE', password: PASSWORD });
  await secured.accessOf({ name: 'eve', level: 'OPERATE', password: PASSWORD, roles: { names: ['lab'] } });
  await secured.accessOf({ name: 'vic', level: 'VIEW', password: PASSWORD });
  const env = {
    MESOCTL_MASTER: masters.map(({ address }) => `https://${address}`).join(),
    MESOCTL_CA_FILE: join(follower.workDir, 'security/ca.pem'),
    MESOCTL_TOKEN_FILE: write('token', authorization.replace('Bearer ', '')),
  };
  const run = async (...args: string[]) => {
    const { status, stderr, stdout } = await commands.run(args, env);
    assert.equal(status, 0, `mesoctl ${args.join(' ')}: ${stderr}`);
    return stdout + stderr;
  };
  const client = secured.operator(access);
  const services = await until('the scheduler runs', () =>
    findServicesClient({ access, client }, AbortSignal.timeout(30_000)).catch(() => undefined),
  );
  const deploy = (text: string, ...flags: string[]) => run('app', 'deploy', write('app.yaml', text), ...flags);
  return { url: `https://127.0.0.1:${port}/mesos`, client, deploy, run, services, write };
}
