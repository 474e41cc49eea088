/** The agent's warning about a work directory that the users of tasks cannot reach. */
import { mkdirSync, mkdtempSync, realpathSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { warnIfNotTraversable } from '../../../src/daemon/agent/wiring/agent-containerizer.js';
import { silentLogger } from '../http/fixture.js';

it.each([
  { uid: 0, switchUser: true, isolation: [], warns: true },
  { uid: 0, switchUser: false, isolation: ['namespaces/user'], warns: true },
  { uid: 0, switchUser: false, isolation: [], warns: false },
  { uid: 1000, switchUser: true, isolation: ['namespaces/user'], warns: false },
])('warns of a parent with mode 0700 only if tasks can have another host user: %j', (given) => {
  const parent = realpathSync(mkdtempSync(join(tmpdir(), 'mesoctl-private-')));
  const getuid = vi.spyOn(process, 'getuid').mockReturnValue(given.uid);
  onTestFinished(() => {
    getuid.mockRestore();
    rmSync(parent, { recursive: true });
  });
  const workDir = join(parent, 'agent');
  mkdirSync(workDir);
  const warned: unknown[] = [];
  const logger = { ...silentLogger, warn: (fields: unknown) => void warned.push(fields) };
  warnIfNotTraversable({ switchUser: given.switchUser, workDir }, given.isolation, logger);
  expect(warned).toEqual(given.warns ? expect.arrayContaining([{ path: parent }]) : []);
});
