/**
 * The masters' image store in a secured cluster of three masters, with archives from Docker and skopeo.
 */
import { execFile, spawn } from 'node:child_process';
import { createHash, randomBytes } from 'node:crypto';
import { appendFileSync, existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect } from 'vitest';
import { digestOf, savedFiles } from '../contract/images/saved-image.js';
import { CliRun, CommandHost } from '../e2e/cli-process.js';
import type { Daemon } from '../harness/cluster.mjs';
import { DockerEngine } from '../harness/docker-engine.js';
import { isLong } from '../harness/long.js';
import { until } from '../harness/process.mjs';
import { schemaErrors } from '../harness/schemas.js';
import { SecuredCluster } from '../harness/secured-cluster.js';
import { createSteps } from '../harness/steps.js';
import { tar } from '../unit/fetcher/archives.js';
import { docker } from './probe-runners.js';

const BASE = tar([
  { path: 'bin/busybox', data: readFileSync('/bin/busybox'), mode: 0o755 },
  { path: 'bin/sh', type: '2', linkPath: 'busybox' },
  // This size needs the hashing worker.
  { path: 'padding', data: Buffer.alloc(4 << 20) },
]);
const PATIENT = { deadlineMs: 90_000 };
const commands = new CommandHost();
const declareStep = createSteps();
const step: typeof declareStep = (title, body) => declareStep(title, body, { timeout: isLong ? 900_000 : 180_000 });
let cluster: SecuredCluster;

const scratch = (name: string) => join(cluster.daemons.scratchDir, name);
const pageLayer = (text: string) => tar([{ path: 'page', data: text }]);
const blobsDir = ({ workDir }: Daemon) => join(workDir, 'image-blobs');
const environmentOf = (user: string) => ({
  XDG_CONFIG_HOME: scratch(user),
  XDG_STATE_HOME: scratch(user),
  MESOCTL_MASTER: cluster.addresses,
  MESOCTL_CA_FILE: join(cluster.master.workDir, 'security/ca.pem'),
  MESOCTL_TOKEN_FILE: scratch(`${user}.token`),
});
const run = (user: string, line: string) => commands.run(line.split(' '), environmentOf(user));
const refusal = (status: number, text: string) => ({ status, stderr: expect.stringContaining(text) });

async function must(user: string, line: string): Promise<string> {
  const { status, stderr, stdout } = await run(user, line);
  expect(status, `${line}: ${stderr}`).toBe(0);
  return stdout.trim();
}

function archiveOf(page: string, base = BASE): string {
  writeFileSync(scratch(`${page}.tar`), tar(savedFiles({ 'web:1': { layers: [base, pageLayer(page)] } })));
  return scratch(`${page}.tar`);
}

async function push(user: string, name: string, file: string) {
  const result = JSON.parse(await must(user, `image push ${name} --file ${file} --json`));
  expect(schemaErrors('image-push', result)).toEqual([]);
  return result;
}

const catPage = (role: string, name: string) =>
  `task launch --role ${role} --cpus 0.1 --mem 64 --image cluster.internal/${name} -- /bin/busybox cat /page`;
const allImages = async () => (await cluster.administer({ type: 'LIST_IMAGES' })).images ?? [];

async function findLeader() {
  const { info } = await until(
    'a leader',
    () => cluster.administer({ type: 'GET_INFO' }).catch(() => undefined),
    PATIENT,
  );
  const leader = cluster.daemons.masters.find(({ port }) => port === info?.master_info?.port) as Daemon;
  return { leader, term: info?.term };
}

beforeAll(async () => {
  cluster = await SecuredCluster.start({ masters: 3, masterArgs: ['--allocation-interval', '100ms'] });
  const members = { operate: ['shop'] };
  const team = { name: 'shop', members, share: 0.1, policy: { networks: ['host'] } };
  await cluster.administer({ type: 'SET_TEAM', set_team: { team } });
  const blog = { name: 'blog', level: 'OPERATE' as const, roles: { names: ['blog'] } };
  for (const user of [blog, { name: 'ops', level: 'ADMIN' as const }])
    await cluster.administer({ type: 'SET_USER', set_user: { create: true, ...user } });
  for (const user of ['shop', 'blog', 'ops']) {
    const { created_token } = await cluster.administer({ type: 'CREATE_TOKEN', create_token: { user } });
    writeFileSync(scratch(`${user}.token`), created_token?.secret ?? '', { mode: 0o600 });
  }
}, 180_000);

afterAll(async () => {
  await commands.stop();
  await cluster?.stop();
});

step('a team runs archives of docker save and skopeo copy, from a file and from stdin', async () => {
  const engine = await DockerEngine.start(
    { start: (program, args = [], options = {}) => spawn(program, args, options) },
    ...['--bridge=none', '--iptables=false', '--ip-forward=false'],
  );
  try {
    await docker(engine, 'load', '--input', archiveOf('docker'));
    await docker(engine, 'save', '--output', scratch('saved.tar'), 'web:1');
  } finally {
    await engine.close();
  }
  const [source, target] = [`docker-archive:${archiveOf('skopeo')}`, `oci-archive:${scratch('oci.tar')}`];
  await promisify(execFile)('skopeo', ['--insecure-policy', 'copy', source, target]);
  for (const [page, file] of Object.entries({ docker: scratch('saved.tar'), skopeo: scratch('oci.tar') })) {
    const args = ['image', 'push', 'shop/web:1', '--file', '-'];
    const piped = await new CliRun(args, environmentOf('shop'), undefined, readFileSync(file)).done;
    expect(piped.status, piped.stderr).toBe(0);
    const { digest, uploaded_bytes } = await push('shop', 'shop/web:1', file);
    expect([piped.stdout, uploaded_bytes]).toEqual([`cluster.internal/shop/web@${digest}\n`, 0]);
    // The second round moves a tag that the agent has cached.
    expect(await must('shop', catPage('shop', 'shop/web:1'))).toBe(page);
  }
});

step('a wrong digest, a truncated archive and an image beyond the share are refused, and leave no name', async () => {
  const before = await allImages();
  const pushBad = (bytes: Buffer) => {
    writeFileSync(scratch('bad.tar'), bytes);
    return run('shop', `image push shop/bad --file ${scratch('bad.tar')}`);
  };
  const altered = readFileSync(archiveOf('original'));
  altered.write('modified', altered.lastIndexOf('original'));
  expect(await pushBad(altered)).toMatchObject(refusal(2, 'its content has the digest'));
  expect(await pushBad(altered.subarray(0, 1 << 20))).toMatchObject(refusal(2, 'truncated archive'));
  const large = readFileSync(archiveOf('large', Buffer.alloc(20 << 20)));
  expect(await pushBad(large)).toMatchObject(refusal(6, 'its "share" allows'));
  expect((await allImages()).map(({ digest }) => digest)).toEqual(before.map(({ digest }) => digest));
});

step('another role cannot list, overwrite, delete, pull or run a cached image, or detect its layers', async () => {
  expect(await must('blog', 'image list --cluster --json')).toBe('[]');
  expect(await must('blog', 'image list --json')).toBe('[]');
  expect(await must('shop', 'image list --json')).toContain('shop/web');
  expect(await run('blog', `image push shop/web:1 --file ${archiveOf('blog')}`)).toMatchObject({ status: 4 });
  expect(await run('blog', 'image delete shop/web:1')).toMatchObject({ status: 3 });
  const name = `shop/web@${(await allImages())[0]?.digest}`;
  expect((await run('blog', catPage('blog', name))).stderr).toContain('not found on the masters for role blog');
  expect(await run('blog', `image pull cluster.internal/${name}`)).toMatchObject(refusal(6, 'not found'));
  await must('shop', 'image pull cluster.internal/shop/web:1');
  const authorization = `Bearer ${readFileSync(scratch('blog.token'))}`;
  for (const path of ['/v2/shop/web/blobs', '/api/mesoctl/v1/replicas'])
    expect(await cluster.ask(cluster.master, `${path}/${digestOf(BASE)}`, { authorization })).toMatchObject({
      status: 401,
    });
  expect((await push('blog', 'blog', archiveOf('blog'))).uploaded_bytes).toBeGreaterThan(500_000);
  expect((await push('shop', 'shop/api', archiveOf('api'))).uploaded_bytes).toBeLessThan(1_000);
});

step('pruning removes only the images without a tag, and deleting a tag removes its image', async () => {
  expect(await must('blog', 'image prune --cluster --json')).toBe('[]');
  const pruned = JSON.parse(await must('shop', 'image prune --cluster --json'));
  expect(schemaErrors('cluster-image-list', pruned)).toEqual([]);
  expect(pruned).toMatchObject([{ repository: 'shop/web', tags: [] }]);
  await must('shop', 'image delete shop/api');
  expect(await must('shop', 'image list --cluster')).toMatch(
    /^NAME +DIGEST +SIZE +PUSHED +BY +USED BY.*\nshop\/web:1 .*$/,
  );
});

step('a new agent pulls an image although the leader was killed right after the push', async () => {
  await cluster.daemons.agents[0]?.unregister();
  const { leader } = await findLeader();
  await push('shop', 'shop/web:2', archiveOf('survivor'));
  await leader.kill();
  await findLeader();
  await cluster.addAgent();
  expect(await must('shop', catPage('shop', 'shop/web:2'))).toBe('survivor');
});

step('a master that was down during a push, and has lost its blobs, copies all of them', async () => {
  const down = cluster.daemons.masters.find(({ running }) => !running) as Daemon;
  await push('shop', 'shop/web:3', archiveOf('missed'));
  expect((await allImages()).find(({ tags }) => tags?.includes('3'))?.copies).toBe(2);
  rmSync(blobsDir(down), { recursive: true });
  await down.restart();
  await until('three copies', async () => (await allImages()).every(({ copies }) => copies === 3), PATIENT);
  expect(readFileSync(join(blobsDir(down), digestOf(BASE))).equals(BASE)).toBe(true);
});

step('masters replace the corrupt layers that they have served', async () => {
  const layer = pageLayer('repaired');
  await push('shop', 'shop/web:4', archiveOf('repaired'));
  await until('three copies', async () => (await allImages()).every(({ copies }) => copies === 3), PATIENT);
  const { leader } = await findLeader();
  const paths = cluster.daemons.masters.flatMap((one) => (one === leader ? [] : join(blobsDir(one), digestOf(layer))));
  for (const path of paths) writeFileSync(path, pageLayer('corrupt'));
  await until(
    'a pull',
    async () => (await run('shop', catPage('shop', 'shop/web:4'))).stdout.includes('repaired'),
    PATIENT,
  );
  await until('a repair', () => paths.some((path) => existsSync(path) && readFileSync(path).equals(layer)), PATIENT);
});

step('an image without blobs is lost until it is pushed again, but starts where it is cached', async () => {
  for (const master of cluster.daemons.masters) rmSync(blobsDir(master), { recursive: true });
  expect(await must('shop', 'image list --cluster')).toMatch(/shop\/web:3 .* lost/);
  expect(await must('shop', catPage('shop', 'shop/web:2'))).toBe('survivor');
  expect((await run('shop', catPage('shop', 'shop/web:3'))).stderr).toMatch(/shop\/web.*layers are lost/s);
  await push('shop', 'shop/web:3', archiveOf('missed'));
  expect(await must('shop', catPage('shop', 'shop/web:3'))).toBe('missed');
});

step('a large push causes no election, and no master grows by 100 MB', async () => {
  const megabytes = isLong ? 2048 : 48;
  const directory = scratch('large');
  mkdirSync(directory);
  const [hash, block] = [createHash('sha256'), Buffer.concat([randomBytes(1 << 17)], 1 << 20)];
  for (let i = 0; i < megabytes; i++) {
    appendFileSync(join(directory, 'layer'), block.fill(0, 0, 16));
    hash.update(block);
  }
  const digest = `sha256:${hash.digest('hex')}`;
  writeFileSync(join(directory, 'config'), JSON.stringify({ rootfs: { diff_ids: [digest] } }));
  writeFileSync(join(directory, 'manifest.json'), JSON.stringify([{ Config: 'config', Layers: ['layer'] }]));
  const { masters } = cluster.daemons;
  const peaksMb = () =>
    masters.map(({ pid }) => Number(/VmHWM:\s*(\d+)/.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))?.[1]) / 1000);
  // This resets the peak to the current size.
  for (const { pid } of masters) writeFileSync(`/proc/${pid}/clear_refs`, '5');
  const [before, { term }] = [peaksMb(), await findLeader()];
  await push('ops', 'large', directory);
  await until('three copies', () => masters.every((master) => existsSync(join(blobsDir(master), digest))), PATIENT);
  const growth = peaksMb().map((peak, i) => Math.round(peak - (before[i] ?? 0)));
  expect(Math.max(...growth), growth.join()).toBeLessThan(100);
  expect((await findLeader()).term).toBe(term);
  return `${megabytes} MB: the masters grew by ${growth.join(', ')} MB`;
});
