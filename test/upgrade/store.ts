/** Checks that the framework store writes nothing that a released master in the cluster could not read. */
import { MesoError } from '../../src/base/error.js';
import { Store } from '../../src/client/store.js';

/** `older` names the masters that run the release. A write must succeed if it is empty, and be rejected otherwise. */
export async function checkStore(
  masters: readonly { readonly address: string }[],
  older: readonly string[],
): Promise<void> {
  const store = new Store({ masters: masters.map(({ address }) => address).join(), namespace: 'upgrade' });
  try {
    const revision = await store.write([{ key: 'k', value: Buffer.from('v') }]);
    if (older.length > 0) throw new Error(`revision ${revision} was written, and ${older.join()} cannot read it`);
  } catch (error) {
    const isRefused = error instanceof MesoError && error.code === 'REFUSED';
    if (!isRefused || !older.some((name) => error.message.includes(`master ${name} runs a version`))) throw error;
  } finally {
    store.close();
  }
}
