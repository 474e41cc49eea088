/** Selects one of several images in an archive, by the names that each program writes. */
import { Readable } from 'node:stream';
import { expect, test } from 'vitest';
import { readOciLayout } from '../../../src/runtime/provision/archive/oci-layout.js';
import { ociFiles } from '../../contract/images/saved-image.js';

const REF_NAME = 'org.opencontainers.image.ref.name';

test.each([
  ['Docker', `"io.containerd.image.name":"docker.io/shop/$1:1.9","${REF_NAME}":"1.9"`],
  ['podman', `"${REF_NAME}":"localhost/shop/$1:1.9"`],
])('images with the same tag are distinguished in an archive of %s', async (_, annotations) => {
  const image = (User: string) => ({ layers: [Buffer.alloc(1024)], config: { User } });
  const entries = ociFiles({ api: image('api'), web: image('web') });
  const find = (name: string) => {
    const text = String(entries.find(({ path }) => path === name)?.data);
    const data = Buffer.from(text.replaceAll(new RegExp(`"${REF_NAME}":"(api|web)"`, 'g'), annotations));
    return { size: data.length, bytes: () => Readable.from([data]) };
  };
  const read = (name: string) => readOciLayout({ find, close: () => undefined }, name);
  for (const name of ['api', 'web'])
    expect(String((await read(`shop/${name}:1.9`))?.config)).toContain(`"User":"${name}"`);
  await expect(read('shop/other:1.9')).rejects.toThrow('not found in the archive');
});
