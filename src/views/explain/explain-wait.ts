/**
 * Explains why an app cannot be placed. The master evaluates a task of the same size. The scheduler's counts of
 * declined offers cover the app's own rules, such as one instance per agent.
 */

import { sh } from '../../base/text/shell-word.js';
import type { OperatorClient } from '../../client/operator-client.js';
import {
  type AppSpec,
  describeDockerEngineRequirement,
  needsDockerSemantics,
  persistentVolumesOf,
  priorityOf,
  usesSecretsOrFiles,
} from '../../services/api/definitions.js';
import { relevantRejections } from '../../services/api/messages/offer-rejections.js';
import { shortRunName } from '../../services/api/messages/queue-messages.js';
import type { OfferRejectionCount } from '../../services/api/records/queues.js';
import type { AppReport } from '../../services/api/reports.js';
import type * as extension from '../../wire/gen/mesoctl-api.js';
import type { ClaimStatus } from '../../wire/gen/mesoctl-claims.js';
import { offerRejectionText } from '../fields/services/app.js';
import { requestPlacementExplanation } from './explain-unplaced.js';
import { suggestGuaranteeStep } from './guarantee-step.js';
import { buildPlacementQuery } from './placement-query.js';

export async function explainAppPlacement(
  client: Pick<OperatorClient, 'callExtension' | 'why'>,
  { spec, wait }: AppReport,
  signal: AbortSignal,
): Promise<extension.Response_Why> {
  const explanation = await requestPlacementExplanation(client, whyCallOf(spec), offerRejectionText(wait), signal);
  // A master of an earlier release rejects this call.
  const response = await client.callExtension({ type: 'LIST_CLAIMS' }, { signal }).catch(() => undefined);
  return explainClaims(response?.claims ?? [], spec, explanation) ?? withSchedulerReasons(explanation, { spec, wait });
}

/** Returns undefined unless the master holds resources for the app, or for work that precedes it in its role. */
function explainClaims(
  claims: readonly ClaimStatus[],
  spec: AppSpec,
  { reasons, summary }: extension.Response_Why,
): extension.Response_Why | undefined {
  const holding = claims.filter(({ claim, state }) => claim.role === spec.role && state === 'HOLDING');
  const commands = ['mesoctl offer claims'];
  const own = holding.find(({ claim }) => claim.name === spec.id);
  if (own?.reason !== undefined) {
    const [first_step, command] =
      own.reason === 'QUOTA_HEADROOM'
        ? suggestGuaranteeStep(true)
        : ['Wait for other work of the role to finish, or ask for a higher limit.', sh`mesoctl role show ${spec.role}`];
    return { summary: `Quota delays it: ${own.message}.`, first_step, commands: [command] };
  }
  if (own !== undefined)
    return {
      summary: `The master holds resources for it as other tasks finish or are preempted: ${own.message}.`,
      first_step: 'Wait. If those tasks run for too long, add agents.',
      commands,
    };
  const ahead = holding.find(({ claim }) => (claim.priority ?? 0) > priorityOf(spec))?.claim;
  // Waiting does not help an app that no agent could run. A role-bound account gets no reasons.
  const couldFit = reasons?.some(({ code }) => code === 'IN_USE' || code === 'CLAIMED' || code === 'FILTERED') ?? true;
  if (ahead === undefined || !couldFit) return undefined;
  return {
    summary: `The master holds resources for ${shortRunName(ahead.name ?? 'other work')}, which has a higher priority (${ahead.priority}). ${summary}`,
    first_step: 'Wait, or raise the priority of the app. During a deployment, "app set --priority" needs --force.',
    commands,
  };
}

/** Suggested fixes for each reason why the scheduler declines an agent that has capacity. */
const REMEDIES: Readonly<
  Partial<Record<OfferRejectionCount['reason'], Pick<extension.Response_Why, 'first_step' | 'commands'>>>
> = {
  UnfulfilledConstraint: {
    first_step: 'Add an agent that meets its constraints, or loosen them.',
    commands: ['mesoctl agent list'],
  },
  AgentMaintenance: {
    first_step:
      'Free resources on an agent without scheduled maintenance, add an agent, or reschedule the maintenance.',
    commands: ['mesoctl maintenance show'],
  },
  InsufficientPorts: { first_step: 'Add an agent on which the required ports are free, or use dynamic ports.' },
  DeclinedScarceResources: { first_step: 'Add an agent without GPUs.' },
};

/** Extends the master's explanation with the scheduler's reasons for declining agents that have capacity. */
export function withSchedulerReasons(
  explanation: extension.Response_Why,
  { spec, wait }: Pick<AppReport, 'spec' | 'wait'>,
): extension.Response_Why {
  const ownRules = offerRejectionText(wait);
  const engine = describeDockerEngineRequirement(spec);
  const rejects = relevantRejections(wait?.offers.rejects);
  const isUnsuitable = rejects.length > 0 && rejects.every(({ reason }) => reason === 'UnfulfilledConstraint');
  // The master is unaware of the Docker requirement and sees only declined offers.
  if (engine !== undefined && isUnsuitable)
    return {
      summary: `${ownRules} Its ${engine}.`,
      first_step: 'Start such an agent, or remove these fields from the definition.',
    };
  if (isUnsuitable && spec.scope !== undefined)
    return {
      summary: `${ownRules} Its scope rules out agents that do not run as root, lack the built-in network bridge or are of an earlier release.`,
      first_step: `Start a current agent as root (locally: sudo mesoctl dev)${spec.constraints.length === 0 ? '' : ' that meets its constraints'}, or remove the scope.`,
      commands: ['mesoctl agent list', 'mesoctl upgrade check'],
    };
  if (isUnsuitable && spec.constraints.length === 0 && needsDockerSemantics(spec))
    return {
      summary: `${ownRules} Agents of an earlier release cannot apply its user or the options of its image.`,
      first_step: 'Upgrade an agent.',
      commands: ['mesoctl upgrade check'],
    };
  if (isUnsuitable && usesSecretsOrFiles(spec))
    return {
      summary: `${ownRules} Its secrets and files also rule out agents of an earlier release.`,
      first_step:
        spec.constraints.length === 0
          ? 'Upgrade an agent.'
          : 'Add or upgrade an agent that meets its constraints, or loosen them.',
      commands: ['mesoctl upgrade check', 'mesoctl agent list'],
    };
  const { available = 0, reasons = [] } = explanation;
  const [remedy] = rejects.flatMap(({ reason }) => REMEDIES[reason] ?? []);
  const isDeclined = remedy !== undefined && reasons.some(({ code }) => code === 'FILTERED');
  if (ownRules === undefined || (available === 0 && !isDeclined)) return explanation;
  // For the remaining agents, the master's reasons are more specific.
  const others = reasons.filter(({ code }) => code !== 'FILTERED' && code !== 'AVAILABLE');
  const elsewhere = others.length === 0 ? '' : ` Elsewhere: ${others.map(({ message }) => message).join('; ')}.`;
  return {
    ...explanation,
    ...(remedy && { commands: [], ...remedy }),
    summary: `${ownRules}${elsewhere}`,
    reasons: [],
  };
}

const SIGNS = { IS: '=', LIKE: '~' } as const;

function whyCallOf(spec: AppSpec): extension.Call_Why {
  const ports = (spec.container?.portMappings ?? spec.portDefinitions).length;
  const where = spec.constraints.flatMap(([field, operator, value = '']) =>
    operator === 'IS' || operator === 'LIKE' ? [`${field.replace(/^@/, '')}${SIGNS[operator]}${value}`] : [],
  );
  const volumes = persistentVolumesOf(spec).reduce((sum, { persistent }) => sum + persistent.size, 0);
  return buildPlacementQuery({ ...spec, disk: spec.disk + volumes, ports }, spec.role, where);
}
