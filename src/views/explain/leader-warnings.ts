/** Finds the leader's warnings of a workload's limits and unreachable ports, of which the scheduler's verdicts do not know. */

import type { AppReport } from '../../services/api/reports.js';
import { instanceIdPrefix } from '../../services/spec/app-id.js';
import type { ProblemSubject } from '../../wire/gen/mesoctl-problems.js';
import type { WhyExplanation } from '../fields/health/problems.js';
import { type ExplainClient, toEvidence } from './explanation.js';

type SubjectFilter = (subject: ProblemSubject) => boolean;

const MAX_WARNINGS = 3;
/** An explanation must not wait for the end of an election. */
const TIMEOUT_MS = 2_000;

/** Selects the app, the volumes that it mounts and the agents on which it runs. */
export function concernsApp({ id: appId, instances = [], spec }: AppReport): SubjectFilter {
  // The persistence id of the shared volume `shop:data` is `shop#data#UUID`.
  const owners = [instanceIdPrefix(appId), ...(spec.sharedVolumes ?? []).map(({ volume }) => volume.replace(':', '#'))];
  return ({ id, kind }) => {
    if (kind === 'app') return id === appId;
    if (kind === 'volume') return owners.some((owner) => id.startsWith(`${owner}#`));
    return kind === 'agent' && instances.some(({ place }) => place?.agentId === id);
  };
}

/** Selects the project's apps, their volumes, and its shared volumes. */
export function concernsProject(name: string): SubjectFilter {
  return ({ id, kind }) =>
    kind === 'app'
      ? id.startsWith(`/${name}/`)
      : kind === 'volume' && (id.startsWith(`${name}_`) || id.startsWith(`${name}#`));
}

/**
 * Returns the open warnings as evidence. It has the advice for an unreachable port, or with `mayAdvise` for the most
 * urgent limit. Returns undefined if there is no warning, or if the leader does not list problems.
 */
export async function explainLeaderWarnings(
  client: ExplainClient,
  { concerns, mayAdvise }: { readonly concerns: SubjectFilter; readonly mayAdvise: boolean },
  signal: AbortSignal,
): Promise<WhyExplanation | undefined> {
  const options = { signal, timeoutMs: TIMEOUT_MS };
  const response = await client.callExtension({ type: 'LIST_PROBLEMS' }, options).catch(() => undefined);
  const problems = response?.problems?.problems ?? [];
  const unreachable = problems
    .flatMap(({ symptoms = [] }) => symptoms)
    .filter(({ code, subject }) => code === 'port-unreachable' && concerns(subject));
  const limits = problems.filter(({ id, subject }) => id.startsWith('limit/') && concerns(subject));
  const warnings = [...unreachable, ...limits].slice(0, MAX_WARNINGS);
  const [first] = warnings;
  if (first === undefined) return undefined;
  const summary = warnings.map(({ reason, title }) => `Warning: ${title}: ${reason}.`).join(' ');
  const { commands = [], text } = first.advice ?? {};
  return (mayAdvise || unreachable.length > 0) && text !== undefined
    ? toEvidence(summary, { text, commands })
    : { summary };
}
