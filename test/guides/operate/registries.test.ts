import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { appendFileSync, mkdirSync, readFileSync } from 'node:fs';
import { createServer, get } from 'node:https';
import { join } from 'node:path';
import { CLIENTS } from '../../failover/network.js';
import { ONE_MACHINE } from '../harness/clusters.js';
import { testGuide } from '../harness/guide.js';
import type { Lab } from '../harness/lab.js';
import { HUB_HOST } from '../harness/mirror.js';

/** Starts registry.lan:5000, which requires a password and serves the mirror's alpine as shop/web. */
async function startPrivateRegistry(lab: Lab): Promise<void> {
  const ip = lab.network.ipOf(CLIENTS);
  const dir = join(lab.scratchDir, 'certs/registry.lan:5000');
  const [key, cert] = [join(dir, 'key.pem'), join(dir, 'ca.crt')];
  mkdirSync(dir);
  const request = 'req -x509 -newkey rsa:2048 -nodes -subj /CN=registry.lan -addext subjectAltName=DNS:registry.lan';
  execFileSync('openssl', [...request.split(' '), '-keyout', key, '-out', cert], { stdio: 'ignore' });
  appendFileSync(join(lab.scratchDir, 'hosts'), `${ip} registry.lan\n`);
  const mirror = { host: ip, servername: HUB_HOST, ca: readFileSync(join(dir, '..', HUB_HOST, 'ca.crt')) };
  const server = createServer({ key: readFileSync(key), cert: readFileSync(cert) }, ({ headers, url }, response) => {
    if (headers.authorization === `Basic ${btoa('robot:s3cret')}`)
      get({ ...mirror, path: url?.replace('shop/web', 'library/alpine') }, (upstream) =>
        upstream.pipe(response.writeHead(upstream.statusCode ?? 502, upstream.headers)),
      );
    else {
      response.writeHead(401, { 'www-authenticate': 'Basic realm="registry"', 'content-type': 'application/json' });
      response.end(JSON.stringify({ errors: [{ code: 'UNAUTHORIZED', message: 'authentication required' }] }));
    }
  });
  await once(server.listen(5000, ip), 'listening');
  lab.defer(() => server.close().closeAllConnections());
}

testGuide('operate/registries.md', {
  prepare: startPrivateRegistry,
  setup: `${ONE_MACHINE}\n$ kill $! && wait $!`,
  varies: [/ [\d.]+M /],
});
