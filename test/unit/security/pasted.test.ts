/** Pasted tokens that were wrapped by email, quoted, or entered in place of an address. */
import { expect, it } from 'vitest';
import { MesoError } from '../../../src/base/error.js';
import { isRejection } from '../../../src/base/rejection.js';
import { formatFailure, formatFailureJson, toFailureReport } from '../../../src/cli/shared/errors/failure.js';
import { loadJoinToken } from '../../../src/daemon/auth/nodes/join-token.js';
import { parseAddress } from '../../../src/net/address.js';
import { normalizePastedToken, redactSecrets } from '../../../src/security/tokens/pasted.js';

const SECRET = 's-_'.repeat(15).slice(0, 43);
const ACCESS = `mct_a1b2c3d4e5.${SECRET}`;
const JOIN = `mcj_a1b2c3d4e5.${SECRET}.${'p'.repeat(43)}`;

it.each([
  ['with a line break in it', (token: string) => `${token.slice(0, 30)}\r\n  ${token.slice(30)}\n`],
  ['in quotes', (token: string) => `"${token}"\n`],
  ['in quotes, with a blank', (token: string) => ` '${token} '`],
])('a token is read %s', (_, write) => {
  expect(normalizePastedToken(write(ACCESS))).toBe(ACCESS);
  expect(loadJoinToken({ token: write(JOIN) })).toEqual({ text: JOIN, pin: 'p'.repeat(43) });
});

it.each([ACCESS, JOIN, `"${ACCESS}"`])('a token is rejected as an address: %s', (token) => {
  const refused = parseAddress(token);
  expect(isRejection(refused) && refused.message).toMatch(/^expected an address but got a token/);
});

it('errors redact the secret part of a token', () => {
  const failure = toFailureReport(
    new MesoError('BAD_INPUT', `unexpected argument: ${ACCESS}`, { details: { token: JOIN } }),
  );
  if (failure === undefined) throw new Error('no failure');
  for (const text of [formatFailure(failure, { debug: true }), formatFailureJson(failure)]) {
    expect(text).toContain('unexpected argument: mct_a1b2c3d4e5.***');
    expect(text).not.toContain(SECRET);
  }
  expect(redactSecrets('nothing to hide in mct_ and m1.example')).toBe('nothing to hide in mct_ and m1.example');
});

it.each([
  ['--master is "zk://ann:p@ss@zk1:2181/mesos"', '--master is "zk://***@zk1:2181/mesos"'],
  ['unexpected arguments: zk //ann pass@zk1 2181/mesos', 'unexpected arguments: zk //***@zk1 2181/mesos'],
  ['--zk takes zk://[USER:PASSWORD@]HOST:PORT/PATH', '--zk takes zk://[USER:PASSWORD@]HOST:PORT/PATH'],
  ['{"value":"zk://zk1","pid":"master@m1"}', '{"value":"zk://zk1","pid":"master@m1"}'],
])('errors redact ZooKeeper passwords: %s', (text, shown) => {
  expect(redactSecrets(text)).toBe(shown);
});
