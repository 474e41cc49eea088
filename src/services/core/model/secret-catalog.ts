/** The scheduler's copy of the masters' list of secrets: names, roles and version numbers, but no values. It is not stored. */
import { isRejection } from '../../../base/rejection.js';
import { type JobTie, tieAllowsRun } from '../../../security/secrets/job-tie.js';
import {
  formatSecretReference,
  parseSecretReference,
  type SecretReference,
  secretAllowsRole,
} from '../../../security/secrets/secret-rules.js';
import { authorOf, type Job, type Run } from '../../records/jobs.js';
import type { SecretUnavailability, UnavailableSecret } from '../../records/secrets.js';
import type { AppSpec } from '../../spec/app-spec.js';
import type { RunSpec } from '../../spec/job-spec.js';
import { type SecretField, type SecretVersions, secretReferencesOf } from '../../spec/secrets/secret-references.js';

export interface SecretMetadata {
  readonly name: string;
  readonly roles: readonly string[];
  readonly newest: number;
  /** The versions that the masters retain, and whether each value is lost. */
  readonly versions: readonly { readonly version: number; readonly isLost: boolean }[];
  readonly tie?: JobTie | undefined;
}

/** A run, or a job as its schedule would run it. */
type JobOrRun = Pick<Job | Run, 'account' | 'author' | 'spec'>;

export interface SecretListChange {
  readonly changed: readonly SecretMetadata[];
  readonly removed: readonly string[];
  /** True if `changed` is the complete list. */
  readonly isWhole: boolean;
}

export type SecretCatalogView = Omit<SecretCatalog, 'apply'>;

const namedSecrets = new WeakMap<AppSpec | RunSpec, readonly SecretReference[]>();
const pullOnlySecrets = new WeakMap<AppSpec, ReadonlySet<string>>();

/** Returns the distinct secrets that a definition uses. The result is cached, because each reconciliation needs it. */
export function secretsNamedBy(spec: AppSpec | RunSpec): readonly SecretReference[] {
  const known = namedSecrets.get(spec);
  if (known !== undefined) return known;
  const parsed = secretReferencesOf(spec).map(referenceOf);
  const distinct = [...new Map(parsed.map((it) => [formatSecretReference(it), it])).values()];
  namedSecrets.set(spec, distinct);
  return distinct;
}

/** Returns the secrets that only pull the app's images. A running task does not use them, so their versions restart nothing. */
export function pullOnlySecretsOf(spec: AppSpec): ReadonlySet<string> {
  const known = pullOnlySecrets.get(spec);
  if (known !== undefined) return known;
  const names = new Set(secretsNamedBy(spec).map(({ name }) => name));
  for (const field of secretReferencesOf(spec)) if (field.kind !== 'pullConfig') names.delete(referenceOf(field).name);
  pullOnlySecrets.set(spec, names);
  return names;
}

function referenceOf({ source }: SecretField): SecretReference {
  const reference = parseSecretReference(source);
  // No secret has an invalid name, so such a source is reported as missing.
  return isRejection(reference) ? { name: source } : reference;
}

function isLeftTo({ tie }: SecretMetadata, run: JobOrRun | undefined): boolean {
  return tieAllowsRun(tie, run && { job: run.spec.id, author: authorOf(run) });
}

export class SecretCatalog {
  readonly #secrets = new Map<string, SecretMetadata>();
  #isLoaded = false;

  apply({ changed, isWhole, removed }: SecretListChange): void {
    if (isWhole) this.#secrets.clear();
    this.#isLoaded ||= isWhole;
    for (const name of removed) this.#secrets.delete(name);
    for (const secret of changed) this.#secrets.set(secret.name, secret);
  }

  /** Returns the newest version, or undefined if `role` has no such secret. */
  newestOf(name: string, role: string): number | undefined {
    return this.#find(name, role)?.newest;
  }

  /** Returns why the masters would refuse the reference in a task of `role`, or undefined if they would resolve it. */
  unavailabilityOf({ name, version }: SecretReference, role: string, run?: JobOrRun): SecretUnavailability | undefined {
    if (!this.#isLoaded) return 'unknown';
    const secret = this.#find(name, role);
    if (secret === undefined || !isLeftTo(secret, run)) return 'missing';
    const retained = secret.versions.find((it) => it.version === (version ?? secret.newest));
    if (retained === undefined) return 'no-version';
    return retained.isLost ? 'lost' : undefined;
  }

  /** Returns the tie that withholds a secret of the role from `run`, or from every use that is not a run. */
  withholdingTieOf(name: string, role: string, run?: JobOrRun): JobTie | undefined {
    const secret = this.#find(name, role);
    return secret === undefined || isLeftTo(secret, run) ? undefined : secret.tie;
  }

  /** Returns the first secret that keeps tasks of the app from launching. */
  findUnavailable(spec: AppSpec): UnavailableSecret | undefined {
    return this.#findUnavailable(spec);
  }

  /** Returns a secret that keeps the run from launching. One that a tie withholds comes first. */
  findUnavailableFor(run: JobOrRun): UnavailableSecret | undefined {
    return this.#findUnavailable(run.spec.run, run);
  }

  /** Returns the account whose tied secrets the run gets, if it gets any. */
  findOwnerFor(run: JobOrRun): string | undefined {
    const author = authorOf(run);
    const isOwned = ({ name }: SecretReference) => this.#secrets.get(name)?.tie?.owner === author;
    return secretsNamedBy(run.spec.run).some(isOwned) ? author : undefined;
  }

  #findUnavailable(spec: AppSpec | RunSpec, run?: JobOrRun): UnavailableSecret | undefined {
    const { role } = spec;
    let first: UnavailableSecret | undefined;
    for (const reference of secretsNamedBy(spec)) {
      const reason = this.unavailabilityOf(reference, role, run);
      if (reason === undefined) continue;
      const tie = this.withholdingTieOf(reference.name, role, run);
      if (tie !== undefined) return { ...reference, role, reason, tie };
      first ??= { ...reference, role, reason };
    }
    return first;
  }

  /**
   * Returns the newest versions of the secrets that the definition names without a version. Undefined if there are none,
   * or if any of its secrets is unavailable.
   */
  newestVersionsFor(spec: AppSpec): SecretVersions | undefined {
    if (this.findUnavailable(spec) !== undefined) return undefined;
    const entries = secretsNamedBy(spec).flatMap(({ name, version }) => {
      const newest = version === undefined ? this.newestOf(name, spec.role) : undefined;
      return newest === undefined ? [] : [[name, newest] as const];
    });
    return entries.length === 0 ? undefined : Object.fromEntries(entries);
  }

  #find(name: string, role: string): SecretMetadata | undefined {
    const secret = this.#secrets.get(name);
    return secret !== undefined && secretAllowsRole(secret.roles, role) ? secret : undefined;
  }
}
