/** The master processes of a benchmark: one that is not secured, or three that are. */
import { existsSync } from 'node:fs';
import http from 'node:http';
import https from 'node:https';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { masterHeapFlags } from '../../../src/base/system/heap-flags.js';
import { ADMIN_SOCKET_RELATIVE_PATH } from '../../../src/base/system/work-dir.js';
import { createEmulationCredentials } from '../../../src/cli/tools/emulate/create-credentials.js';
import { authorizationHeader } from '../../../src/client/access.js';
import { writeSecurityFile } from '../../../src/daemon/auth/nodes/security-file.js';
import type { EmulatorCredentials, TargetMasters } from '../../../src/daemon/emulator/masters.js';
import { createCertificateAuthority } from '../../../src/security/certificates/certificate.js';
import { cleanEnvironment, freePorts } from '../../harness/cluster.mjs';
import { StartedProcess, until } from '../../harness/process.mjs';

export interface MastersOptions {
  readonly binPath: string;
  readonly isSecured?: boolean | undefined;
  readonly masterFlags?: readonly string[];
}

export interface BenchMaster {
  readonly name: string;
  readonly port: number;
  readonly servicesPort: number;
  readonly raftPort: number;
  readonly logPath: string;
  /** Undefined after the benchmark has killed it. */
  process?: StartedProcess | undefined;
}

const { MESOS_SERVICES: _, MESOS_STABILITY_PERIOD: __, ...environment } = cleanEnvironment({});
export const DEFAULT_ENVIRONMENT = environment;

export class BenchMasters implements TargetMasters {
  readonly all: BenchMaster[] = [];
  credentials: EmulatorCredentials | undefined;

  constructor(
    private readonly options: MastersOptions,
    readonly dir: string,
    /** The URLs of modules that each master loads first. */
    private readonly imports: readonly string[],
  ) {}

  get addresses(): string[] {
    return this.all.map(({ port }) => `127.0.0.1:${port}`);
  }

  get running(): BenchMaster[] {
    return this.all.filter((master) => master.process?.running);
  }

  async startAll(signal: AbortSignal): Promise<void> {
    const { isSecured } = this.options;
    const ports = await freePorts(9);
    for (const name of isSecured ? ['m1', 'm2', 'm3'] : ['m1']) {
      const [port = 0, servicesPort = 0, raftPort = 0] = ports.splice(0, 3);
      this.all.push({ name, port, servicesPort, raftPort, logPath: join(this.dir, `${name}.log`) });
    }
    const authority = createCertificateAuthority({ nowMs: Date.now() });
    writeSecurityFile(join(this.dir, 'cluster.pem'), { authority, authorities: [authority.certificate] });
    for (const master of this.all) this.start(master);
    if (!isSecured) return;
    const socket = join(this.dir, 'm1', ADMIN_SOCKET_RELATIVE_PATH);
    await until('the first master is ready', () => existsSync(join(this.dir, 'm1.json')));
    this.credentials = await createEmulationCredentials(this.addresses.join(','), socket, signal);
  }

  start(master: BenchMaster): void {
    const { binPath, isSecured, masterFlags = [] } = this.options;
    const { logPath, name, port, raftPort, servicesPort } = master;
    const flags = Object.entries({
      port,
      'services-port': servicesPort,
      'work-dir': join(this.dir, name),
      ...(isSecured && {
        name,
        ip: '127.0.0.1',
        'raft-port': raftPort,
        peers: this.all.map((one) => `${one.name}=127.0.0.1:${one.raftPort}`).join(','),
        security: 'required',
        'security-file': join(this.dir, 'cluster.pem'),
        'ready-file': join(this.dir, `${name}.json`),
      }),
    }).map(([flag, value]) => `--${flag}=${value}`);
    const imports = this.imports.map((url) => `--import=${url}`);
    const args = [...masterHeapFlags(), ...imports, binPath, 'master', 'start', ...flags, ...masterFlags];
    master.process = new StartedProcess({ name, logPath, command: process.execPath, args, env: DEFAULT_ENVIRONMENT });
  }

  async kill(master: BenchMaster): Promise<void> {
    const killed = master.process;
    master.process = undefined;
    await killed?.end('SIGKILL');
  }

  /** Sends a request as an operator. Resolves to undefined if no response arrives, and throws if a master has crashed. */
  request(options: http.RequestOptions, body?: object): Promise<{ status: number; text: string } | undefined> {
    const crashed = this.all.find((master) => master.process?.running === false);
    if (crashed) throw new Error(`master ${crashed.name} exited:\n${crashed.process?.log().slice(-2000)}`);
    const access = this.credentials?.operator;
    const headers = { 'Content-Type': 'application/json', ...authorizationHeader(access), ...options.headers };
    const request = { ...options, host: '127.0.0.1', headers, ca: access?.authorities?.join('\n') };
    return new Promise<http.IncomingMessage>((resolve, reject) => {
      (access ? https : http).request(request, resolve).on('error', reject).end(JSON.stringify(body));
    })
      .then(async (response) => ({ status: response.statusCode ?? 0, text: await text(response) }))
      .catch(() => undefined);
  }
}
