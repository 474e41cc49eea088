/**
 * Stands in for a Marathon that runs apps with the persistent volume `data`. It lists, stops and deletes them through
 * Marathon's routes. As in Marathon, a stopped instance keeps its reservation, and that of a deleted app is freed when it
 * is next offered (core/matcher/reconcile/impl/OfferMatcherReconciler). Apps without volumes are only listed.
 */
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { json } from 'node:stream/consumers';
import { SchedulerClient } from '../../src/client/scheduler-client.js';
import { labelOf } from '../../src/services/records/reservations.js';
import type * as mesos from '../../src/wire/gen/mesos.js';
import { launch } from '../e2e/frameworks/builders.js';
import { INFO, instanceOf, reserve, reservedIn, unreserve } from '../e2e/frameworks/marathon.js';

export interface MarathonApp {
  readonly id: string;
  readonly cmd: string;
  readonly instances: number;
  readonly user?: string;
  readonly container?: object;
  readonly portDefinitions?: readonly { readonly port: number }[];
}

export async function startResidentMarathon(masters: string, definitions: readonly MarathonApp[]) {
  const apps = new Map(definitions.map((app) => [app.id, app]));
  const instances = definitions.flatMap((app) =>
    Array.from({ length: app.container ? app.instances : 0 }, () => {
      const [name, uuid] = [app.id.slice(1), randomUUID()];
      return { app, name, uuid, id: instanceOf(name, uuid), state: 'new' };
    }),
  );
  const taskIdOf = ({ id }: { readonly id: string }) => ({ value: `${id}._app.1` });
  const client = new SchedulerClient({ masters, framework: INFO });
  let frameworkId = '';

  const operationsFor = (offer: mesos.Offer) =>
    instances.flatMap((instance): mesos.Offer_Operation[] => {
      const { app, id, name, state, uuid } = instance;
      const resources = reservedIn(offer).filter((one) => labelOf(one, 'marathon_task_id') === id);
      if (state === 'new') {
        instance.state = 'reserved';
        return reserve(
          offer.framework_id,
          name,
          uuid,
          app.portDefinitions?.map(({ port }) => port),
        );
      }
      if (resources.length === 0) return [];
      if (!apps.has(app.id)) return unreserve({ ...offer, resources });
      if (state !== 'reserved') return [];
      instance.state = 'launched';
      const command = { value: app.cmd, user: app.user };
      return [launch({ name, task_id: taskIdOf(instance), agent_id: offer.agent_id, resources, command })];
    });

  const events = (async () => {
    for await (const event of client.events()) {
      if (event.type === 'UPDATE') await client.acknowledge(event.status);
      for (const offer of event.type === 'OFFERS' ? event.offers : []) {
        frameworkId = offer.framework_id.value;
        await client.accept([offer.id], operationsFor(offer), { refuse_seconds: 1 });
      }
    }
  })();

  const handle = async (request: IncomingMessage, response: ServerResponse) => {
    const reply = (status: number, body: object) => response.writeHead(status).end(JSON.stringify(body));
    if (request.url === '/v2/groups') return reply(200, { id: '/', apps: [...apps.values()], groups: [], pods: [] });
    const app = apps.get(request.url?.replace('/v2/apps', '') ?? '');
    if (app === undefined) return reply(404, { message: 'not found' });
    if (request.method === 'DELETE') apps.delete(app.id);
    else apps.set(app.id, { ...app, ...((await json(request)) as object) });
    if (!apps.get(app.id)?.instances)
      for (const instance of instances) if (instance.app.id === app.id) await client.kill(taskIdOf(instance));
    return reply(200, { deploymentId: randomUUID(), version: new Date().toISOString() });
  };
  const server = createServer((request, response) => void handle(request, response)).listen(0, '127.0.0.1');
  await once(server, 'listening');

  return {
    address: `127.0.0.1:${(server.address() as AddressInfo).port}`,
    frameworkId: () => frameworkId,
    volumeOf: (app: string) => `${app}#data#${instances.find(({ name }) => name === app)?.uuid}`,
    /** Exits as Marathon's process does, which leaves the framework registered. */
    async stop(): Promise<void> {
      server.close();
      client.close();
      await events.catch(() => undefined);
    },
  };
}
