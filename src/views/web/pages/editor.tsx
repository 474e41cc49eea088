/**
 * The page that creates or edits an app or job in a short form and as YAML. A change can be applied only after its
 * plan has been shown. A new job changes nothing that exists, so it can be submitted at once.
 */

import { type ReactNode, useEffect, useMemo, useRef, useState } from 'react';
import { workloadName } from '../../../base/text/format.js';
import { diffLines } from '../../../base/text/line-diff.js';
import { splitPosition } from '../../../base/text/source-position.js';
import { ConfirmButton } from '../components/confirm-button.js';
import { EmptyState, LoadingSkeleton } from '../components/empty-state.js';
import { EquivalentCommand } from '../components/equivalent-command.js';
import { Panel } from '../components/panel.js';
import { SeverityGlyph } from '../components/state.js';
import type { DefinitionKind, DeployPreview, DeployResult, StoredDefinition } from '../definitions-protocol.js';
import { formatRequestError, sendRequest, useClusterName, useRequest } from '../live/hooks.js';
import type { PageProps } from '../routes.js';
import { usePermissionDeniedReason, useSession } from '../shell/account.js';
import { Page, showActionResult } from '../shell/page.js';
import { Link, navigate } from '../shell/router.js';
import { servicePath } from './apps/app-links.js';
import { DiffView } from './apps/service-panels.js';
import { deployCommand, submitJobCommand } from './editor/editor-commands.js';
import { lacksSecret } from './editor/form-keys.js';
import { readForm } from './editor/form-text.js';
import { ReplaceDeployment } from './editor/replace-deployment.js';
import { ShortForm } from './editor/short-form.js';
import { buildTemplate } from './editor/templates.js';
import { useDraft } from './editor/use-draft.js';
import { useForm } from './editor/use-form.js';
import { YamlInput, type YamlInputHandle } from './editor/yaml-input.js';
import './editor/editor.css';

type Review = DeployResult | { readonly outcome: 'failed'; readonly errors: readonly string[] };

export function AppEditor({ params: { app } }: PageProps) {
  return <Editor kind="app" id={app && `/${app}`} />;
}

export function JobEditor({ params: { job } }: PageProps) {
  return <Editor kind="job" id={job} />;
}

interface EditorProps {
  readonly kind: DefinitionKind;
  /** Undefined for a new app or job. */
  readonly id: string | undefined;
}

function Editor({ kind, id }: EditorProps) {
  const deniedReason = usePermissionDeniedReason();
  // Discarding a draft mounts the form again, which loads the current definition.
  const [generation, setGeneration] = useState(0);
  const crumbs = (
    <>
      <Link to={`/${kind}s`}>{kind === 'app' ? 'Apps' : 'Jobs'}</Link>
      {id !== undefined && (
        <>
          {' '}
          / <Link to={servicePath(kind, id)}>{workloadName(id)}</Link>
        </>
      )}
    </>
  );
  return (
    <Page
      title={id === undefined ? `New ${kind}` : `Edit ${workloadName(id)}`}
      crumbs={crumbs}
      command={deployCommand('--dry-run')}
    >
      {deniedReason === '' ? (
        <EditorForm key={generation} kind={kind} id={id} onReset={() => setGeneration(generation + 1)} />
      ) : (
        <EmptyState title={deniedReason} />
      )}
    </Page>
  );
}

function EditorForm({ kind, id, onReset }: EditorProps & { readonly onReset: () => void }) {
  const [draft, setDraft] = useDraft(`${kind} ${id ?? ''}`);
  const loaded = useRequest(id === undefined ? undefined : { ask: 'definition', kind, id });
  const [review, setReview] = useState<Review>();
  const [isBusy, setBusy] = useState(false);
  const input = useRef<YamlInputHandle>(null);
  const plan = useRef<HTMLDivElement>(null);
  useEffect(() => {
    if (review !== undefined) plan.current?.scrollIntoView({ block: 'nearest' });
  }, [review]);
  const base = draft?.base ?? (loaded.state === 'success' ? loaded.value : undefined);
  const roles = useSession()?.roles;
  const text = draft?.text ?? base?.text ?? buildTemplate(kind, roles);
  const edit = (next: string) => {
    setDraft({ text: next, base });
    // Errors and conflicts remain visible while the user resolves them, but a plan is valid only for its text.
    if (review !== undefined && 'summary' in review) setReview(undefined);
  };
  const form = useForm(text, kind, edit);
  const stored = useMemo(() => base && readForm(base.text, kind).values, [base, kind]);
  if (id !== undefined && base === undefined)
    return loaded.state === 'error' ? (
      <EmptyState title="Cannot load the definition" severity="unknown">
        {formatRequestError(loaded.error)}
      </EmptyState>
    ) : (
      <LoadingSkeleton lines={12} />
    );

  const submit = async ({ isDryRun = true, force = false, startsRun = false, from = base } = {}) => {
    const unfinished = form.obstacle === undefined ? form.values.variables?.find(lacksSecret) : undefined;
    if (unfinished !== undefined) {
      setReview({ outcome: 'failed', errors: [`Choose a secret for ${unfinished.name}, or remove its row.`] });
      return;
    }
    setBusy(true);
    const request = {
      ask: 'deploy',
      kind,
      text,
      base: from && { id: from.id, revision: from.revision },
      isDryRun,
      force,
      startsRun,
    } as const;
    const result = await sendRequest(request).catch(
      (error: unknown): Review => ({ outcome: 'failed', errors: formatRequestError(error).split('\n') }),
    );
    setBusy(false);
    setReview(result);
    if (result.outcome !== 'applied') return;
    setDraft(undefined);
    showActionResult(result.summary);
    // The user may have left the editor during the request.
    if (input.current !== null) navigate(servicePath(kind, result.id));
  };
  const rebase = (current: StoredDefinition) => {
    setDraft({ text, base: current });
    void submit({ from: current });
  };
  const discard = async () => {
    setDraft(undefined);
    onReset();
    return 'Discarded the draft.';
  };
  const goToLine = (line: number) => input.current?.selectLine(line);
  const errors = review?.outcome === 'failed' ? review.errors : [];
  const isNewJob = kind === 'job' && id === undefined;
  return (
    <div className="cols">
      <ShortForm kind={kind} form={form} stored={stored} isBusy={isBusy} />
      <div className="w7">
        <Panel title="Definition" about={draft ? 'Draft, kept in this tab' : 'YAML or JSON'} className="editor-text">
          <YamlInput
            ref={input}
            text={text}
            schema={kind}
            errorLines={errors.flatMap((error) => splitPosition(error)?.line ?? [])}
            isReadOnly={isBusy}
            onChange={edit}
            onSubmit={() => void submit()}
          />
          <div className="actions">
            {isNewJob && (
              <button
                type="button"
                className="btn main"
                disabled={isBusy}
                onClick={() => void submit({ isDryRun: false, startsRun: !form.hasTrigger })}
              >
                {form.hasTrigger ? 'Schedule the job' : 'Run the job'}
              </button>
            )}
            <button
              type="button"
              className={isNewJob || review?.outcome === 'planned' ? 'btn' : 'btn main'}
              disabled={isBusy}
              onClick={() => void submit()}
            >
              Review changes
            </button>
            {draft && (
              <ConfirmButton
                name="Discard…"
                title="Discard your draft?"
                action="Discard the draft"
                onConfirm={discard}
              />
            )}
          </div>
          {isNewJob && <EquivalentCommand command={submitJobCommand(form)} />}
        </Panel>
        <Panel title="Plan">
          <div ref={plan} className="editor-plan" aria-live="polite" aria-busy={isBusy}>
            {review === undefined && (
              <p className="hint">
                {isNewJob
                  ? 'Review changes (Ctrl+Enter) validates the text. You can then save the job without starting a run.'
                  : `Review changes (Ctrl+Enter) validates the text and shows what would restart. Nothing changes until you ${kind === 'app' ? 'deploy' : 'save'} it.`}
              </p>
            )}
            <Messages severity="bad" texts={errors} onLine={goToLine} />
            {review?.outcome === 'conflict' && (
              <Conflict before={base?.text ?? ''} current={review.current} onContinue={rebase} />
            )}
            {review !== undefined && 'summary' in review && (
              <Plan
                kind={kind}
                preview={review}
                isBusy={isBusy}
                onApply={(force) => void submit({ isDryRun: false, force })}
              >
                <Messages severity="waiting" texts={review.warnings} onLine={goToLine} />
              </Plan>
            )}
          </div>
        </Panel>
      </div>
    </div>
  );
}

interface PlanProps {
  readonly kind: DefinitionKind;
  readonly preview: DeployPreview;
  readonly isBusy: boolean;
  readonly onApply: (force: boolean) => void;
  readonly children: ReactNode;
}

function Plan({ kind, preview: { diff, isLocked, outcome, summary }, isBusy, onApply, children }: PlanProps) {
  const cluster = useClusterName();
  const [force, setForce] = useState(false);
  return (
    <>
      <p>
        <b>{summary}</b>
      </p>
      {children}
      {outcome === 'planned' && (
        <>
          <DiffView label="Planned changes" lines={diff} />
          <p className="hint">The plan shows the definition as it is stored, so keys with default values may differ.</p>
          {isLocked && <ReplaceDeployment isChecked={force} onChange={setForce} />}
          <div className="actions">
            <button
              type="button"
              className="btn main"
              disabled={isBusy || (isLocked && !force)}
              onClick={() => onApply(isLocked)}
            >
              {kind === 'app' ? 'Deploy' : 'Save'} to {cluster}
            </button>
          </div>
          <EquivalentCommand command={isLocked ? deployCommand('--force') : deployCommand()} />
        </>
      )}
    </>
  );
}

interface ConflictProps {
  readonly before: string;
  readonly current: StoredDefinition;
  readonly onContinue: (current: StoredDefinition) => void;
}

function Conflict({ before, current, onContinue }: ConflictProps) {
  return (
    <>
      <p className="editor-message">
        <SeverityGlyph severity="waiting" />
        <b>{workloadName(current.id)} was changed while you were editing it. Your text was not applied.</b>
      </p>
      <DiffView label="Concurrent changes" lines={diffLines(before, current.text)} />
      <p>Your text would undo these changes. Copy those that you want to keep into it, or discard your draft.</p>
      <div className="actions">
        <button type="button" className="btn" onClick={() => onContinue(current)}>
          Compare with the current version
        </button>
      </div>
    </>
  );
}

interface MessagesProps {
  readonly severity: 'bad' | 'waiting';
  readonly texts: readonly string[];
  readonly onLine: (line: number) => void;
}

function Messages({ severity, texts, onLine }: MessagesProps) {
  return texts.map((text) => {
    const located = splitPosition(text);
    return (
      <p key={text} className="editor-message">
        <SeverityGlyph severity={severity} />
        <span>
          {located !== undefined && (
            <button type="button" onClick={() => onLine(located.line)}>
              Line {located.line}
            </button>
          )}
          {located === undefined ? text : `: ${located.rest}`}
        </span>
      </p>
    );
  });
}
