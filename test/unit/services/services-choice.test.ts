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

/** Simulates consecutive starts in one work directory, and returns whether each runs the services. */
async function starts(...flags: readonly (boolean | undefined)[]): Promise<readonly boolean[]> {
  const chosen = [];
  for (const services of flags) {
    chosen.push(await shouldRunServices({ services, workDir }, false));
    makeRegistry();
  }
  return chosen;
}

it('a new master runs the services by default, even after a start with --no-services', async () => {
  expect(await starts(undefined, undefined, false, undefined)).toEqual([true, true, false, true]);
});

it('--no-services at the first start applies only to that start', async () => {
  expect(await starts(false, undefined)).toEqual([false, true]);
});

it('an upgraded master runs the services only after one start with --services', async () => {
  makeRegistry();
  expect(await starts(undefined, false, undefined, true, undefined)).toEqual([false, false, false, true, true]);
});

it('--dns-port enables the services and conflicts with --no-services', async () => {
  makeRegistry();
  expect(await shouldRunServices({ workDir, dnsPort: 8053 }, false)).toBe(true);
  await expect(shouldRunServices({ workDir, dnsPort: 8053, services: false }, false)).rejects.toThrow('--no-services');
});

it.each([
  'authenticatesFrameworks',
  'authenticatesHttpFrameworks',
  'authenticatesOperators',
  'authenticatesReaders',
] as const)('a master with %s runs the services only in a secured cluster', async (demand) => {
  const settings = { workDir, [demand]: true };
  expect(await shouldRunServices(settings, true)).toBe(true);
  expect(await shouldRunServices(settings, false)).toBe(false);
  await expect(shouldRunServices({ ...settings, services: true }, false)).rejects.toMatchObject({ code: 'BAD_INPUT' });
  expect(await shouldRunServices({ ...settings, [demand]: false }, false)).toBe(true);
});

it('the help of --services and --dns-port says that DNS enables the services', () => {
  expect(SERVICES_FLAGS.services.spec.summary).toContain('--dns-port also enables it');
  expect(SERVICES_FLAGS.dnsPort.spec.summary).toContain('implies --services');
});
