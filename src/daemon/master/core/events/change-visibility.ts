/** Decides whether a change is visible to a restricted subscriber of the operator or extension stream. */
import type { ViewAuthorizer } from '../validation/view-authorizer.js';
import type { StateChange } from './change.js';

export function isChangeVisible(authorizer: ViewAuthorizer, change: StateChange): boolean {
  switch (change.type) {
    case 'task-added':
    case 'task-updated':
    case 'task-resized':
    case 'task-moved':
      return authorizer.ofFramework(change.task.frameworkId)?.seesTask(change.task) === true;
    case 'task-evicted':
      return authorizer.of(change.framework.scope)?.seesTask(change.task) === true;
    case 'usage-changed':
      return authorizer.ofFramework(change.frameworkId) !== undefined;
    case 'offer-made':
    case 'offer-ended':
      return authorizer.seesOffer(change.offer);
    case 'launch-validated':
      return authorizer.of(change.framework.scope)?.isFullyVisible === true;
    case 'framework-added':
    case 'framework-updated':
    case 'framework-widened':
    case 'framework-changed':
    case 'framework-removed':
      return authorizer.of(change.framework.scope) !== undefined;
    case 'agent-volumes-changed':
      return change.roles.some((role) => authorizer.seesRole(role));
    // Agents are visible to all callers. Their contents are filtered when the event is built.
    case 'agent-added':
    case 'agent-changed':
    case 'agent-removed':
    case 'sums-changed':
      return true;
  }
}
