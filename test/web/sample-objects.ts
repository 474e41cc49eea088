/** Gives a team of a secured cluster one object of each kind. All their names contain the team's name. */
import { strict as assert } from 'node:assert';
import { findServicesClient } from '../../src/services/api/connection/find-client.js';
import { until } from './browser.js';
import type { AccountName, SecuredWeb } from './secured-web.js';

const TIMEOUT_MS = 110_000;

/**
 * Creates the project TEAM with the apps `web` and `db`, a route and the volume `data`, and also the app TEAM/solo, the
 * job TEAM/report and the secret TEAM/password. The cluster needs an agent.
 */
export async function createSampleObjects(secured: SecuredWeb, operator: AccountName, team: string): Promise<void> {
  const access = secured.accessOf(operator);
  const client = secured.cluster.operator(access);
  const signal = AbortSignal.timeout(TIMEOUT_MS);
  const services = await findServicesClient({ access, client }, signal);
  assert.ok(services);
  await client.setSecret({ name: `${team}/password`, value: Buffer.from('secret') }, { signal });
  const task = { cmd: 'sleep 1000', cpus: 0.1, mem: '32M' };
  const project = {
    kind: 'project',
    name: team,
    volumes: { data: '16M' },
    services: {
      db: { ...task, volumes: { data: 'data' } },
      web: { ...task, ports: { http: 0 }, routes: [`https://www.${team}.test`] },
    },
  };
  await until('the scheduler supports projects', async () =>
    (await services.native.info(signal)).features.includes('releases'),
  );
  await services.native.apply({ documents: [project] }, signal);
  const others = [
    { ...task, id: `${team}/solo`, instances: 0 },
    { ...task, kind: 'job', name: `${team}/report` },
  ];
  await services.native.apply({ documents: others }, signal);
  await until(`the project ${team} runs`, async () => {
    const apps = await services.apps(signal);
    return apps.filter(({ ready }) => ready > 0).length === 2;
  });
}
