/** The part of `why app` that concerns secrets. Pure. */
import { sh } from '../../base/text/shell-word.js';
import { describeSecretUpdate } from '../../services/api/messages/secret-messages.js';
import type { AppReport } from '../../services/api/reports.js';
import type { WhyExplanation } from '../fields/health/problems.js';
import { appDisplayName } from '../fields/services/app-name.js';
import { explainUnavailableSecret, firstUnavailableSecret } from '../fields/services/secret-explanations.js';

/** Adds the state of the app's secrets to `explanation`. A secret that is the app's main problem determines the first step. */
export function withSecretExplanation(report: AppReport, explanation: WhyExplanation): WhyExplanation {
  const { awaitedSecret, id, problem, ready, secrets, spec, state, wanted } = report;
  const name = appDisplayName(id);
  if (awaitedSecret !== undefined)
    return explainUnavailableSecret(
      `${name} has ${ready} of ${wanted} ready, and is waiting for a secret`,
      awaitedSecret,
    );
  if (secrets === undefined || wanted === 0) return explanation;
  const lead = explanation.summary.replace(/\.?$/, '.');
  const unavailable = firstUnavailableSecret(secrets, spec.role);
  if (unavailable !== undefined) return explainUnavailableSecret(`${lead} New instances cannot start`, unavailable);
  const behind = secrets.find(
    ({ newest, running, update, version }) =>
      update !== undefined && (version !== newest || running.some((it) => it.version !== newest)),
  );
  if (behind === undefined) return explanation;
  const summary = `${lead} The app is behind: ${describeSecretUpdate(behind)}.`;
  if (behind.update?.state === 'failed' && behind.version !== behind.newest && state !== 'running')
    return {
      summary,
      first_step: `${explanation.first_step} If the old value no longer works, a restart takes the newest.`,
      commands: [...(explanation.commands ?? []), sh`mesoctl app restart ${name} --force`],
    };
  if (problem?.code !== 'secret-outdated') return { ...explanation, summary };
  return {
    summary,
    first_step: 'Correct the value or restore the previous one. To try the same value again, restart the app.',
    commands: [
      sh`mesoctl secret set ${behind.name}`,
      sh`mesoctl secret rollback ${behind.name}`,
      sh`mesoctl app restart ${name}`,
    ],
  };
}
