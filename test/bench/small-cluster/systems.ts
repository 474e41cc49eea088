/** Starts mesoctl or Nomad with one server and one agent, behind one interface. Neither waits for its processes. */
import { basename, join } from 'node:path';
import { StartedProcess } from '../../harness/process.mjs';
import { buildEnvironment } from '../builds.js';
import { callJson } from '../peers/call-json.js';
import { NomadCluster } from '../peers/nomad.js';

const CAPACITY = { cpus: 64, memoryMb: 16_000 };
export const TOO_MANY_CPUS = 2 * CAPACITY.cpus;
const TASK = { cpus: 0.01, memoryMb: 32 };

export interface SmallCluster {
  /** The system's command-line client. */
  readonly command: string;
  createService(id: string, command: string, count: number, cpus?: number): Promise<unknown>;
  removeService(id: string): Promise<unknown>;
  /** Defines a job of one task, and starts it. */
  runJob(id: string, command: string): Promise<unknown>;
  logs(): string;
  stop(): Promise<void>;
}

export function environmentOf(directory: string): NodeJS.ProcessEnv {
  return { PATH: process.env.PATH, HOME: directory, ...buildEnvironment() };
}

/** Runs `command` as an executable, as a user's shell does. */
export function startMesoctl(directory: string, command: string, agentFlags: readonly string[] = []): SmallCluster {
  const start = (name: string, ...args: readonly string[]) =>
    new StartedProcess({
      name,
      logPath: join(directory, `${name}.log`),
      command,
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
    command,
    createService: (id, cmd, instances, cpus = TASK.cpus) =>
      call('POST', '/v2/apps', { id, cmd, instances, ...size, cpus }),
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
    command: 'nomad',
    createService: (id, command, count, cpus = TASK.cpus) =>
      nomad.submit({ id, type: 'service', command, count, ...TASK, cpus }),
    removeService: (id) => nomad.call('DELETE', `/v1/job/${id}?purge=true`),
    runJob: (id, command) => nomad.submit({ id, type: 'batch', command, count: 1, ...TASK }),
    logs: () => nomad.logs(),
    stop: () => nomad.stop(),
  };
}
