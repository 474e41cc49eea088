import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { saveLogin } from '../../../src/cli/access/account/saved-login.js';

it('a login that cannot be saved reports the directory and suggests XDG_CONFIG_HOME', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'mesoctl-login-'));
  onTestFinished(() => rmSync(directory, { recursive: true, force: true }));
  const home = join(directory, 'home');
  writeFileSync(home, 'no directory');
  const login = { name: 'prod', masters: [{ host: 'm1', port: 5050 }], authorities: ['PEM'], token: 'mct_a.b' };
  await expect(saveLogin(login, { XDG_CONFIG_HOME: home })).rejects.toMatchObject({
    code: 'DISK',
    message: expect.stringContaining(join(home, 'mesoctl')),
    suggestions: ['XDG_CONFIG_HOME=DIR to use another directory'],
  });
});
