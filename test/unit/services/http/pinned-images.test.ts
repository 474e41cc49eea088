/** How `plan` and `apply` pin images, and what later changes do with the pins. */
import { describe, expect, it, vi } from 'vitest';
import { MesoError } from '../../../../src/base/error.js';
import type { ClusterImageUse } from '../../../../src/services/api/reports.js';
import type { ApiRequest } from '../../../../src/services/http/api-request.js';
import { type PinOptions, pinImages } from '../../../../src/services/http/native/pin-images.js';
import { ImageCalls } from '../../../../src/services/shell/image-calls.js';
import { featuresOfRegistration } from '../../../../src/wire/agent-features.js';
import type { Call } from '../../../../src/wire/gen/mesoctl-api.js';
import type { ResolvedImage, ResolveImage } from '../../../../src/wire/gen/mesoctl-images.js';
import { ROLE } from '../../../sim/services/reserving-cluster.js';
import { startNativePort } from './native-fixture.js';

const [A, B] = [`sha256:${'a'.repeat(64)}`, `sha256:${'b'.repeat(64)}`];
const WEB = { kind: 'app', name: 'web', image: 'web:1', role: ROLE, user: 'nobody' };
const JOB = { kind: 'job', name: 'report', image: 'web:1', role: ROLE };
const ALWAYS = { image: { name: 'web:1', pull: 'always' } };
const found = (digest?: string): ResolvedImage => ({ outcome: 'FOUND', digest });
const DOWN = { outcome: 'UNAVAILABLE', message: 'the registry is down' } as const;
const REFUSED = { outcome: 'REFUSED', message: 'not found (404)' } as const;
const pushedImage = (build: number) => `cluster.internal/web@sha256:${String(build).repeat(64)}`;

async function start() {
  const resolve = vi.fn(async (_: ResolveImage) => found(A));
  const fixture = await startNativePort({ resolveImage: resolve });
  const { apply, converge, machine, operations, port } = fixture;
  const tasks = () => operations.flatMap((one) => one.launch?.task_infos ?? one.launch_group?.task_group.tasks ?? []);
  return {
    ...fixture,
    resolve,
    tasks,
    /** Returns the images of all tasks that have been launched. */
    launched: () => tasks().map(({ container }) => container?.mesos?.image?.docker?.name),
    app: () => machine.view.apps.get('/web'),
    async deploy(document: object, more = {}) {
      const { json } = await apply([document], more);
      converge();
      return json;
    },
    async put(path: string, body: object, method = 'PUT') {
      expect((await port.ask(method, path, body, { authorization: 'ops' })).status).toBeLessThan(300);
      converge();
    },
  };
}

describe('the images that pruning must keep', () => {
  async function startPushed() {
    const fixture = await start();
    fixture.resolve.mockImplementation(async ({ name }) => found(name.split('@')[1]));
    const findNeeded = async () => {
      const { json } = await fixture.port.ask('GET', '/mesoctl/v1/image-uses', undefined, { authorization: 'ops' });
      return (json.uses as ClusterImageUse[]).flatMap(({ image, isNeeded }) => (isNeeded ? image : []));
    };
    return { ...fixture, findNeeded };
  }

  it("include an app's rollback target, and not the later version that never ran", async () => {
    const { act, apply, converge, deploy, findNeeded, launched } = await startPushed();
    for (const build of [1, 2]) await deploy({ ...WEB, image: pushedImage(build) });
    await apply([{ ...WEB, image: pushedImage(3) }]);
    await deploy({ ...WEB, image: pushedImage(4) }, { force: true });
    expect(await findNeeded()).toEqual([pushedImage(2)]);
    await act('app', 'web', 'rollback');
    converge();
    expect(launched().at(-1)).toBe(pushedImage(2));
  });

  it("include a project's rollback target for a job and for a removed service", async () => {
    const { act, converge, deploy, findNeeded, launched } = await startPushed();
    const project = (services: object) => ({ kind: 'project', name: 'shop', role: ROLE, services });
    for (const build of [1, 3])
      await deploy(
        project({ web: { image: pushedImage(build) }, report: { kind: 'job', image: pushedImage(build + 1) } }),
      );
    await deploy(project({ api: { image: pushedImage(5) }, report: { kind: 'job', image: pushedImage(6) } }), {
      prune: true,
    });
    expect((await findNeeded()).sort()).toEqual([pushedImage(3), pushedImage(4)]);
    await act('project', 'shop', 'rollback');
    converge();
    expect(launched().at(-1)).toBe(pushedImage(3));
  });
});

describe('an app', () => {
  it('needs its earlier pushed image until it is no longer the rollback target', async () => {
    const { apply, converge, deploy, port, put } = await start();
    const [first, second] = [A, B].map((digest) => ({ ...WEB, image: `cluster.internal/web@${digest}` }));
    const findUses = async () =>
      (await port.ask('GET', '/mesoctl/v1/image-uses', undefined, { authorization: 'ops' })).json;
    const earlier = (marks: object) => ({
      uses: expect.arrayContaining([{ id: '/web', image: first?.image, isCurrent: false, ...marks }]),
    });
    await deploy({ ...first });
    await apply([{ ...second }]);
    expect(await findUses()).toEqual(earlier({ isNeeded: true }));
    converge();
    expect(await findUses()).toEqual(earlier({ isNeeded: true }));
    await deploy({ ...WEB, image: pushedImage(3) });
    expect(await findUses()).toEqual(earlier({}));
    await put('/v2/apps/web', {}, 'DELETE');
    expect(await findUses()).toEqual(earlier({ isDeleted: true }));
  });

  it.each([found(A), DOWN, REFUSED])('warns of a lost digest only if the registry refuses it: %j', async (answer) => {
    const { deploy, plan, resolve } = await start();
    await deploy(WEB);
    resolve.mockImplementation(async ({ skips_cache }) => (skips_cache ? answer : found(B)));
    expect(JSON.stringify((await plan([WEB])).json).includes('no longer has')).toBe(answer === REFUSED);
  });

  it('runs one digest although its tag moves, until it is pulled', async () => {
    const { act, ask, converge, deploy, launched, plan, resolve } = await start();
    await deploy(WEB);
    resolve.mockClear().mockResolvedValue(found(B));
    expect((await deploy(WEB)).changes).toMatchObject([{ change: 'none' }]);
    await deploy({ ...WEB, instances: 2 });
    await act('app', 'web', 'restart');
    converge();
    expect([launched(), resolve.mock.calls]).toEqual([Array(4).fill(`web:1@${A}`), []]);
    expect((await ask('GET', 'apps/web')).json).toMatchObject({ definition: WEB, image_digests: { 'web:1': A } });
    expect((await plan([WEB])).json).toMatchObject({
      changes: [{ change: 'none' }],
      warnings: [{ path: ['documents', 0, 'image'], message: expect.stringContaining('has moved to bbbbbbbbbbbb') }],
    });
    expect((await deploy(WEB, { pull: true })).changes).toMatchObject([
      { change: 'restart', summary: 'web:1 aaaaaaaaaaaa -> bbbbbbbbbbbb. Restarts 2 instances, new ones first.' },
    ]);
    expect(launched().slice(4)).toEqual(Array(2).fill(`web:1@${B}`));
    expect((await deploy(WEB, { pull: true })).changes).toMatchObject([{ change: 'none' }]);
  });

  it.each(['native', 'Marathon', 'group'])('returns to its digest in a %s rollback', async (kind) => {
    const { act, app, converge, deploy, launched, put, resolve } = await start();
    await deploy(WEB);
    const version = app()?.version;
    resolve.mockResolvedValue(found(B));
    await deploy(WEB, { pull: true });
    if (kind === 'native') await act('app', 'web', 'rollback');
    else await put(kind === 'group' ? '/v2/groups/' : '/v2/apps/web', { version });
    converge();
    expect(launched()).toEqual([A, B, A].map((digest) => `web:1@${digest}`));
  });

  it('returns to its digest and its tasks if the update is aborted', async () => {
    const { act, app, apply, converge, deploy, launched, resolve } = await start();
    await deploy(WEB);
    resolve.mockResolvedValue(found(B));
    await apply([WEB], { pull: true });
    await act('app', 'web', 'abort');
    converge();
    expect([app()?.imageDigests, launched().length]).toEqual([{ 'web:1': A }, 2]);
  });

  it('keeps its tasks if the earlier file is applied during an update, with the registry down', async () => {
    const { apply, deploy, launched, resolve } = await start();
    await deploy(WEB);
    await apply([{ ...WEB, image: 'web:2' }]);
    resolve.mockResolvedValue(DOWN);
    expect((await deploy(WEB, { force: true })).warnings).toEqual([]);
    expect(launched()).toEqual([`web:1@${A}`, `web:2@${A}`]);
  });

  it('keeps its pin in a Marathon request unless that changes the image', async () => {
    const { deploy, launched, put } = await start();
    await deploy(WEB);
    await put('/v2/apps/web', { mem: 64 });
    await put('/v2/apps/web', { container: { type: 'MESOS', docker: { image: 'web:2' } } });
    expect(launched()).toEqual([`web:1@${A}`, `web:1@${A}`, 'web:2']);
  });

  it.each([{}, ALWAYS])('is not restarted merely to get a pin: %j', async (more) => {
    const { deploy, launched } = await start();
    await deploy({ ...WEB, ...more }, { skip_images: true });
    await deploy({ ...WEB, ...more, priority: 70 });
    await deploy({ ...WEB, ...more, mem: '64M' });
    expect(launched()).toEqual(['web:1', `web:1@${A}`]);
  });

  it('with pull: always resolves its tag in each deployment, and pulls it in a restart', async () => {
    const { deploy, put, resolve, tasks } = await start();
    await deploy({ ...WEB, ...ALWAYS });
    resolve.mockResolvedValue(found(B));
    await deploy({ ...WEB, ...ALWAYS });
    await put('/v2/apps/web/restart', {}, 'POST');
    expect(tasks().map(({ container }) => container?.mesos?.image)).toMatchObject([
      { docker: { name: `web:1@${A}` }, cached: true },
      { docker: { name: `web:1@${B}` }, cached: true },
      { docker: { name: 'web:1' }, cached: false },
    ]);
  });

  it('is refused with a mistyped image, and nothing stops', async () => {
    const { app, deploy, launched, resolve } = await start();
    await deploy(WEB);
    const before = app();
    resolve.mockResolvedValue(REFUSED);
    expect((await deploy({ ...WEB, image: 'wbe:1' })).error).toMatchObject({
      code: 'BAD_INPUT',
      details: { fields: [{ path: ['documents', 0, 'image'], message: 'not found (404)' }] },
    });
    expect([app(), launched().length]).toEqual([before, 1]);
  });

  it.each<[ResolvedImage, object, string, string]>([
    [DOWN, {}, 'web:1', 'is not pinned'],
    [{ outcome: 'NO_AGENT' }, {}, 'web:1', 'is not pinned'],
    [{ ...DOWN, is_cached: true, digest: B }, {}, `web:1@${B}`, "from an agent's cache"],
    [{ ...REFUSED, is_cached: true, digest: B }, {}, 'web:1', 'is not pinned'],
    [REFUSED, { fetch: ['file:///etc/docker.tar.gz'] }, 'web:1', 'is not pinned'],
  ])('deploys with a warning after %j, %j', async (answer, more, image, warning) => {
    const { deploy, launched, resolve } = await start();
    resolve.mockResolvedValue(answer);
    expect((await deploy({ ...WEB, ...more })).warnings).toMatchObject([{ message: expect.stringContaining(warning) }]);
    expect(launched()).toEqual([image]);
  });

  const cached = { is_cached: true, digest: A };
  const fetches = { fetch: ['file:///etc/docker.tar.gz'] };

  it.each<[ResolvedImage, object, object, string]>([
    [DOWN, {}, {}, 'REFUSED'],
    [{ outcome: 'NO_AGENT' }, {}, {}, 'REFUSED'],
    [{ ...DOWN, ...cached }, {}, { skip_images: true }, 'REFUSED'],
    [{ ...REFUSED, ...cached }, {}, {}, 'BAD_INPUT'],
    [{ ...REFUSED, ...cached }, {}, { skip_images: true }, 'BAD_INPUT'],
    [{ ...REFUSED, ...cached }, fetches, {}, 'BAD_INPUT'],
  ])('fails a pull that ends in %j, and changes nothing (%j, %j)', async (answer, keys, options, code) => {
    const { app, deploy, launched, resolve } = await start();
    await deploy({ ...WEB, ...keys }, options);
    const before = app();
    resolve.mockResolvedValue(answer);
    expect((await deploy({ ...WEB, ...keys, instances: 2 }, { pull: true })).error).toMatchObject({
      code,
      details: { fields: [{ path: ['documents', 0, 'image'] }] },
    });
    expect([app(), launched().length]).toEqual([before, 1]);
  });

  it.each<[ResolvedImage, object]>([
    [{ ...REFUSED, is_cached: true }, {}],
    [{ ...REFUSED, ...cached }, fetches],
  ])('only warns in a pull of an image that can never be pinned (%j, %j)', async (answer, keys) => {
    const { deploy, launched, resolve } = await start();
    resolve.mockResolvedValue(answer);
    expect((await deploy({ ...WEB, ...keys }, { pull: true })).warnings).toHaveLength(1);
    expect(launched()).toEqual(['web:1']);
  });

  it('with pull: always keeps its pin if the registry is down', async () => {
    const { deploy, resolve } = await start();
    await deploy({ ...WEB, ...ALWAYS });
    resolve.mockResolvedValue({ ...DOWN, is_cached: true, digest: B });
    expect(await deploy({ ...WEB, ...ALWAYS })).toMatchObject({
      changes: [{ change: 'none' }],
      warnings: [{ message: 'web:1 keeps the digest aaaaaaaaaaaa: the registry is down' }],
    });
  });
});

it('pins each image of a pod except one that names its digest, and asks once for each', async () => {
  const { deploy, launched, resolve } = await start();
  resolve.mockImplementation(async ({ name }) => found(name === 'web:1' ? A : B));
  const images = ['web:1', 'constructor', 'web:1', `log@${B}`];
  const containers = Object.fromEntries(images.map((image, i) => [`c${i}`, { image }]));
  await deploy({ kind: 'pod', name: 'web', role: ROLE, containers });
  expect(launched()).toEqual([`web:1@${A}`, `constructor@${B}`, `web:1@${A}`, `log@${B}`]);
  expect(resolve).toHaveBeenCalledTimes(3);
});

it('asks with the role and its pull secret, and not for a role that the caller may not use', async () => {
  const { as, resolve } = await start();
  const documents = [{ ...WEB, image: { name: 'web:1', pull_secret: 'shop/login' } }];
  const more = { allow_missing_secrets: true };
  expect((await as('bob').plan(documents, more)).status).toBe(403);
  await as('ann').plan(documents, more);
  expect(resolve.mock.calls.map(([call]) => call)).toMatchObject([{ role: ROLE, pull_secret: { name: 'shop/login' } }]);
});

describe('a job', () => {
  it('gives each run the digest that it had then', async () => {
    const { act, ask, converge, deploy, launched, resolve } = await start();
    await deploy({ ...JOB, schedule: { cron: '0 0 1 1 *' } });
    await act('job', 'report', 'pause');
    const { name } = (await ask('POST', 'runs', { job: 'report' })).json;
    resolve.mockResolvedValue(found(B));
    await deploy(JOB);
    expect((await deploy(JOB, { pull: true })).changes).toMatchObject([{ change: 'update' }]);
    await ask('POST', 'runs', { job: 'report' });
    converge();
    expect(launched()).toEqual([`web:1@${A}`, `web:1@${B}`]);
    expect((await ask('GET', `runs/${name}`)).json.image_digests).toEqual({ 'web:1': A });
  });

  it('pins the runs that its schedule and its parents start', async () => {
    const { apply, converge, launched, report, world } = await start();
    await apply([
      { ...JOB, schedule: '* * * * *' },
      { ...JOB, name: 'mail', image: 'mail:1', after: ['report'] },
    ]);
    world.advance(60_000);
    converge();
    report('TASK_FINISHED');
    converge();
    expect(new Set(launched())).toEqual(new Set([`web:1@${A}`, `mail:1@${A}`]));
  });

  it('with pull: always pulls its tag in each run', async () => {
    const { ask, converge, deploy, launched } = await start();
    await deploy({ ...JOB, ...ALWAYS });
    await ask('POST', 'runs', { job: 'report' });
    converge();
    expect(launched()).toEqual(['web:1']);
  });
});

describe('a project', () => {
  const ports = [{ port: 80, protocol: 'tcp' }];
  async function pin(answer: ResolvedImage, pinned?: Record<string, string>) {
    const { app, deploy, dispatcher, resolve } = await start();
    await deploy(WEB);
    resolve.mockClear().mockResolvedValue(answer);
    const permissions = { caller: {}, whyNotRun: () => undefined };
    const request = { permissions, services: dispatcher } as unknown as ApiRequest;
    const workloads = [app()].flatMap((one) => (one ? { spec: one.spec, at: [], pinned, isUnchanged: false } : []));
    const result = await pinImages(request, workloads, { pull: false, isPlan: false, isProject: true });
    return { ...result, calls: resolve.mock.calls.map(([call]) => call) };
  }

  it.each([DOWN, { ...REFUSED, is_cached: true }])('is refused if a new tag ends in %j', async (answer) => {
    await expect(pin(answer)).rejects.toMatchObject({ code: 'BAD_INPUT' });
  });

  it('reports a rate limit as temporary', async () => {
    await expect(pin({ ...DOWN, is_rate_limited: true })).rejects.toMatchObject({ code: 'REFUSED' });
  });

  it('reads the ports of the pinned digest from the agents that run it', async () => {
    expect(await pin({ ...found(A), exposed_ports: ports }, { 'web:1': A })).toMatchObject({
      digests: [{ 'web:1': A }],
      exposedPorts: new Map([['web:1', ports]]),
      calls: [{ name: `web:1@${A}`, wants_ports: true, agent_ids: [{ value: 'a1' }] }],
    });
  });

  it('pulls ahead on each agent, and skips those that cannot', async () => {
    const { app, deploy } = await start();
    await deploy(WEB);
    const answers: Record<string, ResolvedImage> = { old: { outcome: 'NO_AGENT' }, good: found(), bad: DOWN };
    const callExtension = vi.fn(async ({ resolve_image, type }: Call) => ({
      type,
      resolve_image: answers[resolve_image?.agent_ids?.[0]?.value ?? ''],
    }));
    const { imageDigests, spec } = app() ?? expect.fail();
    const pull = (...agentIds: string[]) =>
      new ImageCalls({ callExtension }).pull(
        { type: 'afterPersist', kind: 'pull-image', id: '1', agentIds, imageDigests, spec },
        new AbortController().signal,
      );
    expect([await pull('old', 'good'), await pull('good', 'bad')]).toEqual([undefined, DOWN.message]);
    expect(callExtension.mock.calls[0]?.[0].resolve_image).toMatchObject({ name: `web:1@${A}`, pull: true });
  });
});

it('resolves a tag of the cluster in each deployment, and refuses a rollback only if its image is gone', async () => {
  const { act, app, deploy, resolve } = await start();
  const image = 'cluster.internal/web:1';
  await deploy({ ...WEB, image });
  resolve.mockResolvedValue(found(B));
  await deploy({ ...WEB, image });
  resolve.mockResolvedValue(REFUSED);
  expect((await act('app', 'web', 'rollback')).text).toContain(`no longer have the image ${image}@${A}`);
  expect(app()?.imageDigests).toEqual({ [image]: B });
  resolve.mockResolvedValue(DOWN);
  await act('app', 'web', 'rollback');
  expect(app()?.imageDigests).toEqual({ [image]: A });
});

const PINNED = { pinned: { 'web:1': A } };
const CACHED = { ...DOWN, is_cached: true, digest: B };
it.each<[ResolvedImage, object, Partial<PinOptions>, RegExp]>([
  [found(B), PINNED, { isPlan: true }, /has moved/],
  [found(B), PINNED, {}, /^$/],
  [found(A), PINNED, { isPlan: true }, /^$/],
  [found(), PINNED, { isPlan: true }, /^$/],
  [CACHED, PINNED, { isPlan: true }, /^$/],
  [found(B), { isUnchanged: true }, { isPlan: true }, /^$/],
  [DOWN, PINNED, { pull: true }, /REFUSED/],
  [REFUSED, PINNED, { pull: true, pendingSecrets: [{ name: 'login' }] }, /keeps the digest/],
  [REFUSED, PINNED, { pull: true }, /BAD_INPUT/],
  [CACHED, {}, {}, /from an agent's cache/],
  [CACHED, {}, { pull: true }, /REFUSED/],
  [CACHED, { isUnchanged: true }, { pull: true }, /REFUSED/],
  [REFUSED, {}, { pendingSecrets: [{ name: 'login' }] }, /is not pinned/],
  [REFUSED, {}, { pendingSecrets: [{ name: 'other' }] }, /BAD_INPUT/],
  [REFUSED, {}, { pendingImages: [{ name: 'web:1', ports: [] }] }, /^$/],
  [REFUSED, {}, { pendingImages: [{ name: 'web:2', ports: [] }] }, /BAD_INPUT/],
])(
  'in a project, the lookup %j for a service %j with the options %j reports %s',
  async (answer, workload, options, expected) => {
    const { app, deploy, dispatcher, resolve } = await start();
    await deploy({ ...WEB, image: { name: 'web:1', pull_secret: 'login' } }, { allow_missing_secrets: true });
    resolve.mockResolvedValue(answer);
    const { spec } = app() ?? expect.fail();
    const report = await pinImages(
      { permissions: { caller: {}, whyNotRun: () => undefined }, services: dispatcher } as never,
      [{ spec, at: [], pinned: undefined, isUnchanged: false, ...workload }],
      { pull: false, isPlan: false, isProject: true, ...options },
    ).then(
      ({ warnings }) => warnings.map(({ why }) => why).join(),
      (error: MesoError) => error.code,
    );
    expect(report).toMatch(expected);
  },
);

it.each([
  [501, 'NO_AGENT'],
  [503, 'UNAVAILABLE'],
])("turns the master's status %i into the outcome %s", async (status, outcome) => {
  const callExtension = () => Promise.reject(new MesoError('REFUSED', 'failed', { details: { status } }));
  const lookup = new ImageCalls({ callExtension }).resolve(
    { name: 'web:1', role: ROLE },
    '',
    new AbortController().signal,
  );
  expect(await lookup).toMatchObject({ outcome });
});

describe('an image for arm64', () => {
  const platforms = ['linux/arm64'];
  const [SINGLE, INDEX] = [
    { ...found(B), platforms },
    { ...DOWN, platforms },
  ];
  const AMD = { platform: 'linux/amd64' };
  const EMULATING = { ...AMD, features: ['emulation'] };
  const ARM = { platform: 'linux/arm64' };

  function register(world: Awaited<ReturnType<typeof start>>['world'], agents: readonly object[]): void {
    for (const [i, agent] of agents.entries()) {
      if (i > 0) world.addAgent(`a${i + 1}`);
      world.tellOf(`a${i + 1}`, { features: featuresOfRegistration(agent) });
    }
    world.advance(1_000);
  }

  async function update(answer: ResolvedImage, agents: readonly object[], more = {}, document: object = WEB) {
    const { apply, deploy, resolve, world } = await start();
    await deploy(document);
    register(world, agents);
    resolve.mockResolvedValue(answer);
    const { json } = await apply([document], { pull: true, ...more });
    return json;
  }

  it.each([
    [SINGLE, [AMD], 'error'],
    [SINGLE, [AMD, ARM], 'warning'],
    [SINGLE, [ARM], 'none'],
    [SINGLE, [EMULATING], 'none'],
    [SINGLE, [{}], 'none'],
    [INDEX, [AMD], 'error'],
    [INDEX, [EMULATING], 'error'],
  ])('as %j on the agents %j gets the message: %s', async (answer, agents, kind) => {
    const { app, apply, deploy, resolve, world } = await start();
    await deploy(WEB);
    const before = app()?.version;
    register(world, agents);
    resolve.mockResolvedValue(answer);
    const { error, warnings = [] } = (await apply([{ ...WEB, image: 'web:2' }])).json;
    const names = (value: unknown = '') => JSON.stringify(value).includes('web:2 is built for linux/arm64');
    expect([names(error), names(warnings), app()?.version === before]).toEqual([
      kind === 'error',
      kind === 'warning',
      kind === 'error',
    ]);
  });

  it('is refused for a project and a job, unless it is forced or already runs', async () => {
    const project = { kind: 'project', name: 'shop', role: ROLE, services: { web: { image: 'web:1' } } };
    for (const document of [project, JOB])
      expect((await update(SINGLE, [AMD], {}, document)).error).toMatchObject({ code: 'BAD_INPUT' });
    expect((await update(SINGLE, [AMD], { force: true })).error).toBeUndefined();
    expect((await update({ ...SINGLE, digest: A }, [AMD])).error).toBeUndefined();
  });
});
