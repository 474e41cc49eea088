/** Implements `image push`. */

import { formatBytes } from '../../../base/text/format.js';
import { sh } from '../../../base/text/shell-word.js';
import { formatClusterImageName } from '../../../wire/cluster-images.js';
import { formatJsonOrYaml } from '../../shared/output/output-format.js';
import type { ClusterSession } from '../../shared/sessions/session.js';
import { type BuilderFlags, withBuilder } from './builder.js';
import { listPlatforms } from './call-agents.js';
import { parseImageArgument } from './cluster-images.js';
import { type ImageArchive, withImageArchive } from './image-archive.js';
import { pushLocalImage } from './local-image.js';
import { pushImage, warnOfOmittedRoles } from './push-image.js';

interface PushFlags extends BuilderFlags {
  readonly file?: string | undefined;
  readonly role?: readonly string[] | undefined;
  readonly json?: boolean | undefined;
}

export async function runImagePush(given: string, flags: PushFlags, session: ClusterSession): Promise<void> {
  const { console } = session;
  const { digest, repository, tag = 'latest' } = parseImageArgument(given);
  const name = formatClusterImageName({ digest, repository, tag });
  const roles = flags.role?.flatMap((list) => list.split(','));
  const push = (archive: ImageArchive) => pushImage(archive, { name, roles }, session);
  // A caller that cannot list the agents can still push.
  const pushed =
    flags.file === undefined
      ? await withBuilder(flags, (builder) => pushLocalImage(builder, given, { name, roles }, session))
      : await withImageArchive(flags.file, given, push, () => listPlatforms(session).catch(() => []));
  const { image, reference, uploadedBytes } = pushed;
  const json = {
    name,
    digest: image.digest,
    roles: image.roles,
    size_bytes: Number(image.size),
    uploaded_bytes: uploadedBytes,
  };
  console.printMessage(`Pushed ${name}: ${formatBytes(json.size_bytes)}, ${formatBytes(uploadedBytes)} uploaded.`);
  warnOfOmittedRoles(pushed, flags.file === undefined ? [given] : [given, '--file', flags.file], session);
  await console.print(flags.json === true ? await formatJsonOrYaml('json', json) : `${reference}\n`);
  console.hint(sh`Next: mesoctl app run NAME --image ${name}`);
}
