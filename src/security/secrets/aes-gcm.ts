/** Authenticated encryption with AES-256-GCM. A ciphertext is a random nonce, the tag and the encrypted data. */
import { createCipheriv, createDecipheriv, randomBytes } from 'node:crypto';

const NONCE_BYTES = 12;
const TAG_BYTES = 16;

export const AES_KEY_BYTES = 32;
/** The number of bytes by which a ciphertext is longer than its plaintext. */
export const CIPHERTEXT_OVERHEAD_BYTES = NONCE_BYTES + TAG_BYTES;

export function encrypt(key: Uint8Array, plaintext: Uint8Array, associatedData = ''): Buffer {
  const nonce = randomBytes(NONCE_BYTES);
  const cipher = createCipheriv('aes-256-gcm', key, nonce).setAAD(Buffer.from(associatedData));
  const encrypted = [cipher.update(plaintext), cipher.final()];
  return Buffer.concat([nonce, cipher.getAuthTag(), ...encrypted]);
}

/** Returns undefined if the key or the associated data is wrong, or if the ciphertext was modified. */
export function decrypt(key: Uint8Array, ciphertext: Uint8Array, associatedData = ''): Buffer | undefined {
  try {
    const nonce = ciphertext.subarray(0, NONCE_BYTES);
    const decipher = createDecipheriv('aes-256-gcm', key, nonce, { authTagLength: TAG_BYTES });
    decipher.setAAD(Buffer.from(associatedData));
    decipher.setAuthTag(ciphertext.subarray(NONCE_BYTES, CIPHERTEXT_OVERHEAD_BYTES));
    return Buffer.concat([decipher.update(ciphertext.subarray(CIPHERTEXT_OVERHEAD_BYTES)), decipher.final()]);
  } catch {
    return undefined;
  }
}
