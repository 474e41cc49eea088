/** Serves the editor of apps and jobs, with the reader and the planner of `app deploy`. It never reads local files. */

import { createHash } from 'node:crypto';
import { assertPresent } from '../../../base/assert.js';
import { MesoError } from '../../../base/error.js';
import { diffLines } from '../../../base/text/line-diff.js';
import { exceedsYamlTokens, type ParsedYamlDocument, parseYamlDocuments } from '../../../base/text/yaml-text.js';
import { withinTimeout } from '../../../client/within-timeout.js';
import { nextJobDueTime } from '../../../services/api/definitions.js';
import { fileEncodingWarnings } from '../../../services/api/messages/describe-files.js';
import { nextDue } from '../../../services/api/schedules.js';
import type { ServicesClient } from '../../../services/api/services-client.js';
import { rethrowWithLockedApp } from '../../../services/api/services-error.js';
import { requireServices } from '../../control/change-services.js';
import { appDisplayName } from '../../fields/services/app-name.js';
import { formatAppDefinition, formatJobDefinition } from '../../fields/services/definition.js';
import { type LocatedDefinition, parseDefinitions } from '../../operations/parse-definitions.js';
import type { AppDeployPlan } from '../../operations/plan-app.js';
import { planDeployment } from '../../operations/plan-deployment.js';
import { describeJobPlan, type JobDeployPlan } from '../../operations/plan-jobs.js';
import type { DeploySession } from '../../operations/session.js';
import type {
  DefinitionKind,
  DeployPreview,
  DeployRequest,
  DeployResult,
  StoredDefinition,
} from '../../web/operations-protocol.js';
import type { BrowserClientContext } from '../subscriptions/subscription.js';
import { findScheduler, masterSessionOf, withDeadline } from './cluster-access.js';

/** The name of the editor's text in messages. */
const FILE = 'Definition';
/** Parsing blocks the thread that serves all browsers. This allows about 2,500 keys. */
const MAX_TOKENS = 20_000;
const MAX_ALIAS_EXPANSION = { nodes: 5_000, chars: 2 ** 20 };

/** The plan for an app or a job in one form. `before` and `after` are YAML. */
interface Change extends Pick<DeployPreview, 'summary' | 'warnings' | 'isLocked'> {
  readonly before: string | undefined;
  readonly after: string;
  readonly hasChanges: boolean;
  readonly check: (signal: AbortSignal) => Promise<unknown>;
  /** Fails if the stored version is no longer the one on which the plan is based. */
  readonly apply: (signal: AbortSignal) => Promise<unknown>;
}

export async function fetchDefinition(
  context: BrowserClientContext,
  { id, kind }: { readonly kind: DefinitionKind; readonly id: string },
): Promise<StoredDefinition> {
  const services = requireServices(await findScheduler(context));
  const text = await withDeadline((signal) =>
    kind === 'app'
      ? services.app(id, signal).then((app) => app && formatAppDefinition(app.spec))
      : services.job(id, signal).then((job) => job && formatJobDefinition(job.spec)),
  );
  if (text === undefined) throw new MesoError('NOT_FOUND', `no ${kind} ${id}`);
  return storedDefinition(id, text);
}

export async function deployDefinition(context: BrowserClientContext, request: DeployRequest): Promise<DeployResult> {
  await requireOperateLevel(context);
  const { base, isDryRun, kind } = request;
  const warnings: string[] = [];
  const warn = (warning: string) => void warnings.push(warning);
  const definition = requireOneDefinition(parseDefinitions(parseWithinLimits(request.text), FILE, warn), request);
  const { id, locate } = definition;
  const services = requireServices(await findScheduler(context));
  const session = { cluster: masterSessionOf(context), services, nowMs: () => context.clock.unixMs() };
  const { apps, jobs } = await planDeployment([{ definition, file: FILE }], session, warn);
  const change = apps[0]
    ? appChange(apps[0], services, request.force)
    : jobChange(assertPresent(jobs[0], 'a definition is an app or a job'), session);
  const { after, before, hasChanges, isLocked, summary } = change;
  const current = before === undefined ? undefined : storedDefinition(id, before);
  if (base === undefined && current !== undefined)
    throw new MesoError(
      'REFUSED',
      locate([['id']], `${kind} ${id} already exists. Choose another id, or edit that ${kind}.`),
    );
  if (base !== undefined && current === undefined)
    throw new MesoError(
      'NOT_FOUND',
      `The ${kind} ${id} has been deleted. To create it again, copy this text into a new ${kind}.`,
    );
  if (hasChanges && current !== undefined && current.revision !== base?.revision)
    return { outcome: 'conflict', current };
  const preview = { id, summary, isLocked, warnings: [...warnings, ...change.warnings] };
  if (!hasChanges) return { ...preview, outcome: 'unchanged', diff: [] };
  await withDeadline(isDryRun ? change.check : change.apply).catch((error: unknown) =>
    rethrowWithLockedApp(error, id, ['review the changes again']),
  );
  return { ...preview, outcome: isDryRun ? 'planned' : 'applied', diff: diffLines(before ?? '', after) };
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
  [first, second]: readonly LocatedDefinition[],
  { base, kind }: DeployRequest,
): LocatedDefinition {
  if (first === undefined) throw new MesoError('BAD_INPUT', `The text defines no ${kind}.`);
  const invalid = ({ locate }: LocatedDefinition, why: string) => new MesoError('BAD_INPUT', locate([['id']], why));
  if (second !== undefined)
    throw invalid(second, 'the editor takes one definition. For several, use: mesoctl app deploy FILE');
  if (first.kind !== kind)
    throw invalid(first, `expected ${kind === 'app' ? 'an app, but this is a job' : 'a job, which has the key "run"'}`);
  if (base !== undefined && base.id !== first.id)
    throw invalid(first, `the id must remain ${base.id}. For a copy, create a new ${kind}.`);
  return first;
}

function appChange(
  { before, hasChanges, id, json, spec, text }: AppDeployPlan,
  services: ServicesClient,
  force: boolean,
): Change {
  const isLocked = before !== undefined && before.deployments.length > 0;
  return {
    before: before && formatAppDefinition(before.spec),
    after: formatAppDefinition(spec),
    hasChanges,
    isLocked,
    summary: `${appDisplayName(id)}: ${text}`,
    warnings: fileEncodingWarnings(before?.spec, spec),
    check: (signal) => services.checkApps([json], { force: isLocked }, signal),
    apply: (signal) =>
      before === undefined
        ? services.createApp(json, signal)
        : services.changeApp(id, json, { force, isWhole: true, version: before.version }, signal),
  };
}

function jobChange(plan: JobDeployPlan, { nowMs, services }: DeploySession): Change {
  const { hasChanges, id, json, known, spec } = plan;
  return {
    before: known && formatJobDefinition(known.spec),
    after: formatJobDefinition(spec),
    hasChanges,
    isLocked: false,
    summary: describeJobPlan(plan, hasChanges ? nextJobDueTime(spec, nowMs(), nextDue) : known?.nextDueAt),
    warnings: fileEncodingWarnings(known?.spec.run, spec.run),
    check: (signal) => services.checkJob(id, json, signal),
    apply: (signal) => services.putJob(id, json, signal, known?.version ?? null),
  };
}

function storedDefinition(id: string, text: string): StoredDefinition {
  return { id, text, revision: createHash('sha256').update(text).digest('base64url') };
}
