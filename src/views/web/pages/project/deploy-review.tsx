/** The outcome of a review in the project editor: errors, a concurrent change, or the plan with its button. */
import { useEffect, useRef } from 'react';
import { diffLines } from '../../../../base/text/line-diff.js';
import { EquivalentCommand } from '../../components/equivalent-command.js';
import { useClusterName } from '../../live/hooks.js';
import type { DeployProjectResult, ProjectPreview, StoredProject } from '../../projects-protocol.js';
import { detailPath, Link } from '../../shell/router.js';
import { DiffView } from '../apps/service-panels.js';
import { PlanLines, PlanMessage } from './plan-lines.js';

export type Review =
  | DeployProjectResult
  /** `isRefusal` is true if the text is valid, but the cluster's state prevents the release. */
  | { readonly outcome: 'failed'; readonly errors: readonly string[]; readonly isRefusal: boolean };

interface DeployReviewProps {
  readonly review: Review | undefined;
  readonly stored: StoredProject | undefined;
  readonly command: string;
  readonly isBusy: boolean;
  /** Undefined while the text is not shown. */
  readonly onLine: ((line: number) => void) | undefined;
  readonly onRebase: (current: StoredProject) => void;
  readonly onDeploy: (digest: string) => void;
}

export function DeployReview(props: DeployReviewProps) {
  const { review, stored, isBusy, onLine, onRebase } = props;
  const box = useRef<HTMLDivElement>(null);
  useEffect(() => {
    if (review !== undefined) box.current?.scrollIntoView({ block: 'nearest' });
  }, [review]);
  return (
    <div ref={box} className="deploy-review" aria-live="polite" aria-busy={isBusy}>
      {review === undefined && (
        <p className="hint">
          Review changes shows what would be created or restarted. Nothing changes until you deploy the plan.
        </p>
      )}
      {review?.outcome === 'failed' && (
        <PlanLines lines={review.errors.map((text) => ({ kind: 'error', text }))} onLine={onLine} />
      )}
      {review?.outcome === 'conflict' && (
        <>
          <PlanMessage severity="waiting">
            <b>{review.current.name} was changed while you were editing it. Your text was not deployed.</b>
          </PlanMessage>
          <DiffView label="Concurrent changes" lines={diffLines(stored?.text ?? '', review.current.text)} />
          <p>Your text would undo these changes. Copy those that you want to keep into it, or discard yours.</p>
          <div className="actions">
            <button type="button" className="btn" disabled={isBusy} onClick={() => onRebase(review.current)}>
              Compare with the current version
            </button>
          </div>
        </>
      )}
      {review !== undefined && 'digest' in review && <Plan {...props} preview={review} />}
    </div>
  );
}

function Plan({ preview, stored, command, isBusy, onLine, onDeploy }: DeployReviewProps & { preview: ProjectPreview }) {
  const cluster = useClusterName();
  const { diff, digest, isUpdate, lines, name, outcome, release, role, urls } = preview;
  const isUnexpectedUpdate = isUpdate && stored === undefined;
  return (
    <>
      {outcome === 'outdated' && (
        <PlanMessage severity="waiting">
          <b>The plan has changed since your review, so nothing was deployed. This is the new plan.</b>
        </PlanMessage>
      )}
      {isUnexpectedUpdate && (
        <PlanMessage severity="waiting">
          <b>
            The project <Link to={detailPath('projects', name)}>{name}</Link> already exists, and this file would update
            it. For a separate project, choose another name.
          </b>
        </PlanMessage>
      )}
      <p>
        <b>
          {outcome === 'unchanged' && `No changes to ${name}`}
          {outcome !== 'unchanged' && (isUpdate ? `Release ${release} of ${name}` : `New project ${name}`)}
        </b>
        {role !== undefined && `, in role ${role}`}
      </p>
      <PlanLines lines={lines} onLine={onLine} />
      {urls.length > 0 && <p>URLs: {urls.join(', ')}</p>}
      {diff.length > 0 && <DiffView label="Planned changes" lines={diff} />}
      {outcome !== 'unchanged' && (
        <>
          <EquivalentCommand command={command} />
          <div className="actions">
            <button type="button" className="btn main" disabled={isBusy} onClick={() => onDeploy(digest)}>
              {isUnexpectedUpdate ? `Update ${name} on ${cluster}` : `Deploy to ${cluster}`}
            </button>
          </div>
        </>
      )}
    </>
  );
}
