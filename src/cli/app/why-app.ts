/** `why app`: what keeps an app from being as it is wanted: room, failures, checks; and what to do first. */

import { formatAge, formatCounted, formatTime } from '../../base/text/format.js';
import type { AppReport } from '../../services/http/reports.js';
import { withinTimeout } from '../cluster/session.js';
import { formatDocument, type OutputForm, outputFormOf } from '../output-form.js';
import { sentence } from '../services/plain-cause.js';
import { type ServicesSession, type ServicesSessionFlags, withServices } from '../services/services-session.js';
import { type WhyAnswer, whyRecord, whyText } from '../why/why-answer.js';
import { refuseTaskFlags, subjectOf, type TaskFlags } from '../why/why-request.js';
import { findApp, nameOfApp } from './app-name.js';
import { explainVolumes } from './app-volumes.js';
import { askForApp } from './explain-wait.js';

export interface WhyAppFlags extends ServicesSessionFlags {
  readonly json: boolean;
  readonly output?: Exclude<OutputForm, 'wide'> | undefined;
  readonly agents: boolean;
}

/** Throws BAD_INPUT for flags that describe a task: an app says itself what it wants. */
export function runWhyApp(name: string | undefined, flags: WhyAppFlags & TaskFlags): Promise<void> {
  const { reference } = subjectOf({ kind: 'app', id: name }) ?? { reference: '' };
  refuseTaskFlags('app', flags);
  return whyApp(reference, flags);
}

function whyApp(name: string, flags: WhyAppFlags): Promise<void> {
  const form = outputFormOf(flags);
  return withServices(flags, async (session) => {
    const { cluster, console, services } = session;
    const { answer, report } = await withinTimeout(cluster.timeoutMs, 'the answer', async (signal) => {
      const found = findApp(await services.apps(signal), name);
      const one = (await services.app(found.id, signal)) ?? found;
      return { report: one, answer: await explainApp(one, session, signal) };
    });
    const subject = { kind: 'app', id: report.id, state: report.state } as const;
    if (form === 'json' || form === 'yaml')
      return console.print(await formatDocument(form, whyRecord(subject, answer)));
    if (form === 'name') return console.print(`${answer.reasons?.[0]?.code ?? report.state}\n`);
    return console.print(whyText(answer, { agents: flags.agents }));
  });
}

async function explainApp(report: AppReport, session: ServicesSession, signal: AbortSignal): Promise<WhyAnswer> {
  const { id, wait } = report;
  const ofVolumes = explainVolumes(report);
  if (ofVolumes !== undefined) return ofVolumes;
  if (wait === undefined || wait.delayLeftMs > 0) return explainState(report);
  const answer = await askForApp(session, report, signal);
  const what = `${formatCounted(wait.count, 'instance')} of ${nameOfApp(id)} ${wait.count === 1 ? 'waits' : 'wait'} for an agent`;
  return { ...answer, summary: `${what}. ${leavingText(report)}${answer.summary}` };
}

/** All may be ready while others wait: they are their replacements. */
function leavingText({ instances = [] }: AppReport): string {
  const times = instances.flatMap(({ leavingAt, phase }) => (phase === 'stopping' ? [] : (leavingAt ?? [])));
  if (times.length === 0) return '';
  const first = formatTime(times.reduce((a, b) => Math.min(a, b)) / 1000);
  return `Maintenance from ${first} on ends ${formatCounted(times.length, 'instance')}, replaced or not. `;
}

/** Pure. */
export function explainState({ id, instances = [], lastFailure, ready, state, wait, wanted }: AppReport): WhyAnswer {
  const name = nameOfApp(id);
  const told = (summary: string, first_step: string, ...commands: string[]): WhyAnswer => ({
    summary,
    first_step,
    commands,
  });
  if (state === 'deleting') return told(`${name} is being deleted.`, 'Wait: its tasks have their grace period to end.');
  if (state === 'suspended')
    return told(`${name} has no instances, as was asked for.`, 'Start it again.', `mesoctl app scale ${name} 1`);
  if (wait !== undefined) {
    const cause = lastFailure === undefined ? '' : `: ${lastFailure.message || lastFailure.state}`;
    const again = `${formatCounted(wait.count, 'instance')} of ${name} ${wait.count === 1 ? 'starts' : 'start'} again in ${formatAge(wait.delayLeftMs / 1000)}`;
    return told(`${again}, because its tasks keep ending${cause}.`, 'See in its log why.', `mesoctl app logs ${name}`);
  }
  if (ready >= wanted) return told(`${name} runs: ${ready} of ${wanted} ready.`, 'Nothing.');
  const bad = instances.find(({ isReady, phase }) => phase === 'running' && !isReady);
  if (bad === undefined)
    return told(`${name} starts: ${ready} of ${wanted} ready.`, 'Wait.', `mesoctl app show ${name}`);
  const cause = bad.health.find(({ lastFailureCause }) => lastFailureCause !== undefined)?.lastFailureCause;
  const where = bad.place === undefined ? '' : ` on ${bad.place.host}`;
  const check = cause === undefined ? 'has not passed its checks yet' : `does not pass its checks: ${cause}`;
  // Within its grace period it has no results: the one before it tells more.
  const before =
    cause === undefined && lastFailure?.version === bad.version
      ? ` Last failure: ${sentence(lastFailure.message || lastFailure.state)}`
      : '';
  return told(
    `${ready} of ${wanted} instances of ${name} are ready; one${where} ${check}.${before}`,
    'See in its log why.',
    `mesoctl app logs ${name}`,
  );
}
