// Resource limits of the fetcher for containers that clients launch.
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import {
  type ClientContainerManagerDeps,
  createClientContainerManager,
} from '../../../src/daemon/agent/containers/create-client-containers.js';
import type { Fetcher } from '../../../src/runtime/fetcher/fetcher.js';
import type * as mesos from '../../../src/wire/gen/mesos.js';
import { MemoryCheckpointStore } from '../../harness/memory-checkpoint.js';
import { silentLogger } from '../http/fixture.js';
import { FakeContainerizer } from './fake-containerizer.js';

const NONE = { cpus: Number.POSITIVE_INFINITY, memMb: Number.POSITIVE_INFINITY };
const COMMAND = { value: 'true', uris: [{ value: 'http://files/a' }] };

let workDir: string;
beforeEach(() => {
  workDir = mkdtempSync(join(tmpdir(), 'mesoctl-client-files-'));
});
afterEach(() => rmSync(workDir, { recursive: true, force: true }));

const OF_TEAM = { parent: { value: 'task' }, team: { name: 'shop', policy: {} }, expected: { cpus: 1, memMb: 128 } };

it.each<Partial<typeof OF_TEAM> & Pick<mesos.TaskInfo, 'resources'>>([
  { expected: NONE },
  { parent: { value: 'task' }, expected: NONE },
  OF_TEAM,
  { ...OF_TEAM, resources: [{ name: 'mem', type: 'SCALAR', scalar: { value: 9999 } }] },
])(
  'the fetcher of a client container has fixed limits only in a team (%#)',
  async ({ expected, parent, resources, team }) => {
    const path = join(workDir, 'task');
    mkdirSync(path);
    const limits: unknown[] = [];
    const containerizer = Object.assign(new FakeContainerizer(), {
      confine: async (_pid: number, size: { readonly limits: unknown }) => void limits.push(size.limits),
    });
    const fetcher: Pick<Fetcher, 'fetch'> = { fetch: async ({ confine }) => void (await confine(1)) };
    const containers = createClientContainerManager({
      config: { switchUser: false, workDir },
      containerizer,
      store: new MemoryCheckpointStore(),
      collector: { schedule: () => undefined, unschedule: () => Promise.resolve() },
      files: { attach: () => Promise.resolve(undefined) },
      fetcher,
      images: { provide: () => Promise.resolve(undefined), findVolumes: () => [] },
      logger: silentLogger,
      findTaskContainer: ({ value }: mesos.ContainerID) =>
        value === 'task' ? { containerId: 'task', sandbox: { path, top: path } } : undefined,
    } as unknown as ClientContainerManagerDeps);
    const call = { container_id: { value: 'a', parent }, command: COMMAND, resources };
    expect(await containers.launch(call, undefined, team)).toBe('launched');
    expect(limits).toEqual([expected]);
  },
);
