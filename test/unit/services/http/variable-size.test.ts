/** The plan's warning about a variable that Linux cannot pass to a program. */
import { expect, it } from 'vitest';
import { ROLE } from '../../../sim/services/reserving-cluster.js';
import { startNativePort } from './native-fixture.js';

it.each(['app', 'job'])('counts the bytes of the name and the value of a variable of the kind %s', async (kind) => {
  const { plan } = await startNativePort({});
  const value = `${'é'.repeat(65_534)}x`;
  const { json } = await plan([{ kind, name: 'a', role: ROLE, cmd: 'true', env: { A: value, AB: value } }]);
  expect(json).toMatchObject({ warnings: [{ path: ['documents', 0, 'env', 'AB'] }] });
});
