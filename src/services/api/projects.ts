/** Schemas of the projects and releases that `/mesoctl/v2` returns (docs/reference/api.md). Commands import only the types. */

import { z } from 'zod';
import { projectSchema, serviceSchemas } from '../formats/native/document-schema.js';
import { RELEASE_ACTIONS, RELEASE_STATES, STEP_CHANGES, STEP_STATES } from '../records/projects.js';
import { secretChanges } from './changes.js';
import { count, labels, listOf, pageOf, role, text, time, verdict } from './resources.js';

const service = z.object({
  name: text('The name within the project, such as `web`.'),
  kind: z.enum(['app', 'job']).describe('Pods count as apps.'),
  id: text('The name of its app or job, such as `shop/web`.'),
  images: listOf(
    z
      .object({ name: text('The reference in the definition.'), digest: text('The digest that runs.').optional() })
      .meta({ id: 'Image', description: 'The image of a container.' }),
    'The images that it runs now. In a release, those that the release leaves it with.',
  ),
});

const releaseStep = service
  .extend({
    change: z.enum(STEP_CHANGES).describe('What the release does with its definition.'),
    state: z.enum(STEP_STATES).describe('A rollback has not restored a service that is `kept`.'),
    migrates: z.boolean().describe('Whether the release runs this job.'),
    run: text("The id of the job's run.").optional(),
    message: text('What it waits for, or why it was kept, for people.').optional(),
  })
  .meta({ id: 'ReleaseStep', description: 'The progress of one service in a release.' });

export const releaseResource = z
  .object({
    project: text('The name of its project.'),
    number: count('Counts from 1. Release 0 describes the services that the project adopted.'),
    action: z.enum(RELEASE_ACTIONS).describe('The request that created it.'),
    restores: count('The release to which a rollback returns.').optional(),
    state: z.enum(RELEASE_STATES).describe('A release is active in the first four states.'),
    by: text('The account that requested it.').optional(),
    created_at: time('When it was accepted.'),
    ended_at: time('When it ended.').optional(),
    services: listOf(releaseStep, 'Its services, each after those that it needs.'),
    secrets: secretChanges,
    verdict,
  })
  .meta({ id: 'Release', description: 'One change of a project. A rollback does not change its verdict to `ok`.' });

export const releaseList = z
  .object({ items: listOf(releaseResource, 'The last 20 releases, newest first.') })
  .meta({ id: 'ReleaseList', description: 'The history of a project.' });

const projectSummary = z
  .object({
    name: text('The name, such as `shop`.'),
    role,
    labels,
    stopped: z.boolean().describe('Whether its latest release has stopped it.'),
    modified: z.boolean().describe('Whether a service was changed outside a release.'),
    release: releaseResource,
    rollback_to: count('The release that a rollback would restore. Absent if there is none.').optional(),
    services: listOf(
      service
        .extend({
          wanted: count('The number of instances that should run. Absent for a job.').optional(),
          ready: count('The number of instances that pass their checks. Absent for a job.').optional(),
          routes: listOf(z.string(), 'The addresses at which an ingress serves it.'),
          modified: z.boolean().describe('Whether it was changed outside a release.'),
          deferred: listOf(z.string(), 'The keys that apply at its next change, or when the project restarts.'),
          verdict,
        })
        .meta({ id: 'Service', description: 'An app or job of a project.' }),
      'The services that exist, each after those that it needs.',
    ),
    verdict,
  })
  .meta({ id: 'ProjectSummary', description: 'A project in a list, with its latest release.' });

const projectDocument: z.ZodType<Record<string, unknown>> = z
  .object({
    ...projectSchema.out.shape,
    services: z
      .record(z.string(), z.union(Object.values(serviceSchemas)))
      .meta({ description: projectSchema.out.shape.services.description }),
  })
  .meta({ id: 'ProjectDocument', description: 'The definition of a project.' });

export const projectResource = projectSummary
  .extend({
    definition: projectDocument.describe('The definition of its latest release.'),
  })
  .meta({ id: 'Project', description: 'A set of apps and jobs that are released together.' });

export const projectPage = pageOf(projectSummary, 'Project');

export type ProjectSummary = z.infer<typeof projectSummary>;
export type ProjectResource = z.infer<typeof projectResource>;
export type ReleaseResource = z.infer<typeof releaseResource>;
