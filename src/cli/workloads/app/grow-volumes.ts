/** Applies `app set --volume-size` to shared volumes, whose sizes are not part of an app's definition. */
import { MesoError } from '../../../base/error.js';
import { invalidFlagError } from '../../../base/flags/bad-flag.js';
import { pause } from '../../../base/system/pause.js';
import { formatMegabytes } from '../../../base/text/format.js';
import type { ServicesSession } from '../../shared/sessions/services-session.js';

interface Growth {
  /** A name such as `shop:data`. */
  readonly volume: string;
  readonly sizeMb: number;
}

interface GrowOptions {
  readonly detach: boolean;
  readonly 'dry-run': boolean;
  readonly signal: AbortSignal;
  /** Ends the wait without an error. */
  readonly interrupt: AbortSignal | undefined;
}

const POLL_MS = 250;
const SHORTAGE_ADVICE =
  'Free disk space there, or move the volume and repeat this command. See: mesoctl help apps/move-data';

/** Throws if a volume does not exist or would shrink. */
export function planGrowth(
  project: string | undefined,
  sizes: ReadonlyMap<string, number>,
  session: ServicesSession,
  signal: AbortSignal,
): Promise<readonly Growth[]> {
  return Promise.all(
    Array.from(sizes, async ([name, sizeMb]) => {
      const volume = `${project}:${name}`;
      const { size = 0 } = await readVolume(volume, session, signal);
      if (sizeMb >= size) return { volume, sizeMb };
      throw invalidFlagError('--volume-size', `cannot shrink ${volume}: give at least ${formatMegabytes(size)}`);
    }),
  );
}

export async function growSharedVolumes(
  growths: readonly Growth[],
  session: ServicesSession,
  { detach, 'dry-run': isDryRun, interrupt, signal }: GrowOptions,
): Promise<void> {
  const { console, services } = session;
  for (const { sizeMb, volume } of growths) {
    if (!isDryRun) await services.growVolume(`/${volume}`, sizeMb, signal);
    console.printMessage(`volume ${volume}: grows to ${formatMegabytes(sizeMb)}.`);
  }
  for (const { sizeMb, volume } of isDryRun || detach ? [] : growths)
    for (let shown: string | undefined; !interrupt?.aborted; await pause(POLL_MS, signal)) {
      const { reason, size = 0 } = await readVolume(volume, session, signal);
      if (size >= sizeMb) break;
      if (reason !== undefined && reason !== shown)
        console.printMessage(`volume ${volume} waits: ${reason}. ${SHORTAGE_ADVICE}`);
      shown = reason;
    }
}

async function readVolume(volume: string, { services }: ServicesSession, signal: AbortSignal) {
  const { volumes } = await services.volumes(signal);
  const copy = volumes.find(({ appId, state }) => appId === `/${volume}` && (state === 'in-use' || state === 'spare'));
  if (copy !== undefined) return copy;
  throw new MesoError('NOT_FOUND', `cannot enlarge ${volume}: it has no usable copy`, {
    suggestions: ['mesoctl volume list'],
  });
}
