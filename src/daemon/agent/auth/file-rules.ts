/**
 * Authorizes file reads. A sandbox is authorized by its executor; every other served file is a log. The real path is
 * used, because a task can symlink to another task's files.
 */
import { realpathSync } from 'node:fs';
import type { Exchange } from '../../../http/exchange.js';
import type { FileAuthorizer } from '../../../runtime/sandbox/files.js';
import type { Action } from '../../../security/rules/actions.js';
import type { AgentView } from '../core/model/view.js';
import { findSandboxAuthzObject } from './objects.js';
import { readSandboxOwner } from './sandbox-owner.js';

/** The number of components in slaves/AGENT/frameworks/FRAMEWORK/executors/EXECUTOR. */
const EXECUTOR_DEPTH = 6;

/**
 * Returns a predicate for the resolved host paths that the caller may read, or undefined if it may read all. `view` is
 * undefined during recovery.
 */
export function createFileAuthorizer(
  exchange: Pick<Exchange, 'approves' | 'approvesAll'>,
  { view, workDir }: { readonly view: AgentView | undefined; readonly workDir: string },
  sandboxActions: readonly Action[] = ['access_sandboxes'],
): FileAuthorizer | undefined {
  if (sandboxActions.every((action) => exchange.approvesAll(action)) && exchange.approvesAll('access_mesos_logs'))
    return undefined;
  const top = `${realpathSync(workDir)}/`;
  return (hostPath) => {
    if (!hostPath.startsWith(top)) return exchange.approves('access_mesos_logs');
    const parts = hostPath.slice(top.length).split('/');
    const [slaves, , frameworks, frameworkId, executors, executorId, , containerId] = parts;
    const isSandbox =
      slaves === 'slaves' && frameworks === 'frameworks' && executors === 'executors' && executorId !== undefined;
    const readRecord = () => readSandboxOwner(top + parts.slice(0, EXECUTOR_DEPTH).join('/'));
    const object =
      isSandbox && view && frameworkId
        ? findSandboxAuthzObject(view, { frameworkId, executorId, containerId }, readRecord)
        : undefined;
    // Paths above the sandboxes, or with an unknown owner, need permission for all objects.
    return sandboxActions.every((action) => exchange.approves(action, object));
  };
}
