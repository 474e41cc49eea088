/** Plans the rollback of a project, for `project rollback` and the web UI. */
import { MesoError } from '../../../base/error.js';
import type { ActionRequest, ProjectChangeResponse } from '../../../services/api/changes.js';
import type { ProjectDocument } from '../../../services/formats/native/document-schema.js';
import { describeProjectPlan, type PlanLine, type PlanStyle, warningLine } from '../../fields/services/plan-lines.js';
import type { VolumeCatalog } from '../volumes/volume-catalog.js';
import { warnOfHiddenFiles } from './hidden-files.js';
import { callScheduler, fetchProject, type ProjectSession } from './session.js';

export type RollbackRequest = Extract<ActionRequest, { kind: 'project'; action: 'rollback' }>;

export interface RollbackPlan {
  /** Undefined if the scheduler is older than 0.4.0. */
  readonly plan: ProjectChangeResponse | undefined;
  readonly lines: readonly PlanLine[];
}

interface RollbackStyle extends PlanStyle {
  /** No rollback follows, so the lack of a plan is an error. */
  readonly isDryRun: boolean;
  /** The user sees the plan before confirming, and can still change the options. */
  readonly isPreview?: boolean;
}

/** Returns the plan, or throws the refusal that the rollback would get. */
export async function planRollback(
  request: RollbackRequest,
  style: RollbackStyle,
  session: ProjectSession,
  catalog: VolumeCatalog,
): Promise<RollbackPlan> {
  const { native } = session.services;
  const { features } = await callScheduler(session, (signal) => native.info(signal));
  if (!features.includes('rollback-plans')) {
    if (style.isDryRun || request.keep_secrets)
      throw new MesoError('REFUSED', '--dry-run and --keep-secrets need the scheduler of 0.4.0: upgrade the masters');
    const warning = 'the scheduler is too old to show a plan. A rollback also restores secret versions.';
    return { plan: undefined, lines: [warningLine(warning)] };
  }
  const { plan } = await callScheduler(session, (signal) => native.act({ ...request, dry_run: true }, signal));
  if (plan === undefined) return { plan, lines: [] };
  const { definition } = await fetchProject(plan.name, session);
  const lines = [
    ...describeProjectPlan(plan, style, 'Not in the restored release'),
    ...(await warnOfHiddenFiles(plan, definition as ProjectDocument, catalog)),
  ];
  if (plan.secrets === undefined || request.keep_secrets) return { plan, lines };
  const remedy =
    style.isDryRun || style.isPreview
      ? 'To keep the current ones, add'
      : 'If so, deploy the current ones again, and roll back with';
  const warning = `the restored secret versions may have been revoked. ${remedy} --keep-secrets.`;
  return { plan, lines: [...lines, warningLine(warning)] };
}
