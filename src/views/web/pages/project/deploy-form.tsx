/** The project editor's form: the text and its options on the left, and the plan on the right. */
import { useEffect, useRef, useState } from 'react';
import { splitPosition } from '../../../../base/text/source-position.js';
import { ConfirmButton } from '../../components/confirm-button.js';
import { Panel } from '../../components/panel.js';
import { SegmentedControl } from '../../components/segmented-control.js';
import { formatRequestError, sendRequest } from '../../live/hooks.js';
import { RequestError } from '../../live/master-connection.js';
import type { StoredProject } from '../../projects-protocol.js';
import { showActionResult } from '../../shell/page.js';
import { detailPath, navigate, useQueryParam } from '../../shell/router.js';
import { YamlInput, type YamlInputHandle } from '../editor/yaml-input.js';
import { createDraft, type DraftChange, deployCommand, toInput } from './deploy-draft.js';
import { DeployOptions, EnvField, NameFields, RouteHint, UploadButton } from './deploy-fields.js';
import { DeployReview, type Review } from './deploy-review.js';
import { PlanLines } from './plan-lines.js';
import { VariablesEditor } from './variables-editor.js';
import './project-editor.css';

const VIEWS = { variables: 'Variables', definition: 'Definition', compose: 'Compose file' };
const VIEW_NAMES = ['variables', 'definition', 'compose'] as const;

interface DeployFormProps {
  /** Undefined for a new project. */
  readonly stored: StoredProject | undefined;
  readonly onReset: () => void;
}

export function DeployForm({ stored: loaded, onReset }: DeployFormProps) {
  const [stored, setStored] = useState(loaded);
  const [draft, setDraft] = useState(() => createDraft(loaded));
  const [chosenView, setView] = useQueryParam('view');
  const [lastReview, setReview] = useState<{ readonly review: Review; readonly isCompose: boolean }>();
  const [isBusy, setBusy] = useState(false);
  const editor = useRef<YamlInputHandle>(null);
  const form = useRef<HTMLDivElement>(null);
  const view = stored === undefined ? 'compose' : (VIEW_NAMES.find((name) => name === chosenView) ?? 'variables');
  const isCompose = view === 'compose';
  const review = lastReview?.isCompose === isCompose ? lastReview.review : undefined;
  const input = toInput(draft, stored, isCompose);
  const options = {
    force: draft.force,
    prune: draft.prune,
    pull: draft.pull,
    accept_data_risk: draft.accept_data_risk || undefined,
  };
  const isChanged = draft.compose !== '' || draft.env !== '' || draft.definition !== (stored?.text ?? '');
  useLeaveWarning(isChanged);

  const submit = async (reviewed?: string, from = stored) => {
    setBusy(true);
    const base = from && { name: from.name, revision: from.revision };
    const result = await sendRequest({ ask: 'deployProject', input, options, base, reviewed }).catch(toFailure);
    setBusy(false);
    setReview({ review: result, isCompose });
    if (result.outcome !== 'applied') return;
    showActionResult(`started release ${result.release} of ${result.name}`);
    // The user may have left the editor during the request.
    if (form.current !== null) navigate(detailPath('projects', result.name));
  };
  const change: DraftChange = (changes) => {
    setDraft((before) => ({ ...before, ...changes }));
    // Errors and conflicts remain visible while the user resolves them, but a plan is valid only for its input.
    setReview((before) => (before !== undefined && 'digest' in before.review ? undefined : before));
  };
  const rebase = (current: StoredProject) => {
    setStored(current);
    void submit(undefined, current);
  };
  const discard = async () => {
    onReset();
    return 'Discarded the changes.';
  };
  const errors = review?.outcome === 'failed' ? review.errors : [];
  const suggestsOptions =
    review?.outcome === 'failed' ? review.isRefusal : review && 'digest' in review && review.hasLeftOvers;
  return (
    <div ref={form} className="cols">
      <Panel title={stored === undefined ? 'Compose file' : 'Changes'} wide={7}>
        <fieldset className="project-form" disabled={isBusy}>
          {stored !== undefined && (
            <SegmentedControl label="Edit" names={VIEW_NAMES} chosen={view} onChoose={setView}>
              {(name) => VIEWS[name]}
            </SegmentedControl>
          )}
          {!isCompose && <PlanLines lines={(stored?.cautions ?? []).map((text) => ({ kind: 'warning', text }))} />}
          {stored === undefined && <NameFields draft={draft} onChange={change} />}
          {isCompose && (
            <UploadButton name="Upload a Compose file" onText={(compose) => change({ compose })}>
              {stored === undefined
                ? 'Paste a Compose file or a project document.'
                : 'Paste a Compose file to replace the definition.'}{' '}
              It cannot build images or use local files.
            </UploadButton>
          )}
          {view === 'variables' ? (
            <VariablesEditor text={draft.definition} onChange={(definition) => change({ definition })} />
          ) : (
            <div className={isCompose ? 'compose-text' : undefined}>
              <YamlInput
                key={view}
                ref={editor}
                schema={isCompose ? undefined : 'project'}
                text={input.text}
                errorLines={errors.flatMap((error) => splitPosition(error)?.line ?? [])}
                isReadOnly={isBusy}
                onChange={(text) => change(isCompose ? { compose: text } : { definition: text })}
                onSubmit={() => void submit()}
              />
            </div>
          )}
          {isCompose && <RouteHint />}
          {isCompose && <EnvField text={draft.env} onChange={(env) => change({ env })} />}
          <DeployOptions draft={draft} isCompose={isCompose} isSuggested={suggestsOptions === true} onChange={change} />
          <div className="actions">
            <button
              type="button"
              className={review?.outcome === 'planned' ? 'btn' : 'btn main'}
              onClick={() => void submit()}
            >
              Review changes
            </button>
            {isChanged && (
              <ConfirmButton
                name="Discard…"
                title="Discard your changes?"
                action="Discard the changes"
                onConfirm={discard}
              />
            )}
          </div>
        </fieldset>
      </Panel>
      <Panel title="Plan" wide={5}>
        <DeployReview
          review={review}
          stored={stored}
          command={deployCommand(input, options)}
          isBusy={isBusy}
          onLine={view === 'variables' ? undefined : (line) => editor.current?.selectLine(line)}
          onRebase={rebase}
          onDeploy={(digest) => void submit(digest)}
        />
      </Panel>
    </div>
  );
}

function toFailure(error: unknown): Review {
  const isRefusal = error instanceof RequestError && error.code === 'REFUSED';
  return { outcome: 'failed', errors: formatRequestError(error).split('\n'), isRefusal };
}

/** Asks before the tab is closed or reloaded, which loses the form's contents. */
function useLeaveWarning(isActive: boolean): void {
  useEffect(() => {
    if (!isActive) return;
    const confirmLeaving = (event: Event) => event.preventDefault();
    addEventListener('beforeunload', confirmLeaving);
    return () => removeEventListener('beforeunload', confirmLeaving);
  }, [isActive]);
}
