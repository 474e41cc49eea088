/** Encrypts keys for the holders of a CA key, with AES-256-GCM and an HKDF-derived key for each purpose. */
import { createPrivateKey, hkdfSync } from 'node:crypto';
import { AES_KEY_BYTES, decrypt, encrypt } from '../secrets/aes-gcm.js';

const NEXT_CA_PURPOSE = 'mesoctl: key of the next authority';
const DATA_KEY_PURPOSE = 'mesoctl: data key of secrets';

/** Encrypts the key of a new CA with the previous CA key `under`. Both are PEM. */
export function sealKey(key: string, under: string): Buffer {
  return encrypt(deriveKey(under, NEXT_CA_PURPOSE), Buffer.from(key));
}

/** Decrypts a sealed CA key. Returns undefined if `under` is the wrong key or the data was modified. */
export function unsealKey(sealed: Uint8Array, under: string): string | undefined {
  return decrypt(deriveKey(under, NEXT_CA_PURPOSE), sealed)?.toString('utf8');
}

/** Encrypts a data key of the secret store with the CA key `under`, which is PEM. */
export function sealDataKey(key: Uint8Array, under: string): Buffer {
  return encrypt(deriveKey(under, DATA_KEY_PURPOSE), key);
}

/** Decrypts a sealed data key. Returns undefined if `under` is the wrong key or the data was modified. */
export function unsealDataKey(sealed: Uint8Array, under: string): Buffer | undefined {
  return decrypt(deriveKey(under, DATA_KEY_PURPOSE), sealed);
}

/** Derives the AES key from the DER form, so that PEM formatting does not matter. */
function deriveKey(pem: string, purpose: string): Uint8Array {
  const secret = createPrivateKey(pem).export({ type: 'pkcs8', format: 'der' });
  return new Uint8Array(hkdfSync('sha256', secret, Buffer.alloc(0), purpose, AES_KEY_BYTES));
}
