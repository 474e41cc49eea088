/** Releases and problems are judged by what visitors get through the real Traefik, at ten requests a second. */
import { writeFileSync } from 'node:fs';
import { get } from 'node:http';
import { createServer, type Socket } from 'node:net';
import { execa } from 'execa';
import { afterAll, beforeAll, expect, onTestFinished } from 'vitest';
import type { ProblemList } from '../../src/wire/gen/mesoctl-problems.js';
import { CLIENTS } from '../failover/network.js';
import { createSteps } from '../harness/steps.js';
import { AGENTS, MultihostCluster, type User } from './cluster.js';
import { sendHttps } from './https.js';
import { type IngressRun, startJudgingIngress } from './ingress.js';

/** Its health check always passes. Other requests need the database, and get the status in `STATUS` after `DELAY` seconds. */
const SERVER = `import http.server, os, socket, socketserver, time
class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        try:
            if self.path != '/health': socket.create_connection((os.environ['DB'], 5432), 5).close()
            if self.path != '/health': time.sleep(int(os.environ['DELAY']))
            self.send_response(200 if self.path == '/health' else int(os.environ['STATUS']))
        except OSError:
            self.send_response(500)
        self.end_headers()
socketserver.ThreadingTCPServer(('', int(os.environ['PORT_HTTP'])), Handler).serve_forever()`;
/** Refuses every fifth WebSocket handshake, and keeps the other connections open. Each response names its `VERSION`. */
const WEBSOCKET_SERVER = `import http.server, itertools, os, socketserver
handshakes = itertools.count(1)
class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        is_accepted = next(handshakes) % 5 != 0
        self.send_response(101 if is_accepted else 503)
        self.send_header('Version', os.environ['VERSION'])
        if is_accepted: self.send_header('Connection', 'Upgrade')
        if is_accepted: self.send_header('Upgrade', 'websocket')
        self.end_headers()
        if is_accepted: self.rfile.read()
socketserver.ThreadingTCPServer.request_queue_size = 128
socketserver.ThreadingTCPServer(('', int(os.environ['PORT_HTTP'])), Handler).serve_forever()`;
const ROUTE = 'http://shop.test';
const cluster = new MultihostCluster({ masters: 1 });
const database = createServer((socket) => socket.destroy());
const step = createSteps();
/** The visitors' statuses, in the order of their responses. */
const statuses: number[] = [];
let ingress: IngressRun;
let visitors: NodeJS.Timeout | undefined;

function deploy(status: number, more: object = {}, delaySeconds = 0) {
  const web = {
    ...{
      args: ['/usr/bin/python3', '-c', SERVER],
      env: { DB: cluster.network.ipOf(CLIENTS), STATUS: `${status}`, DELAY: `${delaySeconds}` },
    },
    ...{ instances: 2, cpus: 0.1, mem: '64M', unique: 'hostname', ports: { http: 0 }, routes: [ROUTE] },
    health: { http: '/health', interval: '1s', timeout: '30s' },
    ...more,
  };
  writeFileSync(cluster.path('shop.json'), JSON.stringify({ kind: 'project', name: 'shop', services: { web } }));
  return cluster.run('ann', ['project', 'deploy', '-f', cluster.path('shop.json'), '--timeout', '2m']);
}

async function untilVisitorsAreServed(): Promise<void> {
  await cluster.until(
    '100 requests in a row succeed',
    () => statuses.slice(-100).filter((one) => one === 200).length === 100,
  );
}

/** Waits until failures have begun and ended, and returns the statuses from the first failure to the last. */
async function waitOutFailures(): Promise<readonly number[]> {
  await cluster.until('a request fails', () => statuses.includes(500));
  await untilVisitorsAreServed();
  return statuses.slice(statuses.indexOf(500), statuses.lastIndexOf(500) + 1);
}

beforeAll(async () => {
  database.listen(5432);
  // The harness shortens the stability period, so restore its default.
  await cluster.start([], ['--stability-period', '10secs']);
  ingress = await startJudgingIngress(cluster);
  const visit = async () => statuses.push((await sendHttps(ROUTE, {}).catch(() => ({ status: 0 }))).status);
  const first = await deploy(200);
  expect(first.status, first.stderr).toBe(0);
  visitors = setInterval(visit, 100);
  await untilVisitorsAreServed();
}, 300_000);

afterAll(async () => {
  clearInterval(visitors);
  database.close();
  await cluster.stop();
});

step('rolls back a release that passes its health check and fails requests', async () => {
  const { status, stderr, stdout } = await deploy(500);
  expect(stdout + stderr).toMatch(/\d+ of \d+ requests failed/);
  expect(stdout + stderr).toMatch(/rolled back/);
  expect(status).not.toBe(0);
  const outage = await waitOutFailures();
  return `requests failed for about ${outage.length / 10} s`;
});

step('rolls back a release whose requests fail only after its stability period', async () => {
  statuses.length = 0;
  const { status, stderr, stdout } = await deploy(500, { rollout: { drain: 0 } }, 15);
  expect(stdout + stderr).toMatch(/\d+ of \d+ requests failed/);
  expect(status).not.toBe(0);
  await untilVisitorsAreServed();
});

step('keeps the old instances until a silent ingress has dropped them', async () => {
  await cluster.until('only the restored instances run', async () => {
    const { json } = await cluster.request('ann', cluster.urlOf('m1', 'services', '/v2/apps/shop/web/tasks'));
    return json<{ tasks: unknown[] }>().tasks.length === 2;
  });
  // Traefik keeps serving its last table, as it does in a partition.
  ingress.child.kill('SIGSTOP');
  statuses.length = 0;
  const deployed = deploy(200, { mem: '65M', rollout: { drain: '1s' } });
  try {
    await cluster.until('why explains the wait, or a request fails', async () => {
      const { stdout } = await cluster.run('ann', ['why', 'app', 'shop/web']);
      return /instances\s+that\s+it\s+knows/.test(stdout) || statuses.some((one) => one !== 200);
    });
    const count = statuses.length;
    await cluster.until('the drain time has passed', () => statuses.length > count + 30);
  } finally {
    ingress.child.kill('SIGCONT');
  }
  const { status, stderr } = await deployed;
  expect(new Set(statuses)).toEqual(new Set([200]));
  expect(status, stderr).toBe(0);
  expect(stderr).not.toContain('without evidence');
});

step("fails only the canary's share of the requests, and removes the canary", async () => {
  statuses.length = 0;
  await deploy(500, { rollout: { canary: 1 } });
  const outage = await waitOutFailures();
  // The canary is one of three backends.
  expect(outage.filter((status) => status !== 200).length / outage.length).toBeLessThan(0.45);
});

step('names the instance that cannot reach its database, and its agent', async () => {
  const [cutOff, other] = await cluster.until('the canary has stopped', async () => {
    const { json } = await cluster.request('ann', cluster.urlOf('m1', 'services', '/v2/apps/shop/web/tasks'));
    const { tasks } = json<{ tasks: { id: string; host: string }[] }>();
    return tasks.length === 2 && tasks;
  });
  const agent = AGENTS.find((name) => [name, cluster.network.ipOf(name)].includes(cutOff?.host ?? '')) ?? '';
  const rule = `ip saddr ${cluster.network.ipOf(agent)} tcp dport 5432 reject with tcp reset`;
  // This file has a network namespace of its own.
  await execa('nft', [`table ip database { chain input { type filter hook input priority 0; ${rule}; }; }`]);
  statuses.length = 0;
  await cluster.until('the problem names only that instance', async () => {
    const { text } = await cluster.request('ann', cluster.urlOf('m1', 'services', '/mesoctl/v1/problems'));
    return text.includes(`${cutOff?.id} on ${cutOff?.host}`) && !text.includes(`${other?.id}`);
  });
  await cluster.until('the problem list names the agent', async () =>
    (await cluster.run('ann', ['problem', 'list', '--json'])).stdout.includes(
      `requests to ${ROUTE} on ${cutOff?.host}`,
    ),
  );
  return `the problem appeared after about ${statuses.length / 10} s`;
});

step('blames the blocked connections of two sites, as one problem, and not the recent release', async () => {
  await execa('nft', ['delete table ip database']);
  const server = '/usr/bin/python3 -m http.server $PORT_HTTP';
  // Without health checks, the instances stay ready while their ports are blocked.
  const site = { kind: 'app', cmd: server, cpus: 0.1, mem: '64M', ports: { http: 0 } };
  const path = cluster.path('site.json');
  for (const [name, version] of [
    ['blog', '1'],
    ['wiki', '1'],
    ['wiki', '2'],
  ]) {
    writeFileSync(
      path,
      JSON.stringify({
        ...site,
        name,
        env: { VERSION: version },
        routes: [`http://${name}.test`, `https://secure.${name}.test`],
      }),
    );
    await cluster.output('ann', 'app', 'deploy', path);
  }
  const ports = [];
  for (const name of ['blog', 'wiki']) {
    const { json } = await cluster.request('ann', cluster.urlOf('m1', 'services', `/v2/apps/${name}/tasks`));
    ports.push(...json<{ tasks: { ports: number[] }[] }>().tasks.flatMap((task) => task.ports));
  }
  const rule = `tcp dport { ${[...new Set(ports)].join(', ')} } reject with tcp reset`;
  await execa('nft', [`table ip sites { chain output { type filter hook output priority 0; ${rule}; }; }`]);
  const visit = (name: string) => sendHttps(`http://${name}.test`, {}).catch(() => undefined);
  const readers = setInterval(() => ['blog', 'wiki'].map(visit), 200);
  try {
    const listed = await cluster.until('both sites are one problem', async () => {
      const { problems } = JSON.parse(await cluster.output('ann', 'problem', 'list', '--json')) as ProblemList;
      return problems?.find(({ id, symptoms = [] }) => id === 'connections' && symptoms.length >= 2);
    });
    expect(listed.advice?.text).toContain('firewall');
    await cluster.until('the routes without a certificate are a problem too', async () =>
      (await cluster.output('ann', 'problem', 'list')).includes('have no certificate'),
    );
    for (const view of [
      ['why', 'app', 'wiki'],
      ['why', 'route', 'wiki.test'],
      ['route', 'list', '--json'],
    ]) {
      const output = await cluster.output('ann', ...view);
      expect(output).toContain('because connections from the ingress fail');
      expect(output).not.toContain('roll it back');
    }
  } finally {
    clearInterval(readers);
    await execa('nft', ['delete table ip sites']);
  }
});

step("hides a team's counts from another team, and ignores that team's reports", async () => {
  const metricsOf = async (user: User) =>
    (await cluster.request(user, cluster.urlOf('m1', 'services', '/metrics/prometheus'))).text;
  const url = cluster.urlOf('m1', 'services', '/mesoctl/v1/routes/reports');
  for (const [user, requests] of [
    ['bob', 5e8],
    ['ann', 2e8],
  ] as const) {
    const samples = [{ app: '/shop/web', route: ROUTE, requests, failures: 0, latency: [0, 0, 0, 0, 0, 0, 0] }];
    expect((await cluster.request(user, url, { method: 'POST', body: { ingress: user, samples } })).status).toBe(200);
  }
  await cluster.until("only ann's report is counted", async () =>
    /shop\.test.*\} 2\d{8}$/m.test(await metricsOf('ann')),
  );
  expect(await metricsOf('bob')).not.toContain('shop');
  expect(JSON.stringify(cluster.auditRecords())).not.toContain('routes/reports');
  const restart = cluster.urlOf('m1', 'services', '/v2/apps/shop/web/restart');
  expect((await cluster.request('edge', restart, { method: 'POST', body: {} })).status).toBe(403);
});

step('says that the proxy of a connected ingress hangs, until it responds again', async () => {
  const isReported = async () => {
    const { text } = await cluster.request('ann', cluster.urlOf('m1', 'services', '/mesoctl/v1/routes'));
    return text.includes('its proxy does not respond');
  };
  clearInterval(visitors);
  expect(await isReported()).toBe(false);
  process.kill(ingress.traefikPid, 'SIGSTOP');
  await cluster.until('the route has lost its ingress', isReported);
  process.kill(ingress.traefikPid, 'SIGCONT');
  await cluster.until('the route is served', async () => !(await isReported()));
});

step('keeps an unchanged WebSocket server, although only its refused handshakes have ended', async () => {
  const deployChat = (version: string) => {
    const server = { args: ['/usr/bin/python3', '-c', WEBSOCKET_SERVER], env: { VERSION: version } };
    const web = { ...server, cpus: 0.1, mem: '128M', ports: { http: 0 }, routes: ['http://chat.test'] };
    writeFileSync(cluster.path('chat.json'), JSON.stringify({ kind: 'project', name: 'chat', services: { web } }));
    return cluster.run('ann', ['project', 'deploy', '-f', cluster.path('chat.json'), '--timeout', '2m']);
  };
  const first = await deployChat('1');
  expect(first.status, first.stderr).toBe(0);
  const openSockets: Socket[] = [];
  let refusals = 0;
  // Traefik counts a connection when it closes. Those of version 1 close at once, and those of version 2 stay open.
  const connect = () =>
    get('http://127.0.0.1', {
      agent: false,
      headers: { Host: 'chat.test', Connection: 'Upgrade', Upgrade: 'websocket' },
    })
      .on('upgrade', ({ headers }, socket) => {
        if (headers.version === '2') openSockets.push(socket.on('error', () => undefined));
        else socket.destroy();
      })
      .on('response', (response) => {
        if (response.resume().headers.version === '2') refusals++;
      })
      .on('error', () => undefined);
  const clients = setInterval(connect, 40);
  onTestFinished(() => {
    clearInterval(clients);
    for (const socket of openSockets) socket.destroy();
  });
  await cluster.until('the scheduler has counted 100 handshakes', async () => {
    const { text } = await cluster.request('ann', cluster.urlOf('m1', 'services', '/metrics/prometheus'));
    return /chat\.test.*\} [1-9]\d{2,}$/m.test(text);
  });
  const { status, stderr, stdout } = await deployChat('2');
  expect(status, stdout + stderr).toBe(0);
  await cluster.until('version 2 has refused and accepted handshakes', () => refusals > 0 && openSockets.length > 0);
  return `version 2 refused ${refusals} handshakes, and has ${openSockets.length} open connections`;
});
