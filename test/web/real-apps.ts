/** Checks what signed-in users may view and change on the app pages of a real secured cluster. */
import { strict as assert } from 'node:assert';
import type { Page } from 'playwright-core';
import { until } from '../harness/process.mjs';
import { SecuredCluster } from '../harness/secured-cluster.js';
import { type Browser, visit } from './browser.js';

export const PASSWORD = 'correct horse battery';
export const EXPECTED = /status of 401|WebSocket connection to .* failed/;

export async function checkRealApps(browser: Browser): Promise<void> {
  const secured = await SecuredCluster.start({ masterArgs: ['--services', '--services-port', '0'] });
  try {
    const { port } = secured.master;
    for (const [name, level] of [
      ['vic', 'VIEW'],
      ['ann', 'OPERATE'],
    ] as const)
      await secured.administer({ type: 'SET_USER', set_user: { name, create: true, level, password: PASSWORD } });
    const { page, errors, close } = await visit(browser, `https://127.0.0.1:${port}/ui/apps`, {
      ignoreHTTPSErrors: true,
    });
    await signIn(page, 'ann');
    await page.getByText('No apps yet').waitFor();
    await runApp(secured);
    await page.getByRole('link', { name: 'web', exact: true }).click();
    await page.getByRole('heading', { level: 1, name: 'web is running' }).waitFor();
    await page.getByRole('button', { name: 'Scale…' }).click();
    await page.getByRole('dialog').getByLabel('Instances').fill('2');
    await page.getByRole('dialog').getByRole('button', { name: 'Scale the app' }).click();
    await page.getByText('2 of 2 instances ready').waitFor();
    const address = page.url();
    await page.getByRole('link', { name: 'Log' }).first().click();
    await page.getByRole('log').getByText('hello from an app').waitFor();
    await page.getByRole('region', { name: 'Details' }).getByRole('link', { name: 'web', exact: true }).click();
    await page.waitForURL(address);

    await close();

    const other = await visit(browser, address, { ignoreHTTPSErrors: true });
    await signIn(other.page, 'vic');
    const scale = other.page.getByRole('button', { name: 'Scale…' });
    await scale.waitFor();
    assert.equal(await scale.isDisabled(), true);
    assert.equal(await scale.getAttribute('title'), 'Permission denied for vic: requires level deploy or operate');
    await other.close();
    assert.deepEqual(
      [...errors, ...other.errors].filter((complaint) => !EXPECTED.test(complaint)),
      [],
    );
  } finally {
    await secured.stop();
  }
}

async function runApp(secured: SecuredCluster): Promise<void> {
  const access = await secured.accessOf({ name: 'ops', level: 'OPERATE' });
  const { lease } = await secured
    .operator(access)
    .callExtension({ type: 'LEASE_GET', lease_get: { namespace: 'services', name: 'scheduler' } });
  const port = Number(lease?.value?.split(':').at(-1));
  const body = { id: '/web', cmd: 'echo hello from an app; sleep 1000', cpus: 0.01, mem: 32 };
  await until('the app is accepted', async () => {
    const at = { ...secured.master, ip: '127.0.0.1', kind: 'master', port } as typeof secured.master;
    const { status } = await secured.ask(at, '/v2/apps', { authorization: access.authorization?.() ?? '', body });
    return status === 201;
  });
}

export async function signIn(page: Page, user: string): Promise<void> {
  await page.getByRole('heading', { name: 'Sign in to' }).waitFor();
  // The form focuses this field after its first paint, and would take the focus away from the password field.
  await page.locator('input[name=name]:focus').fill(user);
  await page.getByLabel('Password').fill(PASSWORD);
  await page.keyboard.press('Enter');
  const out = page.getByRole('button', { name: `Sign out ${user}` });
  const failure = page.locator('#sign-in-error p');
  await out.or(failure).first().waitFor();
  assert.deepEqual(await failure.allInnerTexts(), [], `the sign-in of ${user} failed`);
}
