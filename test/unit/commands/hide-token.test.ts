import { expect, it } from 'vitest';
import { redactSecretArgs } from '../../../src/cli/cluster/daemon/hide-token.js';

it('redacts a join token in both flag forms and keeps the other arguments', () => {
  const args = ['node', 'run.js', 'agent', 'join', 'm1:5050', '--port', '0'];
  expect(redactSecretArgs([...args, '--token', 'mcj_a.b.c', '--ip', '10.0.0.2'])?.slice(args.length)).toEqual([
    '--token',
    '...',
    '--ip',
    '10.0.0.2',
  ]);
  expect(redactSecretArgs([...args, '--token=mcj_a.b.c'])).toEqual([...args, '--token=...']);
  expect(redactSecretArgs([...args, '--token-file', 'join.token'])).toBeUndefined();
});

it('redacts the credentials in a ZooKeeper URL', () => {
  expect(redactSecretArgs(['--zk', 'zk://ann:p@ss@zk1:2181/mesos'])).toEqual(['--zk', 'zk://...@zk1:2181/mesos']);
  expect(redactSecretArgs(['--zk=zk://ann:pass@zk1/mesos'])).toEqual(['--zk=zk://...@zk1/mesos']);
  expect(redactSecretArgs(['--zk', 'zk://zk1:2181/mesos'])).toBeUndefined();
});
