/** An app's page during a release that passes its health check and fails real requests, which go through Traefik. */
import { join } from 'node:path';
import { expect, onTestFinished } from 'vitest';
import { mesoctl } from '../e2e/cli-process.js';
import { startCluster } from '../harness/cluster.mjs';
import { connectToProjects } from '../harness/project-cluster.js';
import { IngressRun } from '../multihost/ingress.js';
import { until, visit } from './browser.js';
import { checkAppearance, createWebTest, saveScreenshot } from './fixture.js';

const test = createWebTest();
/** A screenshot needs a longer history than the assertions do. */
const HEALTHY_SAMPLES = process.env.MESOCTL_SCREENSHOTS ? 7 : 2;
const SERVER = `http.createServer((request, response) => setTimeout(() =>
  response.writeHead(request.url === '/health' ? 200 : Number(process.env.STATUS)).end(), 40)).listen(process.env.PORT)`;

function shop(status: string) {
  const web = {
    cmd: 'exec "$NODE" -e "$SERVER"',
    env: { NODE: process.execPath, SERVER, STATUS: status },
    instances: 2,
    cpus: 0.1,
    mem: '128M',
    ports: { http: 0 },
    health: { http: '/health', interval: '1s' },
    routes: ['http://*'],
  };
  return { services: { web } };
}

test('the charts show the failures of a bad release, and mark it and its rollback', async ({ web }) => {
  const cluster = await startCluster({
    master: { args: ['--services', '--cluster', 'prod'] },
    agent: { args: ['--hostname', 'localhost'] },
  });
  onTestFinished(() => cluster.stop());
  const projects = await connectToProjects(cluster);
  const master = ['--master', cluster.master.address];
  const workDir = join(cluster.scratchDir, 'ingress');
  const ingress = new IngressRun([...master, '--name', 'edge', '--work-dir', workDir, '--judge-releases']);
  onTestFinished(async () => void (await ingress.stop()));
  await projects.deploy('shop', shop('200'), '1 succeeded');
  const { errors, page } = await visit(web.browser, `${cluster.master.url}/ui/apps/shop%2Fweb`);
  const panel = page.getByRole('region', { name: 'Traffic' });
  await page.getByRole('region', { name: 'Routes' }).getByText('edge').waitFor();
  expect(await panel.count()).toBe(0);

  // Requests are refused until Traefik listens.
  const visitors = setInterval(() => void fetch('http://127.0.0.1', { method: 'HEAD' }).catch(String), 50);
  onTestFinished(() => clearInterval(visitors));
  await panel.getByText('View as table').click();
  await until(
    'the history has begun',
    async () => (await panel.getByRole('cell', { name: '0%', exact: true }).count()) >= HEALTHY_SAMPLES,
  );
  await panel.getByText('View as table').click();

  await projects.deploy('shop', { ...shop('500'), release: { stable_for: '5m' } }, '2 rolled-back');
  const releases = panel.getByRole('list', { name: 'Releases' });
  await releases.getByText('v3 rollback').waitFor();
  expect.soft(await releases.textContent()).toMatch(/v2 release failed: .*requests failed/);
  const chart = panel.getByRole('img', { name: /^Failed requests from .* peak [1-9][\d.]*%, now 0%$/ });
  await chart.waitFor();
  const { marks, peak } = await chart.evaluate((svg) => {
    const points = [...svg.querySelectorAll('.chart-line')].flatMap((line) => [
      ...String(line.getAttribute('d')).matchAll(/([\d.]+),([\d.]+)/g),
    ]);
    return {
      marks: [...svg.querySelectorAll('.chart-mark')].map((mark) => Number(mark.getAttribute('x1'))),
      peak: Number(points.sort((a, b) => Number(a[2]) - Number(b[2]))[0]?.[1]),
    };
  });
  expect(marks).toHaveLength(2);
  expect(marks[0]).toBeLessThan(Math.min(peak, marks[1] ?? 0));
  await checkAppearance(page, 'app-bad-release');

  await page.getByRole('link', { name: 'Routes', exact: true }).click();
  await page.getByRole('heading', { level: 1, name: /route/i }).waitFor();
  await page.getByRole('cell', { name: /^[\d.]+%$/ }).waitFor();
  await saveScreenshot(page, 'routes-traffic');
  expect((await mesoctl(['route', 'list', ...master])).stdout).toMatch(
    /SERVED BY +REQ\/S +FAILED +P95\n.* edge +[\d.]+ +[\d.]+% +[<>][\d.]+m?s\n/,
  );
  expect(errors).toEqual([]);
});
