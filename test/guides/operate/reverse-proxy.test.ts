import { appendFileSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { identityOf, newAuthority } from '../../harness/identities.js';
import { cluster } from '../harness/clusters.js';
import { testGuide } from '../harness/guide.js';

const HOST = 'ops.example.com';

testGuide('operate/reverse-proxy.md', {
  prepare(lab) {
    const ca = newAuthority();
    const { certificate, key } = identityOf(ca, 'agent', { names: [HOST] });
    const directory = join(lab.machine('proxy').home, 'nginx');
    mkdirSync(join(directory, 'conf.d'), { recursive: true });
    writeFileSync(join(directory, 'ops.pem'), certificate);
    writeFileSync(join(directory, 'ops.key'), key);
    writeFileSync(join(directory, 'nginx.conf'), 'pid /run/nginx.pid; events {} http { include conf.d/*.conf; }');
    writeFileSync(join(lab.machine('laptop').home, 'public-ca.pem'), ca.certificate);
    appendFileSync(join(lab.scratchDir, 'hosts'), `${lab.network.ipOf('proxy')} ${HOST}\n`);
  },
  // The mounts give the proxy's machine its own directories for nginx.
  setup: `${cluster({ masters: ['m1', 'm2', 'm3'], agents: [], masterFlags: `--allowed-hosts ${HOST}` })}
    m1# cp /var/lib/mesoctl/master/security/ca.pem /mnt/
    proxy$ cp /mnt/ca.pem nginx/ && mount --bind nginx /etc/nginx
    proxy$ mount -t tmpfs log /var/log/nginx && mount -t tmpfs lib /var/lib/nginx
    proxy$ nginx
    laptop$ export CURL_CA_BUNDLE=$PWD/public-ca.pem`,
});
