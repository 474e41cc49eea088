import { describe, expect, test } from 'vitest';
import { seededRandom } from '../../../../src/base/random.js';
import { uniqueTaskLabelSuffix } from '../../../../src/services/dns/labels.js';
import type { DnsTransport } from '../../../../src/services/dns/message.js';
import { Zone } from '../../../../src/services/dns/zone.js';
import { toDnsLabel } from '../../../../src/services/spec/dns-label.js';
import { queryOf, queryZone, replyTo, taskOf, zoneOf } from './fixture.js';

/** mesos-dns hashes this task id to 4dfjd. */
const ID = 'liquor-store.b8db9f73-562f-11e4-a088-c20493233aa5';
const ONE = 'b-a-4dfjd-s9.marathon';

test.each([
  ['Web.shop_1', 'web-shop-1'],
  ['-a b%c-', 'abc'],
  [`${'a'.repeat(62)}---bc`, `${'a'.repeat(62)}b`],
  ['a'.repeat(70), 'a'.repeat(63)],
])('converts %s to a DNS label', (text, label) => {
  expect(toDnsLabel(text)).toBe(label);
});

test('an app cannot take the name of an instance of another app', () => {
  const zone = zoneOf([{ id: ID }, { name: 'b-a-4dfjd-s9', agentId: 'c-S10' }]);
  expect(queryZone(zone, `${ONE}.mesos`)).toEqual(['10.0.1.9']);
});

describe('zone records', () => {
  const zone = zoneOf([{ id: ID }]);
  test.each([
    ['b-a.marathon', 'A', ['10.0.1.9']],
    ['b.a.marathon', 'A', ['10.0.1.9']],
    ['b-a.marathon.slave', 'A', ['10.0.1.9']],
    [ONE, 'A', ['10.0.1.9']],
    [`${ONE}.slave`, 'A', ['10.0.1.9']],
    ['b.a-4dfjd-s9.marathon', 'A', ['10.0.1.9']],
    ['_b-a._tcp.marathon', 'SRV', [`${ONE}.mesos:31000`]],
    ['_b.a._tcp.marathon', 'SRV', [`${ONE}.mesos:31000`]],
    ['_http._b-a._tcp.marathon', 'SRV', [`${ONE}.mesos:31000`]],
    ['_http._b.a._tcp.marathon', 'SRV', [`${ONE}.mesos:31000`]],
    ['_b-a._tcp.marathon.slave', 'SRV', [`${ONE}.slave.mesos:31000`]],
    ['_b-a._udp.marathon.slave', 'SRV', [`${ONE}.slave.mesos:31000`]],
    ['leader', 'A', ['10.0.0.2']],
    ['master', 'A', ['10.0.0.1', '10.0.0.2']],
    ['master0', 'A', ['10.0.0.1']],
    ['master1', 'A', ['10.0.0.2']],
    ['slave', 'A', ['10.0.1.10', '10.0.1.9']],
    ['marathon', 'A', ['10.0.0.1']],
    ['ns1', 'A', ['10.0.0.2']],
    ['_leader._tcp', 'SRV', ['leader.mesos:5050']],
    ['_leader._udp', 'SRV', ['leader.mesos:5050']],
    ['_slave._tcp', 'SRV', ['slave.mesos:5051', 'slave.mesos:5052']],
    ['_framework._tcp.marathon', 'SRV', ['marathon.mesos:8080']],
    ['b-a.marathon', 'ANY', ['10.0.1.9']],
  ])('%s answers a query of type %s', (name, type, records) => {
    expect(queryZone(zone, `${name}.mesos`, type)).toEqual(records);
  });

  test.each([
    ['b-a.marathon', 'AAAA'],
    ['b-a.marathon', 'SRV'],
    ['b-a.marathon', 'MX'],
    ['_b-a._tcp.marathon', 'A'],
    // Resolvers with QNAME minimization query these intermediate names.
    ['a.marathon', 'A'],
    ['a-4dfjd-s9.marathon', 'A'],
    ['a._tcp.marathon', 'A'],
    ['_tcp.marathon', 'A'],
    ['_tcp.marathon.slave', 'A'],
    ['marathon.slave', 'A'],
    ['_tcp', 'A'],
  ])('%s exists but has no %s record', (name, type) => {
    expect(queryZone(zone, `${name}.mesos`, type)).toBe('NOERROR');
  });

  test.each([
    'b.marathon',
    'b-a.chronos',
    'c-4dfjd-s9.marathon',
    'b-a-4dfjd-s10.marathon',
    '_b-a._udp.marathon',
    '_admin._b-a._tcp.marathon',
    'master2',
    'master01',
  ])('%s gets NXDOMAIN', (name) => {
    expect(queryZone(zone, `${name}.mesos`, 'ANY')).toBe('NXDOMAIN');
  });
});

test('a task with its own IP publishes it, and each SRV record targets the address that has the port', () => {
  const ports = [
    { name: 'http', number: 31_000, protocols: ['tcp'], isOfAgent: true },
    { name: 'peers', number: 7000, protocols: ['udp', 'tcp'], isOfAgent: false },
  ] as const;
  const zone = zoneOf([{ id: ID, addresses: ['172.16.0.5', 'fd00::5'], ports }]);
  expect(queryZone(zone, 'b-a.marathon.mesos')).toEqual(['172.16.0.5']);
  expect(queryZone(zone, 'b-a.marathon.mesos', 'AAAA')).toEqual(['fd00::5']);
  expect(queryZone(zone, 'b-a.marathon.slave.mesos')).toEqual(['10.0.1.9']);
  expect(queryZone(zone, '_b-a._tcp.marathon.mesos', 'SRV')).toEqual([`${ONE}.mesos:7000`, `${ONE}.slave.mesos:31000`]);
  expect(queryZone(zone, '_b-a._udp.marathon.mesos', 'SRV')).toEqual([`${ONE}.mesos:7000`]);
  expect(queryZone(zone, '_b-a._tcp.marathon.slave.mesos', 'SRV')).toEqual([`${ONE}.slave.mesos:31000`]);
});

test('A records are deduplicated and shuffled', () => {
  const zone = zoneOf([{}, {}, { agentId: 'c-S10' }]);
  expect(queryZone(zone, 'b-a.marathon.mesos')).toEqual(['10.0.1.10', '10.0.1.9']);
  const firsts = Array.from({ length: 30 }, () => replyTo(zone, queryOf('b-a.marathon.mesos')).answers?.[0]);
  expect(new Set(firsts.map((first) => JSON.stringify(first))).size).toBe(2);
});

test('the instance name of a long task name is shortened to one label and resolves', () => {
  const name = 'x'.repeat(63);
  const zone = zoneOf([{ id: ID, name }]);
  const target = `${'x'.repeat(54)}-4dfjd-s9.marathon.mesos`;
  expect(queryZone(zone, `${name}.marathon.mesos`)).toEqual(['10.0.1.9']);
  expect(queryZone(zone, target)).toEqual(['10.0.1.9']);
});

test('removing a task removes only its own records', () => {
  const zone = zoneOf([{ id: ID }, { agentId: 'c-S10' }, { name: 'b-a', addresses: ['172.16.0.5'] }]);
  zone.tasks.change({ key: 'i0' });
  expect(queryZone(zone, `${ONE}.mesos`)).toBe('NXDOMAIN');
  expect(queryZone(zone, 'b.a.marathon.mesos')).toEqual(['10.0.1.10']);
  expect(queryZone(zone, 'b-a.marathon.mesos')).toEqual(['10.0.1.10', '172.16.0.5']);
  zone.tasks.change({ key: 'i1' });
  expect(queryZone(zone, 'a.marathon.mesos')).toBe('NXDOMAIN');
  expect(queryZone(zone, 'b-a.marathon.mesos')).toEqual(['172.16.0.5']);
});

test("a reregistering agent keeps its address, and a removed agent loses its tasks' records", () => {
  const zone = zoneOf([{ addresses: ['172.16.0.5'] }]);
  zone.putAgent('c-S9', undefined);
  expect(queryZone(zone, 'b-a.marathon.slave.mesos')).toEqual(['10.0.1.9']);
  zone.removeAgent('c-S9');
  expect(queryZone(zone, 'b-a.marathon.mesos')).toBe('NXDOMAIN');
  expect(queryZone(zone, 'slave.mesos')).toEqual(['10.0.1.10']);
});

test('returns REFUSED for data that is not loaded yet, so that resolvers try another master', () => {
  for (const name of ['b-a.marathon', 'leader', 'master', 'master0', 'slave', 'marathon'])
    expect(queryZone(new Zone(seededRandom(1)), `${name}.mesos`), name).toBe('REFUSED');
  const zone = zoneOf([{ addresses: undefined }, { name: 'c', agentId: 'c-S11' }]);
  zone.putAgent('c-S11', undefined);
  expect(queryZone(zone, 'b-a.marathon.mesos')).toBe('REFUSED');
  expect(queryZone(zone, 'c.marathon.mesos')).toBe('REFUSED');
});

test('a query samples a bounded number of tasks, however large the app is', () => {
  const seeded = seededRandom(1);
  let drawn = 0;
  const next = () => {
    drawn += 1;
    return seeded.next();
  };
  const zone = zoneOf([{ name: 'small' }], { next });
  for (let i = 0; i < 10_000; i++) zone.tasks.change({ key: `k${i}`, task: taskOf({ id: `big${i}` }) });
  const costOf = (name: string, type: string, transport: DnsTransport = 'udp') => {
    drawn = 0;
    expect(replyTo(zone, queryOf(`${name}.marathon.mesos`, type), transport).answers).not.toEqual([]);
    return drawn;
  };
  expect(costOf('small', 'A')).toBe(1);
  expect(costOf(`b-a-${uniqueTaskLabelSuffix('big5', 'c-S9')}`, 'A')).toBe(0);
  expect(costOf('_b-a._tcp', 'SRV')).toBeLessThan(12);
  expect(costOf('b-a', 'A')).toBe(257);
  expect(costOf('b-a', 'A', 'tcp')).toBe(4_000);
});
