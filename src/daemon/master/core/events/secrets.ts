/** Publishes changes of secrets on the extension stream. Events contain only metadata. */
import type { SecretInfo } from '../../../../wire/gen/mesoctl-secrets.js';
import type { SecretChange } from '../secrets.js';
import type { Context } from '../step/context.js';
import type { SubscriberGroup } from '../step/watchers.js';
import { publishEvent } from './broadcast.js';

/**
 * Sends the current state of the changed secrets. The store may have changed again since `changes` was queued, and a
 * snapshot may already have sent that state, so the state at the time of the change could move a subscriber backwards.
 */
export function publishSecretChanges(context: Context, changes: readonly SecretChange[]): void {
  for (const group of context.watchers.activeGroups) {
    if (!group.watches('SECRETS')) continue;
    const secrets: SecretInfo[] = [];
    const removed: string[] = [];
    for (const { name, previousRoles } of changes) {
      const secret = context.secrets.find(name);
      if (secret !== undefined && groupSeesSecret(group, secret.roles)) secrets.push(secret);
      else if (groupSeesSecret(group, previousRoles)) removed.push(name);
    }
    if (secrets.length + removed.length > 0)
      publishEvent(context, group, 'SECRETS', { type: 'SECRETS_UPDATED', secrets_updated: { secrets, removed } });
  }
}

/** A group without an authorizer may view all roles, and therefore all secrets. */
export function groupSeesSecret({ authorizer }: SubscriberGroup, roles: readonly string[] = []): boolean {
  return authorizer?.seesSecret(roles) ?? true;
}
