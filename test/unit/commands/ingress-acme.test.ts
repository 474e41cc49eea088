/** Traefik's ACME settings, and the repair of its storage. */
import { chmodSync, existsSync, mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { parseIngressFlags } from '../../../src/cli/cluster/daemon/ingress-flags.js';
import { repairAcmeStorage } from '../../../src/daemon/ingress/acme-storage.js';
import { traefikArgsOf } from '../../../src/daemon/ingress/traefik-process.js';

const NOW_MS = 1_000;

const storageOf = (...domains: readonly object[]) =>
  JSON.stringify({
    acme: { Account: { Email: 'a@b' }, Certificates: domains.map((domain) => ({ domain, key: 'k' })) },
  });

async function repair(text: string, hosts: readonly string[] = [], expiresMs = NOW_MS + 1): Promise<string> {
  const directory = mkdtempSync(join(tmpdir(), 'mesoctl-acme-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const file = join(directory, 'acme.json');
  writeFileSync(file, text);
  chmodSync(file, 0o644);
  await repairAcmeStorage(file, [{ hosts, chainPem: '', keyPem: '', issuedMs: 0, expiresMs }], NOW_MS, {
    warn: () => undefined,
  });
  return file;
}

test.each(['', '{"acme": {"Certificates": null}}', storageOf({ main: 'a.test' })])(
  'changes only the mode of the valid storage %j',
  async (text) => {
    const file = await repair(text);
    expect([readFileSync(file, 'utf8'), statSync(file).mode & 0o777]).toEqual([text, 0o600]);
  },
);

test('moves a truncated storage aside', async () => {
  const file = await repair('{"acme":');
  expect([existsSync(file), readFileSync(`${file}.damaged`, 'utf8')]).toEqual([false, '{"acme":']);
});

test('removes the certificates whose hosts all have a certificate file', async () => {
  const needed = [{ main: 'b.test' }, { main: 'a.test', sans: ['c.test'] }];
  const file = await repair(storageOf({ main: 'a.test' }, { main: 'x.b.test' }, ...needed), ['a.test', '*.b.test']);
  expect(readFileSync(file, 'utf8')).toBe(storageOf(...needed));
});

test('keeps a certificate whose host has only an expired file', async () => {
  const text = storageOf({ main: 'a.test' });
  expect(readFileSync(await repair(text, ['a.test'], NOW_MS), 'utf8')).toBe(text);
});

test('delays the validation, so that a starting Traefik can answer the challenge', () => {
  const options = parseIngressFlags({ 'http-port': 80, 'https-port': 443, name: 'edge', 'acme-email': 'a@b.test' }, []);
  expect(traefikArgsOf(options, '/config')).toContain('--certificatesResolvers.acme.acme.httpChallenge.delay=3s');
});
