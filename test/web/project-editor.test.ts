/** Creating, editing, restarting and deleting projects in the browser, on a secured cluster with two teams. */
import type { Page } from 'playwright-core';
import { afterAll, beforeAll, expect } from 'vitest';
import type { ProjectResource } from '../../src/services/api/projects.js';
import type { DeployProjectRequest, ProjectPreview } from '../../src/views/web/projects-protocol.js';
import { until } from '../harness/process.mjs';
import { FakeRegistry } from '../unit/images/fake-registry.js';
import { checkAppearance, checkCommands, createWebTest } from './fixture.js';
import { type AccountName, createSecuredWeb } from './secured-web.js';

const test = createWebTest();
const secured = createSecuredWeb({ services: true, agents: 1, masterArgs: ['--cluster', 'prod'] });
let registry: FakeRegistry;

beforeAll(async () => {
  registry = await FakeRegistry.start();
  registry.putImage('web', '1');
});
afterAll(() => registry?.close());

const HOSTILE = '<img src=x onerror=alert(1)>';
const PASSWORD = 'password-of-the-database';
const OPTIONS = { force: false, prune: false, pull: false };

const button = (page: Page, name: string) => page.getByRole('button', { name, exact: true });
const planOf = (page: Page) => page.getByRole('region', { name: 'Plan', exact: true });
const editorOf = (page: Page) => page.getByRole('textbox', { name: 'Definition as YAML' });

const documentOf = (name: string, greeting = 'hello') => `kind: project
name: ${name}
release: {stable_for: 1s}
volumes: {data: 16M}
secrets: {key: {env: KEY}}
services:
  web:
    cmd: echo "$GREETING, key of length \${#KEY}"; exec sleep 1000
    cpus: 0.01
    mem: 32M
    env: {GREETING: ${greeting}, KEY: {secret: ${name}/key}}
    volumes: {data: data}
  worker: {cmd: echo working; exec sleep 1000, cpus: 0.01, mem: 32M}
`;

function requestOf(text: string, more: Partial<DeployProjectRequest> = {}): DeployProjectRequest {
  return { ask: 'deployProject', input: { text, env: `KEY=${PASSWORD}` }, options: OPTIONS, ...more };
}

async function review(request: DeployProjectRequest, account: AccountName = 'sam'): Promise<ProjectPreview> {
  return (await secured.value(account, request)) as ProjectPreview;
}

async function readProject(name: string): Promise<ProjectResource | undefined> {
  const { status, text } = await secured.askScheduler('ada', `/mesoctl/v2/projects/${name}`);
  return status === 200 ? (JSON.parse(text) as ProjectResource) : undefined;
}

function untilSucceeded(name: string, number: number): Promise<ProjectResource> {
  let project: ProjectResource | undefined;
  const hasSucceeded = async () => {
    project = await readProject(name);
    return project?.release.number === number && project.release.state === 'succeeded' && project;
  };
  const options = { deadlineMs: 110_000, pollMs: 250, explain: () => JSON.stringify(project?.release) };
  return until(`release ${number} of ${name} succeeds`, hasSucceeded, options);
}

async function deploy(name: string, greeting?: string): Promise<ProjectResource> {
  const request = requestOf(documentOf(name, greeting));
  const { digest } = await until('the scheduler plans projects', () => review(request).catch(() => undefined));
  return untilSucceeded(name, (await review({ ...request, reviewed: digest })).release);
}

async function secretVersions(name: string) {
  const secrets = await secured.cluster.operator(secured.accessOf('ada')).listSecrets({ names: [name] }, {});
  return secrets.map(({ version }) => version);
}

async function upload(page: Page, name: string, buffer: Buffer): Promise<void> {
  const [chooser] = await Promise.all([page.waitForEvent('filechooser'), button(page, name).click()]);
  await chooser.setFiles({ name: 'saved', mimeType: 'text/plain', buffer });
}

test('a variable changes without loss of secrets or volumes, and the project is restarted and deleted', async ({
  web,
}) => {
  const before = await deploy('store');
  const { errors, page } = await secured.open(web.browser, 'sam', '/projects/store');
  await page.getByRole('link', { name: 'Edit', exact: true }).click();
  await page.getByRole('group', { name: 'web' }).getByLabel('GREETING', { exact: true }).fill(HOSTILE);
  await page.getByLabel('Name of a new variable of web').fill('VERSION');
  await page.keyboard.press('Enter');
  await page.getByLabel('VERSION', { exact: true }).fill('1.10');
  await button(page, 'Review changes').click();
  await page.getByRole('region', { name: 'Planned changes' }).getByText(HOSTILE).waitFor();
  await planOf(page).getByText('store/worker: no changes').waitFor();
  await checkAppearance(page, 'project-edit-variables');
  await button(page, 'Deploy to prod').click();
  const { definition } = await untilSucceeded('store', 2);
  expect(definition).toMatchObject({
    ...{ secrets: before.definition.secrets, volumes: before.definition.volumes },
    services: { web: { env: { GREETING: HOSTILE, VERSION: '1.10' }, volumes: { data: 'data' } } },
  });

  await page.getByRole('link', { name: 'Logs of web' }).click();
  await page.getByRole('log').getByText(`${HOSTILE}, key of length ${PASSWORD.length}`).waitFor();
  expect(await page.getByRole('log').textContent()).not.toContain('working');
  await page.getByText('Release 2 succeeded.').waitFor();
  await button(page, 'Restart…').click();
  await page.getByRole('dialog').getByText('mesoctl project restart store').waitFor();
  await checkCommands(page);
  await button(page, 'Restart').click();
  expect((await untilSucceeded('store', 3)).release.action).toBe('restart');

  await button(page, 'Delete…').click();
  await page.getByLabel('Also delete its secrets').check();
  await page.getByRole('dialog').getByText('these secrets: store/key').waitFor();
  await page.getByRole('dialog').getByText('volume store:data').waitFor();
  await page.getByRole('dialog').getByText('mesoctl project delete store --volumes').waitFor();
  expect(await button(page, 'Delete with all data').isDisabled()).toBe(true);
  await checkAppearance(page, 'project-delete');
  await page.getByLabel('Type store to confirm').fill('store');
  await button(page, 'Delete with all data').click();
  await page.getByText('No projects yet').waitFor();
  expect([await readProject('store'), await secretVersions('store/key')]).toEqual([undefined, []]);
  expect([await page.locator('img[src=x]').count(), errors]).toEqual([0, []]);
});

test('an uploaded Compose file is reviewed and deployed, and its .env stays out of responses and storage', async ({
  web,
}) => {
  const compose = `services:
  web:
    image: ${registry.name}/web:1
    network_mode: host
    logging: {driver: journald}
    secrets: [key]
    configs: [conf]
    x-mesoctl: {ports: {http: 0}, routes: [http://www.shop.test]}
secrets:
  key: {environment: KEY}
configs:
  conf: {content: "token=\${TOKEN} ${HOSTILE}"}
`;
  const planned = await review(requestOf('', { input: { text: compose, env: 'KEY=a', name: 'my_site' } }));
  expect(planned).toMatchObject({ outcome: 'planned', isUpdate: false, role: 'shop' });
  const { errors, page } = await secured.open(web.browser, 'sam', '/projects');
  let received = '';
  page.on('websocket', (socket) =>
    socket.on('framereceived', ({ payload }) => {
      received += String(payload);
    }),
  );
  await page.reload();
  await page.getByRole('link', { name: 'New project' }).click();
  await page.getByLabel('Project name').fill('My_Site');
  await editorOf(page).fill(`services:\n  web:\n    image: web\n    env_file: "${HOSTILE}"\n`);
  await button(page, 'Review changes').click();
  await planOf(page).getByText(`cannot read ${HOSTILE}`).waitFor();
  await button(page, 'Line 4').waitFor();
  await checkAppearance(page, 'project-new-error');

  await upload(page, 'Upload a Compose file', Buffer.from(`\uFEFF${compose.replaceAll('\n', '\r\n')}`));
  await upload(page, 'Upload .env', Buffer.from(`\uFEFFKEY=${PASSWORD}\r\nTOKEN=token-of-the-site\r\n`, 'utf16le'));
  await until('both files are read', async () => (await page.getByLabel('.env', { exact: true }).inputValue()) !== '');
  await editorOf(page).getByText('journald').waitFor();
  await button(page, 'Review changes').click();
  await planOf(page).getByText('New project my-site').waitFor();
  await planOf(page)
    .getByText(/note: .*logging/)
    .waitFor();
  await planOf(page).getByText('URLs: http://www.shop.test').waitFor();
  await planOf(page).getByText('secret my-site/key: new').waitFor();
  await planOf(page).getByText('mesoctl project deploy -f compose.yaml --project My_Site').waitFor();
  await checkAppearance(page, 'project-new-plan');
  expect([await readProject('my-site'), await secretVersions('my-site/key')]).toEqual([undefined, []]);
  const stored = await page.evaluate(() => JSON.stringify([{ ...localStorage }, { ...sessionStorage }, location.href]));
  expect(received).toContain('my-site/key');
  expect(received + stored).not.toMatch(new RegExp(`${PASSWORD}|token-of-the-site`));

  await button(page, 'Deploy to prod').click();
  await page.getByRole('region', { name: 'URLs' }).getByRole('link', { name: 'www.shop.test' }).waitFor();
  expect([(await readProject('my-site'))?.role, await secretVersions('my-site/key')]).toEqual(['shop', [1]]);
  expect(received).not.toContain(PASSWORD);

  const env = `KEY=${PASSWORD}\nTOKEN=next-token-of-the-site`;
  const options = { ...OPTIONS, force: true };
  const update = await review({ ask: 'deployProject', input: { text: compose, env, name: 'my_site' }, options });
  expect(update.lines).toContainEqual({ kind: 'diff', text: `+token=\${TOKEN} ${HOSTILE}` });
  const other = await secured.request(
    'sam',
    requestOf('', { input: { text: compose, env, name: 'my-site' }, options }),
  );
  expect(other.error?.message).toContain('belongs to the project my_site');
  expect([await page.locator('img[src=x]').count(), errors]).toEqual([0, []]);
});

test('New project shows that a project exists, also if it appears after the review', async ({ web }) => {
  const { page } = await secured.open(web.browser, 'sam', '/new-project');
  await editorOf(page).fill(documentOf('wiki', 'mine'));
  await page.getByLabel('.env', { exact: true }).fill('KEY=another-password');
  await button(page, 'Review changes').click();
  await planOf(page).getByText('New project wiki').waitFor();
  await deploy('wiki', 'theirs');
  await button(page, 'Deploy to prod').click();
  await planOf(page).getByText('nothing was deployed').waitFor();
  await planOf(page).getByText('already exists, and this file would update it').waitFor();
  expect([(await readProject('wiki'))?.release.number, await secretVersions('wiki/key')]).toEqual([1, [1]]);
  await button(page, 'Update wiki on prod').click();
  expect((await untilSucceeded('wiki', 2)).definition).toMatchObject({ secrets: { key: { version: 2 } } });

  await page.getByText('Release 2 succeeded.').waitFor();
  await button(page, 'Roll back…').click();
  await page.getByRole('dialog').getByText('secret wiki/key: version 2 -> 1').waitFor();
  await checkAppearance(page, 'project-rollback');
  await page.getByLabel('Keep the current versions of the secrets').check();
  await page.getByRole('dialog').getByText('mesoctl project rollback wiki 1 --keep-secrets').waitFor();
  await button(page, 'Roll back').click();
  expect((await untilSucceeded('wiki', 3)).definition).toMatchObject({
    secrets: { key: { version: 2 } },
    services: { web: { env: { GREETING: 'theirs' } } },
  });
});

test('an edit never overwrites an unseen change, and removes a service only with prune', async ({ web }) => {
  await deploy('docs');
  const { text } = await secured.value('sam', { ask: 'projectDefinition', project: 'docs' });
  const { page } = await secured.open(web.browser, 'sam', '/projects/docs/edit?view=definition');
  await editorOf(page).fill(text.slice(0, text.indexOf('  worker:')));
  await deploy('docs', 'theirs');
  await button(page, 'Review changes').click();
  await page.getByRole('region', { name: 'Concurrent changes' }).getByText('theirs').waitFor();
  await checkAppearance(page, 'project-edit-conflict');
  await button(page, 'Compare with the current version').click();
  await planOf(page).getByText('kept without --prune: docs/worker').waitFor();
  await page.getByLabel('Remove the services that the text lacks').check();
  await button(page, 'Review changes').click();
  await planOf(page).getByText('to be deleted: docs/worker').waitFor();
  await button(page, 'Deploy to prod').click();
  expect((await untilSucceeded('docs', 3)).services.map(({ name }) => name)).toEqual(['web']);

  await page.getByRole('link', { name: 'Edit', exact: true }).click();
  await button(page, 'Compose file').click();
  await editorOf(page).fill(`name: other\nservices: {api: {image: "${registry.name}/web:1", network_mode: host}}`);
  await button(page, 'Review changes').click();
  await planOf(page).getByText('Release 4 of docs').waitFor();
  await checkAppearance(page, 'project-edit-compose');
});

test('the master refuses a viewer and another team, and a deletion that its user has not reviewed', async () => {
  const project = 'crm';
  await deploy(project);
  const stale = await secured.value('sam', { ask: 'planProjectDeletion', project });
  await deploy(project, 'second');
  const base = await secured.value('sam', { ask: 'projectDefinition', project });
  const { digest } = await secured.value('sam', { ask: 'planProjectDeletion', project });
  const reviewed = async (request: DeployProjectRequest) => ({ ...request, reviewed: (await review(request)).digest });
  const rollback = { action: 'rollback', from: 2, release: 1, accept_data_risk: false } as const;
  const requests = [
    await reviewed(requestOf('', { input: { text: documentOf(project), env: 'KEY=stolen' } })),
    await reviewed(requestOf('', { input: { text: documentOf('fresh'), env: 'KEY=stolen', role: 'shop' } })),
    await reviewed(requestOf(base.text.replace('second', 'third'), { base })),
    { ask: 'planProjectRollback', project, change: rollback },
    { ask: 'changeProject', project, change: rollback },
    { ask: 'changeProject', project, change: { action: 'restart', from: 2, force: true } },
    { ask: 'changeProject', project, change: { action: 'stop', from: 2, force: true } },
    { ask: 'changeProject', project, change: { action: 'start', from: 2, force: true } },
    { ask: 'changeProject', project, change: { action: 'promote', from: 2 } },
    { ask: 'changeProject', project, change: { action: 'abort', from: 2 } },
    { ask: 'deleteProject', project, volumes: true, reviewed: digest },
  ] as const;
  for (const account of ['vic', 'bob'] as const)
    for (const request of requests) {
      const { error } = await secured.request(account, request);
      expect.soft(error?.code, `${account}: ${JSON.stringify(request)}`).toMatch(/^NOT_(ALLOWED|FOUND)$/);
    }
  for (const ask of ['projectDefinition', 'planProjectDeletion'] as const)
    expect((await secured.request('bob', { ask, project })).error?.code).toBe('NOT_FOUND');
  const outdated = await secured.request('sam', {
    ask: 'deleteProject',
    project,
    volumes: true,
    reviewed: stale.digest,
  });
  expect(outdated.error?.code).toBe('REFUSED');
  expect([(await readProject(project))?.release.number, await readProject('fresh')]).toEqual([2, undefined]);
  expect([await secretVersions('crm/key'), await secretVersions('fresh/key')]).toEqual([[1], []]);

  const { messages } = await secured.value('sam', { ask: 'deleteProject', project, volumes: false, reviewed: digest });
  expect(messages.join()).toContain('Kept for its next deployment: volume crm:data, secret crm/key');
  expect([await readProject(project), await secretVersions('crm/key')]).toEqual([undefined, [1]]);
});

test('the plan for a Compose file shows the edits that the file would undo, and no other lines', async () => {
  const text = `name: forum
services:
  web:
    image: ${registry.name}/web:1
    command: [serve, --port, "80"]
    environment: {MODE: live, GREETING: hello, TOKEN: "\${TOKEN}"}
    ports: ["80"]
    depends_on: [db]
    healthcheck: {test: [CMD, "true"], interval: 5s}
    x-mesoctl: {routes: [http://forum.shop.test]}
  db: {image: "${registry.name}/web:1", volumes: ["data:/data"], secrets: [key], restart: always}
volumes: {data: {x-mesoctl: {size: 16M}}}
secrets: {key: {environment: KEY}}
`;
  const options = { ...OPTIONS, force: true };
  // A plan becomes outdated if the previous release starts another service between the review and the deployment.
  const release = (request: DeployProjectRequest) =>
    until(
      'the release is applied',
      async () => (await review({ ...request, reviewed: (await review(request)).digest })).outcome === 'applied',
      { deadlineMs: 110_000, pollMs: 250 },
    );
  const composeWith = (token: string) => requestOf('', { input: { text, env: `KEY=a\nTOKEN=${token}` }, options });
  const changesOf = async (request: DeployProjectRequest) =>
    (await review(request)).diff.filter((line) => /^[+-]/.test(line)).map((line) => line.replace(/^(.) */, '$1'));
  await until('the scheduler plans projects', () => review(requestOf(documentOf('forum'))).catch(() => undefined));
  await release(composeWith('first-token'));
  expect(await changesOf(composeWith('first-token'))).toEqual([]);

  const base = await secured.value('sam', { ask: 'projectDefinition', project: 'forum' });
  const edited = `${base.text.replace('GREETING: hello', 'GREETING: edited')}backup: {secret: forum/key}\n`;
  await release(requestOf(edited, { base, options }));
  expect((await changesOf(composeWith('second-token'))).sort()).toEqual([
    '+GREETING: hello',
    `+TOKEN: \${TOKEN}`,
    '-GREETING: edited',
    '-TOKEN: first-token',
    '-backup:',
    '-secret: forum/key',
  ]);
  const deletion = await secured.value('sam', { ask: 'planProjectDeletion', project: 'forum' });
  expect(deletion).toMatchObject({ secrets: ['forum/key'], backupSecret: 'forum/key' });
});
