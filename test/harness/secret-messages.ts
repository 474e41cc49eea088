/** Builds the parts of a task that use secrets, sets secrets, and searches directories for leaked values. */

import { spawnSync } from 'node:child_process';
import type * as mesos from '../../src/wire/gen/mesos.js';
import { postJson } from './api.mjs';

export function secretReference(name: string, key?: string): mesos.Secret {
  return { type: 'REFERENCE', reference: { name, key } };
}

export function secretValue(content: string | Uint8Array): mesos.Secret {
  return { type: 'VALUE', value: { data: Buffer.from(content) } };
}

export function secretVolume(container_path: string, secret: mesos.Secret): mesos.Volume {
  return { container_path, mode: 'RO', source: { type: 'SECRET', secret } };
}

export function commandWithSecrets(value: string, secrets: Readonly<Record<string, mesos.Secret>>): mesos.CommandInfo {
  const variables = Object.entries(secrets).map(([name, secret]) => ({ name, type: 'SECRET' as const, secret }));
  return { value, environment: { variables } };
}

export async function setSecret(
  masterUrl: string,
  name: string,
  content: string | Uint8Array,
  roles?: readonly string[],
): Promise<void> {
  const set_secret = { name, value: Buffer.from(content).toString('base64'), roles };
  const { status, text } = await postJson(`${masterUrl}/api/mesoctl/v1`, { type: 'SET_SECRET', set_secret });
  if (status !== 200) throw new Error(`SET_SECRET: ${status} ${text}`);
}

/** Lists the files below `directory` that contain the text, plain or as base64. Links below it are not followed. */
export function filesContaining(directory: string, text: string): readonly string[] {
  const args = ['-rlF', '-e', text, '-e', btoa(text), directory];
  return spawnSync('grep', args, { encoding: 'utf8' }).stdout.split('\n').filter(Boolean);
}
