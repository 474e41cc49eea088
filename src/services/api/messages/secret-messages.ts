/** Formats the state of secrets for histories, problems and commands. Each description is a clause without a final period. */
import { sh } from '../../../base/text/shell-word.js';
import { describeJobTie } from '../../../security/secrets/job-tie.js';
import type { SecretStatus, UnavailableSecret } from '../../records/secrets.js';
import type { Advice } from '../../records/verdict.js';
import { type SecretVersions, secretVersionIn } from '../../spec/secrets/secret-references.js';

/** Keeps a history message within its limit of 1,000 characters, also with the longest names. */
const MAX_LISTED_CHANGES = 4;

/** Describes the secrets whose version differs, such as `secret shop/db: 3 to 4`. Returns '' if there are none. */
export function describeSecretChanges(before: SecretVersions | undefined, after: SecretVersions = {}): string {
  const changes = Object.entries(after).flatMap(([name, version]) => {
    const old = secretVersionIn(before, name) ?? version;
    return old === version ? [] : [`secret ${name}: ${old} to ${version}`];
  });
  const more = changes.length - MAX_LISTED_CHANGES;
  return `${changes.slice(0, MAX_LISTED_CHANGES).join(', ')}${more > 0 ? ` and ${more} more` : ''}`;
}

export function describeUnavailableSecret({ name, reason, role, tie, version }: UnavailableSecret): string {
  switch (reason) {
    case 'unknown':
      return 'the scheduler has not received the list of secrets from the masters';
    case 'missing':
      return tie === undefined ? `no secret ${name} for role ${role}` : describeJobTie(name, tie);
    case 'lost':
      return `${version === undefined ? 'the value' : `version ${version}`} of secret ${name} is lost: the masters do not have its key`;
    case 'no-version':
      return `secret ${name} has no version ${version}`;
  }
}

export function adviseOnSecret({ name, reason, role, tie, version }: UnavailableSecret): Required<Advice> {
  const show = sh`mesoctl secret show ${name}`;
  if (reason === 'unknown')
    return { text: "Wait. If this lasts, the scheduler's log has the cause.", commands: ['mesoctl master list'] };
  if (tie !== undefined) return { text: 'Name another secret in the definition.', commands: [show] };
  if (reason === 'missing')
    return {
      text: 'Create the secret. If it exists, add the role to its other roles with --keep-value.',
      commands: [show, sh`mesoctl secret set ${name} --role ${role}`],
    };
  return version === undefined
    ? { text: 'Set the secret again.', commands: [sh`mesoctl secret set ${name}`] }
    : { text: `Name another version in the definition, or remove "@${version}".`, commands: [show] };
}

/** Describes an app's progress towards the newest version. Undefined if no restart is outstanding. */
export function describeSecretUpdate({ name, newest, update }: SecretStatus): string | undefined {
  if (update === undefined) return undefined;
  const subject = `version ${newest} of secret ${name}`;
  switch (update.state) {
    case 'queued':
      return `${subject} follows the deployment in progress`;
    case 'held':
      return `${subject} waits until ${update.by === 'secret' ? "the app's other secrets are available" : 'the current rollout is finished or aborted'}`;
    case 'deploying':
      return `${subject} is being deployed`;
    case 'failed':
      return `the rollout of ${subject} did not succeed and is not retried: ${update.reason}`;
  }
}
