import { execFileSync } from 'node:child_process';
import { appendFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { request } from 'playwright-core';
import { startNodeProvider } from '../../multihost/sso/node-provider.js';
import { CLIENT, PROVIDER_CA } from '../../multihost/sso/provider.js';
import { cluster } from '../harness/clusters.js';
import { testGuide } from '../harness/guide.js';

const ISSUER = 'https://id.example.com';
/** A second address of the test's own network namespace. The image mirror has port 443 of the first. */
const PROVIDER_IP = '10.0.0.251';

testGuide('operate/sso.md', {
  async prepare(lab) {
    execFileSync('ip', ['address', 'add', `${PROVIDER_IP}/32`, 'dev', 'lo']);
    appendFileSync(join(lab.scratchDir, 'hosts'), `${PROVIDER_IP} ${new URL(ISSUER).hostname}\n`);
    const { home } = lab.machine('m1');
    writeFileSync(join(home, 'client-secret'), CLIENT.secret);
    writeFileSync(join(home, 'provider-ca.pem'), PROVIDER_CA.certificate);
    const provider = await startNodeProvider(ISSUER, ['https://10.0.0.1:5050/ui']);
    lab.defer(provider.stop);
    provider.setPerson('ann', ['platform']);
    // This plays Ann, who opens the link that the login prints.
    const browser = await request.newContext({ ignoreHTTPSErrors: true });
    lab.defer(() => browser.dispose());
    provider.onDeviceCode((code) => provider.confirm(browser, `${ISSUER}/device?user_code=${code}`, 'ann'));
  },
  setup: `m1# export NODE_EXTRA_CA_CERTS=$PWD/provider-ca.pem\n${cluster({ agents: [] })}`,
});
