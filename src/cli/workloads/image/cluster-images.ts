/**
 * Lists, prunes and removes the images that the masters store. Asks the scheduler which apps and jobs use each image.
 */
import { MesoError } from '../../../base/error.js';
import { groupBy } from '../../../base/group-by.js';
import { isRejection } from '../../../base/rejection.js';
import {
  formatAgeSince,
  formatBytes,
  formatCountWithNoun,
  subjectName,
  workloadName,
} from '../../../base/text/format.js';
import { sh } from '../../../base/text/shell-word.js';
import type { OperatorClient } from '../../../client/operator-client.js';
import { shortDigest } from '../../../services/api/messages/image-messages.js';
import type { ClusterImageUse } from '../../../services/api/reports.js';
import { type Column, textColumn } from '../../../views/fields/field.js';
import { toJsonTimestamp } from '../../../views/fields/json.js';
import type { Severity } from '../../../views/fields/rows.js';
import { type ClusterImageName, formatClusterImageName, parseClusterImageName } from '../../../wire/cluster-images.js';
import type { ClusterImage, PruneImages } from '../../../wire/gen/mesoctl-images.js';
import { findServicesSession, send } from '../../shared/sessions/services-session.js';
import type { ClusterSession, SessionFlags } from '../../shared/sessions/session.js';
import { callImageStore, findClusterImage } from './image-store-calls.js';
import { type ImageListFlags, printImageRows } from './list-images.js';

type Session = ClusterSession<OperatorClient>;
type Flags = ImageListFlags & SessionFlags;
type DeleteFlags = Flags & { readonly force: boolean };
type PruneFlags = Flags & { readonly 'keep-earlier'?: number | undefined; readonly deleted?: boolean | undefined };
type Use = ClusterImageUse & ClusterImageName;

interface Row {
  readonly image: ClusterImage;
  readonly uses: readonly Use[];
  readonly severity: Severity;
}

const COLUMNS: readonly Column<Row>[] = [
  textColumn('name', 1, ({ image: { repository, tags = [] } }) => [repository, tags.join()].filter(Boolean).join(':')),
  textColumn('digest', 2, ({ image }) => shortDigest(image.digest), { width: 12 }),
  textColumn('size', 2, ({ image }) => formatBytes(Number(image.size)), { align: 'right' }),
  textColumn('pushed', 3, ({ image }, { now }) => formatAgeSince(image.pushed_at, now), { align: 'right' }),
  textColumn('by', 4, ({ image }) => image.pushed_by ?? '-'),
  textColumn('used-by', 2, (row, { isTerminal }) => describeUsers(row, isTerminal) || '-', { isFlexible: true }),
  textColumn('copies', 1, ({ image: { copies } }) => (copies === 0 ? 'lost' : String(copies ?? '-'))),
  textColumn('roles', 5, ({ image }) => image.roles?.join() ?? ''),
];

export async function listClusterImages(flags: Flags, session: Session): Promise<void> {
  const { images = [] } = await callImageStore({ type: 'LIST_IMAGES' }, session);
  const uses = await fetchUses(flags, session).catch((error: unknown) => {
    if (!(error instanceof MesoError)) throw error;
    session.console.printMessage(`mesoctl: warning: cannot show the apps and jobs that use images: ${error.message}`);
    return [];
  });
  if (images.length === 0) session.console.printMessage('No images. Add one with: mesoctl image push NAME');
  await print(rowsOf(images, uses), flags, session);
}

export async function pruneClusterImages(flags: PruneFlags, session: Session): Promise<void> {
  const { images = [] } = await callImageStore({ type: 'LIST_IMAGES' }, session);
  const uses = await fetchUses(flags, session);
  const expired = findExpiredUses(rowsOf(images, uses), flags);
  const kept = uses?.filter((use) => !expired.has(use));
  const deleted = await prune({}, kept, session);
  session.console.printMessage(
    deleted.length === 0 ? 'Nothing to remove.' : `Removed ${formatCountWithNoun(deleted.length, 'image')}:`,
  );
  await print(rowsOf(deleted), flags, session);
  const tagged = rowsOf(images, kept).filter(
    (row) => row.image.tags?.length && !row.image.tasks && row.uses.length === 0,
  );
  if (tagged.length > 0)
    session.console.printMessage(
      `Kept ${formatCountWithNoun(tagged.length, 'unused image')} with a tag. Find tags with "mesoctl image list --cluster", and remove them with "mesoctl image delete NAME...".`,
    );
}

/**
 * Returns the uses of earlier images that exceed `--keep-earlier`: all but the newest `count` per app or job and
 * repository, and with `--deleted` all of deleted apps. `rows` must be newest first within each repository.
 */
function findExpiredUses(rows: readonly Row[], flags: PruneFlags): ReadonlySet<Use> {
  const count = flags['keep-earlier'] ?? Number.POSITIVE_INFINITY;
  const earlier = rows.flatMap(({ uses }) => uses.filter(({ isCurrent }) => !isCurrent));
  const histories = groupBy(earlier, ({ id, repository }) => `${id} ${repository}`);
  const surplus = [...histories.values()].flatMap((uses) =>
    uses.filter(({ isDeleted }, i) => (isDeleted && flags.deleted) || i >= count),
  );
  return new Set(surplus.filter(({ isNeeded }) => !isNeeded));
}

/** Deletes the images in order, and stops at the first that cannot be deleted. */
export async function deleteClusterImages(names: readonly string[], flags: DeleteFlags, session: Session) {
  for (const name of names) parseImageArgument(name);
  const deleted: ClusterImage[] = [];
  for (const name of new Set(names)) deleted.push(...(await deleteClusterImage(name, flags, session)));
  if (flags.json) await print(rowsOf(deleted), flags, session);
}

/**
 * Deletes an image by digest, or removes a tag and then the image if it is unused and has no other tag. Throws REFUSED
 * if an app or job depends on `name`. `--force` ignores all uses by apps and jobs.
 */
async function deleteClusterImage(name: string, flags: DeleteFlags, session: Session) {
  const { digest, tag = 'latest' } = parseImageArgument(name);
  const image = await findClusterImage(name, session);
  const uses = flags.force ? [] : await fetchUses(flags, session);
  const broken = rowsOf([image], uses)
    .flatMap((row) => row.uses)
    .filter((use) => digest !== undefined || (use.digest === undefined && (use.tag ?? 'latest') === tag));
  if (broken.length > 0)
    throw new MesoError(
      'REFUSED',
      `cannot delete image ${name}: it is used by ${describeUsers({ image, uses: broken })}`,
      {
        suggestions: [sh`mesoctl image delete ${name} --force`],
      },
    );
  const deleted = await prune({ name }, uses, session);
  session.console.printMessage(
    deleted.length > 0
      ? `Deleted ${name}.`
      : `Untagged ${name}. The image remains, because it is used or has another tag.`,
  );
  return deleted;
}

export function parseImageArgument(name: string): ClusterImageName {
  const parsed = parseClusterImageName(name);
  if (isRejection(parsed)) throw new MesoError('BAD_INPUT', parsed.message);
  return parsed;
}

async function prune(
  request: PruneImages,
  uses: readonly Use[] | undefined,
  session: Session,
): Promise<readonly ClusterImage[]> {
  const keep = [...new Set(uses?.flatMap(({ digest, repository }) => (digest ? `${repository}@${digest}` : [])))];
  const prune_images = { ...request, keep, assumes_no_scheduler: uses === undefined };
  return (await callImageStore({ type: 'PRUNE_IMAGES', prune_images }, session)).images ?? [];
}

/**
 * Fetches the uses of cluster images by apps and jobs. Returns undefined if no scheduler is visible, and throws if it
 * does not respond.
 */
async function fetchUses(flags: Flags, cluster: Session): Promise<readonly Use[] | undefined> {
  const session = await findServicesSession(flags, cluster);
  const uses = session && (await send(session, (signal) => session.services.imageUses(signal)));
  return uses?.flatMap((use) => {
    const name = parseClusterImageName(use.image);
    return isRejection(name) ? [] : { ...use, ...name };
  });
}

function rowsOf(images: readonly ClusterImage[], all: readonly Use[] = []): readonly Row[] {
  const byVersion = groupBy(all, ({ digest, repository, tag = 'latest' }) => `${repository} ${digest ?? tag}`);
  return images.map((image) => ({
    image,
    uses: [image.digest, ...(image.tags ?? [])].flatMap(
      (version) => byVersion.get(`${image.repository} ${version}`) ?? [],
    ),
    severity: image.copies === 0 ? 'bad' : 'normal',
  }));
}

function describeUsers({ image: { tasks }, uses }: Omit<Row, 'severity'>, isTerminal = false): string {
  const names = uses.map(
    ({ id, isCurrent }) => `${isTerminal ? workloadName(id) : subjectName('app', id)}${isCurrent ? '' : ' (earlier)'}`,
  );
  return names.length === 0 && tasks ? formatCountWithNoun(tasks, 'task') : [...new Set(names)].join(', ');
}

function print(rows: readonly Row[], flags: Flags, session: Session): Promise<void> {
  const json = rows.map(({ image, uses }) => ({
    repository: image.repository,
    digest: image.digest,
    tags: image.tags ?? [],
    roles: image.roles ?? [],
    size_bytes: Number(image.size),
    pushed: toJsonTimestamp(image.pushed_at),
    pushed_by: image.pushed_by ?? null,
    copies: image.copies ?? 0,
    tasks: image.tasks ?? 0,
    used_by: [...new Set(uses.map(({ id }) => id))],
  }));
  const names = rows.map(({ image }) => formatClusterImageName(image));
  return printImageRows({ rows, json, names, columns: COLUMNS }, flags, session);
}
