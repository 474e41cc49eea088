/** Handles LIST_SANDBOXES. It reads the disk, because the agent evicts terminated tasks long before it deletes their sandboxes. */
import { lstat, realpath } from 'node:fs/promises';
import type { Exchange } from '../../../http/exchange.js';
import { mayHaveChangedSince } from '../../../runtime/sandbox/log-marks.js';
import { frameworkDir, isPathComponent } from '../../../runtime/sandbox/paths.js';
import { entriesOf } from '../../../runtime/util/optional-files.js';
import type * as api from '../../../wire/gen/mesoctl-agent.js';
import type { AgentHandlerContext } from './handler-context.js';

export async function listSandboxes(
  context: AgentHandlerContext,
  { executor_id_prefix = '', framework_id: { value: frameworkId }, since = 0 }: api.Call_ListSandboxes,
  exchange: Exchange,
): Promise<api.Sandbox[]> {
  const agentId = context.findView()?.agentInfo.id?.value;
  if (agentId === undefined || !isPathComponent(frameworkId)) return [];
  const allows = context.fileAuthorizerFor(exchange);
  const parent = `${frameworkDir(await realpath(context.config.workDir), { agentId, frameworkId })}/executors`;
  const sandboxes: api.Sandbox[] = [];
  for (const executorId of await entriesOf(parent)) {
    if (!executorId.startsWith(executor_id_prefix)) continue;
    const run = `${parent}/${executorId}/runs/latest`;
    const [link, path] = await Promise.all([lstat(run), realpath(run)]).catch(() => []);
    if (link === undefined || path === undefined || allows?.(path) === false) continue;
    const mayHaveOutput = (name: string) => mayHaveChangedSince(`${path}/${name}`, since * 1000);
    const is_live = context.findView()?.frameworks.get(frameworkId)?.executors.has(executorId) === true;
    // Skips executors that exited before `since`, using the directory's mtime, which is updated on exit. The log check
    // below cannot exclude a task group, whose executor has no logs of its own.
    if (!is_live && !(await mayHaveChangedSince(`${parent}/${executorId}`, since * 1000))) continue;
    if (!(await mayHaveOutput('stdout')) && !(await mayHaveOutput('stderr'))) continue;
    sandboxes.push({ executor_id: { value: executorId }, created_at: link.mtimeMs / 1000, is_live });
  }
  return sandboxes;
}
