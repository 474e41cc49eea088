/** Backend of the app and job editor. It parses and plans like `app deploy`, but never reads local files. */

import { z } from 'zod';
import { assertPresent } from '../../../base/assert.js';
import { MesoError, type MesoErrorCode } from '../../../base/error.js';
import { workloadName } from '../../../base/text/format.js';
import { diffLines } from '../../../base/text/line-diff.js';
import { isMap, stringify } from '../../../base/text/yaml.js';
import type { ParsedYamlDocument } from '../../../base/text/yaml-text.js';
import type { ChangeResponse } from '../../../services/api/changes.js';
import type { NativeClient } from '../../../services/api/native-client.js';
import { withImageCheckKey } from '../../../services/formats/native/image-check.js';
import {
  type LocatedDefinition,
  parseDefinitionFile,
  type SourceDocument,
} from '../../../services/formats/parse-definitions.js';
import { requireServices } from '../../control/change-services.js';
import { submitDocuments } from '../../operations/submit-documents.js';
import type { DefinitionKind, DeployRequest, DeployResult, StoredDefinition } from '../../web/definitions-protocol.js';
import * as field from '../read-message.js';
import { defineRequest } from '../request-handler.js';
import type { BrowserClientContext } from '../subscriptions/subscription.js';
import { findScheduler, withDeadline } from './cluster-access.js';
import { parseWithinLimits, requireOperateLevel, revisionOf } from './definition-input.js';
import { explainLockedApp } from './locked-app.js';

/** The name of the editor's text in messages. */
const FILE = 'Definition';
const PROJECT_ADVICE =
  'This editor takes one app or job. Deploy a project or Compose file under Projects > New project.';

const definitionKind = z.enum(['app', 'job']);

export const DEFINITION_REQUESTS = [
  defineRequest('definition', { kind: definitionKind, id: field.text }, fetchDefinition),
  defineRequest(
    'deploy',
    {
      kind: definitionKind,
      text: z.string(),
      base: z.object({ id: field.text, revision: field.text }).optional(),
      isDryRun: z.boolean(),
      force: z.boolean(),
      startsRun: z.boolean().optional(),
    },
    deployDefinition,
  ),
];

async function fetchDefinition(
  context: BrowserClientContext,
  { id, kind }: { readonly kind: DefinitionKind; readonly id: string },
): Promise<StoredDefinition> {
  const found = await readStored(requireServices(await findScheduler(context)).native, kind, id);
  if (found === undefined) throw new MesoError('NOT_FOUND', `no ${kind} ${workloadName(id)}`);
  return found.stored;
}

async function deployDefinition(
  context: BrowserClientContext,
  request: Omit<DeployRequest, 'ask'>,
): Promise<DeployResult> {
  await requireOperateLevel(context, 'apps and jobs');
  const { base, force, isDryRun, kind, startsRun = false } = request;
  if (startsRun && (kind !== 'job' || base !== undefined))
    throw new MesoError('BAD_INPUT', 'Only a new job can be saved and run in one step.');
  const written = parseWithinLimits(request.text, FILE, 'mesoctl app deploy FILE');
  rejectProjects(written);
  const definition = requireOneDefinition(parseDefinitionFile(written, FILE), request);
  const { id, source } = definition;
  const services = requireServices(await findScheduler(context));
  const { native } = services;
  const { stored: current, version = null } = (await readStored(native, kind, id)) ?? {};
  if (base === undefined && current !== undefined)
    throw errorAtName(
      definition,
      'REFUSED',
      `${kind} ${workloadName(id)} already exists. Choose another name, or edit that ${kind}.`,
    );
  if (base !== undefined && current === undefined)
    throw new MesoError(
      'NOT_FOUND',
      `The ${kind} ${workloadName(id)} has been deleted. To create it again, copy this text into a new ${kind}.`,
    );
  const { changes, isLocked, warnings } = await plan(native, source);
  const planned = assertPresent(changes[0], 'the plan of one definition has one change');
  const hasChanges = planned.change !== 'none';
  if (hasChanges && current !== undefined && current.revision !== base?.revision)
    return { outcome: 'conflict', current };
  const messages = [...warnings.map(({ message }) => message), ...planned.warnings];
  const project = await withDeadline(async (signal) => (await services[kind](id, signal))?.project);
  if (project !== undefined)
    messages.push(`The next deployment of the project ${project} overwrites this change. Change its file too.`);
  const summary = `${planned.name}: ${startsRun && !isDryRun ? 'saved, and a run was submitted' : planned.summary}`;
  const preview = { id, summary, isLocked, warnings: messages };
  if (!hasChanges) return { ...preview, outcome: 'unchanged', diff: [] };
  if (!isDryRun)
    await submitDocuments([source], (documents) =>
      withDeadline<Pick<ChangeResponse, 'warnings'>>((signal) =>
        startsRun
          ? native.submitRun({ document: documents[0], if_version: null, attached: false }, signal)
          : native.apply({ documents, force, if_version: version }, signal),
      ),
    ).catch((error: unknown) => {
      throw explainLockedApp(error, id, 'review the changes again to replace it');
    });
  const diff = diffLines(current?.text ?? '', toYaml(withImageCheckKey(planned.definition)));
  return { ...preview, outcome: isDryRun ? 'planned' : 'applied', diff };
}

/** Plans the change even if a deployment locks the app, so that the user can decide whether to replace that deployment. */
async function plan(native: NativeClient, source: SourceDocument) {
  const send = async (force: boolean) => ({
    isLocked: force,
    ...(await submitDocuments([source], (documents) =>
      withDeadline((signal) => native.plan({ documents, force }, signal)),
    )),
  });
  return await send(false).catch((error: unknown) => {
    if (!(error instanceof MesoError) || error.details.reason !== 'locked') throw error;
    return send(true);
  });
}

async function readStored(native: NativeClient, kind: DefinitionKind, id: string) {
  const name = id.replace(/^\//, '');
  const found = await withDeadline(async (signal) => native[kind]({ name }, signal));
  // Treat an app that is being deleted as absent, so that a new app can take its name.
  if (found === undefined || (kind === 'app' && found.verdict.code === 'stopping')) return undefined;
  const text = toYaml(withImageCheckKey(found.definition));
  return {
    version: found.version,
    stored: { id, text, revision: revisionOf(text) },
  };
}

function toYaml(document: object): string {
  return stringify(document, { lineWidth: 0 });
}

/** Runs before validation, which would report each key of a Compose file as unknown. */
function rejectProjects(documents: readonly ParsedYamlDocument[]): void {
  if (documents.some(({ document }) => isMap(document.contents) && document.has('services')))
    throw new MesoError('BAD_INPUT', PROJECT_ADVICE);
}

function requireOneDefinition(
  { definitions: [first, second], projects: [project] }: ReturnType<typeof parseDefinitionFile>,
  { base, kind }: Pick<DeployRequest, 'base' | 'kind'>,
): LocatedDefinition {
  if (project !== undefined) throw new MesoError('BAD_INPUT', project.locate(['kind'], PROJECT_ADVICE));
  if (first === undefined) throw new MesoError('BAD_INPUT', `The text defines no ${kind}.`);
  if (second !== undefined)
    throw errorAtName(
      second,
      'BAD_INPUT',
      'the editor takes one definition. For several, use: mesoctl app deploy FILE',
    );
  if (first.kind !== kind)
    throw errorAtName(
      first,
      'BAD_INPUT',
      `expected ${kind === 'app' ? 'an app, but this is a job' : 'a job: write "kind: job"'}`,
    );
  if (base !== undefined && base.id !== first.id)
    throw errorAtName(
      first,
      'BAD_INPUT',
      `the name must remain ${workloadName(base.id)}. For a copy, create a new ${kind}.`,
    );
  return first;
}

function errorAtName({ source }: LocatedDefinition, code: MesoErrorCode, message: string): MesoError {
  return new MesoError(code, source.locate(['kind' in source.value ? 'name' : 'id'], message));
}
