/** The masters' secrets, as the scheduler sees them and as a launch resolves them. */
import { isRejection } from '../../../src/base/rejection.js';
import { parseSecretReference, SECRET_LIMITS } from '../../../src/security/secrets/secret-rules.js';
import type { SecretMetadata } from '../../../src/services/core/model/secret-catalog.js';
import type { ServicesEvent } from '../../../src/services/core/protocol/protocol.js';
import type * as mesos from '../../../src/wire/gen/mesos.js';

export class FakeSecrets {
  readonly #secrets = new Map<string, SecretMetadata>();
  /** Every value that a name has had. Version numbers continue after a deletion. */
  readonly #values = new Map<string, readonly string[]>();
  #post: ((event: ServicesEvent) => void) | undefined;
  #isSilent = false;

  /** Replaces the subscriber, and sends it the whole list. */
  watch(post: ((event: ServicesEvent) => void) | undefined): void {
    this.#post = post;
    this.#send([...this.#secrets.values()], [], true);
  }

  /** Interrupts or restores the event stream. */
  setSilent(isSilent: boolean): void {
    this.#isSilent = isSilent;
    this.watch(this.#post);
  }

  set(name: string, value: string): void {
    const values = [...(this.#values.get(name) ?? []), value];
    this.#values.set(name, values);
    const { roles = ['*', 'marathon'], versions: older = [] } = this.#secrets.get(name) ?? {};
    const versions = [{ version: values.length, isLost: false }, ...older].slice(0, SECRET_LIMITS.versions);
    this.#put({ name, roles, newest: values.length, versions });
  }

  setRoles(name: string, roles: readonly string[]): void {
    const secret = this.#secrets.get(name);
    if (secret !== undefined) this.#put({ ...secret, roles });
  }

  lose(name: string): void {
    const secret = this.#secrets.get(name);
    if (secret !== undefined)
      this.#put({ ...secret, versions: secret.versions.map((it) => ({ ...it, isLost: true })) });
  }

  delete(name: string): void {
    this.#secrets.delete(name);
    this.#send([], [name]);
  }

  /** Resolves `NAME` or `NAME@VERSION`. Returns undefined if the master would refuse it for every role. */
  resolve(text: string): { readonly version: number; readonly value: string } | undefined {
    const reference = parseSecretReference(text);
    if (isRejection(reference)) return undefined;
    const secret = this.#secrets.get(reference.name);
    const found = secret?.versions.find(({ version }) => version === (reference.version ?? secret.newest));
    if (found === undefined || found.isLost) return undefined;
    return { version: found.version, value: this.#values.get(reference.name)?.[found.version - 1] ?? '' };
  }

  #put(secret: SecretMetadata): void {
    this.#secrets.set(secret.name, secret);
    this.#send([secret], []);
  }

  #send(changed: readonly SecretMetadata[], removed: readonly string[], isWhole = false): void {
    if (!this.#isSilent) this.#post?.({ kind: 'secrets', changed, removed, isWhole });
  }
}

/** Returns the secret references in the task's environment. */
export function secretVariablesOf({ command }: Pick<mesos.TaskInfo, 'command'>): readonly string[] {
  return (command?.environment?.variables ?? []).flatMap(({ secret }) => secret?.reference?.name ?? []);
}
