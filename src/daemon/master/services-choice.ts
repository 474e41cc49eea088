/**
 * Whether a master has the process of services beside it. It has, unless somebody says otherwise or it would do harm: an upgrade must not take the
 * port of a Marathon that runs on the same machine, and no port may be open where the master asks for credentials.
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

/** Before the registry is opened. Throws BAD_INPUT where they are asked for and cannot be had. */
export async function chooseServices(settings: Settings, isSecured: boolean): Promise<boolean> {
  const { dnsPort, workDir } = settings;
  if (dnsPort !== undefined && settings.services === false)
    throw new MesoError('BAD_INPUT', '--dns-port: services answer DNS, and --no-services turns them off', {
      suggestions: ['leave out one of the two'],
    });
  const services = dnsPort === undefined ? settings.services : true;
  // Only in a secured cluster their process has something to show.
  const isLockedOut = !isSecured && demandsCredentials(settings);
  const flag = settings.services === true ? '--services' : '--dns-port';
  if (isLockedOut && services === true)
    throw new MesoError('BAD_INPUT', `${flag}: this master demands credentials, and its services would have none`, {
      suggestions: ['--security optional', 'mesoctl services start, by somebody who is logged in'],
    });
  const wasMarked = existsSync(servicesMark(workDir));
  const isMarked = wasMarked || services === true || !existsSync(registryFile(workDir));
  if (isMarked && !wasMarked) await markForServices(workDir);
  return services ?? (isMarked && !isLockedOut);
}

/** Also of a work directory that is restored from a cluster which had them. */
export function markForServices(workDir: string): Promise<void> {
  return writeDurably(servicesMark(workDir), MARK_TEXT);
}

export function servicesMark(workDir: string): string {
  return join(workDir, MARK);
}

function demandsCredentials(settings: Settings): boolean {
  const { authenticatesFrameworks, authenticatesHttpFrameworks, authenticatesOperators, authenticatesReaders } =
    settings;
  return [authenticatesFrameworks, authenticatesHttpFrameworks, authenticatesOperators, authenticatesReaders].includes(
    true,
  );
}
