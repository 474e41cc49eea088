/** Implements `mesoctl why`: resolves the subject, queries the master and prints the explanation. */
import { MesoError } from '../../../base/error.js';
import type { OperatorClient } from '../../../client/operator-client.js';
import type { WhyExplanation } from '../../../views/fields/health/problems.js';
import { NON_DESTRUCTIVE } from '../../../views/operations/deleted-names.js';
import type * as extension from '../../../wire/gen/mesoctl-api.js';
import type * as mesos from '../../../wire/gen/mesos.js';
import { validateRole } from '../../../wire/validation/roles.js';
import { printExplanation } from '../../shared/logs/print-explanation.js';
import { type OutputFormat, resolveOutputFormat } from '../../shared/output/output-format.js';
import type { WhySubject } from '../../shared/output/why-output.js';
import { findTask } from '../../shared/sessions/find-task.js';
import {
  AGENT_REFERENCE_KIND,
  FRAMEWORK_REFERENCE_KIND,
  type ReferenceKind,
  type ResolveReferenceOptions,
  ROLE_REFERENCE_KIND,
  resolveReference,
  TASK_REFERENCE_KIND,
} from '../../shared/sessions/resolve-reference.js';
import { type ClusterSession, type SessionFlags, withinTimeout, withSession } from '../../shared/sessions/session.js';
import {
  buildWhyCall,
  listGivenTaskFlags,
  missingSubjectError,
  parseWhySubject,
  rejectInapplicableTaskFlags,
  type TaskFlags,
  type WhyArgs,
  type WhySubjectKind,
} from '../../shared/sessions/why-request.js';
import { explainRefusedLaunch, explainTask } from './why-task.js';

export interface WhyFlags extends SessionFlags, TaskFlags {
  readonly output?: Exclude<OutputFormat, 'wide'> | undefined;
  readonly json: boolean;
  readonly framework?: string | undefined;
  /** Lists the result for each agent. */
  readonly agents: boolean;
}

type WhyClient = Pick<OperatorClient, 'find' | 'why'>;
type WhySession = Pick<ClusterSession<WhyClient>, 'access' | 'client' | 'nowMs'>;

interface WhyResult {
  readonly subject: WhySubject;
  readonly answer: WhyExplanation;
  /** Set if the subject is a task that has crashed or is unhealthy. */
  readonly failed?: extension.Response_Match;
}

const REFERENCES: Readonly<Record<WhySubjectKind, ReferenceKind>> = {
  task: TASK_REFERENCE_KIND,
  framework: FRAMEWORK_REFERENCE_KIND,
  role: ROLE_REFERENCE_KIND,
  agent: AGENT_REFERENCE_KIND,
};
/** Maximum number of agents or frameworks that are listed individually, without and with `--agents`. */
const DEFAULT_MAX_RESULTS = 20;
const DETAILED_MAX_RESULTS = 1000;

export async function runWhy(args: WhyArgs, flags: WhyFlags): Promise<void> {
  const format = resolveOutputFormat(flags);
  const subject = parseWhySubject(args);
  const query = buildWhyCall(flags);
  const isPlain = subject === undefined && listGivenTaskFlags(flags).length === 0 && flags.framework === undefined;
  if (isPlain) {
    const { listProblems } = await import('../problem/list-problems.js');
    return withSession(flags, (session) => listProblems(format, flags, session));
  }
  if (subject !== undefined) rejectInapplicableTaskFlags(subject.kind, flags);
  else if (query.resources?.length === 0 && flags.framework === undefined && flags.on === undefined)
    throw missingSubjectError();
  await withSession(flags, async (session) => {
    const result = await withinTimeout(session.timeoutMs, 'the response', (signal) =>
      requestExplanation(session, { subject, query, flags, signal }),
    );
    const { answer: explanation, failed: match } = result;
    const explained = { subject: result.subject, explanation, match, task: match?.task?.task_id.value };
    await printExplanation(explained, { agents: flags.agents, format }, { cluster: session, console: session.console });
  });
}

export interface WhyRequest {
  readonly subject: { readonly kind: WhySubjectKind; readonly reference: string } | undefined;
  readonly query: extension.Call_Why;
  readonly flags: Pick<WhyFlags, 'framework' | 'on' | 'agents'>;
  readonly signal: AbortSignal;
}

/** Returns the explanation. Rejects with NOT_FOUND or AMBIGUOUS if a reference does not match exactly one object. */
export async function requestExplanation(
  { access, client, nowMs }: WhySession,
  { subject, query, flags, signal }: WhyRequest,
): Promise<WhyResult> {
  const idOf = async (kind: WhySubjectKind, reference: string | undefined) => {
    if (reference === undefined) return undefined;
    return REFERENCES[kind].idOf(
      await resolveReference(client, REFERENCES[kind], reference, { ...NON_DESTRUCTIVE, signal }),
    );
  };
  const frameworkId = await idOf('framework', flags.framework);
  if (subject?.kind === 'task')
    return requestTaskExplanation({ access, client, nowMs }, subject.reference, {
      ...NON_DESTRUCTIVE,
      signal,
      frameworkId,
    });
  const agentId = await idOf('agent', flags.on);
  const match = subject === undefined ? undefined : await findSubject(client, subject, signal);
  const ids = {
    framework_id: match?.framework?.framework_id ?? wrap(frameworkId),
    agent_id: match?.agent?.agent_id ?? wrap(agentId),
    role: match?.role?.name ?? query.role,
  };
  const answer = await client.why(
    { ...query, ...ids, max_findings: flags.agents ? DETAILED_MAX_RESULTS : DEFAULT_MAX_RESULTS },
    { signal },
  );
  requireRevocableSupport(query, answer);
  return {
    subject: {
      kind: subject?.kind ?? 'request',
      id: match === undefined || subject === undefined ? null : (REFERENCES[subject.kind].idOf(match) ?? null),
      state: match?.framework?.state ?? match?.agent?.state ?? null,
    },
    answer,
  };
}

/** Explains the task or, if there is none, a launch of that ID or name that the master refused. */
async function requestTaskExplanation(
  { access, client, nowMs }: WhySession,
  reference: string,
  { frameworkId, signal }: ResolveReferenceOptions,
): Promise<WhyResult> {
  const subjectOf = ({ state, task_id }: extension.Task) => ({ kind: 'task', id: task_id.value, state }) as const;
  try {
    const match = await findTask({ access, client }, reference, { signal, frameworkId });
    const { task } = match;
    if (task === undefined) throw new MesoError('PROTOCOL', 'the FIND response contains no task');
    const result = { subject: subjectOf(task), answer: explainTask({ ...match, task }, nowMs() / 1000) };
    return task.state === 'TASK_FAILED' || task.healthy === false ? { ...result, failed: match } : result;
  } catch (error) {
    if (!(error instanceof MesoError) || error.code !== 'NOT_FOUND') throw error;
    const request = { kind: 'TASKS', reference, framework_id: wrap(frameworkId) } as const;
    const { refused_launch } = await client.find(request, { signal });
    if (refused_launch === undefined) throw error;
    return { subject: subjectOf(refused_launch), answer: explainRefusedLaunch(refused_launch, nowMs() / 1000) };
  }
}

/** Detects an early master that ignored the request for revocable resources and matched ordinary ones. */
function requireRevocableSupport(
  { resources = [] }: extension.Call_Why,
  { reasons = [] }: extension.Response_Why,
): void {
  if (!resources.some(isRevocable)) return;
  const free = reasons.find(({ code }) => code === 'AVAILABLE')?.best_available ?? [];
  if (free.length === 0 || free.some(isRevocable)) return;
  throw new MesoError('PROTOCOL', 'the master is too old to explain revocable resources', {
    suggestions: ['omit --revocable'],
  });
}

function isRevocable({ revocable }: mesos.Resource): boolean {
  return revocable !== undefined;
}

/** Resolves the subject. An unknown but valid role name is accepted as an unused role, unless it looks like a typo. */
async function findSubject(
  client: WhyClient,
  { kind, reference }: { readonly kind: WhySubjectKind; readonly reference: string },
  signal: AbortSignal,
): Promise<extension.Response_Match> {
  try {
    return await resolveReference(client, REFERENCES[kind], reference, { ...NON_DESTRUCTIVE, signal });
  } catch (error) {
    const isUnknown = error instanceof MesoError && error.code === 'NOT_FOUND' && !('did_you_mean' in error.details);
    if (kind !== 'role' || !isUnknown || validateRole(reference) !== undefined) throw error;
    return { role: { name: reference } };
  }
}

function wrap(value: string | undefined): { readonly value: string } | undefined {
  return value === undefined ? undefined : { value };
}
