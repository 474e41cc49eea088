/** Applies the secret and file flags to the document of an app or job. Pure. */

import type { FileMap, FileSpec } from '../../../services/spec/common-spec.js';
import { directoryPrefix } from '../../../services/spec/secrets/file-map.js';
import { requireImageForPullSecret, type SecretInput } from '../secret/secret-input.js';
import { foreignSetting, setForeignSetting, type Workload } from './foreign-settings.js';

export function applySecretFlags(document: Workload, input: SecretInput): void {
  const { image } = document;
  const { pullSecret } = input;
  requireImageForPullSecret(input, image !== undefined);
  const env = new Map(Object.entries(document.env ?? {}));
  for (const [name, source] of input.variables)
    if (source !== undefined) env.set(name, { secret: keyFor(document, source) });
    else if (typeof env.get(name) === 'object') env.delete(name);
  document.env = Object.fromEntries(env);
  document.files = editFiles(document, input);
  if (pullSecret !== undefined && image !== undefined)
    document.image = {
      ...(typeof image === 'string' ? { name: image } : image),
      pull_secret: pullSecret === '' ? undefined : keyFor(document, pullSecret),
    };
  // Removes Marathon secret volumes at the `--secret-file` paths, because they are another way to declare those files.
  const paths = input.files.filter(({ flag }) => flag === '--secret-file').map(({ path }) => path);
  const volumes = foreignSetting(document, 'volumes');
  setForeignSetting(
    document,
    'volumes',
    volumes?.filter((one) => !('secret' in one && paths.includes(one.containerPath))),
  );
}

/**
 * Returns the key by which the document refers to the secret `source`: its key in Marathon's `secrets` map, or else its
 * name. If that name is the key of another secret, declares a new key.
 */
function keyFor(document: Workload, source: string): string {
  const declared = foreignSetting(document, 'secrets') ?? {};
  let key = Object.keys(declared).find((one) => declared[one]?.source === source) ?? source;
  while (Object.hasOwn(declared, key) && declared[key]?.source !== source) key += '+';
  if (key !== source) setForeignSetting(document, 'secrets', { ...declared, [key]: { source } });
  return key;
}

/** Applies the file flags. A file that is set again keeps its mode, unless the flag has one. */
function editFiles(document: Workload, input: SecretInput): FileMap {
  const files = new Map<string, FileSpec>(Object.entries(document.files ?? {}));
  const replaced = new Map<string, FileSpec>();
  for (const { flag, path } of input.files)
    for (const [own, file] of files) {
      const isSameKind = (file.secret !== undefined) === (flag === '--secret-file');
      if (isSameKind && (own === path || own.startsWith(directoryPrefix(path)))) {
        replaced.set(`${flag} ${own}`, file);
        files.delete(own);
      }
    }
  for (const { entries, flag, mode: given, path } of input.files)
    for (const [own, file] of entries) {
      // A file copied as part of a local directory, such as a placeholder, must not replace a secret file at the same
      // path.
      if (own !== path && files.get(own)?.secret !== undefined) continue;
      const mode = given ?? replaced.get(`${flag} ${own}`)?.mode ?? file.mode;
      files.set(own, { ...file, mode, secret: file.secret && keyFor(document, file.secret) });
    }
  return Object.fromEntries(files);
}
