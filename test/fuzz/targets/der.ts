/**
 * Checks both directions of our certificate code against `X509Certificate`, which does all parsing of DER for us. The
 * first byte of an input selects the check:
 * - 0: the rest is a time and a list of names. A certificate that we encode for them must be read back unchanged.
 * - 1 and 2: the rest replaces a node's certificate or the cross-signed certificate of its chain. Verification must not
 *   throw, and must fail if a signed byte has changed.
 */
import assert from 'node:assert/strict';
import { X509Certificate } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { isIP, SocketAddress } from 'node:net';
import { isRejection } from '../../../src/base/rejection.js';
import {
  createCertificateAuthority,
  createKeyPair,
  issueNodeCertificate,
} from '../../../src/security/certificates/certificate.js';
import { isHostnameOrIp } from '../../../src/security/certificates/names.js';
import { extractCertificates } from '../../../src/security/certificates/pem.js';
import { verifyNode } from '../../../src/security/certificates/verify-node.js';
import type { FuzzTarget } from '../fuzz-target.js';

const NOW_MS = Date.UTC(2027, 2, 1);
const HOUR_MS = 3_600_000;
const NODE = { role: 'agent', id: '5f0c1c9a-9a5e-4d5e-8f43-0a1b2c3d4e5f' } as const;

/** The CA outlives every time that 32 bits of seconds can add to `NOW_MS`. */
const authority = createCertificateAuthority({ nowMs: NOW_MS, days: 60_000 });
const { publicKey } = createKeyPair();

/** A stored chain, because a corpus is useless with other keys. */
const [leaf, crossSigned, olderCa] = extractCertificates(
  readFileSync(new URL('der-chain.pem', import.meta.url), 'utf8'),
).map((pem) => new X509Certificate(pem)) as [X509Certificate, X509Certificate, X509Certificate];

function normalizeAddress(address: string): string {
  // OpenSSL prints IPv4 numbers without the leading zeros that we accept.
  if (!address.includes(':')) return address.split('.').map(Number).join('.');
  return new SocketAddress({ address, family: 'ipv6' }).address;
}

function checkEncoding(input: Buffer): void {
  if (input.length < 4) return;
  const nowMs = NOW_MS + input.readUInt32BE() * 1000;
  const texts = input.toString('latin1', 4).split(' ');
  for (const text of texts.filter((one) => one.includes(':') && !one.includes('%')))
    assert.equal(isHostnameOrIp(text), isIP(text) === 6, `node:net disagrees about ${text}`);
  const names = texts.filter(isHostnameOrIp);
  const certificate = new X509Certificate(
    issueNodeCertificate({ authority, publicKey, node: NODE, names, nowMs, days: 1 }),
  );
  assert.deepEqual(verifyNode(certificate, { authorities: [authority.certificate], nowMs }), NODE);
  assert.equal(certificate.validFromDate.getTime(), nowMs - HOUR_MS);
  assert.equal(certificate.validToDate.getTime(), nowMs + 24 * HOUR_MS);
  const read = certificate.subjectAltName?.split(', ').slice(1, -1);
  assert.deepEqual(
    read?.map((name) => name.replace(/^IP Address:(.*)/, (_, address) => normalizeAddress(address))),
    names.map((name) => (/:|^[\d.]+$/.test(name) ? normalizeAddress(name) : `DNS:${name}`)),
  );
}

/** Returns the signed part of one of our certificates. It and the certificate both have a two-byte length. */
function signedBytesOf({ raw }: X509Certificate): Buffer {
  return raw.subarray(4, 8 + raw.readUInt16BE(6));
}

function checkVerification(der: Buffer, original: X509Certificate): void {
  let changed: X509Certificate;
  try {
    changed = new X509Certificate(der);
  } catch {
    return;
  }
  const [certificate, voucher] = original === leaf ? [changed, crossSigned] : [leaf, changed];
  const result = verifyNode(certificate, { authorities: [olderCa.toString()], vouchers: [voucher], nowMs: NOW_MS });
  if (isRejection(result)) assert(!changed.raw.equals(original.raw), 'rejected the original chain');
  else assert(changed.raw.includes(signedBytesOf(original)), 'accepted a certificate that the CA did not sign');
}

export const target: FuzzTarget = {
  sources: ['security/certificates/'],
  dictionary: ['::', ':ffff:', '1.2.3.4', '.', ' ', 'a'.repeat(63)],
  seeds: () => [
    ...['', 'node-1.example.com 10.0.0.1', '::1 fe80::1:2 ::ffff:10.0.0.1 *.example.com'].map((names) =>
      Buffer.concat([Buffer.alloc(5), Buffer.from(names)]),
    ),
    Buffer.concat([Buffer.of(1), leaf.raw]),
    Buffer.concat([Buffer.of(2), crossSigned.raw]),
  ],
  check(input) {
    const [selector, rest] = [input[0], input.subarray(1)];
    if (selector === 0) checkEncoding(rest);
    else checkVerification(rest, selector === 1 ? leaf : crossSigned);
  },
};
