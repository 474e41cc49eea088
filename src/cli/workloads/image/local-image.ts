/** Reads and pushes an image of the local builder. */

import { MesoError } from '../../../base/error.js';
import { fieldsOf } from '../../../base/json-object.js';
import { parseDiffIds } from '../../../runtime/provision/manifest.js';
import { withoutEmpty } from '../../../services/spec/warnings.js';
import { formatClusterImageName } from '../../../wire/cluster-images.js';
import type { ClusterSession } from '../../shared/sessions/session.js';
import type { Builder } from './builder.js';
import { type ImageArchive, withImageArchive } from './image-archive.js';
import { type PushedImage, type PushTarget, pushImage, requestPush } from './push-image.js';

const RUNTIME_KEYS =
  'Cmd Entrypoint Env ExposedPorts Healthcheck Labels Shell StopSignal User Volumes WorkingDir'.split(' ');

/** Pushes an image from the local builder. If the builder supports it, exports only the layers the masters lack. */
export async function pushLocalImage(
  builder: Builder,
  image: string,
  target: PushTarget,
  session: ClusterSession,
): Promise<PushedImage> {
  const push = (archive: ImageArchive) => pushImage(archive, target, session);
  const config = await readConfig(builder, image);
  if (config === undefined) return withExport(builder, image, push);
  const { image: stored, missing_layers: missing, omitted_roles } = await requestPush(config, [], target, session);
  if (stored !== undefined)
    return { image: stored, reference: formatClusterImageName(stored), uploadedBytes: 0, omittedRoles: omitted_roles };
  const omitted = parseDiffIds(config).filter((digest) => !missing.includes(digest));
  return withExport(builder, image, push, config, omitted).catch((error: unknown) => {
    // Retries with a full export: after a prune or a leader change, the masters may need a layer that was omitted.
    if (omitted.length === 0 || !(error instanceof MesoError) || error.code !== 'BAD_INPUT') throw error;
    return withExport(builder, image, push, config);
  });
}

/** Returns the configuration and the digest that a push would give the image. */
export async function describeLocalImage(builder: Builder, image: string) {
  const describe = async (archive: ImageArchive) => ({ config: archive.config, digest: await archive.digest() });
  return withExport(builder, image, describe, await readConfig(builder, image));
}

async function readConfig(builder: Builder, image: string): Promise<Buffer | undefined> {
  const config = await builder.inspect(image);
  return config === undefined ? undefined : normalizeConfig(config);
}

async function withExport<T>(
  builder: Builder,
  image: string,
  use: (archive: ImageArchive) => Promise<T>,
  config?: Buffer,
  omitted: readonly string[] = [],
): Promise<T> {
  return withImageArchive(await builder.export(image, config && omitted), image, (archive) =>
    use(archive.withConfig(config ?? normalizeConfig(JSON.parse(String(archive.config))))),
  );
}

/** Drops the times, the history and the ids of build containers, so that only layers and settings determine the digest. */
function normalizeConfig(written: unknown): Buffer {
  const { architecture, config, os, rootfs, variant } = fieldsOf(written);
  const settings = withoutEmpty(Object.fromEntries(RUNTIME_KEYS.map((key) => [key, fieldsOf(config)[key]])));
  const layers = { type: 'layers', diff_ids: fieldsOf(rootfs).diff_ids };
  return Buffer.from(JSON.stringify({ architecture, variant, os, config: settings, rootfs: layers }));
}
