import {
  existsSync,
  lstatSync,
  mkdirSync,
  readdirSync,
  readlinkSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { describe, expect, it } from 'vitest';
import { MesoError } from '../../../src/base/error.js';
import { AccountNames } from '../../../src/runtime/sandbox/account-names.js';
import { createAgentDir, createSandbox } from '../../../src/runtime/sandbox/create.js';
import * as paths from '../../../src/runtime/sandbox/paths.js';
import { scratchDirs } from './scratch.js';

const IDS = { agentId: 'A', frameworkId: 'F', executorId: 'task.1', containerId: 'c1' };

describe('sandbox layout', () => {
  const scratch = scratchDirs();

  it('has the paths of the Mesos work directory', () => {
    expect(paths.runDir('/w', IDS)).toBe('/w/slaves/A/frameworks/F/executors/task.1/runs/c1');
    expect(paths.latestRunLink('/w', IDS)).toBe('/w/slaves/A/frameworks/F/executors/task.1/runs/latest');
    expect(paths.latestAgentLink('/w')).toBe('/w/meta/slaves/latest');
  });

  it.each(['', '.', '..', 'a/b', 'a\0b', 'x'.repeat(256), 'é'.repeat(128)])('builds no path from the id %j', (id) => {
    expect(paths.isPathComponent(id)).toBe(false);
    expect(() => paths.runDir('/w', { ...IDS, executorId: id })).toThrow(MesoError);
  });

  it('idempotently creates a private sandbox and its "latest" links', async () => {
    const workDir = scratch();
    createAgentDir(workDir, 'A');
    const sandbox = createSandbox({ workDir, ids: IDS });
    writeFileSync(`${sandbox}/kept`, '');
    expect(createSandbox({ workDir, ids: IDS })).toBe(sandbox);
    expect(existsSync(`${sandbox}/kept`)).toBe(true);
    expect(statSync(sandbox).mode & 0o777).toBe(0o750);
    expect(readlinkSync(paths.latestRunLink(workDir, IDS))).toBe('c1');
    createSandbox({ workDir, ids: { ...IDS, containerId: 'c2' } });
    expect(readlinkSync(paths.latestRunLink(workDir, IDS))).toBe('c2');
    expect(readlinkSync(paths.latestAgentLink(workDir))).toBe('A');
    expect(lstatSync(paths.latestAgentLink(workDir)).isSymbolicLink()).toBe(true);
  });

  it('keeps only agent ids in slaves, and removes the link that an earlier release made there', () => {
    const workDir = scratch();
    mkdirSync(`${workDir}/slaves/A`, { recursive: true });
    symlinkSync('A', `${workDir}/slaves/latest`);
    createAgentDir(workDir, 'A');
    expect(readdirSync(`${workDir}/slaves`)).toEqual(['A']);
    createAgentDir(workDir, 'B');
    expect(readdirSync(`${workDir}/slaves`).sort()).toEqual(['A', 'B']);
    expect(readdirSync(`${workDir}/meta/slaves`).sort()).toEqual(['B', 'latest']);
    expect(readlinkSync(`${workDir}/meta/slaves/latest`)).toBe('B');
  });

  it.skipIf(process.getuid?.() !== 0)(
    'changes the owner of the sandbox but not of its parent (needs root)',
    async () => {
      const workDir = scratch();
      const sandbox = createSandbox({ workDir, ids: IDS, owner: { uid: 65534, gid: 65534 } });
      expect(statSync(sandbox)).toMatchObject({ uid: 65534, gid: 65534 });
      expect(statSync(`${sandbox}/..`)).toMatchObject({ uid: 0, gid: 0 });
    },
  );

  it('fails with DISK if a directory cannot be created', async () => {
    const workDir = scratch();
    writeFileSync(`${workDir}/slaves`, '');
    expect(() => createSandbox({ workDir, ids: IDS })).toThrow(
      expect.objectContaining({ code: 'DISK', details: { isSandboxFault: true } }),
    );
  });
});

describe('AccountNames', () => {
  const names = new AccountNames(
    'root:x:0:0:root:/root:/bin/sh\ntoor:x:0:0::/:\nbroken line\nodd:x:y:z::/:\n',
    'root:x:0:\nusers:x:100:ann\n',
  );

  it('maps ids to the first matching name, or to the number itself', () => {
    expect(names.userName(0)).toBe('root');
    expect(names.userName(7)).toBe('7');
    expect(names.groupName(100)).toBe('users');
  });
});
