/** Backend of the app and job editor. It parses and plans like `app deploy`, but never reads local files. */

import { createHash } from 'node:crypto';
import { z } from 'zod';
import { assertPresent } from '../../../base/assert.js';
import { MesoError, type MesoErrorCode } from '../../../base/error.js';
import { workloadName } from '../../../base/text/format.js';
import { diffLines } from '../../../base/text/line-diff.js';
import { stringify } from '../../../base/text/yaml.js';
import { exceedsYamlTokens, type ParsedYamlDocument, parseYamlDocuments } from '../../../base/text/yaml-text.js';
import { withinTimeout } from '../../../client/within-timeout.js';
import type { NativeClient } from '../../../services/api/native-client.js';
import { withConflictAdvice } from '../../../services/api/services-error.js';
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
import { findScheduler, masterSessionOf, withDeadline } from './cluster-access.js';

/** The name of the editor's text in messages. */
const FILE = 'Definition';
/** Parsing blocks the thread that serves all browsers. This allows about 2,500 keys. */
const MAX_TOKENS = 20_000;
const MAX_ALIAS_EXPANSION = { nodes: 5_000, chars: 2 ** 20 };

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
  await requireOperateLevel(context);
  const { base, force, isDryRun, kind } = request;
  const definition = requireOneDefinition(parseDefinitionFile(parseWithinLimits(request.text), FILE), request);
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
  const preview = { id, summary: `${planned.name}: ${planned.summary}`, isLocked, warnings: messages };
  if (!hasChanges) return { ...preview, outcome: 'unchanged', diff: [] };
  if (!isDryRun)
    await submitDocuments([source], (documents) =>
      withDeadline((signal) => native.apply({ documents, force, if_version: version }, signal)),
    ).catch((error: unknown) => {
      throw withConflictAdvice(error, 'locked', ['review the changes again']);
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
    stored: { id, text, revision: createHash('sha256').update(text).digest('base64url') },
  };
}

function toYaml(document: object): string {
  return stringify(document, { lineWidth: 0 });
}

/** Keeps accounts that can change nothing from occupying the parser. The scheduler authorizes the change itself. */
async function requireOperateLevel(context: BrowserClientContext): Promise<void> {
  const { client, timeoutMs } = masterSessionOf(context);
  const { whoami } = await withinTimeout(timeoutMs, 'the master', (signal) =>
    client.callExtension({ type: 'WHOAMI' }, { signal }),
  );
  if (whoami?.level === 'VIEW' || whoami?.level === 'FRAMEWORK')
    throw new MesoError(
      'NOT_ALLOWED',
      `Permission denied for ${whoami.principal}: changing apps and jobs requires level operate`,
    );
}

function parseWithinLimits(text: string): readonly ParsedYamlDocument[] {
  if (exceedsYamlTokens(text, MAX_TOKENS))
    throw new MesoError('BAD_INPUT', 'The definition is too large for the editor. Use: mesoctl app deploy FILE');
  return parseYamlDocuments(text, FILE, MAX_ALIAS_EXPANSION);
}

function requireOneDefinition(
  { definitions: [first, second], projects: [project] }: ReturnType<typeof parseDefinitionFile>,
  { base, kind }: Pick<DeployRequest, 'base' | 'kind'>,
): LocatedDefinition {
  if (project !== undefined)
    throw new MesoError(
      'BAD_INPUT',
      project.locate(['kind'], 'the editor takes one app or job. For a project, use: mesoctl project deploy -f FILE'),
    );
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
