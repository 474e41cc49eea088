/** A virtual environment with scikit-learn, and an image that has only the same Python. */
import { readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { execa } from 'execa';
import { savedFiles } from '../../contract/images/saved-image.js';
import { installPython } from '../../harness/python.js';
import { tar } from '../../unit/fetcher/archives.js';
import { buildOnce } from '../build-once.js';

/** $1 is the prefix of Python, which the image has in /usr/local. */
const BUILD = String.raw`
"$1/bin/python3" -m venv --without-pip venv
"$1/bin/python3" -m pip --python venv install --quiet --disable-pip-version-check --no-compile \
  scikit-learn==1.10.0 joblib==1.6.0 cloudpickle==3.1.3
stdlib=$(venv/bin/python -c 'import sysconfig; print(sysconfig.get_path("stdlib"))')
libraries=$(ldd "$1/bin/python3" "$stdlib"/lib-dynload/zlib.*.so | grep -o '/[^ ]* (' | tr -d '(' | xargs realpath -s | sort -u)
tar -chf layer.tar --exclude 'config-*' --exclude test --exclude site-packages --transform "s|^$(echo "$1" | cut -c 2-)|usr/local|" \
  "$1/bin/python3" "$stdlib" $libraries`;

/** Resolves with the interpreter, and with a directory for `--docker-registry` that has the image `python:3`. */
export async function buildEnvironment(): Promise<{ readonly python: string; readonly images: string }> {
  const directory = await buildOnce(
    'pool',
    ['test/clients/pool/environment.ts', 'test/harness/python.ts'],
    async (cwd) => {
      await execa('sh', ['-ec', BUILD, 'sh', dirname(dirname(await installPython()))], { cwd });
      const image = { layers: [readFileSync(join(cwd, 'layer.tar'))], config: { User: '1234' } };
      writeFileSync(join(cwd, 'python:3.tar'), tar(savedFiles({ 'python:3': image })));
    },
  );
  return { python: join(directory, 'venv/bin/python'), images: directory };
}
