/**
 * Docker Engine is killed and restarted with `live-restore`. Its containers keep running, and so must their logs, ports
 * and terminals.
 */
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { Logger } from '../../src/base/system/logger.js';
import type { ContainerTermination } from '../../src/runtime/containerizer.js';
import { DockerExecManager } from '../../src/runtime/docker/exec/exec-manager.js';
import { ContainerOutput } from '../../src/runtime/docker/output/container-output.js';
import { ContainerPortConnector } from '../../src/runtime/docker/ports/container-ports.js';
import { TaskStreams } from '../../src/runtime/docker/streams/task-streams.js';
import { findProcesses, until } from '../containers/containerizer/fixture.js';
import { startDocker } from '../contract/docker/engines.js';

const logger: Logger = { debug() {}, info() {}, warn() {}, error() {}, child: () => logger };
const clock = { now: () => ({ monotonicMs: performance.now(), unixMs: Date.now() }) };
const LIMITS = { maxBytes: 1 << 20, oldFiles: 3 };
const LINES = 1500;

describe('a container across a Docker Engine restart', () => {
  let directory: string;
  let engine: Awaited<ReturnType<typeof startDocker>>;

  beforeAll(async () => {
    directory = mkdtempSync(join(tmpdir(), 'mesoctl-restart-'));
    engine = await startDocker('--live-restore');
  });
  afterAll(async () => {
    await engine?.close();
    rmSync(directory, { recursive: true });
  });

  test('keeps its log lines and ports, and its orphaned exec sessions are killed', async () => {
    const { client, docker, image } = engine;
    const script = `nc -l -p 80 >/dev/null & for i in $(seq ${LINES}); do echo $i; usleep 2000; done; exec sleep 1000`;
    const { Id: id } = await client.create('mesos-restart', {
      Image: image,
      Entrypoint: ['/bin/sh'],
      Cmd: ['-c', script],
      HostConfig: { NetworkMode: 'none' },
    });
    await client.start(id);
    const container = { id, pid: (await client.findContainer(id))?.State.Pid ?? 0 };
    const options = { engine: client, container: id, sandboxDir: directory, logger, ...LIMITS };
    const output = new ContainerOutput({
      ...options,
      recordPath: join(directory, 'record'),
      bootId: '',
      processPath: '',
    });
    const path = join(directory, 'stdout');
    // The file is created with the first output.
    const lines = () => (existsSync(path) ? readFileSync(path, 'utf8').split('\n').slice(0, -1).map(Number) : []);
    const ends: ContainerTermination[] = [];
    const execs = new DockerExecManager({
      engine: client,
      clock,
      events: { onTerminated: (end) => void ends.push(end) },
      ...LIMITS,
    });
    const mark = randomUUID();
    const session = {
      containerId: randomUUID(),
      joins: randomUUID(),
      argv: ['sh', '-c', 'while :; do sleep 1; done', mark],
      environment: {},
      sandboxDir: directory,
      requests: { cpus: 0, memMb: 0, diskMb: 0 },
      limits: {},
      streams: { isDetachable: false },
    };
    await execs.launch(session, container, () => Promise.resolve());
    await until('there is output, and a session', () => lines().length > 100 && findProcesses(mark).length > 0);

    await docker.end('SIGKILL');
    const ports = new ContainerPortConnector(join(directory, 'ports'));
    await once(ports.dial(container, { host: '127.0.0.1', port: 80 }), 'connect');
    await docker.boot('--live-restore');

    await until('all lines have arrived', () => lines().length >= LINES);
    expect(lines()).toEqual(Array.from({ length: LINES }, (_, i) => i + 1));
    await until('the session has ended', () => ends.length > 0);
    expect(ends[0]?.waitStatus).toBe(undefined);
    await until('its program is killed', () => findProcesses(mark).length === 0);
    await ports.close();
    await client.remove(id);
    await output.finished;
  });

  test('keeps an attached terminal working', async () => {
    const { client, docker, image } = engine;
    const { Id: id } = await client.create('mesos-terminal', {
      Image: image,
      Entrypoint: ['/bin/sh'],
      Cmd: ['-c', 'while read word; do echo "got $word"; done'],
      Tty: true,
      OpenStdin: true,
      HostConfig: { NetworkMode: 'none' },
    });
    const task = await TaskStreams.open(client, id, { hasTerminal: true });
    await client.start(id);
    const terminal = task.attach();
    let seen = '';
    const over = (async () => {
      for await (const { data } of terminal.read()) seen += data.toString();
    })();
    await terminal.write(Buffer.from('one\n'));
    await until('a response arrives', () => seen.includes('got one'));
    await docker.end('SIGKILL');
    await docker.boot('--live-restore');
    await terminal.write(Buffer.from('two\n'));
    await until('a second response arrives', () => seen.includes('got two'));
    await client.remove(id);
    task.finish();
    await over;
  });
});
