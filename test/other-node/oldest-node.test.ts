/** A secured cluster runs an app on the oldest supported Node. */
import { chmodSync, mkdtempSync, readFileSync, readlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';
import { execa } from 'execa';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { cleanEnvironment } from '../harness/cluster.mjs';
import { installFromConda } from '../harness/conda.js';
import { projectRoot, sweep } from '../harness/process.mjs';
import { SecuredCluster } from '../harness/secured-cluster.js';
import { copyCheckout } from './copy-checkout.js';

const OLDEST = JSON.parse(readFileSync(join(projectRoot, 'package.json'), 'utf8')).engines.node.replace('>=', '');

const scratch = mkdtempSync(join(tmpdir(), 'mesoctl-oldest-node-'));
const checkout = join(scratch, 'checkout');
const binPath = join(checkout, 'bin/run.js');
let node: string;
let cluster: SecuredCluster;
let env: NodeJS.ProcessEnv;

beforeAll(async () => {
  const bin = await installFromConda('nodejs', OLDEST);
  const PATH = `${bin}${delimiter}${process.env.PATH}`;
  node = join(bin, 'node');
  chmodSync(scratch, 0o755);
  await copyCheckout(checkout);
  // The harness passes its own Node as the launcher's first argument.
  const launcher = ['sh', '-c', 'shift; exec "$0" "$@"', node];
  cluster = await SecuredCluster.start({ daemon: { binPath, launcher }, masterArgs: ['--services'] });
  chmodSync(cluster.daemons.scratchDir, 0o755);
  await cluster.administer({ type: 'SET_USER', set_user: { name: 'ann', create: true, level: 'ADMIN' } });
  const { created_token } = await cluster.administer({ type: 'CREATE_TOKEN', create_token: { user: 'ann' } });
  writeFileSync(join(scratch, 'token'), created_token?.secret ?? '', { mode: 0o600 });
  env = cleanEnvironment({
    ...{ PATH, XDG_CONFIG_HOME: scratch, XDG_CACHE_HOME: scratch, MESOCTL_MASTER: cluster.addresses },
    MESOCTL_CA_FILE: join(cluster.master.workDir, 'security/ca.pem'),
    MESOCTL_TOKEN_FILE: join(scratch, 'token'),
  });
}, 900_000);

afterAll(async () => {
  await cluster?.stop();
  await sweep(scratch);
});

async function mesoctl(args: readonly string[], input = ''): Promise<string> {
  return (await execa(binPath, args, { env, extendEnv: false, input })).stdout;
}

test(`the command and the daemons run on Node ${OLDEST}`, async () => {
  expect(await mesoctl(['--version'])).toContain(`node-v${OLDEST}.`);
  for (const { pid } of [cluster.master, ...cluster.daemons.agents])
    expect(readlinkSync(`/proc/${pid}/exe`)).toBe(node);
});

test('an app gets its secret, and keeps its task across a restart of both daemons', { timeout: 300_000 }, async () => {
  const app = { kind: 'app', name: 'web', cmd: 'echo started; exec sleep 600', env: { KEY: { secret: 'key' } } };
  const describeTask = () => mesoctl(['app', 'exec', 'web', '--', 'sh', '-c', 'echo $KEY $MESOS_TASK_ID']);
  await mesoctl(['secret', 'set', 'key'], 'hidden');
  await mesoctl(['app', 'deploy', '-'], JSON.stringify(app));
  const before = await describeTask();
  expect(before).toMatch(/^hidden web\./);
  await expect.poll(() => mesoctl(['app', 'logs', 'web'])).toContain('started');
  for (const daemon of [cluster.master, ...cluster.daemons.agents]) await daemon.restart();
  await expect.poll(describeTask, { interval: 1000 }).toBe(before);
});
