// Tests an executor whose libmesos was built with SSL against a complete agent that has a certificate.
import { writeFileSync } from 'node:fs';
import { createServer } from 'node:https';
import { join } from 'node:path';
import { connect } from 'node:tls';
import { expect, it, onTestFinished } from 'vitest';
import * as internal from '../../../src/wire/gen/internal.js';
import { identityOf, newAuthority } from '../../harness/identities.js';
import { DriverFixture } from './driver-fixture.js';

it('a TLS driver can register during agent recovery, and a restarted agent reconnects over TLS', async () => {
  const site = new DriverFixture();
  onTestFinished(() => site.close());
  const authority = newAuthority();
  const [agent, own] = [identityOf(authority, 'agent'), identityOf(newAuthority(), 'agent')];
  const [tlsCertFile, tlsKeyFile] = [join(site.scratch, 'agent.pem'), join(site.scratch, 'agent.key')];
  writeFileSync(tlsCertFile, agent.certificate);
  writeFileSync(tlsKeyFile, agent.key, { mode: 0o600 });
  const config = { tlsCertFile, tlsKeyFile, tlsSupportsDowngrade: true };
  await site.begin(config);
  const driver = await site.launch('t', 'e', {
    dial: (host, port) => connect({ host, port, ca: authority.certificate, checkServerIdentity: () => undefined }),
    createServer: () => createServer({ cert: own.certificate, key: own.key }),
  });

  await site.begin(config, async () => {
    driver.register();
    await new Promise((written) => driver.peer.socketTo(driver.agentPid).write('', written));
    // A response on a later connection shows that the server has accepted the driver's connection.
    await fetch(`http://${driver.agentPid.split('@')[1]}/health`);
  });
  await driver.peer.next(internal.RunTaskMessage);
  await driver.report('t', 'TASK_RUNNING');

  await site.begin(config);
  await driver.peer.next(internal.ReconnectExecutorMessage);
  driver.reregister([driver.make('t', 'TASK_FINISHED')]);
  await site.master.waitFor('t', 'TASK_FINISHED');
  expect(site.master.states('t')).toEqual(['TASK_RUNNING', 'TASK_FINISHED']);
});
