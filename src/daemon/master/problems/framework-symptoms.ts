/** Derives the symptoms of roles, and of the frameworks that report none themselves. Pure. */

import { groupBy } from '../../../base/group-by.js';
import { formatCount, formatCountWithNoun } from '../../../base/text/format.js';
import { sh } from '../../../base/text/shell-word.js';
import { listRoleAndAncestors } from '../../../offers/resources/roles.js';
import { isBuiltInFrameworkId } from '../../../wire/app-reservations.js';
import type { Symptom } from '../../../wire/gen/mesoctl-problems.js';
import { isDetachedCliLaunch } from '../../../wire/launch-label.js';
import { OVERDUE_THRESHOLD_SECONDS } from '../../../wire/overdue.js';
import { CRITICAL_FAILURES, FAILURE_WINDOW_SECONDS, isRecentFailure } from '../core/model/task-evidence.js';
import type { TaskFailureGroup } from '../core/model/view.js';
import { blocksOthers, listIdleClaims, listOverdueOffers } from './idle-resources.js';
import { listUnreplacedTasks } from './lost-tasks.js';
import { GRACE_SECONDS, type Observation, recoveryEndOf } from './observation.js';
import { adviseOnTask, listTaskSymptoms } from './task-symptoms.js';

/**
 * A symptom before its id, subject and title are derived. `text` is the part of the title after the framework's name.
 * `key` distinguishes symptoms with the same code.
 */
type FrameworkSymptom = Omit<Symptom, 'id' | 'subject' | 'title'> & { framework_id: string; key: string; text: string };

/** Limits the problems of one kind of failure. A batch framework may have thousands of task names. */
const MAX_LOOPS = 10;
const MAX_QUOTED_FAILURES = 3;

export function listFrameworkSymptoms(observation: Observation): Symptom[] {
  const { completedFrameworks, frameworks } = observation.view;
  const found = [...ofConnections(observation), ...ofFailures(observation), ...ofOffers(observation)];
  const named = found.flatMap(({ key, text, ...symptom }) => {
    const id = symptom.framework_id;
    const framework = frameworks.get(id) ?? completedFrameworks.get(id);
    if (framework === undefined || isBuiltInFrameworkId(id)) return [];
    const { name } = framework.info;
    return {
      ...symptom,
      id: `${symptom.code}/${key}`,
      subject: { kind: 'framework', id, name },
      title: `framework ${name} ${text}`,
    };
  });
  return [
    ...named,
    ...listTaskSymptoms(observation),
    ...ofRoles(observation),
    ...listIdleClaims(observation),
    ...listUnreplacedTasks(observation),
  ];
}

function* ofConnections({ now, onsets, view }: Observation): Generator<FrameworkSymptom> {
  for (const { backPressured, id, info, roles, state, stateSinceUnixMs } of view.frameworks.values()) {
    const isAway = state === 'DISCONNECTED' || (state === 'RECOVERED' && now >= recoveryEndOf(view));
    if (isAway ? isDetachedCliLaunch(info.labels) : !backPressured) continue;
    const since = isAway ? stateSinceUnixMs / 1000 : onsets.of(`slow/${id}`, now);
    if (now - since < GRACE_SECONDS) continue;
    const common = { framework_id: id, key: id, role: roles[0], since };
    const advise = (text: string) => ({ text, commands: [sh`mesoctl framework show ${id}`] });
    yield isAway
      ? {
          ...common,
          code: 'disconnected',
          severity: 'CRITICAL',
          text: 'is disconnected',
          reason: 'its scheduler has no connection to the leader',
          advice: advise(
            'Start its scheduler with the same framework id. When its failover timeout ends, its tasks are killed.',
          ),
        }
      : {
          ...common,
          code: 'slow',
          severity: 'WARNING',
          text: 'gets no offers',
          reason: 'its scheduler is reading events too slowly',
          advice: advise('Check the load and the network of its scheduler.'),
        };
  }
}

/** Gives each crash loop its own symptom, so that other failures cannot hide it. The rest of a kind share one. */
function* ofFailures({ now, view }: Observation): Generator<FrameworkSymptom> {
  // Skip tasks lost with an agent that is not listed as unreachable, because that agent is assumed to have been removed
  // on purpose.
  const current = [...view.taskEvidence.failures.values()].filter(
    (group) => isRecentFailure(group, now) && (!group.isAgentLost || view.unreachableAgents.has(group.agentId)),
  );
  for (const [kind, groups] of groupBy(current, (group) => group.kind)) {
    const loops = groups
      .filter(({ isAgentLost, loop }) => loop !== undefined && !isAgentLost)
      .sort((a, b) => (a.name < b.name ? -1 : 1))
      .slice(0, MAX_LOOPS);
    for (const group of loops) yield describeFailures(`${kind}/${group.name}`, [group], now);
    const [latest, ...earlier] = groups.filter((group) => !loops.includes(group)).reverse();
    if (latest !== undefined) yield describeFailures(kind, [latest, ...earlier], now);
  }
}

/** `groups` starts with the latest failure. */
function describeFailures(
  key: string,
  groups: readonly [TaskFailureGroup, ...TaskFailureGroup[]],
  now: number,
): FrameworkSymptom {
  const [{ agentId, at, frameworkId, isAgentLost, loop, message, name, refused, role, taskId, user }] = groups;
  const recent = groups.flatMap(({ counts }) =>
    [...counts].filter(([second]) => second > now - FAILURE_WINDOW_SECONDS),
  );
  const count = recent.reduce((sum, [, one]) => sum + one, 0);
  const noun = refused === undefined ? 'failed task' : `refused ${refused}`;
  const countOf = (number: number) => `${formatCount(number)} ${noun}${refused === 'launch' ? 'es' : 's'}`;
  const inWindow = count === 1 ? `has a ${noun}: ${taskId}` : `has ${countOf(count)} in 5m`;
  const isLoop = groups.length === 1 && loop !== undefined;
  const quoted = groups.slice(0, MAX_QUOTED_FAILURES).filter((group) => group.message);
  const isUniform = quoted.every((group) => group.message === message);
  return {
    framework_id: frameworkId,
    key,
    role,
    user,
    code: 'failed',
    severity: count >= CRITICAL_FAILURES || groups.some((group) => group.loop) ? 'CRITICAL' : 'WARNING',
    text: isLoop ? `has ${countOf(loop.count)} in a row: ${name || taskId}` : inWindow,
    since: recent.reduce((first, [second]) => Math.min(first, second), at),
    reason: isUniform ? message : quoted.map((group) => `${group.name || group.taskId}: ${group.message}`).join('; '),
    ...(refused === undefined
      ? {
          advice: adviseOnTask(taskId),
          task_id: taskId,
          ...(isAgentLost ? { agent_ids: [agentId] } : { failed_agent_id: agentId }),
        }
      : { advice: adviseOnRefusal(frameworkId) }),
  };
}

export function adviseOnRefusal(frameworkId: string): { text: string; commands: string[] } {
  return {
    text: 'Correct what the framework requests, or have an administrator allow it.',
    commands: [sh`mesoctl framework show ${frameworkId} --calls`],
  };
}

/** Some schedulers keep offers on purpose, so a held offer is a symptom only if it delays another framework. */
function* ofOffers(observation: Observation): Generator<FrameworkSymptom> {
  const held = groupBy(listOverdueOffers(observation), ({ frameworkId, role }) => `${frameworkId}/${role}`);
  for (const [key, offers] of held) {
    if (!blocksOthers(observation.view, offers)) continue;
    const [{ frameworkId, madeAtUnixMs, role }] = offers;
    yield {
      framework_id: frameworkId,
      key,
      role,
      code: 'held',
      severity: 'WARNING',
      text: `has held ${formatCountWithNoun(offers.length, 'offer')} for too long`,
      since: madeAtUnixMs / 1000,
      reason: 'its scheduler neither accepts nor declines them, and another framework waits for their resources',
      advice: {
        text: 'Shorten the time for which its scheduler holds offers, or start the masters with --rescind-held-offers-after.',
        commands: ['mesoctl offer list'],
      },
    };
  }
}

function* ofRoles({ now, onsets, view }: Observation): Generator<Symptom> {
  if (view.quotas.size === 0) return;
  // Exclude the built-in scheduler from starvation detection. It reports its waiting work itself, and even a busy queue
  // can leave one of a role's guarantees unmet.
  const others = [...view.frameworks.values()].flatMap((one) => (isBuiltInFrameworkId(one.id) ? [] : one.roles));
  const subscribed = new Set(others.flatMap(listRoleAndAncestors));
  for (const { allocated, consumed, fairShare = 0, guarantee = [], limit = [], name: role, offered } of view.roles()) {
    const isOver = [...limit].some(([name, max]) => (consumed.get(name) ?? 0) > max);
    // `fairShare > 0` excludes roles that want no resources.
    const isStarved =
      subscribed.has(role) &&
      fairShare > 0 &&
      [...guarantee].some(([name, min]) => (allocated.get(name) ?? 0) + (offered.get(name) ?? 0) < min);
    if (!isOver && !isStarved) continue;
    const id = `role/${role}`;
    const since = onsets.of(id, now);
    if (!isOver && now - since < OVERDUE_THRESHOLD_SECONDS) continue;
    const [code, state, text] = isOver
      ? ['over-limit', 'is over its limit', 'Stop some of its work, or raise the limit.']
      : ['starved', 'stays below its guarantee', 'Check why it gets or accepts no offers.'];
    const advice = { text, commands: [sh`mesoctl why role ${role}`] };
    yield {
      id,
      subject: { kind: 'role', id: role },
      code,
      severity: 'WARNING',
      title: `role ${role} ${state}`,
      since,
      role,
      advice,
    };
  }
}
