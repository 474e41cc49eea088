import { type Answer, DNSSEC_OK, encode, type OptAnswer, RECURSION_DESIRED } from 'dns-packet';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { answerQuery } from '../../../../src/services/dns/answer.js';
import { answerTexts, queryOf, queryZone, replyTo, zoneOf } from './fixture.js';

const NAME = 'b-a.marathon.mesos';
const SERVICE = '_b-a._tcp.marathon.mesos';
const zone = zoneOf([{}]);

function edns(more: Partial<OptAnswer> = {}): Answer {
  return { type: 'OPT', name: '.', udpPayloadSize: 4096, ...more } as OptAnswer;
}

function instances(count: number) {
  return zoneOf(Array.from({ length: count }, () => ({})));
}

test('a reply is authoritative, offers no recursion and preserves the case of the query name', () => {
  const name = 'B-a.MaRaThOn.mEsOs';
  expect(replyTo(zone, queryOf(name, 'A', { flags: RECURSION_DESIRED }))).toMatchObject({
    id: 7,
    type: 'response',
    flag_aa: true,
    flag_rd: true,
    flag_ra: false,
    questions: [{ name }],
    answers: [{ name, type: 'A', ttl: 3, data: '10.0.1.9' }],
    additionals: [],
  });
});

test('an SRV reply includes the addresses of its targets', () => {
  const { additionals = [], answers } = replyTo(zone, queryOf(SERVICE, 'SRV'));
  expect(additionals).toMatchObject([{ type: 'A', data: '10.0.1.9' }]);
  expect(answers).toMatchObject([{ data: { priority: 0, weight: 1, port: 31_000, target: additionals[0]?.name } }]);
});

test('the zone has SOA and NS records, and negative replies include the SOA', () => {
  const soa = { type: 'SOA', name: 'mesos', data: { mname: 'ns1.mesos', minimum: 5 } };
  expect(replyTo(zone, queryOf('mesos', 'SOA')).answers).toMatchObject([soa]);
  expect(replyTo(zone, queryOf('mesos', 'NS'))).toMatchObject({
    answers: [{ data: 'ns1.mesos' }],
    additionals: [{ name: 'ns1.mesos', data: '10.0.0.2' }],
  });
  for (const [query, rcode] of [
    [queryOf('mesos'), 'NOERROR'],
    [queryOf(NAME, 'NS'), 'NOERROR'],
    [queryOf(NAME, 'UNKNOWN_65'), 'NOERROR'],
    [queryOf('no.mesos'), 'NXDOMAIN'],
  ] as const)
    expect(replyTo(zone, query)).toMatchObject({ rcode, flag_aa: true, answers: [], authorities: [soa] });
});

test.each([
  ['another domain', queryOf('example.org')],
  ['a different domain with the same suffix', queryOf('notmesos')],
  ['the root', queryOf('.', 'NS')],
  ['a zone transfer', queryOf('mesos', 'AXFR')],
  ['another class', queryOf('', '', { questions: [{ name: NAME, type: 'A', class: 'CH' }] })],
])('a query for %s gets REFUSED', (_, query) => {
  expect(replyTo(zone, query)).toMatchObject({ rcode: 'REFUSED', flag_aa: false, answers: [] });
});

test('a label with a dot or a non-ASCII byte gets NXDOMAIN and is echoed unchanged', () => {
  for (const byte of [0x2e, 0xff]) {
    const query = queryOf(NAME);
    query[query.indexOf('-')] = byte;
    expect(answerTexts(replyTo(zone, query))).toBe('NXDOMAIN');
    expect(answerQuery(zone, query, 'udp')?.subarray(12, query.length)).toEqual(query.subarray(12));
  }
});

test.each([
  ['no EDNS', undefined, 512],
  ['less than 512', 100, 512],
  ['800', 800, 800],
  ['more than is safe', 4096, 1232],
])('a UDP reply fills the allowed size and sets TC (payload size: %s)', (_, udpPayloadSize, size) => {
  const query = queryOf(SERVICE, 'SRV', { additionals: udpPayloadSize ? [edns({ udpPayloadSize })] : [] });
  const many = instances(200);
  const { length = 0 } = answerQuery(many, query, 'udp') ?? {};
  expect(length).toBeLessThanOrEqual(size);
  expect(length).toBeGreaterThan(size - 50);
  expect(replyTo(many, query).flag_tc).toBe(true);
  expect(replyTo(many, query, 'tcp').flag_tc).toBe(false);
  expect(new Set(queryZone(many, SERVICE, 'SRV')).size).toBe(200);
});

test('omitting additional records that do not fit does not set TC', () => {
  const { additionals = [], answers, flag_tc } = replyTo(instances(8), queryOf(SERVICE, 'SRV'));
  expect([answers?.length, flag_tc]).toEqual([8, false]);
  expect(additionals.length).toBeLessThan(8);
});

test('a TCP reply holds as many records as fit into 65,535 bytes', () => {
  const many = instances(2_000);
  expect(answerQuery(many, queryOf(SERVICE, 'SRV'), 'tcp')?.length).toBeLessThanOrEqual(65_535);
  const { answers = [], flag_tc } = replyTo(many, queryOf(SERVICE, 'SRV'), 'tcp');
  expect(answers.length).toBeGreaterThan(1_300);
  expect(flag_tc).toBe(false);
});

test('replies with EDNS version 0 and rejects later versions with BADVERS', () => {
  expect(
    replyTo(zone, queryOf(NAME, 'A', { additionals: [edns({ flags: DNSSEC_OK | 1 })] })).additionals,
  ).toMatchObject([{ type: 'OPT', udpPayloadSize: 1232, ednsVersion: 0, extendedRcode: 0, flags: DNSSEC_OK }]);
  expect(replyTo(zone, queryOf(NAME, 'A', { additionals: [edns({ ednsVersion: 1 })] }))).toMatchObject({
    answers: [],
    additionals: [{ ednsVersion: 0, extendedRcode: 1 }],
  });
});

const QUESTION = { name: NAME, type: 'A' } as const;

test.each([
  ['no question', encode({ id: 7 }), 'FORMERR'],
  ['two questions', encode({ id: 7, questions: [QUESTION, QUESTION] }), 'FORMERR'],
  ['a truncated name', queryOf(NAME).subarray(0, 20), 'FORMERR'],
  ['a truncated class', queryOf(NAME).subarray(0, -1), 'FORMERR'],
  ['a name that points at itself', Buffer.from('000700000001000000000000c00c00010001', 'hex'), 'FORMERR'],
  ['a name of 300 bytes', queryOf(`${'abcdefghi.'.repeat(30)}mesos`), 'FORMERR'],
  ['EDNS twice', queryOf(NAME, 'A', { additionals: [edns(), edns()] }), 'FORMERR'],
  ['an update', queryOf('mesos', 'SOA', { flags: 5 << 11 }), 'NOTIMP'],
])('a query with %s gets an error code', (_, query, rcode) => {
  expect(replyTo(zone, query)).toMatchObject({ id: 7, rcode, answers: [] });
});

test('ignores responses and packets shorter than a header', () => {
  expect(answerQuery(zone, queryOf(NAME, 'A', { type: 'response' }), 'udp')).toBeUndefined();
  expect(answerQuery(zone, queryOf(NAME).subarray(0, 11), 'udp')).toBeUndefined();
});

test('a randomly corrupted query gets a well-formed reply', async () => {
  const whole = queryOf(SERVICE, 'SRV', { additionals: [edns()] });
  const place = fc.integer({ min: 3, max: whole.length - 1 });
  await fc.assert(
    fc.property(fc.array(fc.tuple(place, fc.nat(255))), fc.uint8Array(), (damages, more) => {
      const query = Buffer.concat([whole, more]);
      for (const [at, byte] of damages) query[at] = byte;
      expect(replyTo(zone, query)).toMatchObject({ id: 7, type: 'response' });
    }),
    { numRuns: 1_000 },
  );
});
