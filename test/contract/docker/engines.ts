/** Starts the real and the fake Docker daemon for container tests. Both must look the same to an agent. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { DockerEngineClient } from '../../../src/runtime/docker/engine/engine-client.js';
import { DockerEngine } from '../../harness/docker-engine.js';
import { FakeEngine } from '../../harness/fake-engine.js';
import { FakeHost } from '../../harness/fake-host.js';
import type { EngineUnderTest } from './engine.js';

export async function startFake(): Promise<EngineUnderTest> {
  const directory = mkdtempSync(join(tmpdir(), 'mesoctl-engine-'));
  const engine = await FakeEngine.start(join(directory, 'docker.sock'));
  return {
    client: new DockerEngineClient({ socket: engine.socketPath }),
    image: 'test:latest',
    close: async () => {
      await engine.stop();
      rmSync(directory, { recursive: true });
    },
  };
}

/** Starts a real Docker daemon. `args` are passed to dockerd. */
export async function startDocker(
  ...args: readonly string[]
): Promise<EngineUnderTest & { readonly docker: DockerEngine; readonly host: FakeHost }> {
  const host = await FakeHost.open();
  const docker = await DockerEngine.start(host, ...args).catch(async (error: unknown) => {
    await host.close();
    throw error;
  });
  return {
    docker,
    host,
    client: docker.client,
    image: docker.image,
    close: async () => {
      await docker.close();
      await host.close();
    },
  };
}
