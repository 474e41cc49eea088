/** Drains an agent under load. The apps have the default drain time and upgrade strategy, and the command has its default flags. */
import { Resolver } from 'node:dns/promises';
import { expect } from 'vitest';
import { pause } from '../../src/base/system/pause.js';
import { createSteps } from '../harness/steps.js';
import type { Backend } from '../services/balancer.js';
import { Load } from '../services/load.js';
import { AGENTS, IMAGE, type MultihostCluster } from './cluster.js';

const REQUESTS_PER_SECOND = 20;
const RESOLVE_INTERVAL_MS = 1_000;

/** A load balancer that resolves an app's SRV records once per second, and keeps its backends if that fails. */
class DnsBalancer {
  backends: readonly Backend[] = [];
  #requests = 0;

  constructor(private readonly app: string) {}

  next(): Backend | undefined {
    return this.backends[this.#requests++ % this.backends.length];
  }

  async run(signal: AbortSignal): Promise<void> {
    for (; !signal.aborted; await pause(RESOLVE_INTERVAL_MS, signal))
      this.backends = await this.#resolve().catch(() => this.backends);
  }

  async #resolve(): Promise<readonly Backend[]> {
    const resolver = new Resolver({ timeout: RESOLVE_INTERVAL_MS, tries: 1 });
    const records = await resolver.resolveSrv(`_http._${this.app}._tcp.marathon.mesos`);
    return Promise.all(
      records.map(async ({ name, port }) => ({ taskId: name, host: (await resolver.resolve4(name))[0] ?? '', port })),
    );
  }
}

/** An app that takes a second to start listening, and then serves its task id. */
function serverOf(id: string, more: object): object {
  return {
    ...{ id, role: 'b', image: IMAGE, cpus: 0.1, mem: 32, ports: { http: 8000 } },
    cmd: 'echo $MESOS_TASK_ID >index.html; sleep 1; exec httpd -f -p $PORT_HTTP',
    health: { http: '/index.html', interval: '1s', timeout: '30s' },
    ...more,
  };
}

export function declareDrainSteps(getCluster: () => MultihostCluster): void {
  const step = createSteps();
  const show = async (app: string) => JSON.parse(await getCluster().output('bob', 'app', 'show', app, '--json'));
  let drained = '';

  step('fails no request to an app with one instance, or to an app on all agents', async () => {
    const cluster = getCluster();
    // Other tests have pinned apps to a1 and a2, and expect their tasks to stay.
    const agents: { id: string; hostname: string; attributes: object }[] = JSON.parse(
      await cluster.output('admin', 'agent', 'list', '--json'),
    );
    const other = agents.find(({ attributes }) => JSON.stringify(attributes).includes('a2'))?.id ?? '';
    await cluster.output('admin', 'agent', 'deactivate', other);
    await cluster.deploy('bob', serverOf('/single', { constraints: [['node', 'UNLIKE', 'a1']] }));
    await cluster.output('admin', 'agent', 'reactivate', other);
    await cluster.deploy('bob', serverOf('/edge', { instances: 'all' }));
    drained = (await show('single')).instances[0].agent;

    const over = new AbortController();
    const balancers = [new DnsBalancer('single'), new DnsBalancer('edge')];
    const running = balancers.map((balancer) => balancer.run(over.signal));
    const loads = balancers.map((balancer) => new Load(balancer, REQUESTS_PER_SECOND));
    const backendCounts = () => balancers.map(({ backends }) => backends.length).join();
    try {
      await cluster.until('the balancers have all backends', () => backendCounts() === `1,${AGENTS.length}`);
      for (const load of loads) load.start();
      await cluster.until(
        'all instances have responded',
        () => loads.map(({ answers }) => answers.size).join() === backendCounts(),
      );
      expect(await cluster.run('admin', ['agent', 'drain', drained, '--yes'])).toMatchObject({ status: 0 });
      await cluster.until('the agent is drained', async () =>
        (await cluster.output('admin', 'agent', 'list')).includes('DRAINED'),
      );
      await cluster.until('the replacement has responded', () => loads[0]?.answers.size === 2);
    } finally {
      await Promise.all(loads.map((load) => load.stop()));
      over.abort();
      await Promise.all(running);
    }
    expect(loads.flatMap(({ failures }) => [...failures])).toEqual([]);
    expect(await show('edge')).toMatchObject({ state: 'running', wanted: AGENTS.length - 1 });
  });

  step('starts the app on all agents there again after the reactivation, without a new version', async () => {
    const cluster = getCluster();
    await cluster.output('admin', 'agent', 'reactivate', drained);
    await cluster.until('edge is ready everywhere', async () => (await show('edge')).ready === AGENTS.length);
    expect((await show('edge')).versions).toHaveLength(1);
    await cluster.output('bob', 'app', 'delete', 'single', 'edge', '--yes');
  });
}
