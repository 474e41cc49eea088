/** What the scheduler reports about the secrets of an app or job. None of these types holds a value. */
import type { JobTie } from '../../security/secrets/job-tie.js';

/** Why a task cannot be launched with a secret. */
export type SecretUnavailability =
  /** The scheduler has not received the list of secrets since its takeover. */
  | 'unknown'
  /** The secret does not exist, or the role may not use it. As in the masters' responses, the two are indistinguishable. */
  | 'missing'
  /** The masters cannot decrypt the value. */
  | 'lost'
  /** The definition names a version that the masters do not have. */
  | 'no-version';

/** A secret that keeps new tasks from launching. */
export interface UnavailableSecret {
  readonly name: string;
  /** The version that the definition names, as in `NAME@3`. */
  readonly version?: number | undefined;
  readonly role: string;
  readonly reason: SecretUnavailability;
  /** Set if the secret is `missing` only because it is tied to another job or account. */
  readonly tie?: JobTie | undefined;
}

/** The progress of an app towards the newest version of a secret. */
export type SecretUpdate =
  /** The update starts when the deployment in progress has ended. */
  | { readonly state: 'queued' }
  /** The update cannot start until an operator continues or aborts a rollout, or sets another secret of the app. */
  | { readonly state: 'held'; readonly by: 'rollout' | 'secret' }
  | { readonly state: 'deploying'; readonly deploymentId: string }
  /** The rollout failed, or was aborted or cancelled. The scheduler does not retry it. */
  | { readonly state: 'failed'; readonly reason: string };

/** One secret that the current definition of an app or job names. */
export interface SecretStatus {
  readonly name: string;
  /** What a new version does: it restarts the app, reaches only new tasks, or is ignored because of `NAME@3`. */
  readonly onChange: 'restart' | 'none' | 'fixed';
  /** The version that the definition names or the configuration pins. Undefined if each task gets the newest. */
  readonly version?: number | undefined;
  /** The newest version that the scheduler knows. Undefined if the secret is missing or unknown. */
  readonly newest?: number | undefined;
  readonly unavailable?: SecretUnavailability | undefined;
  /** Set if the secret is `missing` only because it is tied to another job or account. */
  readonly tie?: JobTie | undefined;
  /** True if the masters no longer have the pinned version, so new instances get the newest. */
  readonly isPinExpired?: true | undefined;
  /** The versions that an app's instances were launched with, newest first. Empty for a job. */
  readonly running: readonly { readonly version: number; readonly instances: number }[];
  /** Undefined if no restart for `newest` is outstanding. */
  readonly update?: SecretUpdate | undefined;
}
