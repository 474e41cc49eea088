/** Delays the requests that need the job archive until it is loaded, which happens after a takeover. */

import { MesoError } from '../../base/error.js';
import type { ActiveScheduler } from '../shell/services.js';
import { ErrorReply, isErrorReply, type Reply } from './reply.js';

type Route = () => Reply | Promise<Reply | undefined> | undefined;

/** Resolves once the archive is loaded, or to a 503 if that takes too long. */
export async function waitForArchive(services: ActiveScheduler): Promise<ErrorReply | undefined> {
  try {
    if (!services.jobs.archive.isLoaded) await services.loadArchive?.();
    return undefined;
  } catch (error) {
    if (!(error instanceof MesoError)) throw error;
    return new ErrorReply(503, error.message, {}, { 'Retry-After': '1' }, error);
  }
}

/** Runs a route, and repeats it with the archive if it was refused after a lookup that the archive might have answered. */
export function runWithArchive(services: ActiveScheduler, route: Route): ReturnType<Route> {
  const { archive } = services.jobs;
  if (archive.isLoaded) return route();
  const { misses } = archive;
  return Promise.resolve(route()).then(async (reply) => {
    const mayBeWrong = archive.misses > misses && isErrorReply(reply) && [404, 422].includes(reply.status);
    return mayBeWrong ? ((await waitForArchive(services)) ?? route()) : reply;
  });
}
