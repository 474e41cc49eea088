/** The advice for a supervisor binary of another version, in a checkout and in an installed package. */
import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { Launcher } from '../../../src/runtime/launcher/launcher.js';
import { silentLogger } from '../http/fixture.js';

vi.mock('node:fs', { spy: true });

/** Writes the `ready` event with protocol version 0 to the launcher's socket. */
const OTHER_VERSION = String.raw`#!/bin/sh
printf '\011\0\0\0\201\0\0\0\0\0\0\0\0' >&3
read -r _ <&3
`;

it.each([
  { where: 'a checkout', hasSources: true, advice: /^npm run build$/ },
  { where: 'a package', hasSources: false, advice: /^reinstall mesoctl/ },
])('suggests a fix that works in $where', async ({ hasSources, advice }) => {
  const directory = mkdtempSync(join(tmpdir(), 'mesoctl-supervisor-'));
  onTestFinished(() => rmSync(directory, { recursive: true, force: true }));
  const supervisorPath = join(directory, 'supervisor');
  writeFileSync(supervisorPath, OTHER_VERSION, { mode: 0o755 });
  vi.mocked(existsSync).mockReturnValue(hasSources);
  onTestFinished(() => void vi.mocked(existsSync).mockRestore());

  const error = await Launcher.open({ supervisorPath, lockDirs: [], logger: silentLogger }).catch((thrown) => thrown);

  expect(error).toMatchObject({ code: 'SUPERVISOR_MISSING', message: expect.stringContaining('different version') });
  expect(error.suggestions.at(-1)).toMatch(advice);
});
