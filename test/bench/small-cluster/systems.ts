/** Starts mesoctl or Nomad with one server and one agent, behind one interface. Neither waits for its processes. */
import { basename, join } from 'node:path';
import { StartedProcess } from '../../harness/process.mjs';
import { callJson } from '../peers/call-json.js';
import { NomadCluster } from '../peers/nomad.js';

const CAPACITY = { cpus: 64, memoryMb: 16_000 };
const TASK = { cpus: 0.01, memoryMb: 32 };

export interface SmallCluster {
  /** The command line that lists the services. */
  readonly listCommand: readonly [string, ...string[]];
  createService(id: string, command: string, count: number): Promise<unknown>;
  removeService(id: string): Promise<unknown>;
  /** Defines a job of one task, and starts it. */
  runJob(id: string, command: string): Promise<unknown>;
  logs(): string;
  stop(): Promise<void>;
}

export function environmentOf(directory: string): NodeJS.ProcessEnv {
  return { PATH: process.env.PATH, HOME: directory };
}

/** Runs `binPath` as an executable, as a user's shell does. */
export function startMesoctl(directory: string, binPath: string, agentFlags: readonly string[] = []): SmallCluster {
  const start = (name: string, ...args: readonly string[]) =>
    new StartedProcess({
      name,
      logPath: join(directory, `${name}.log`),
      command: binPath,
      args: [name, ...args, '--work-dir', join(directory, name)],
      env: environmentOf(directory),
    });
  const master = start('master', 'start');
  const resources = `--resources=cpus:${CAPACITY.cpus};mem:${CAPACITY.memoryMb}`;
  const agent = start(
    'agent',
    'join',
    '127.0.0.1:5050',
    resources,
    `--cgroups-root=${basename(directory)}-agent`,
    ...agentFlags,
  );
  const call = (method: string, route: string, body?: object) =>
    callJson(method, `http://127.0.0.1:8080${route}`, body);
  const size = { cpus: TASK.cpus, mem: TASK.memoryMb, disk: 0 };
  return {
    listCommand: [binPath, 'app', 'list'],
    createService: (id, cmd, instances) => call('POST', '/v2/apps', { id, cmd, instances, ...size }),
    removeService: (id) => call('DELETE', `/v2/apps/${id}?force=true`),
    runJob: async (id, cmd) => {
      await call('POST', '/v1/jobs', { id, run: { cmd, ...size } });
      await call('POST', `/v1/jobs/${id}/runs`, {});
    },
    logs: () => [master, agent].map((one) => `--- ${one.name}, last output:\n${one.log()}`).join('\n'),
    stop: async () => {
      await agent.end('SIGUSR1');
      await master.end();
    },
  };
}

export function startNomad(directory: string): SmallCluster {
  const nomad = new NomadCluster(directory, CAPACITY);
  return {
    listCommand: ['nomad', 'job', 'status'],
    createService: (id, command, count) => nomad.submit({ id, type: 'service', command, count, ...TASK }),
    removeService: (id) => nomad.call('DELETE', `/v1/job/${id}?purge=true`),
    runJob: (id, command) => nomad.submit({ id, type: 'batch', command, count: 1, ...TASK }),
    logs: () => nomad.logs(),
    stop: () => nomad.stop(),
  };
}
