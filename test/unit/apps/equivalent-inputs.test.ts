/** The ways to define an app all reach the scheduler as documents, through the real HTTP layer. */
import { expect, test } from 'vitest';
import { buildAppDocument } from '../../../src/cli/workloads/app/app-request.js';
import { ServicesClient } from '../../../src/services/api/services-client.js';
import { parseDefinitions, type SourceDocument } from '../../../src/services/formats/parse-definitions.js';
import { submitDocuments } from '../../../src/views/operations/submit-documents.js';
import { convertFile, writeProject } from '../compose/compose-directory.js';
import { startNativePort } from '../services/http/native-fixture.js';

const { signal } = new AbortController();
const sourcesOf = (text: string) => [...new Set(parseDefinitions(text, 'web.yaml').map(({ source }) => source))];

async function start() {
  const scheduler = await startNativePort();
  const { native } = new ServicesClient({ address: scheduler.port.address, access: { authorization: () => 'ops' } });
  const plan = (sources: readonly SourceDocument[], more = {}) =>
    submitDocuments(sources, (documents) => native.plan({ documents, ...more }, signal));
  return { ...scheduler, native, plan };
}

test('flags, a native text, Marathon and Compose print the same document', async () => {
  const expected = {
    ...{ kind: 'app', name: 'shop/web', role: 'marathon', image: 'web:1', args: ['serve'], workdir: '/srv' },
    ...{ instances: 2, cpus: 0.5, mem: '1G', grace: '20s', env: { VERSION: '1.10' } },
    ...{ volumes: { '/www': { host: '/srv/www', read_only: true } }, health: { tcp: true, port: 80 } },
  };
  const flags = {
    ...{ words: ['serve'], role: 'marathon', image: 'web:1', workdir: '/srv', instances: 2, cpus: '0.5', mem: '1G' },
    ...{ grace: '20s', env: ['VERSION=1.10'], volumes: ['/srv/www:/www:ro'], health: { tcp: '80' } },
  };
  // The editor reads its text with the same function as app deploy.
  const text = `{kind: app, name: shop/web, role: marathon, image: "web:1", args: [serve], workdir: /srv, instances: 2, cpus: 0.5,
    mem: 1G, grace: 20s, env: {VERSION: 1.10}, volumes: {/www: {host: /srv/www, read_only: true}}, health: {tcp: true, port: 80}}`;
  // Marathon's defaults are one port, Mesos semantics and a check every 60 s.
  const marathon = {
    ...{
      id: '/shop/web',
      role: 'marathon',
      args: ['serve'],
      instances: 2,
      cpus: 0.5,
      mem: 1024,
      env: { VERSION: '1.10' },
    },
    ...{ taskKillGracePeriodSeconds: 20, portDefinitions: [], imageSemantics: 'docker' },
    healthChecks: [{ protocol: 'TCP', port: 80, intervalSeconds: 10 }],
    container: {
      type: 'MESOS',
      docker: { image: 'web:1', parameters: [{ key: 'workdir', value: '/srv' }] },
      volumes: [{ containerPath: '/www', hostPath: '/srv/www', mode: 'RO' }],
    },
  };
  // Compose's defaults are the project's network, stopping before starting, and no limit on resources.
  const compose = await convertFile(
    writeProject(`services:
  web:
    image: web:1
    command: [serve]
    working_dir: /srv
    network_mode: host
    stop_grace_period: 20s
    environment: {VERSION: "1.10"}
    volumes: ["/srv/www:/www:ro"]
    deploy: {replicas: 2, resources: {reservations: {cpus: "0.5", memory: 1G}}}
    restart: always
    x-mesoctl: {health: {tcp: true, port: 80, interval: 10s}, resourceLimits: null, upgradeStrategy: null, rollout: null}
`),
  );
  const printed = [];
  const inputs = [
    buildAppDocument('shop/web', flags, {}),
    sourcesOf(text)[0]?.value,
    { ...compose.services.web, kind: 'app', name: 'shop/web', role: 'marathon' },
  ];
  for (const input of [...inputs, undefined]) {
    const { ask, native, port } = await start();
    if (input === undefined) await port.ask('POST', '/v2/apps', marathon, { authorization: 'ops' });
    else await native.apply({ documents: [input] }, signal);
    printed.push((await ask('GET', 'apps/shop/web')).json.definition);
  }
  const labels = { 'mesoctl.compose.project': 'shop', 'mesoctl.port-variables': 'none' };
  expect(printed).toEqual([expected, expected, { ...expected, labels }, expected]);
});

test('a file without kind keeps the spelling of its scalars, and its groups and lists', async () => {
  const { plan } = await start();
  const { changes } = await plan(
    sourcesOf(`- {id: shop, apps: [{id: a, cmd: x, env: {A: 1.10, B: 0800, C: True}}, {id: b, cmd: x}]}
- {id: report, run: {cmd: x, files: {key: {content: k, mode: 0440}}}}`),
  );
  expect(changes.map(({ definition }) => definition)).toMatchObject([
    { name: 'shop/a', env: { A: '1.10', B: '0800', C: 'True' } },
    { name: 'shop/b' },
    { name: 'report', files: { key: { mode: '0440' } } },
  ]);
});

test("the scheduler's errors and warnings get the lines of their documents", async () => {
  const { plan } = await start();
  const sources = sourcesOf(`{kind: app, name: a, cmd: x}
---
- {id: b, cmd: x, maintainer: ann}
- kind: job
  name: c
  cmd: x
  env: {KEY: {secret: key@7}}`);
  await expect(plan(sources)).rejects.toMatchObject({
    code: 'NOT_FOUND',
    message: expect.stringMatching(/^web\.yaml line 7, column 9: env\.KEY: no secret key .*\nNothing was changed\.$/),
  });
  const pending = (version?: number) => plan(sources, { pending_secrets: [{ name: 'key', roles: ['*'], version }] });
  await expect(pending()).rejects.toThrow('version 7 of secret key does not exist');
  expect((await pending(7)).warnings).toMatchObject([
    { message: expect.stringMatching(/^web\.yaml line 3, column 19: maintainer: /) },
  ]);
});
