/**
 * Decides whether a master runs the services subprocess. It is on by default, except where that could do harm: an
 * upgrade must not take the port of a Marathon on the same machine, and a master that requires credentials must not
 * expose an unauthenticated port.
 */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { MesoError } from '../../base/error.js';
import { writeDurably } from '../../base/system/durable-file.js';
import type { MasterConfig } from '../config/master-config.js';
import { registryFile } from './registry/registry-location.js';

type Settings = Pick<
  MasterConfig,
  | 'authenticatesFrameworks'
  | 'authenticatesHttpFrameworks'
  | 'authenticatesOperators'
  | 'authenticatesReaders'
  | 'dnsPort'
  | 'services'
  | 'workDir'
>;

const MARK = 'services';
const MARK_TEXT = 'A master on this directory runs apps and jobs, unless it is started with --no-services.\n';

/**
 * Returns whether to run services. Call it before the registry is opened. Throws BAD_INPUT if they are requested but
 * cannot run.
 */
export async function shouldRunServices(settings: Settings, isSecured: boolean): Promise<boolean> {
  const { dnsPort, workDir } = settings;
  if (dnsPort !== undefined && settings.services === false)
    throw new MesoError(
      'BAD_INPUT',
      '--dns-port conflicts with --no-services, because the built-in scheduler serves DNS',
      {
        suggestions: ['remove one of the two flags'],
      },
    );
  const services = dnsPort === undefined ? settings.services : true;
  // The subprocess has credentials only in a secured cluster.
  const isLockedOut = !isSecured && demandsCredentials(settings);
  const flag = settings.services === true ? '--services' : '--dns-port';
  if (isLockedOut && services === true)
    throw new MesoError(
      'BAD_INPUT',
      `${flag}: this master requires authentication, but its built-in scheduler would have no credentials`,
      {
        suggestions: ['--security optional', 'run mesoctl services start as a logged-in user'],
      },
    );
  const wasMarked = existsSync(servicesMarkerPath(workDir));
  const isMarked = wasMarked || services === true || !existsSync(registryFile(workDir));
  if (isMarked && !wasMarked) await writeServicesMarker(workDir);
  return services ?? (isMarked && !isLockedOut);
}

/** Marks a work directory as running services by default. Also used when restoring a cluster that ran them. */
export function writeServicesMarker(workDir: string): Promise<void> {
  return writeDurably(servicesMarkerPath(workDir), MARK_TEXT);
}

export function servicesMarkerPath(workDir: string): string {
  return join(workDir, MARK);
}

function demandsCredentials(settings: Settings): boolean {
  const { authenticatesFrameworks, authenticatesHttpFrameworks, authenticatesOperators, authenticatesReaders } =
    settings;
  return [authenticatesFrameworks, authenticatesHttpFrameworks, authenticatesOperators, authenticatesReaders].includes(
    true,
  );
}
