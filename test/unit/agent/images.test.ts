// Tests how containers with images are launched, and that an image is retained for the lifetime of its container.
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { deferred } from '../../../src/base/system/deferred.js';
import { readDockerConfig } from '../../../src/daemon/agent/images/agent-images.js';
import { resolveMesosImageArgv } from '../../../src/daemon/agent/images/image-program.js';
import type { AgentOverrides } from '../../../src/daemon/agent/wiring/components.js';
import { MissingPlatform } from '../../../src/runtime/provision/image-source.js';
import { dockerSemanticsLabels } from '../../../src/wire/docker-semantics.js';
import { isPlatformMissing } from '../../../src/wire/failure-cause.js';
import type * as mesos from '../../../src/wire/gen/mesos.js';
import { parseNoticeLabels } from '../../../src/wire/task-notices.js';
import { until } from '../http/fixture.js';
import { AgentFixture } from './agent-fixture.js';
import { BOOT_ID } from './core-harness.js';
import { FakeContainerizer, FakeMachine } from './fake-containerizer.js';
import { FakeImages } from './fake-images.js';

const CONTAINER: mesos.ContainerInfo = {
  type: 'MESOS',
  mesos: { image: { type: 'DOCKER', docker: { name: 'web:1' } } },
};

describe('the command line of an image', () => {
  it.each([
    [[], ['E', 'e'], ['C', 'c'], ['E', 'e', 'C', 'c']],
    [['x'], ['E', 'e'], ['C', 'c'], ['E', 'e', 'x']],
    [[], [], ['C', 'c'], ['C', 'c']],
    [['x'], [], ['C', 'c'], ['C', 'x']],
    [['x'], ['E'], [], ['E', 'x']],
    [['echo', 'hi'], [], ['/bin/sh'], ['/bin/sh', 'echo', 'hi']],
    [['run.sh'], [], ['sh'], ['sh', 'run.sh']],
    [['-c', 'true'], [], ['sh'], ['sh', '-c', 'true']],
    [['echo'], ['sh'], [], ['sh', 'echo']],
  ])('with arguments %j, entry point %j and command %j is %j', (given, entrypoint, cmd, argv) => {
    expect(resolveMesosImageArgv(given, { entrypoint, cmd, environment: {} })).toEqual({ argv });
  });

  it('is an error if the image has neither entrypoint nor command', () => {
    for (const given of [[], ['-x']])
      expect(() => resolveMesosImageArgv(given, { environment: {} })).toThrow('the image has no ENTRYPOINT or CMD');
  });
});

describe('a task with an image', () => {
  let fixture: AgentFixture;
  let machine: FakeMachine;
  let images: FakeImages;
  let parts: AgentOverrides;

  beforeEach(async () => {
    fixture = new AgentFixture();
    machine = new FakeMachine();
    images = new FakeImages({
      entrypoint: ['/web'],
      cmd: ['serve'],
      workingDir: '/srv',
      environment: { PATH: '/opt/bin', A: 'image', B: 'image' },
    });
    parts = {
      bootId: BOOT_ID,
      images,
      createContainerizer: async ({ events }) =>
        Object.assign(new FakeContainerizer(machine, events), { isolation: ['namespaces/pid'] }),
    };
    await fixture.master.listen();
  });
  afterEach(() => fixture.close());

  async function containerOf(taskId: string): Promise<string> {
    await until(`${taskId} runs`, () => machine.findByTask(taskId) !== undefined);
    return machine.findByTask(taskId) ?? '';
  }

  it("uses the image's command, environment and root, and releases the image on exit", async () => {
    await fixture.start(parts);
    const command = { shell: false, environment: { variables: [{ name: 'A', value: 'task' }] } };
    fixture.master.run('t1', '', { command, container: CONTAINER });
    const containerId = await containerOf('t1');
    const spec = machine.running.get(containerId);
    expect(spec).toMatchObject({
      argv: ['/web', 'serve'],
      workingDir: '/srv',
      root: { layers: ['/layer'], changesDir: '/c' },
      environment: { PATH: '/opt/bin', A: 'task', B: 'image', HOME: '/mnt/mesos/sandbox' },
    });
    expect(spec?.environment.MESOS_SANDBOX).toBe('/mnt/mesos/sandbox');
    expect(spec?.environment.MESOS_DIRECTORY).toBe(spec?.sandboxDir);
    expect(images.released).toEqual([]);
    await machine.end(containerId, { waitStatus: 0 });
    await until('its image is released', () => images.released.includes(containerId));
  });

  it("leaves HOME to the containerizer and reports the image's volumes with Docker semantics", async () => {
    images = new FakeImages({ environment: {}, declarations: { volumes: ['/data'], hasEntrypoint: true } });
    await fixture.start({ ...parts, images });
    const labels = dockerSemanticsLabels({ parameters: [{ key: 'env', value: 'A=1' }], usesImageHealthCheck: true });
    fixture.master.run('t1', 'true', { container: CONTAINER, labels: { labels } });
    await fixture.master.waitFor('t1', 'TASK_RUNNING');
    const { A, HOME } = machine.running.get(await containerOf('t1'))?.environment ?? {};
    expect([A, HOME, images.requests[0]?.needsDeclarations]).toEqual(['1', undefined, true]);
    expect(parseNoticeLabels(fixture.master.findStatus('t1', 'TASK_RUNNING')?.labels)).toEqual(
      expect.objectContaining({ unbackedVolumes: ['/data'], bypassedEntrypoint: true }),
    );
  });

  it('does not block other launches during the pull, and reports pull progress', async () => {
    const pull = deferred<void>();
    images.ready = pull.promise;
    const agent = await fixture.start(parts);
    for (let i = 0; i < 20; i++) fixture.master.run(`slow${i}`, 'true', { container: CONTAINER, resources: [] });
    fixture.master.run('quick', 'true');
    await containerOf('quick');
    const fetches = (await (await fetch(`${agent.url}/fetches`)).json()) as readonly object[];
    expect(fetches).toHaveLength(20);
    expect(fetches[0]).toMatchObject({ uri: 'docker://web:1', bytes: 3, total_bytes: 12 });
    fixture.master.kill('slow3');
    await fixture.master.waitFor('slow3', 'TASK_KILLED');
    pull.resolve();
    await containerOf('slow0');
    expect(machine.findByTask('slow3')).toBeUndefined();
  });

  it('fails with the error message of the pull', async () => {
    images.failure = 'image web:1 is not in registry.lan (404)';
    await fixture.start(parts);
    fixture.master.run('t1', 'true', { container: CONTAINER });
    await fixture.master.waitFor('t1', 'TASK_FAILED');
    const status = fixture.master.findStatus('t1', 'TASK_FAILED');
    expect(status?.message).toBe('Failed to launch container: image web:1 is not in registry.lan (404)');
  });

  it('reports that the image lacks its platform', async () => {
    images.ready = Promise.reject(new Error('no image', { cause: new MissingPlatform('no manifest') }));
    images.ready.catch(() => undefined);
    await fixture.start(parts);
    fixture.master.run('t1', 'true', { container: CONTAINER });
    await fixture.master.waitFor('t1', 'TASK_FAILED');
    expect(isPlatformMissing(fixture.master.findStatus('t1', 'TASK_FAILED') ?? {})).toBe(true);
  });

  it('fails before the pull if the agent lacks the required isolator', async () => {
    const createContainerizer: AgentOverrides['createContainerizer'] = async ({ events }) =>
      new FakeContainerizer(machine, events);
    await fixture.start({ ...parts, createContainerizer });
    fixture.master.run('t1', 'true', { container: CONTAINER });
    await fixture.master.waitFor('t1', 'TASK_FAILED');
    expect(fixture.master.findStatus('t1', 'TASK_FAILED')?.message).toContain('needs --isolation with namespaces/pid');
    expect(fixture.master.frames[0]?.register?.missing_features).toContain('namespaces/pid');
    expect(images.requests).toEqual([]);
  });

  it('retains its image across an agent restart', async () => {
    const agent = await fixture.start(parts);
    fixture.master.run('t1', 'true', { container: CONTAINER });
    const containerId = await containerOf('t1');
    await fixture.master.waitFor('t1', 'TASK_RUNNING');
    await agent.stop();
    const next = new FakeImages(images.runtime, images.uses);
    await fixture.start({ ...parts, images: next });
    expect(next.recovered).toEqual(new Set([containerId]));
    expect(next.find(containerId)?.name).toBe('web:1');
  });
});

describe('the --docker-config file', () => {
  it('is read with a BOM or as UTF-16, and the error for a missing file names the flag', async () => {
    const directory = mkdtempSync(join(tmpdir(), 'mesoctl-docker-config-'));
    try {
      const file = join(directory, 'config.json');
      writeFileSync(file, '\uFEFF{"auths": {}}\r\n');
      expect(JSON.parse(await readDockerConfig(file))).toEqual({ auths: {} });
      writeFileSync(file, Buffer.from('\uFEFF{"auths": {}}', 'utf16le'));
      expect(JSON.parse(await readDockerConfig(file))).toEqual({ auths: {} });
      await expect(readDockerConfig(join(directory, 'none'))).rejects.toMatchObject({
        code: 'IMAGE_FAILED',
        message: `cannot read the agent's --docker-config ${directory}/none: no such file or directory`,
      });
    } finally {
      rmSync(directory, { recursive: true });
    }
  });
});
