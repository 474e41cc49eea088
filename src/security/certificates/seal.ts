/** Encrypts a new CA key for holders of the previous CA key, with AES-256-GCM and an HKDF-derived key. */
import { createCipheriv, createDecipheriv, createPrivateKey, hkdfSync, randomBytes } from 'node:crypto';

const NONCE_BYTES = 12;
const TAG_BYTES = 16;
const PURPOSE = 'mesoctl: key of the next authority';

/** Encrypts `key` with the previous CA key `under`. Both are PEM. */
export function sealKey(key: string, under: string): Buffer {
  const nonce = randomBytes(NONCE_BYTES);
  const cipher = createCipheriv('aes-256-gcm', keyFrom(under), nonce);
  const sealed = Buffer.concat([cipher.update(key, 'utf8'), cipher.final()]);
  return Buffer.concat([nonce, cipher.getAuthTag(), sealed]);
}

/** Decrypts a sealed key. Returns undefined if `under` is the wrong key or the data was modified. */
export function unsealKey(sealed: Uint8Array, under: string): string | undefined {
  const nonce = sealed.subarray(0, NONCE_BYTES);
  const tag = sealed.subarray(NONCE_BYTES, NONCE_BYTES + TAG_BYTES);
  try {
    const decipher = createDecipheriv('aes-256-gcm', keyFrom(under), nonce, { authTagLength: TAG_BYTES });
    decipher.setAuthTag(tag);
    const opened = [decipher.update(sealed.subarray(NONCE_BYTES + TAG_BYTES)), decipher.final()];
    return Buffer.concat(opened).toString('utf8');
  } catch {
    return undefined;
  }
}

/** Derives the AES key from the DER form, so that PEM formatting does not matter. */
function keyFrom(pem: string): Uint8Array {
  const secret = createPrivateKey(pem).export({ type: 'pkcs8', format: 'der' });
  return new Uint8Array(hkdfSync('sha256', secret, Buffer.alloc(0), PURPOSE, 32));
}
