/** The setup: a secured cluster with two teams, an ingress, a backup server and a chat, and the terminal of its operator. */
import { mkdirSync, readFileSync, renameSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { vi } from 'vitest';
import { EXIT_STATUS_OF_ERROR } from '../../src/base/error.js';
import type { CliResult } from '../e2e/cli-process.js';
import { CLIENTS } from '../failover/network.js';
import { cleanEnvironment } from '../harness/cluster.mjs';
import { identityOf } from '../harness/identities.js';
import { MockReceiver } from '../harness/notifications.js';
import { mesoctlPath, StartedProcess, until } from '../harness/process.mjs';
import { type S3Server, startS3Server } from '../harness/s3-server.js';
import { buildServerImages } from '../images/server-images.js';
import { MultihostCluster, PORTS } from '../multihost/cluster.js';
import { SITE_CA, TRAEFIK_DIR } from '../multihost/ingress.js';
import { adminSocketOf, CLOCK_VARIABLE } from '../secured/namespaced-cluster.js';
import type { ReleasedCheckout } from '../upgrade/released.js';
import { Calendar } from './calendar.js';
import { Machines } from './machines.js';

export const HOST = 'shop.test';
/** The deadline of everything that takes seconds on an idle machine. */
export const WAIT = { deadlineMs: 240_000, pollMs: 1_000 };
const CERTIFICATE_DAYS = 90;

/** `root` works on the first master. `sue` is a member of the team `shop`, and `lee` of the team `lab`. */
export type Person = 'root' | 'sue' | 'lee';

const TEAMS = [
  { name: 'shop', members: { operate: ['sue'] }, domains: [HOST], quota: { guarantee: { cpus: 1.5, mem: '1G' } } },
  { name: 'lab', members: { operate: ['lee'] }, networks: ['bridge', 'host'] },
];

export class Site {
  readonly cluster: MultihostCluster;
  readonly machines: Machines;
  readonly calendar: Calendar;
  readonly chat = new MockReceiver();
  /** What has happened, one line for each event. */
  readonly history: string[] = [];
  s3!: S3Server;
  ingress!: StartedProcess;
  certificateExpiryDay = 0;
  readonly #startedMs = performance.now();

  /** Without `release`, the site runs this checkout. */
  constructor(
    masters: 1 | 3,
    private readonly release: ReleasedCheckout | undefined,
  ) {
    this.cluster = new MultihostCluster({ masters, clockFile: '/dev/null', ...(release && { release }) });
    // The calendar moves the clock, so clock.cjs gets no offset. It only makes the hourly checks run every second.
    vi.stubEnv(CLOCK_VARIABLE, '/dev/null');
    this.machines = new Machines(this.cluster);
    this.calendar = new Calendar(this.cluster.path('calendar'));
  }

  /** Returns flags that the manual recommends, or none if the site runs 0.3.0, which lacks them. */
  newFlags(...flags: readonly string[]): readonly string[] {
    return this.release === undefined ? flags : [];
  }

  /** Call `stop` even if this rejects. */
  async start(): Promise<void> {
    const { cluster, machines } = this;
    mkdirSync(cluster.path('images'));
    for (const image of ['postgres.tar', 'gunicorn.tar'])
      symlinkSync(join(buildServerImages(), image), cluster.path('images', image));
    for (const name of machines.names) machines.insertDisk(name);
    // The harness changes these two settings, so restore their defaults.
    const defaults = ['--stability-period', '10secs', ...this.newFlags('--disk-warning', '0.85')];
    // This is the default on a small machine. With more, V8 slowly doubles the young generation to 128 MB, which looks like a leak.
    await cluster.start(this.#agentFlags, [...defaults, '--services-memory', '1GB']);
    this.s3 = await startS3Server(cluster.network.ipOf(CLIENTS));
    for (const team of TEAMS) {
      await this.must(
        'root',
        'team',
        'apply',
        this.write(`${team.name}.json`, JSON.stringify({ kind: 'team', ...team })),
      );
      for (const member of team.members.operate) await this.#logIn(member);
    }
    await this.#addChat();
    const level = this.release === undefined ? 'ingress' : 'view';
    await this.createDaemonAccount('ingress', level);
    this.renewCertificate();
    await this.startIngress();
  }

  async stop(): Promise<void> {
    this.chat.close();
    await this.ingress?.end();
    await this.s3?.stop();
    for (const name of this.machines.names) await this.machines.powerOff(name);
    for (const name of this.machines.names) this.machines.removeDisk(name);
    this.calendar.stop();
    await this.cluster.stop();
  }

  /* ---------------------------------------------------------------- the terminal */

  note(text: string): void {
    const seconds = Math.round((performance.now() - this.#startedMs) / 1000);
    this.history.push(`day ${this.calendar.day}, ${seconds} s: ${text}`);
    process.stderr.write(`${this.history.at(-1)}\n`);
  }

  /** Runs a command, and adds it to the history. */
  async run(person: Person, ...args: readonly string[]): Promise<CliResult> {
    const result = await this.#execute(person, args);
    const failure = result.status === 0 ? '' : ` (exit status ${result.status})\n${result.stderr.slice(-1_500)}`;
    this.note(`  ${person}$ mesoctl ${args.join(' ')}${failure}`.trimEnd());
    return result;
  }

  /** Like `run`, but returns stdout, and rejects unless the command succeeds. */
  async must(person: Person, ...args: readonly string[]): Promise<string> {
    return outputOf(args, await this.run(person, ...args));
  }

  /** Returns the JSON output of a command, which is left out of the history. */
  async read<T>(person: Person, ...args: readonly string[]): Promise<T> {
    const [noun = '', verb = '', ...rest] = args;
    return JSON.parse(outputOf(args, await this.#execute(person, [noun, verb, '--json', ...rest])));
  }

  /** Replaces a file of the operator at once, and returns its path. */
  write(name: string, content: string): string {
    const [path, staged] = [this.cluster.path('files', name), this.cluster.path('staged')];
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(staged, content, { mode: name.endsWith('.token') ? 0o600 : 0o644 });
    renameSync(staged, path);
    return path;
  }

  /** As the errors advise, a person logs in again if the login has expired, and repeats a command that reached no leader. */
  #execute(person: Person, args: readonly string[]): Promise<CliResult> {
    const env: Record<string, string> =
      person === 'root'
        ? { MESOCTL_ADMIN_SOCKET: adminSocketOf(this.cluster.daemon('m1')) }
        : { COMPOSE_FILE: this.cluster.path('files', 'shop/compose.yaml') };
    let hasLoggedIn = person === 'root';
    let result: CliResult | undefined;
    const attempt = async () => {
      result = await this.cluster.run(person, args, env);
      if (result.status !== EXIT_STATUS_OF_ERROR.AUTH_EXPIRED || hasLoggedIn)
        return result.status !== EXIT_STATUS_OF_ERROR.NO_LEADER && result;
      hasLoggedIn = true;
      await this.#logIn(person);
      return false;
    };
    return until(`mesoctl ${args.join(' ')} reaches the leader`, attempt, {
      ...WAIT,
      explain: () => result?.stderr ?? '',
    });
  }

  /* ---------------------------------------------------------------- credentials */

  async #logIn(user: string): Promise<void> {
    await this.handOverToken(user, await this.must('root', 'token', 'create', '--user', user));
  }

  async createDaemonAccount(user: string, level: string): Promise<void> {
    const flags = ['--level', level, ...this.newFlags('--renewable')];
    await this.handOverToken(user, await this.must('root', 'user', 'create', user, ...flags));
  }

  /** A person logs in with the token, and a daemon finds it in its `tokenFile`. */
  async handOverToken(user: string, token: string): Promise<void> {
    if (TEAMS.some(({ members }) => members.operate.includes(user))) await this.cluster.logIn(user, token.trim());
    else this.write(`${user}.token`, token.trim());
  }

  /** A copy of the cluster's CA, because a program that names a master's disk ends when that master is powered off. */
  get caFile(): string {
    return this.write('ca.pem', readFileSync(this.cluster.caFile, 'utf8'));
  }

  tokenFile(user: string): string {
    return this.cluster.path('files', `${user}.token`);
  }

  /** The certificate is valid from the real time on, because the test process and Traefik do not follow the calendar. */
  renewCertificate(): void {
    this.certificateExpiryDay = this.calendar.day + CERTIFICATE_DAYS;
    const { certificate, key } = identityOf(SITE_CA, 'agent', {
      names: [HOST],
      days: this.certificateExpiryDay,
    });
    this.write('certificates/shop.pem', certificate + key);
  }

  /* ---------------------------------------------------------------- programs */

  get masterAddresses(): readonly string[] {
    return this.cluster.masters.map((name) => `${this.cluster.network.ipOf(name)}:${PORTS.master}`);
  }

  async startIngress(): Promise<void> {
    const { cluster } = this;
    const flags = ['--work-dir', cluster.path('ingress'), '--cert-dir', cluster.path('files', 'certificates')];
    this.ingress = new StartedProcess({
      name: 'ingress',
      logPath: cluster.path('ingress.log'),
      command: process.execPath,
      args: [this.release?.binPath ?? mesoctlPath, 'ingress', 'start', ...flags, ...this.newFlags('--judge-releases')],
      env: cleanEnvironment({
        PATH: `${TRAEFIK_DIR}:${process.env.PATH}`,
        XDG_CONFIG_HOME: cluster.path('ingress'),
        MESOCTL_MASTER: this.masterAddresses.join(),
        MESOCTL_CA_FILE: this.caFile,
        MESOCTL_TOKEN_FILE: this.tokenFile('ingress'),
      }),
    });
  }

  /** Gives a machine that is off a new disk, and joins it as a new agent. */
  async reinstall(agent: string): Promise<void> {
    this.machines.removeDisk(agent);
    this.machines.insertDisk(agent);
    await this.cluster.addAgent(agent, this.#agentFlags);
  }

  /** Sandboxes expire by the monotonic clock, on which the default of one week would never pass. */
  get #agentFlags(): readonly string[] {
    return [
      ...['--docker-registry', this.cluster.path('images'), '--resources', 'cpus:2;mem:2048;disk:512'],
      ...['--gc-delay', '1mins', ...this.newFlags('--disk-warning', '0.85')],
    ];
  }

  async #addChat(): Promise<void> {
    const { address } = await this.chat.listen(this.cluster.network.ipOf(CLIENTS));
    this.chat.onRequest = (body) => this.note(`  chat: ${JSON.parse(body).text.replaceAll('\n', ' ')}`);
    await this.must('root', 'notify', 'allow', address);
    await this.must('root', 'secret', 'set', 'hook', '--role', '*', '--file', this.write('hook', `http://${address}/`));
    await this.must('root', 'notify', 'add', 'chat', '--format', 'slack', '--url-secret', 'hook');
  }
}

function outputOf(args: readonly string[], { status, stderr, stdout }: CliResult): string {
  if (status !== 0) throw new Error(`mesoctl ${args.join(' ')} exited with ${status}:\n${stdout}${stderr}`);
  return stdout;
}
