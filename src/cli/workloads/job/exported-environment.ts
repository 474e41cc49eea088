/**
 * Implements `--export` of `job run` and `job schedule`. The caller's variables go into a private file in their home directory, which the run
 * loads (services/spec/run-command.ts). They never enter the job's definition, which colleagues can read.
 *
 * Once the request is accepted, an empty file `FILE@JOB` records the job that needs FILE.
 */

import { createHash, randomUUID } from 'node:crypto';
import { mkdir, readdir, rm, writeFile } from 'node:fs/promises';
import { homedir } from 'node:os';
import { join } from 'node:path';
import { getErrorMessage, MesoError } from '../../../base/error.js';
import { formatEnvironmentFile } from '../../../services/spec/run-command.js';
import { callAccountApi } from '../../shared/sessions/account-calls.js';
import { type ServicesSession, send } from '../../shared/sessions/services-session.js';
import { fetchJobsNamed } from './resolve-job.js';

/** The number of earlier files that one submission checks, so that its cost does not grow with theirs. */
const MAX_CHECKED_FILES = 20;
/** The errors that prove that the request changed nothing. */
const REFUSALS: ReadonlySet<string> = new Set(['BAD_INPUT', 'NOT_ALLOWED', 'NOT_FOUND', 'REFUSED']);

/** Saves the caller's variables, and calls `submit` with the path of the file. It must return the job that needs the file. */
export async function submitWithEnvironment<Response extends { readonly job?: string | undefined }>(
  session: ServicesSession,
  submit: (file: string) => Promise<Response>,
): Promise<Response> {
  const functions = Object.keys(process.env).flatMap((name) => /^BASH_FUNC_(.+?)(?:%%|\(\))$/.exec(name)?.[1] ?? []);
  if (functions.length > 0)
    session.console.printMessage(
      `mesoctl: warning: --export omits the shell functions ${functions.join(', ')}. A script that calls them must define them, for example by starting with "#!/bin/bash -l"`,
    );
  const directory = await findDirectory(session);
  const file = join(directory, randomUUID());
  try {
    await mkdir(directory, { recursive: true, mode: 0o700 });
    await writeFile(file, formatEnvironmentFile(process.env, process.umask()), {
      mode: 0o600,
      flag: 'wx',
      flush: true,
    });
  } catch (cause) {
    throw new MesoError(
      'REFUSED',
      `--export: cannot save your variables: ${getErrorMessage(cause)}. Use --env instead`,
      {
        cause,
      },
    );
  }
  const response = await submit(file).catch(async (error) => {
    if (error instanceof MesoError && REFUSALS.has(error.code)) await rm(file, { force: true });
    throw error;
  });
  try {
    // The marker comes first, because a file without one is never deleted.
    await writeFile(`${file}@${response.job}`, '');
    await deleteUnusedFiles(directory, session);
  } catch (error) {
    session.console.printMessage(`mesoctl: warning: cannot clean up ${directory}: ${getErrorMessage(error)}`);
  }
  return response;
}

/**
 * Each cluster and account has its own directory, because the job of another would look deleted. XDG_STATE_HOME is
 * ignored, because it is often local to a machine.
 */
async function findDirectory(session: ServicesSession): Promise<string> {
  const { cluster } = session;
  const { cluster_id } = await send(session, (signal) => cluster.client.getInfo({ signal }));
  const caller = await callAccountApi({ type: 'WHOAMI' }, 'whoami', 'your account', cluster);
  const owner = createHash('sha256').update(`${cluster_id} ${caller?.principal ?? ''}`);
  return join(homedir(), '.local/state/mesoctl/environments', owner.digest('hex').slice(0, 16));
}

async function deleteUnusedFiles(directory: string, session: ServicesSession): Promise<void> {
  const markers = (await readdir(directory)).filter((name) => name.includes('@'));
  // The files have random names, so a random range of them is a fair sample.
  const start = Math.floor(Math.random() * markers.length);
  const sample = [...markers.slice(start), ...markers.slice(0, start)].slice(0, MAX_CHECKED_FILES);
  if (sample.length === 0) return;
  const jobOf = (marker: string) => marker.slice(marker.indexOf('@') + 1);
  const existing = new Set((await fetchJobsNamed(sample.map(jobOf), session)).map(({ spec }) => spec.id));
  for (const marker of sample.filter((one) => !existing.has(jobOf(one))))
    for (const name of [marker.slice(0, marker.indexOf('@')), marker]) await rm(join(directory, name), { force: true });
}
