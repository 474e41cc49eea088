/** Which masters run apps and jobs. */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { SERVICES_FLAGS } from '../../../src/daemon/config/services-flags.js';
import { registryDirectory, registryFile } from '../../../src/daemon/master/registry/registry-location.js';
import { shouldRunServices } from '../../../src/daemon/master/services-choice.js';

let workDir = '';
beforeEach(() => {
  workDir = mkdtempSync(join(tmpdir(), 'mesoctl-choice-'));
});
afterEach(() => rmSync(workDir, { recursive: true }));

function makeRegistry(): void {
  mkdirSync(registryDirectory(workDir), { recursive: true });
  writeFileSync(registryFile(workDir), '');
}

/** One start after the other on the same directory. */
async function starts(...flags: readonly (boolean | undefined)[]): Promise<readonly boolean[]> {
  const chosen = [];
  for (const services of flags) {
    chosen.push(await shouldRunServices({ services, workDir }, false));
    makeRegistry();
  }
  return chosen;
}

it('a new master does, also after a start without them', async () => {
  expect(await starts(undefined, undefined, false, undefined)).toEqual([true, true, false, true]);
});

it('--no-services at the first start holds for that start', async () => {
  expect(await starts(false, undefined)).toEqual([false, true]);
});

it('one that was upgraded does not, until somebody has asked once', async () => {
  makeRegistry();
  expect(await starts(undefined, false, undefined, true, undefined)).toEqual([false, false, false, true, true]);
});

it('who asks for DNS asks for them', async () => {
  makeRegistry();
  expect(await shouldRunServices({ workDir, dnsPort: 8053 }, false)).toBe(true);
  await expect(shouldRunServices({ workDir, dnsPort: 8053, services: false }, false)).rejects.toThrow('--no-services');
});

it.each([
  'authenticatesFrameworks',
  'authenticatesHttpFrameworks',
  'authenticatesOperators',
  'authenticatesReaders',
] as const)('one that %s does so only in a secured cluster', async (demand) => {
  const settings = { workDir, [demand]: true };
  expect(await shouldRunServices(settings, true)).toBe(true);
  expect(await shouldRunServices(settings, false)).toBe(false);
  await expect(shouldRunServices({ ...settings, services: true }, false)).rejects.toMatchObject({ code: 'BAD_INPUT' });
  expect(await shouldRunServices({ ...settings, [demand]: false }, false)).toBe(true);
});

it('the help of both flags says that DNS switches them on', () => {
  expect(SERVICES_FLAGS.services.spec.summary).toContain('--dns-port switches them on');
  expect(SERVICES_FLAGS.dnsPort.spec.summary).toContain('implies --services');
});
