/** The sources of trust for registries: SSL_CERT_DIR, Docker's certs.d, and intermediate CAs in either. */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import { type CertificateAuthority, crossSign } from '../../../src/security/certificates/certificate.js';
import { identityOf, newAuthority } from '../../harness/identities.js';
import { FakeRegistry } from '../../unit/images/fake-registry.js';

const { signal } = new AbortController();
const [inDirectory, intermediate] = [newAuthority(), newAuthority()];
let scratch: string;

function write(directory: string, files: Readonly<Record<string, string>>): void {
  mkdirSync(join(scratch, directory), { recursive: true });
  for (const [name, text] of Object.entries(files)) writeFileSync(join(scratch, directory, name), text);
}

beforeAll(() => {
  scratch = mkdtempSync(join(tmpdir(), 'mesoctl-certs-'));
  write('ssl', { 'company.pem': inDirectory.certificate, README: 'not a certificate' });
  write('.', { bundle: crossSign(newAuthority(), intermediate.certificate, Date.now()) });
  vi.stubEnv('NODE_EXTRA_CA_CERTS', undefined);
  vi.stubEnv('SSL_CERT_FILE', join(scratch, 'bundle'));
  vi.stubEnv('SSL_CERT_DIR', `${scratch}/missing:${scratch}/ssl`);
});
afterAll(() => {
  vi.unstubAllEnvs();
  rmSync(scratch, { recursive: true, force: true });
});

async function start(ca: CertificateAuthority, options = {}): Promise<FakeRegistry> {
  const { certificate, key } = identityOf(ca, 'master');
  const registry = await FakeRegistry.start({ key: Buffer.from(key), cert: Buffer.from(certificate), ...options });
  onTestFinished(() => registry.close());
  registry.putImage('web', 'latest');
  return registry;
}

const resolve = (registry: FakeRegistry, name = 'web') =>
  registry.open(name, { defaultRegistry: `https://${registry.name}`, certsDir: scratch }).resolve(signal);

test.each([
  ['a CA in SSL_CERT_DIR', inDirectory],
  ['an intermediate CA without its root', intermediate],
])('trusts %s', async (_what, ca) => {
  expect((await resolve(await start(ca))).layers).toHaveLength(2);
});

test('uses TLS for a loopback registry that rejects plain HTTP', async () => {
  const registry = await start(inDirectory);
  expect((await resolve(registry, `${registry.name}/web`)).layers).toHaveLength(2);
});

test('trusts a CA in certs.d for its own registry only', async () => {
  const ca = newAuthority();
  const [own, other] = [await start(ca), await start(ca)];
  write(own.name, { 'ca.crt': ca.certificate });
  onTestFinished(() => rmSync(join(scratch, own.name), { recursive: true }));
  expect((await resolve(own)).layers).toHaveLength(2);
  await expect(resolve(other)).rejects.toThrow('does not trust the certificate');
});

test('presents the client certificate in certs.d, and reports a missing key', async () => {
  const registry = await start(inDirectory, { requestCert: true, ca: inDirectory.certificate });
  const { certificate, key } = identityOf(inDirectory, 'agent');
  write(registry.name, { 'client.cert': certificate });
  await expect(resolve(registry)).rejects.toThrow('client.key');
  write(registry.name, { 'client.key': key });
  expect((await resolve(registry)).layers).toHaveLength(2);
});
