/** Debian's nginx on loopback, configured with the example for commands in docs/operate/reverse-proxy.md. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { assertPresent } from '../../src/base/assert.js';
import { get } from '../harness/api.mjs';
import { freePorts } from '../harness/cluster.mjs';
import { projectRoot, StartedProcess, until } from '../harness/process.mjs';

/** `masters` and `apis` are three URLs each. `scratchDir` is that of a cluster, and stopping the cluster kills nginx. */
export async function startNginx(
  scratchDir: string,
  masters: readonly string[],
  apis: readonly string[],
  httpVersion: string,
) {
  const [master, api] = (await freePorts(2)).map((port) => `127.0.0.1:${port}`);
  const manual = readFileSync(join(projectRoot, 'docs/operate/reverse-proxy.md'), 'utf8');
  const example = assertPresent(/```nginx\n(upstream [^`]+)```/.exec(manual)?.[1], 'the manual has an nginx example')
    .replace('proxy_http_version 1.1', `proxy_http_version ${httpVersion}`)
    .replace(/listen (\d+)/g, (_, port) => `listen ${port === '5050' ? master : api}`)
    .replace(/10\.0\.0\.(\d):(\d+)/g, (_, n, port) => new URL((port === '5050' ? masters : apis)[n - 1] ?? '').host);
  const started = runNginx(scratchDir, example);
  const isReady = async () => (await get(`http://${master}/health`).catch(() => undefined))?.status === 200;
  await until('nginx forwards requests', isReady, { explain: () => started.log() });
  return { master: `http://${master}`, api: `http://${api}` };
}

/** Starts nginx with `example` as its `http` block. */
export function runNginx(scratchDir: string, example: string): StartedProcess {
  const paths = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map((name) => `${name}_temp_path nginx-temp;`);
  const configPath = join(scratchDir, 'nginx.conf');
  writeFileSync(
    configPath,
    `daemon off; master_process off; pid nginx.pid; events {} http { access_log off; ${paths.join(' ')}\n${example}}`,
  );
  return new StartedProcess({
    name: 'nginx',
    logPath: join(scratchDir, 'nginx.log'),
    command: '/usr/sbin/nginx',
    args: ['-p', scratchDir, '-c', configPath, '-e', 'stderr'],
  });
}
