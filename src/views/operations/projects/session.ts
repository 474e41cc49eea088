/** The connections that the operations on projects need. */
import { MesoError } from '../../../base/error.js';
import { withinTimeout } from '../../../client/within-timeout.js';
import type { ProjectResource } from '../../../services/api/projects.js';
import type { ServicesClient } from '../../../services/api/services-client.js';
import type { MasterSession } from '../session.js';

export interface ProjectSession {
  readonly services: ServicesClient;
  readonly cluster: MasterSession<'deleteSecret' | 'listSecrets' | 'setSecret'>;
}

/** Sends requests to the scheduler within the session's timeout. */
export function callScheduler<T>({ cluster }: ProjectSession, call: (signal: AbortSignal) => Promise<T>): Promise<T> {
  return withinTimeout(cluster.timeoutMs, 'the response', call);
}

export async function fetchProject(name: string, session: ProjectSession): Promise<ProjectResource> {
  const project = await callScheduler(session, (signal) => session.services.native.project({ name }, signal));
  return project ?? throwProjectNotFound(name);
}

export function throwProjectNotFound(name: string): never {
  throw new MesoError('NOT_FOUND', `project "${name}" not found`, { suggestions: ['mesoctl project list'] });
}
