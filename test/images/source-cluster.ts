/** A secured master and three agents on separate hosts, and a directory with a Dockerfile and a Compose file. No registry is reachable. */
import { randomBytes } from 'node:crypto';
import { chmodSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { CommandHost } from '../e2e/cli-process.js';
import { Network } from '../failover/network.js';
import { builderEnvironment, writeFiles } from '../harness/builders.js';
import { until } from '../harness/process.mjs';
import { NamespacedCluster } from '../secured/namespaced-cluster.js';
import { busyboxLayer } from './layers.js';

export const AGENTS = ['a1', 'a2', 'a3'];
const PORT = 31_080;
const WAIT = { deadlineMs: 240_000, pollMs: 500 };
const DOCKERFILE = `FROM scratch
ADD base.tar /
COPY libraries /
CMD ["httpd", "-f", "-p", "8000", "-h", "/www"]
COPY index.html /www/
`;
const COMPOSE_FILE = `
services:
  web:
    build: .
    stop_signal: SIGKILL
    deploy: {replicas: 3, update_config: {parallelism: 3}}
    x-mesoctl:
      ports: {http: {container: 8000, host: ${PORT}}}
      rollout: {drain: 0s, min_healthy: 0s}
x-mesoctl: {release: {stable_for: 0s}}
`;

export class SourceCluster {
  readonly site = new NamespacedCluster(Network.createAroundTest(['m1']));
  readonly source = join(this.site.scratchDir, 'shop');
  /** The environment of a user who is bound to the role `shop`. */
  readonly env = {
    ...builderEnvironment(join(this.site.scratchDir, 'b')),
    MESOCTL_MASTER: `${this.site.network.ipOf('m1')}:5050`,
    MESOCTL_CA_FILE: join(this.site.scratchDir, 'disk-m1/master/security/ca.pem'),
    MESOCTL_TOKEN_FILE: join(this.site.scratchDir, 'token'),
  };
  readonly #commands = new CommandHost({ cwd: this.source });
  #joinToken = '';

  /** Call `stop` even if this rejects. */
  async start(libraryBytes: number): Promise<void> {
    const { site } = this;
    chmodSync(site.scratchDir, 0o755);
    writeFiles(this.source, { Dockerfile: DOCKERFILE, 'compose.yaml': COMPOSE_FILE });
    writeFiles(this.source, { 'base.tar': busyboxLayer(), libraries: randomBytes(libraryBytes) });
    await site.startMaster('m1', ['--services']);
    this.#joinToken = await site.command('m1', 'token', 'create', '--join', 'agent');
    const token = await site.command('m1', 'user', 'create', 'ann', '--level', 'operate', '--role', 'shop');
    writeFileSync(this.env.MESOCTL_TOKEN_FILE, token, { mode: 0o600 });
    await Promise.all(AGENTS.map((name) => this.addAgent(name)));
    await until('the scheduler runs', async () => (await this.try(['project', 'list'])).status === 0, WAIT);
  }

  async addAgent(name: string): Promise<void> {
    this.site.network.add(name);
    await this.site.startAgent(name, ['--token', this.#joinToken], this.env.MESOCTL_MASTER);
  }

  try(args: readonly string[], env = {}) {
    return this.#commands.run(args, { ...this.env, ...env });
  }

  /** Runs a command that must succeed, and returns its stdout followed by its stderr. */
  async run(line: string, env = {}): Promise<string> {
    const { status, stderr, stdout } = await this.try(line.split(' '), env);
    if (status !== 0) throw new Error(`mesoctl ${line} exited with ${status}:\n${stdout}${stderr}`);
    return stdout + stderr;
  }

  /** Waits until every agent serves the page. */
  async untilServed(page: string, pollMs = WAIT.pollMs, port = PORT): Promise<void> {
    const read = (name: string) =>
      fetch(`http://${this.site.network.ipOf(name)}:${port}`, { signal: AbortSignal.timeout(10 * pollMs) })
        .then((response) => response.text())
        .catch(String);
    const waits = Array.from(this.site.agents.keys(), (name) =>
      until(`${name} serves "${page}"`, async () => (await read(name)) === page, { ...WAIT, pollMs }),
    );
    await Promise.all(waits);
  }

  async stop(): Promise<void> {
    await this.#commands.stop();
    await this.site.end();
  }
}
