/** Handles the editor and the buttons of projects. */
import { z } from 'zod';
import { MesoError } from '../../../base/error.js';
import { isRejection } from '../../../base/rejection.js';
import { parseSecretReference } from '../../../security/secrets/secret-rules.js';
import type { ProjectDocument } from '../../../services/formats/native/document-schema.js';
import { changeProject } from '../../control/change-services.js';
import {
  applyProjectDeletion,
  describeRemains,
  listDeletedItems,
  type ProjectDeletion,
  planProjectDeletion,
} from '../../operations/projects/deletion.js';
import { planRollback } from '../../operations/projects/rollback.js';
import type { DeleteProjectRequest, DeletionPreview } from '../../web/projects-protocol.js';
import { count, names, text } from '../read-message.js';
import { defineRequest } from '../request-handler.js';
import type { BrowserClientContext } from '../subscriptions/subscription.js';
import { findScheduler, withDeadline } from './cluster-access.js';
import { revisionOf } from './definition-input.js';
import { openProjectSession } from './project-session.js';

const force = z.boolean();
const rollback = z.object({
  action: z.literal('rollback'),
  from: count,
  release: count,
  accept_data_risk: z.boolean(),
  keep_secrets: z.literal(true).optional(),
});
const projectChange = z.discriminatedUnion('action', [
  z.object({ action: z.enum(['promote', 'abort']), from: count }),
  z.object({ action: z.enum(['restart', 'stop', 'start']), from: count, force }),
  rollback,
]);
const deployment = {
  input: z.object({
    text: z.string(),
    env: z.string(),
    name: text.optional(),
    role: text.optional(),
    profiles: names.optional(),
  }),
  options: z.object({ force, prune: z.boolean(), pull: z.boolean(), accept_data_risk: z.boolean().optional() }),
  base: z.object({ name: text, revision: text }).optional(),
  reviewed: text.optional(),
};

/** Loaded on first use, because it contains the Compose converter. */
const loadEditor = () => import('./project-editor.js');

export const PROJECT_REQUESTS = [
  defineRequest('projectDefinition', { project: text }, async (context, { project }) =>
    (await loadEditor()).fetchProjectDefinition(context, project),
  ),
  defineRequest('deployProject', deployment, async (context, request) =>
    (await loadEditor()).deployProject(context, request),
  ),
  defineRequest('changeProject', { project: text, change: projectChange }, async (context, request) => {
    const services = await findScheduler(context);
    return { warnings: await withDeadline((signal) => changeProject(services, request, signal)) };
  }),
  defineRequest('planProjectRollback', { project: text, change: rollback }, async (context, request) => {
    const { from: _, ...change } = request.change;
    const style = { isDryRun: false, isPreview: true, keepsIds: false };
    const session = await openProjectSession(context);
    const { lines } = await planRollback(
      { kind: 'project', name: request.project, ...change },
      style,
      session,
      session.catalog,
    );
    return { lines };
  }),
  defineRequest('planProjectDeletion', { project: text }, async (context, { project }) =>
    toDeletionPreview(await planProjectDeletion(project, await openProjectSession(context))),
  ),
  defineRequest('deleteProject', { project: text, volumes: z.boolean(), reviewed: text }, deleteProject),
];

function toDeletionPreview(deletion: ProjectDeletion): DeletionPreview {
  const items = listDeletedItems(deletion);
  const { backup } = deletion.project.definition as ProjectDocument;
  const reference = backup && parseSecretReference(backup.secret);
  const backupSecret = reference === undefined || isRejection(reference) ? undefined : reference.name;
  return {
    ...items,
    secrets: deletion.secrets,
    backupSecret,
    digest: revisionOf(JSON.stringify([items, deletion.project.release.created_at])),
  };
}

async function deleteProject(
  context: BrowserClientContext,
  { project, reviewed, volumes }: Omit<DeleteProjectRequest, 'ask'>,
) {
  const session = await openProjectSession(context);
  const deletion = await planProjectDeletion(project, session);
  if (toDeletionPreview(deletion).digest !== reviewed)
    throw new MesoError(
      'REFUSED',
      `The project ${project} has changed since this dialog was opened, so nothing was deleted. Cancel, and review it again.`,
    );
  const warnings = await applyProjectDeletion(deletion, volumes, session);
  return { messages: [...warnings, ...describeRemains(deletion, volumes)] };
}
