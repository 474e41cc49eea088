/**
 * Creates X.509 certificates (RFC 5280) for CAs and for nodes, which use theirs as both server and client. All keys are
 * EC P-256. Node cannot create certificates, so the DER is assembled here.
 */
import {
  createHash,
  createPublicKey,
  generateKeyPairSync,
  type KeyObject,
  randomBytes,
  sign,
  X509Certificate,
} from 'node:crypto';
import { assert } from '../../base/assert.js';
import type { NodeRoleAndId } from '../identity.js';
import { bitString, element, explicit, implicit, objectId, sequence, TAG, time, toPem } from './der.js';
import { nodeRoleHostname, parseSubjectAltName, type SubjectAltName } from './names.js';

const DAY_MS = 24 * 3_600_000;
export const CA_VALIDITY_DAYS = 20 * 365;
export const NODE_VALIDITY_DAYS = 365;
/** Certificates are backdated by this much to tolerate clock skew. */
const VALID_BEFORE_MS = 3_600_000;

/** A certificate authority (CA): its certificate and private key, in PEM. */
export interface CertificateAuthority {
  readonly certificate: string;
  readonly key: string;
}

export interface PemKeyPair {
  readonly key: string;
  readonly publicKey: string;
}

export function createKeyPair(): PemKeyPair {
  const { privateKey, publicKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
  return {
    key: privateKey.export({ type: 'pkcs8', format: 'pem' }).toString(),
    publicKey: publicKey.export({ type: 'spki', format: 'pem' }).toString(),
  };
}

export function createCertificateAuthority({
  nowMs,
  days = CA_VALIDITY_DAYS,
}: {
  nowMs: number;
  days?: number;
}): CertificateAuthority {
  const { key, publicKey } = createKeyPair();
  const spki = spkiOf(createPublicKey(publicKey));
  const name = caNameOf(spki);
  const certificate = signed(key, {
    issuer: name,
    subject: name,
    validFromMs: nowMs - VALID_BEFORE_MS,
    validUntilMs: nowMs + days * DAY_MS,
    spki,
    extensions: caExtensions(spki),
  });
  return { certificate, key };
}

/**
 * Cross-signs the new CA certificate `next` with the old CA, so that any TLS client that trusts the old CA can build a
 * chain (RFC 4210, 4.4: "new with old"). The result expires with the earlier of the two CAs.
 */
export function crossSign(authority: CertificateAuthority, next: string, nowMs: number): string {
  const [older, newer] = [new X509Certificate(authority.certificate), new X509Certificate(next)];
  const [olderSpki, spki] = [spkiOf(older.publicKey), spkiOf(newer.publicKey)];
  return signed(authority.key, {
    issuer: caNameOf(olderSpki),
    subject: caNameOf(spki),
    validFromMs: nowMs - VALID_BEFORE_MS,
    validUntilMs: Math.min(Date.parse(older.validTo), Date.parse(newer.validTo)),
    spki,
    extensions: [...caExtensions(spki), issuedBy(olderSpki)],
  });
}

export interface IssueOptions {
  readonly authority: CertificateAuthority;
  /** A PEM public key that satisfies `isP256PublicKey`. */
  readonly publicKey: string;
  readonly node: NodeRoleAndId;
  /**
   * Host names and IP addresses that satisfy `isHostnameOrIp`. They are for browsers and other tools; nodes verify
   * only `node`.
   */
  readonly names: readonly string[];
  readonly nowMs: number;
  readonly days?: number;
}

/** Issues a node certificate. It never outlives its CA, so verifiers need not check the CA's validity period. */
export function issueNodeCertificate({
  authority,
  publicKey,
  node,
  names,
  nowMs,
  days = NODE_VALIDITY_DAYS,
}: IssueOptions): string {
  assert(isP256PublicKey(publicKey), 'a node certificate requires a P-256 public key');
  const issuer = new X509Certificate(authority.certificate);
  const issuerSpki = spkiOf(issuer.publicKey);
  const spki = spkiOf(createPublicKey(publicKey));
  const all: SubjectAltName[] = [
    { kind: 'uri', text: nodeUriOf(node) },
    ...[...names, nodeRoleHostname(node.role)].map(parseSubjectAltName),
  ];
  return signed(authority.key, {
    issuer: caNameOf(issuerSpki),
    subject: distinguishedName(`mesoctl ${node.role} ${node.id}`),
    validFromMs: nowMs - VALID_BEFORE_MS,
    validUntilMs: Math.min(nowMs + days * DAY_MS, Date.parse(issuer.validTo)),
    spki,
    extensions: [
      extension('2.5.29.19', true, sequence()), // basicConstraints: not a CA
      extension('2.5.29.15', true, bitString(Buffer.from([0x80]), 7)), // keyUsage: digitalSignature
      extension('2.5.29.37', false, sequence(objectId('1.3.6.1.5.5.7.3.1'), objectId('1.3.6.1.5.5.7.3.2'))), // server, client
      extension('2.5.29.17', false, sequence(...all.map(generalName))),
      extension('2.5.29.14', false, element(TAG.octetString, keyIdOf(spki))),
      issuedBy(issuerSpki),
    ],
  });
}

/** Derives the PEM public key from a private key. */
export function publicKeyOf(key: string): string {
  return createPublicKey(key).export({ type: 'spki', format: 'pem' }).toString();
}

/** Whether `pem` is a P-256 public key. Rejects private keys and certificates, which `createPublicKey` would accept. */
export function isP256PublicKey(pem: string): boolean {
  if (!pem.trimStart().startsWith('-----BEGIN PUBLIC KEY-----')) return false;
  try {
    return createPublicKey(pem).asymmetricKeyDetails?.namedCurve === 'prime256v1';
  } catch {
    return false;
  }
}

/** Returns the URI that identifies a node. It is the first subject alternative name of its certificate. */
export function nodeUriOf({ role, id }: NodeRoleAndId): string {
  return `mesoctl://${role}/${id}`;
}

/** Returns the CA pin used in join tokens: the base64url SHA-256 of the certificate's public key. */
export function computeCaPin(certificate: string | X509Certificate): string {
  const read = typeof certificate === 'string' ? new X509Certificate(certificate) : certificate;
  return createHash('sha256').update(spkiOf(read.publicKey)).digest('base64url');
}

function spkiOf(key: KeyObject): Buffer {
  return key.export({ type: 'spki', format: 'der' });
}

/** Computes a key identifier. RFC 5280, 4.2.1.2 allows any short digest. */
function keyIdOf(spki: Buffer): Buffer {
  return createHash('sha256').update(spki).digest().subarray(0, 20);
}

/** Derives a unique CA subject from its key, so that OpenSSL picks the right one among several trusted CAs. */
function caNameOf(spki: Buffer): Buffer {
  return distinguishedName(`mesoctl authority ${keyIdOf(spki).toString('hex').slice(0, 8)}`);
}

interface Parts {
  readonly issuer: Buffer;
  readonly subject: Buffer;
  readonly validFromMs: number;
  readonly validUntilMs: number;
  readonly spki: Buffer;
  readonly extensions: readonly Buffer[];
}

function signed(key: string, parts: Parts): string {
  const algorithm = sequence(objectId('1.2.840.10045.4.3.2')); // ecdsa-with-SHA256
  const body = sequence(
    explicit(0, element(TAG.integer, Buffer.from([2]))), // version 3
    element(TAG.integer, serial()),
    algorithm,
    parts.issuer,
    sequence(time(parts.validFromMs), time(parts.validUntilMs)),
    parts.subject,
    parts.spki,
    explicit(3, sequence(...parts.extensions)),
  );
  return toPem('CERTIFICATE', sequence(body, algorithm, bitString(sign('sha256', body, key))));
}

/** Returns a serial number with 126 random bits. The first byte makes it a minimal positive DER integer. */
function serial(): Buffer {
  const bytes = randomBytes(16);
  bytes[0] = ((bytes[0] ?? 0) & 0x3f) | 0x40;
  return bytes;
}

function caExtensions(spki: Buffer): readonly Buffer[] {
  return [
    extension('2.5.29.19', true, sequence(element(TAG.boolean, Buffer.from([0xff])))), // basicConstraints: a CA
    extension('2.5.29.15', true, bitString(Buffer.from([0x06]), 1)), // keyUsage: keyCertSign, cRLSign
    extension('2.5.29.14', false, element(TAG.octetString, keyIdOf(spki))),
  ];
}

/** Builds the authorityKeyIdentifier extension. */
function issuedBy(spki: Buffer): Buffer {
  return extension('2.5.29.35', false, sequence(implicit(0, keyIdOf(spki))));
}

function distinguishedName(commonName: string): Buffer {
  return sequence(element(TAG.set, sequence(objectId('2.5.4.3'), element(TAG.utf8String, Buffer.from(commonName)))));
}

function extension(id: string, critical: boolean, value: Uint8Array): Buffer {
  const flag = critical ? [element(TAG.boolean, Buffer.from([0xff]))] : [];
  return sequence(objectId(id), ...flag, element(TAG.octetString, value));
}

function generalName(name: SubjectAltName): Buffer {
  if (name.kind === 'address') return implicit(7, name.bytes);
  return implicit(name.kind === 'uri' ? 6 : 2, Buffer.from(name.text));
}

/** Returns the end of a PEM certificate's validity, in Unix seconds. */
export function validUntilOf(certificate: string): number {
  return Date.parse(new X509Certificate(certificate).validTo) / 1000;
}
