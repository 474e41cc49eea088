/** Issuing and verifying node certificates. test/interop/certificates.test.ts checks them with OpenSSL. */
import { createPrivateKey, generateKeyPairSync, X509Certificate } from 'node:crypto';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import {
  computeCaPin,
  createCertificateAuthority,
  createKeyPair,
  isP256PublicKey,
  issueNodeCertificate,
} from '../../../src/security/certificates/certificate.js';
import { isHostnameOrIp } from '../../../src/security/certificates/names.js';
import { fingerprintOf, verifyNode } from '../../../src/security/certificates/verify-node.js';
import type { NodeRoleAndId } from '../../../src/security/identity.js';

const NOW = Date.UTC(2027, 2, 1);
const DAY = 24 * 3_600_000;
const AGENT: NodeRoleAndId = { role: 'agent', id: '5f0c1c9a-9a5e-4d5e-8f43-0a1b2c3d4e5f' };
const authority = createCertificateAuthority({ nowMs: NOW });
const { publicKey } = createKeyPair();

function certificate(changes: Partial<Parameters<typeof issueNodeCertificate>[0]> = {}): string {
  return issueNodeCertificate({ authority, publicKey, node: AGENT, names: [], nowMs: NOW, ...changes });
}

function verify(pem: string, options: Partial<Parameters<typeof verifyNode>[1]> = {}) {
  return verifyNode(new X509Certificate(pem), { authorities: [authority.certificate], nowMs: NOW, ...options });
}

describe('verifyNode', () => {
  it("returns the node's role and id from a cluster certificate", () => {
    const pem = certificate();
    expect(verify(pem)).toEqual(AGENT);
    const read = new X509Certificate(pem);
    expect(Date.parse(read.validTo)).toBe(NOW + 365 * DAY);
    expect(read.serialNumber).toMatch(/^[4-7][0-9A-F]{31}$/);
    expect(fingerprintOf(read)).toMatch(/^[0-9a-f]{64}$/);
    expect(verify(certificate({ node: { ...AGENT, role: 'master' } }))).toMatchObject({ role: 'master' });
  });

  it('rejects a certificate from another CA, even one with the same name', () => {
    const other = createCertificateAuthority({ nowMs: NOW });
    expect(verify(certificate({ authority: other }))).toMatchObject({ code: 'unauthenticated' });
    // This certificate has the cluster CA's name and key identifier, but is signed by another key.
    const forged = certificate({ authority: { certificate: authority.certificate, key: other.key } });
    expect(verify(forged)).toMatchObject({ message: expect.stringContaining('not issued by this cluster') });
  });

  it('rejects a certificate that a node signed', () => {
    const node = createKeyPair();
    const middle = { certificate: certificate({ publicKey: node.publicKey }), key: node.key };
    const forged = certificate({ authority: middle, node: { ...AGENT, role: 'master' } });
    expect(verify(forged)).toMatchObject({ code: 'unauthenticated' });
    expect(verify(forged, { authorities: [middle.certificate] })).toMatchObject({ code: 'unauthenticated' });
  });

  it('rejects the CA certificate itself', () => {
    expect(verify(authority.certificate)).toMatchObject({
      message: 'The certificate does not identify a cluster node',
    });
  });

  it('accepts a certificate from an hour before issue until expiry, and later only for renewal', () => {
    const pem = certificate({ days: 1 });
    expect(verify(pem, { nowMs: NOW - 3_600_000 })).toMatchObject(AGENT);
    expect(verify(pem, { nowMs: NOW - 3_601_000 })).toMatchObject({
      message: `The certificate of agent ${AGENT.id} is not valid before 2027-02-28T23:00:00.000Z (current time: 2027-02-28T22:59:59.000Z): check for clock skew`,
    });
    expect(verify(pem, { nowMs: NOW + DAY })).toMatchObject(AGENT);
    expect(verify(pem, { nowMs: NOW + DAY + 1000 })).toMatchObject({
      message: `The certificate of agent ${AGENT.id} is not valid after 2027-03-02T00:00:00.000Z (current time: 2027-03-02T00:00:01.000Z)`,
    });
    expect(verify(pem, { nowMs: NOW + 900 * DAY, ignoreValidityPeriod: true })).toMatchObject(AGENT);
  });

  it('accepts a certificate whose validity is capped at that of its CA', () => {
    const short = createCertificateAuthority({ nowMs: NOW, days: 3 });
    const pem = certificate({ authority: short });
    expect(verify(pem, { authorities: [short.certificate] })).toEqual(AGENT);
    expect(Date.parse(new X509Certificate(pem).validTo)).toBe(NOW + 3 * DAY);
  });
});

describe('keys and names', () => {
  it('accepts only P-256 public keys as node keys', () => {
    const other = generateKeyPairSync('ec', { namedCurve: 'P-384' }).publicKey;
    expect(isP256PublicKey(publicKey)).toBe(true);
    expect(isP256PublicKey(other.export({ type: 'spki', format: 'pem' }).toString())).toBe(false);
    expect(isP256PublicKey(createKeyPair().key)).toBe(false);
    expect(isP256PublicKey(certificate())).toBe(false);
    expect(isP256PublicKey('-----BEGIN PUBLIC KEY-----\nAAAA\n-----END PUBLIC KEY-----\n')).toBe(false);
  });

  it('the CA has a P-256 key, and the same pin in PEM and parsed form', () => {
    const pin = computeCaPin(authority.certificate);
    expect(pin).toMatch(/^[A-Za-z0-9_-]{43}$/);
    expect(computeCaPin(new X509Certificate(authority.certificate))).toBe(pin);
    expect(createPrivateKey(authority.key).asymmetricKeyDetails).toEqual({ namedCurve: 'prime256v1' });
  });

  it.each([
    ['n1', true],
    ['a_b-c.example', true],
    ['10.0.0.1', true],
    ['::', true],
    ['2001:db8::1', true],
    ['::ffff:10.0.0.1', true],
    ['', false],
    ['10.0.0.256', false],
    ['10.0.1', false],
    ['n1:5050', false],
    ['[::1]', false],
    ['1::2::3', false],
    ['::1]/x[', false],
    ['a, URI:mesoctl://master/x', false],
    ['a..b', false],
    ['*.example', false],
    [`${'a'.repeat(64)}.b`, false],
  ])('isHostnameOrIp(%j) is %j', (text, right) => expect(isHostnameOrIp(text)).toBe(right));

  it('IPv6 addresses round-trip through a certificate', async () => {
    const groups = fc.array(fc.oneof(fc.constant(0), fc.integer({ min: 0, max: 0xffff })), {
      minLength: 8,
      maxLength: 8,
    });
    await fc.assert(
      fc.property(groups, (numbers) => {
        const address = numbers.map((number) => number.toString(16)).join(':');
        const read = new X509Certificate(certificate({ names: [address] })).checkIP(address);
        expect(read).toBe(address);
      }),
      { numRuns: 50 },
    );
  });
});
