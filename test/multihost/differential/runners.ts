/** Operates a copy of one of this folder's Compose projects, under Docker or on a cluster. */
import { cpSync, existsSync, readdirSync, readFileSync, readlinkSync } from 'node:fs';
import { join } from 'node:path';
import { assertPresent } from '../../../src/base/assert.js';
import type { ProjectResource } from '../../../src/services/api/projects.js';
import type { DockerCompose } from '../../harness/docker-compose.js';
import { until } from '../../harness/process.mjs';
import type { MultihostCluster } from '../cluster.js';

const DEADLINE_MS = 240_000;
const TIMEOUT = ['--timeout', `${DEADLINE_MS}ms`];

type Action = 'deploy' | 'restart' | 'stop' | 'start';

export abstract class Project {
  readonly directory: string;

  constructor(
    readonly name: string,
    parent: string,
  ) {
    this.directory = join(parent, name);
    cpSync(join(import.meta.dirname, name), this.directory, { recursive: true });
  }

  /** Runs a shell script in a service's container, and returns its trimmed stdout. Rejects if it fails. */
  abstract exec(service: string, script: string): Promise<string>;
  /** Maps each service to `ready`, `completed`, or another word if it is neither. */
  abstract states(): Promise<Record<string, string>>;
  abstract remove(): Promise<unknown>;
  protected abstract request(action: Action): Promise<unknown>;
  protected abstract logs(): Promise<string>;

  /** Performs the actions, and waits until every service is ready or has completed. */
  async perform(...actions: readonly Action[]): Promise<void> {
    for (const action of actions) await this.request(action);
    await this.#settle();
  }

  /** Repeats `exec` until the script succeeds. */
  eventually(service: string, script: string): Promise<string> {
    return this.#retry(`${service} runs ${script}`, () => this.exec(service, script));
  }

  /** Kills a service's container with SIGKILL, unknown to its manager, and waits for the restart. */
  async crash(service: string): Promise<void> {
    const startTime = "cut -d' ' -f22 /proc/1/stat";
    const [namespace = '', started] = (await this.exec(service, `readlink /proc/self/ns/pid; ${startTime}`)).split(
      '\n',
    );
    process.kill(findInit(namespace), 'SIGKILL');
    await this.eventually(service, `test $(${startTime}) -gt ${started}`);
    await this.#settle();
  }

  #settle(): Promise<void> {
    return this.#retry('all services are ready', async () => {
      const states = await this.states();
      if (Object.values(states).some((state) => state !== 'ready' && state !== 'completed'))
        throw new Error(JSON.stringify(states));
    });
  }

  async #retry<T>(what: string, attempt: () => Promise<T>): Promise<T> {
    let lastError: unknown;
    const probe = async () => {
      try {
        return { value: await attempt() };
      } catch (error) {
        lastError = error;
        return undefined;
      }
    };
    const explain = async () => `${lastError}\n${await this.logs()}`;
    return (await until(`${this.directory}: ${what}`, probe, { deadlineMs: DEADLINE_MS, pollMs: 1000, explain })).value;
  }
}

/** Returns the pid of the first process of a pid namespace below our own. */
function findInit(namespace: string): number {
  const isInit = (pid: string) => {
    try {
      return (
        readlinkSync(`/proc/${pid}/ns/pid`) === namespace &&
        /^NSpid:\t.+\t1$/m.test(readFileSync(`/proc/${pid}/status`, 'utf8'))
      );
    } catch {
      // The entry is no process, or the process has exited.
      return false;
    }
  };
  return Number(assertPresent(readdirSync('/proc').find(isInit), 'the container has its own pid namespace'));
}

export class DockerProject extends Project {
  constructor(
    name: string,
    parent: string,
    private readonly compose: DockerCompose,
  ) {
    super(name, parent);
  }

  async exec(service: string, script: string): Promise<string> {
    return (await this.compose(this.directory, 'exec', '-T', service, 'sh', '-ec', script)).trim();
  }

  async states(): Promise<Record<string, string>> {
    const lines = (await this.compose(this.directory, 'ps', '--all', '--format', 'json')).split('\n');
    const entries = lines.map((line) => {
      // `Health` comes from a later request, and is empty if the container has exited meanwhile.
      const { ExitCode, Service, State, Status } = JSON.parse(line);
      if (State === 'running') return [Service, /starting|unhealthy/.test(Status) ? Status : 'ready'];
      return [Service, State === 'exited' && ExitCode === 0 ? 'completed' : State];
    });
    return Object.fromEntries(entries);
  }

  remove(): Promise<unknown> {
    return this.compose(this.directory, 'down', '--volumes', '--timeout', '0');
  }

  /** `up --wait` would fail for a service that completes, restarts, or is unhealthy at first. */
  protected request(action: Action): Promise<unknown> {
    return this.compose(this.directory, ...(action === 'deploy' ? ['up', '--detach', '--pull', 'never'] : [action]));
  }

  protected logs(): Promise<string> {
    return this.compose(this.directory, 'logs', '--tail', '20');
  }
}

/** Acts as Ann, whose account is bound to a role. */
export class ClusterProject extends Project {
  constructor(
    name: string,
    private readonly cluster: MultihostCluster,
  ) {
    super(name, cluster.path('ann'));
  }

  async exec(service: string, script: string): Promise<string> {
    return (await this.#run('app', 'exec', `${this.name}/${service}`, ...TIMEOUT, '--', 'sh', '-ec', script)).trim();
  }

  async states(): Promise<Record<string, string>> {
    const url = this.cluster.urlOf('m1', 'services', `/mesoctl/v2/projects/${this.name}`);
    const { services } = (await this.cluster.request('ann', url)).json<ProjectResource>();
    const entries = services.map(({ name, ready, verdict: { code }, wanted }) => {
      if (code === 'completed') return [name, 'completed'];
      return [name, ready && ready === wanted ? 'ready' : code];
    });
    return Object.fromEntries(entries);
  }

  remove(): Promise<unknown> {
    return this.#run('project', 'delete', this.name, '--volumes', '--confirm', this.name, ...TIMEOUT);
  }

  protected request(action: Action): Promise<unknown> {
    const files = ['compose.yaml', 'compose.override.yaml']
      .map((name) => join(this.directory, name))
      .filter(existsSync);
    const args = action === 'deploy' ? files.flatMap((file) => ['-f', file]) : [this.name];
    return this.#run('project', action, ...args, ...TIMEOUT);
  }

  protected async logs(): Promise<string> {
    const { stderr, stdout } = await this.cluster.run('ann', ['project', 'logs', this.name]);
    return (stdout + stderr).slice(-4000);
  }

  async #run(...args: readonly string[]): Promise<string> {
    const { status, stderr, stdout } = await this.cluster.run('ann', args);
    if (status !== 0) throw new Error(`mesoctl ${args.join(' ')} exited with ${status}:\n${stdout}${stderr}`);
    return stdout;
  }
}
