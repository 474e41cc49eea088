/** Runs a probe image under plain Docker or as an app, and collects what the probe reports. */
import { chmodSync, existsSync, mkdirSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { execa } from 'execa';
import { running } from '../e2e/services-fixture.js';
import type { DockerEngine } from '../harness/docker-engine.js';
import { until } from '../harness/process.mjs';
import type { ImageCluster } from './image-cluster.js';
import type { ProbeImage } from './probe-images.js';

export interface ProbeCase {
  readonly image: ProbeImage;
  /** Flags that `docker run` and `app run` both take. */
  readonly flags?: readonly string[];
  /** Other flags of `docker run`, as KEY=VALUE. */
  readonly parameters?: readonly string[];
  readonly args?: readonly string[];
  /** Where to mount new named volumes: PATH or PATH:ro. */
  readonly volumes?: readonly string[];
  /** Where to mount a host directory that does not exist yet. */
  readonly hostDirectory?: string;
  /** The flags of each exec session to probe as well. */
  readonly execs?: readonly (readonly string[])[];
  /** A command that the probe runs after its report. The container is then restarted and probed again. */
  readonly beforeRestart?: string;
  /** A command whose output and errors are added to the report. */
  readonly script?: string;
}

export interface Runner {
  /** The text that turns a parameter into a flag. */
  readonly parameterPrefix: string;
  start(name: string, image: string, flags: readonly string[], args: readonly string[]): Promise<unknown>;
  exec(name: string, flags: readonly string[], command: readonly string[]): Promise<string>;
  restart(name: string): Promise<unknown>;
  stop(name: string): Promise<unknown>;
  /** Returns text that helps to find out why a report is missing. */
  diagnose(name: string): Promise<string>;
}

/** The probe's values by their key. */
export type Report = Record<string, string[]>;

/** Variables that the agent and the scheduler add. */
const SCHEDULER_VARIABLE = /^((MESOS|MESOCTL|LIBPROCESS|MARATHON)_\w+|HOST|PORT(S|\d*|_\w+))=/;
/** The probe exits at its first signal. The grace period must not expire on a loaded machine. */
const GRACE_SECONDS = 60;

/** Runs Debian's Docker client, without the caller's contexts and proxy settings. Returns stdout and stderr. */
export async function docker(engine: DockerEngine, ...args: readonly string[]): Promise<string> {
  const env = { DOCKER_HOST: `unix://${engine.socketPath}`, DOCKER_CONFIG: join(engine.directory, 'client') };
  return (await execa('/usr/bin/docker', args, { env, extendEnv: false, all: true })).all;
}

export function dockerRunner(engine: DockerEngine): Runner {
  // An app without published ports has the network of its host.
  const common = ['--detach', '--pull=never', '--network=host', `--stop-timeout=${GRACE_SECONDS}`];
  return {
    parameterPrefix: '--',
    start: (name, image, flags, args) => docker(engine, 'run', '--name', name, ...common, ...flags, image, ...args),
    exec: (name, flags, command) => docker(engine, 'exec', ...flags, name, ...command),
    restart: (name) => docker(engine, 'restart', name),
    stop: (name) => docker(engine, 'stop', name),
    diagnose: (name) => docker(engine, 'logs', name),
  };
}

export function appRunner(cluster: ImageCluster, appFlags: readonly string[]): Runner {
  const common = ['--detach', '--grace', `${GRACE_SECONDS}s`, ...appFlags];
  const whenRunning = async (name: string, ...command: readonly string[]) => {
    await running(cluster.api, `/${name}`, 1);
    return cluster.run(...command);
  };
  return {
    parameterPrefix: '--docker-param=',
    start: (name, image, flags, args) =>
      cluster.run('app', 'run', name, '--image', image, ...common, ...flags, '--', ...args),
    exec: (name, flags, command) => whenRunning(name, 'app', 'exec', name, ...flags, '--', ...command),
    restart: (name) => whenRunning(name, 'app', 'restart', name, '--detach'),
    stop: (name) => whenRunning(name, 'app', 'delete', name, '--yes', '--detach'),
    diagnose: async (name) => (await cluster.try('why', 'app', name)).stdout,
  };
}

let nextId = 1;

/** Takes a container through its life, and returns the probe's report of each stage. */
export async function observe(runner: Runner, probe: ProbeCase, scratchDir: string) {
  const { args = [], beforeRestart, execs = [], flags = [], hostDirectory, image, volumes = [] } = probe;
  const name = `probe${nextId++}`;
  const reportDir = join(scratchDir, name);
  mkdirSync(reportDir);
  chmodSync(reportDir, 0o777);
  const takeReport = async (stage: string) => {
    const path = join(reportDir, stage);
    await until(`${name} has ${stage}`, () => existsSync(path), { pollMs: 100, explain: () => runner.diagnose(name) });
    const report = parseReport(readFileSync(path, 'utf8'));
    rmSync(path);
    return report;
  };
  const mounts = [
    `${reportDir}:/report`,
    ...volumes.map((target, i) => `${name}-${i}:${target}`),
    ...(hostDirectory === undefined ? [] : [`${reportDir}/new/directory:${hostDirectory}`]),
  ];
  const parameters = (probe.parameters ?? []).map((parameter) => runner.parameterPrefix + parameter);
  const command = probe.script ? `{ ${probe.script}; } 2>&1 | sed 's/^/script /' >>/report/partial` : beforeRestart;
  const hook = command === undefined ? [] : ['--env', `AFTER_REPORT=${command}`];

  await runner.start(
    name,
    image,
    [...flags, ...parameters, ...hook, ...mounts.flatMap((mount) => ['--volume', mount])],
    args,
  );
  const reports: Record<string, Report> = { started: await takeReport('started') };
  for (const execFlags of execs)
    reports[['exec', ...execFlags].join(' ')] = parseReport(await runner.exec(name, execFlags, ['probe', 'exec']));
  if (beforeRestart !== undefined) {
    await runner.restart(name);
    reports.stoppedForRestart = await takeReport('stopped');
    reports.restarted = await takeReport('started');
  }
  await runner.stop(name);
  reports.stopped = await takeReport('stopped');
  return reports;
}

function parseReport(text: string): Report {
  const report: Report = {};
  for (const [, key = '', value = ''] of text.matchAll(/^(\w+):?[ \t](.*)$/gm))
    report[key] = [...(report[key] ?? []), value.replaceAll('\t', ' ').trim()];
  if (report.env !== undefined) report.env = report.env.filter((entry) => !SCHEDULER_VARIABLE.test(entry)).sort();
  return report;
}
