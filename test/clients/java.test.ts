/**
 * The Java library's own checks, and its README. The build compiles every example with warnings as errors.
 */
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { TLSSocket } from 'node:tls';
import { execa } from 'execa';
import { beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import { identityOf, newAuthority } from '../harness/identities.js';
import { projectRoot } from '../harness/process.mjs';
import { ConformanceProgram } from './conformance-program.js';
import { withDevCluster } from './dev-cluster.js';
import { build, install, JVM_FLAGS, maven } from './java-library.js';
import { BUILD_TIMEOUT_MS } from './libraries.js';

vi.setConfig({ testTimeout: BUILD_TIMEOUT_MS });

let built: Awaited<ReturnType<typeof build>>;

beforeAll(async () => {
  built = await build();
}, BUILD_TIMEOUT_MS);

test('the formatter, Checkstyle and the unit tests pass', async () => {
  const goals = ['spotless:check', 'checkstyle:check', 'compiler:testCompile', 'surefire:test'];
  const output = await maven(built.library, ...goals, `-DargLine=${JVM_FLAGS.join(' ')}`);
  expect(output).toMatch(/Spotless\.Java is keeping [1-9]\d+ files clean/);
  expect(output).toMatch(/Tests run: [1-9]\d+, Failures: 0, Errors: 0, Skipped: 0$/m);
});

test("the jar has the product's version, and comes with its sources", async () => {
  const { version } = JSON.parse(readFileSync(join(projectRoot, 'package.json'), 'utf8'));
  const list = async (...path: string[]) => (await execa('jar', ['--list', '--file', join(...path)])).stdout;
  expect(await list(built.project, `lib/mesoctl-client-${version}.jar`)).toContain('mesoctl/Client.class');
  expect(await list(built.library, `target/mesoctl-client-${version}-sources.jar`)).toContain('generated/Types.java');
});

test("the README's first example runs against mesoctl dev, from a Maven project and from the jar", () =>
  withDevCluster(async (run) => {
    const { commandOf, project } = built;
    const fromJar = ['java', ...JVM_FLAGS, '-cp', `${project}/lib/*`, `${project}/src/main/java/Hello.java`];
    for (const command of [commandOf('Hello'), fromJar]) expect(await run(command)).toBe('Hello from the cluster');
  }));

test("a client rereads its CA and token, and sends the cluster's server name to a master with a host name", async () => {
  const authority = newAuthority();
  const { certificate, key } = identityOf(authority, 'master');
  const server = createServer({ cert: certificate, key }, ({ headers, socket }, response) => {
    response.end(
      JSON.stringify({ token: headers.authorization, name: (socket as TLSSocket & { servername: string }).servername }),
    );
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const folder = mkdtempSync(join(tmpdir(), 'mesoctl-java-'));
  const files = { MESOCTL_CA_FILE: join(folder, 'ca.pem'), MESOCTL_TOKEN_FILE: join(folder, 'token') };
  const env = { ...process.env, ...files, MESOCTL_MASTER: `localhost:${(server.address() as AddressInfo).port}` };
  const program = new ConformanceProgram((await install()).conformance, env);
  onTestFinished(() => {
    program.kill();
    server.close().closeAllConnections();
    rmSync(folder, { recursive: true });
  });
  const callWith = (ca: string, token: string) => {
    writeFileSync(files.MESOCTL_CA_FILE, ca);
    writeFileSync(files.MESOCTL_TOKEN_FILE, token);
    return program.reply(program.send({ op: 'call', call: { type: 'WHOAMI' } }));
  };

  expect((await callWith(newAuthority().certificate, 'old')).error?.code).toBe('TLS_UNKNOWN_CA');
  expect((await callWith(authority.certificate, 'new')).result).toEqual({
    token: 'Bearer new',
    name: 'master.mesoctl.internal',
  });
  const { error } = await callWith(authority.certificate, 'secret\nsecret');
  expect(error).toMatchObject({ code: 'BAD_INPUT', message: expect.not.stringContaining('secret') });
});

test('the shell executor has at most 45 lines', () => {
  const code = readFileSync(join(projectRoot, 'examples/java/ShellExecutor.java'), 'utf8');
  expect(code.match(/\n/g)?.length).toBeLessThanOrEqual(45);
});
