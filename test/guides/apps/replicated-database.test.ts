/**
 * The page builds examples/postgres-ha on a stand-in for Debian, whose `etcd` and `patroni` only answer their checks. The
 * test chooses the primary, and the page shows no output of these programs. test/replicas runs the real ones.
 */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { onTestFinished } from 'vitest';
import { savedFiles } from '../../contract/images/saved-image.js';
import { busyboxLayer, installedLayer } from '../../images/layers.js';
import { tar } from '../../unit/fetcher/archives.js';
import { installBuilder } from '../builder.js';
import { provideBackupStorage } from '../data-fixtures.js';
import { cluster } from '../harness/clusters.js';
import { testGuide } from '../harness/guide.js';
import type { Lab } from '../harness/lab.js';

/** Serves the files of /data/NAME. A member is never the primary when it starts. */
function server(name: string, port: number, path: string): string {
  return `mkdir -p /data/${name} && cd /data/${name} && touch ${path} && rm -f primary
trap exit TERM
httpd -f -p ${port} & wait`;
}

const PROGRAMS = {
  'apt-get': 'true',
  etcdctl: 'false',
  etcd: server('etcd', 2379, 'health'),
  patroni: server('patroni', 8008, 'readiness'),
};

const BASE_IMAGE = 'debian:trixie-slim';

const HELPERS = {
  // Makes the member on this machine the primary.
  promote: 'touch "$(find /var/lib/mesoctl/*/volumes -type d -name patroni)/primary"',
  // Lets one agent after another take its members, so that a1 always has the index 0.
  'activate-in-order': `for count in 1 2; do
  until [ "$(mesoctl volume list | grep -c " a$count ")" = 2 ]; do sleep 1; done
  mesoctl agent reactivate a$((count + 1))
done`,
};

async function buildBaseImage() {
  const scripts = Object.entries(PROGRAMS).map(([name, text]) => ({
    path: `usr/bin/${name}`,
    data: `#!/bin/sh\n${text}\n`,
    mode: 0o755,
  }));
  const top = tar([
    { path: 'etc/passwd', data: 'root:x:0:0::/:/bin/sh\netcd:x:100:100::/:/bin/sh\npostgres:x:101:101::/:/bin/sh\n' },
    { path: 'etc/group', data: 'root:x:0:\netcd:x:100:\npostgres:x:101:\n' },
    ...scripts,
  ]);
  const directory = mkdtempSync(join(tmpdir(), 'mesoctl-image-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const layers = [busyboxLayer(), installedLayer({ binaries: ['/usr/bin/install'] }), top];
  const history = layers.map(() => ({ created: '2024-01-02T03:04:05Z' }));
  const image = { layers, history, config: { Env: ['PATH=/usr/bin:/bin'] } };
  writeFileSync(join(directory, 'debian.tar'), tar(savedFiles({ [BASE_IMAGE]: image })));
  return new Map([[BASE_IMAGE, join(directory, 'debian.tar')]]);
}

async function prepare(lab: Lab): Promise<void> {
  for (const [name, text] of Object.entries(HELPERS)) {
    writeFileSync(join(lab.scratchDir, name), `#!/bin/sh -e\n${text}\n`, { mode: 0o755 });
    lab.install(join(lab.scratchDir, name));
  }
  await installBuilder(lab);
  await provideBackupStorage(lab, 'm1');
}

testGuide('apps/replicated-database.md', {
  images: buildBaseImage,
  prepare,
  setup: `${cluster({ agents: ['a1', 'a2', 'a3'], masterFlags: '--agent-ping-timeout 4secs' })}
$ mesoctl agent deactivate a2
$ mesoctl agent deactivate a3`,
});
