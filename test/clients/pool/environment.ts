/** A virtual environment with scikit-learn, and an image that has only the same Python. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { execa } from 'execa';
import { savedFiles } from '../../contract/images/saved-image.js';
import { tar } from '../../unit/fetcher/archives.js';
import { buildOnce } from '../build-once.js';

const BUILD = String.raw`
/usr/bin/python3 -m venv --without-pip venv
venv/bin/python "$(ls /usr/share/python-wheels/pip-*.whl)/pip" install --quiet --disable-pip-version-check --no-compile \
  scikit-learn==1.9.1 joblib==1.6.0 cloudpickle==3.1.3
stdlib=$(venv/bin/python -c 'import sysconfig; print(sysconfig.get_path("stdlib"))')
libraries=$(ldd /usr/bin/python3 | grep -o '/[^ ]*')
tar -chf layer.tar --exclude 'config-*' --exclude test /usr/bin/python3 "$stdlib" $libraries`;

/** Resolves with the interpreter, and with a directory for `--docker-registry` that has the image `python:3`. */
export async function buildEnvironment(): Promise<{ readonly python: string; readonly images: string }> {
  const directory = await buildOnce('pool', ['test/clients/pool/environment.ts'], async (cwd) => {
    await execa('sh', ['-ec', BUILD], { cwd });
    const image = { layers: [readFileSync(join(cwd, 'layer.tar'))], config: { User: '1234' } };
    writeFileSync(join(cwd, 'python:3.tar'), tar(savedFiles({ 'python:3': image })));
  });
  return { python: join(directory, 'venv/bin/python'), images: directory };
}
