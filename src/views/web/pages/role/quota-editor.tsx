/** Form for editing a role's quota. The leader validates input as it is typed; the submit button names the cluster. */
import { type FormEvent, useEffect, useState } from 'react';
import { isRejection } from '../../../../base/rejection.js';
import type { QuotaConfig } from '../../../../wire/gen/quota.js';
import type * as fields from '../../../fields/amounts.js';
import { type Quota, type QuotaAmounts, toQuota, toQuotaConfigs } from '../../../fields/cluster/quota.js';
import { EmptyState } from '../../components/empty-state.js';
import { EquivalentCommand } from '../../components/equivalent-command.js';
import { Panel } from '../../components/panel.js';
import { SeverityGlyph } from '../../components/state.js';
import { formatRequestError, sendRequest, useRequest } from '../../live/hooks.js';
import { usePeriodicRefresh } from '../../live/use-periodic-refresh.js';
import { showActionResult } from '../../shell/page.js';
import {
  applyQuotaInput,
  describeQuotaEffects,
  EMPTY_QUOTA_INPUT,
  formatAmountForInput,
  isEmptyQuota,
  type QuotaInput,
  quotaCommandLine,
  resourceLabel,
  typedChanges,
} from './quota-draft.js';
import './quota-editor.css';

interface QuotaEditorProps {
  readonly role: string;
  readonly cluster: string;
  /** The role's allocated plus offered resources. */
  readonly has: fields.Amounts | undefined;
  /** The cluster's total resources. */
  readonly total: fields.Amounts | undefined;
  /** Called with the CLI command that matches the current input, or an empty string if nothing changes. */
  readonly onCommand: (command: string) => void;
}

export function QuotaEditor(props: QuotaEditorProps) {
  const [changes, setChanges] = useState(0);
  const { refreshCount } = usePeriodicRefresh();
  const response = useRequest({ ask: 'mesos', call: { type: 'GET_QUOTA' } }, refreshCount + 1000 * changes);
  if (response.state === 'pending') return null;
  if (response.state === 'error')
    return (
      <Panel title="Quota" wide={4}>
        <EmptyState title="Cannot load the quota" severity="unknown">
          {response.error.message}
        </EmptyState>
      </Panel>
    );
  const configs = response.value.get_quota?.status.configs ?? [];
  return <Editor {...props} configs={configs} onSet={() => setChanges(changes + 1)} />;
}

interface EditorProps extends QuotaEditorProps {
  readonly configs: readonly QuotaConfig[];
  readonly onSet: () => void;
}

function Editor({ role, cluster, has, total, configs, onCommand, onSet }: EditorProps) {
  const [typed, setTyped] = useState<QuotaInput>(EMPTY_QUOTA_INPUT);
  const [isBusy, setBusy] = useState(false);
  const [failure, setFailure] = useState('');
  const before = toQuota(configs.find((config) => config.role === role));
  const wanted = applyQuotaInput(before, typed);
  const command = isRejection(wanted) ? '' : quotaCommandLine(role, before, wanted);
  const check = useQuotaCheck(role, isRejection(wanted) || command === '' ? undefined : wanted);
  useEffect(() => onCommand(command), [command, onCommand]);
  const reset = () => {
    setTyped(EMPTY_QUOTA_INPUT);
    setFailure('');
  };
  const set = async (event: FormEvent) => {
    event.preventDefault();
    if (isRejection(wanted) || check === undefined) return;
    setBusy(true);
    try {
      await sendRequest({ ask: 'changeQuota', role, ...typedChanges(typed, wanted), force: check.needsForce });
      showActionResult(isEmptyQuota(wanted) ? `removed the quota of ${role}` : `set the quota of ${role}`);
      reset();
      onSet();
    } catch (error) {
      setFailure(formatRequestError(error));
    }
    setBusy(false);
  };
  const isPossible = check !== undefined && (check.rejection === '' || check.needsForce);
  const names = namesOf(before, total);
  return (
    <Panel
      title="Quota"
      about={command === '' ? 'includes descendant roles' : 'unsaved changes'}
      wide={4}
      className="editor"
    >
      <form onSubmit={(event) => void set(event)}>
        {names.map((name) => (
          <div key={name} className="pair">
            <AmountField bound="guarantees" name={name} before={before} typed={typed} onType={setTyped} />
            <AmountField bound="limits" name={name} before={before} typed={typed} onType={setTyped} />
          </div>
        ))}
        <div role="status">
          {isRejection(wanted) && <ValidationError text={wanted.message} />}
          {failure !== '' && <ValidationError text={failure} />}
          {!isRejection(wanted) && command !== '' && (
            <Effects
              check={check}
              effects={describeQuotaEffects({ role, before, wanted, has: named(has), total: named(total), configs })}
            />
          )}
        </div>
        {command !== '' && <EquivalentCommand command={command} />}
        {command !== '' && (
          <div className="actions">
            <button type="submit" className="btn main" disabled={isBusy || !isPossible}>
              {isBusy
                ? 'Working…'
                : `${isRejection(wanted) || !isEmptyQuota(wanted) ? 'Set' : 'Remove'} quota on ${cluster}`}
            </button>
            <button type="button" className="btn" onClick={reset}>
              Cancel
            </button>
          </div>
        )}
      </form>
    </Panel>
  );
}

/** Converts amounts to the resource names that quotas use, such as `mem` for `mem_mb`. */
function named(amounts: fields.Amounts | undefined): QuotaAmounts {
  if (amounts === undefined) return {};
  const { cpus, gpus, mem_mb, disk_mb } = amounts;
  return { cpus, mem: mem_mb, disk: disk_mb, gpus };
}

/** Returns the resources to offer in the form: those that the cluster has, and any that already have a quota. */
function namesOf({ guarantees, limits }: Quota, total: fields.Amounts | undefined): readonly string[] {
  const there = Object.entries(named(total)).flatMap(([name, amount]) => (amount > 0 ? [name] : []));
  return [...new Set(['cpus', 'mem', ...there, ...Object.keys(guarantees), ...Object.keys(limits)])];
}

interface AmountFieldProps {
  readonly bound: keyof Quota;
  readonly name: string;
  readonly before: Quota;
  readonly typed: QuotaInput;
  readonly onType: (typed: QuotaInput) => void;
}

function AmountField({ bound, name, before, typed, onType }: AmountFieldProps) {
  const now = formatAmountForInput(name, before[bound][name]);
  const text = typed[bound][name] ?? now;
  return (
    <label>
      {bound === 'guarantees' ? `Guaranteed ${resourceLabel(name)}` : `Limit for ${resourceLabel(name)}`}
      <input
        value={text}
        placeholder="none"
        autoComplete="off"
        onChange={({ target }) => onType({ ...typed, [bound]: { ...typed[bound], [name]: target.value } })}
      />
      {text !== now && <span className="hint">currently {now || 'none'}</span>}
    </label>
  );
}

interface QuotaCheck {
  /** The leader's rejection message. Empty if it would accept the change. */
  readonly rejection: string;
  /** Whether the leader would accept the change only with `force`. */
  readonly needsForce: boolean;
}

function Effects({ check, effects }: { readonly check: QuotaCheck | undefined; readonly effects: readonly string[] }) {
  return (
    <>
      <h3>Effects</h3>
      {check === undefined && <p className="muted">Validating…</p>}
      {check !== undefined && check.rejection !== '' && <ValidationError text={check.rejection} />}
      {check?.needsForce === true && (
        <p>You can still set this quota. Running tasks continue, but no new tasks start.</p>
      )}
      {check?.rejection === '' && (
        <ul className="effect">
          {effects.map((effect) => (
            <li key={effect}>{effect}</li>
          ))}
        </ul>
      )}
    </>
  );
}

function ValidationError({ text }: { readonly text: string }) {
  return (
    <p className="error">
      <SeverityGlyph severity="bad" />
      <span>{text}</span>
    </p>
  );
}

/** Debounce delay before the input is validated. */
const DEBOUNCE_MS = 400;

function useQuotaCheck(role: string, wanted: Quota | undefined): QuotaCheck | undefined {
  const [known, setKnown] = useState<{ readonly about: string; readonly check: QuotaCheck }>();
  const about = wanted === undefined ? '' : JSON.stringify(wanted);
  useEffect(() => {
    if (about === '') return;
    let isCancelled = false;
    const timer = setTimeout(async () => {
      const check = await checkQuota(role, JSON.parse(about) as Quota);
      if (!isCancelled) setKnown({ about, check });
    }, DEBOUNCE_MS);
    return () => {
      isCancelled = true;
      clearTimeout(timer);
    };
  }, [role, about]);
  return known?.about === about ? known.check : undefined;
}

async function checkQuota(role: string, wanted: Quota): Promise<QuotaCheck> {
  const rejection = await rejectionOf(role, wanted, false);
  return { rejection, needsForce: rejection !== '' && (await rejectionOf(role, wanted, true)) === '' };
}

async function rejectionOf(role: string, wanted: Quota, force: boolean): Promise<string> {
  try {
    await sendRequest({ ask: 'mesoctl', call: { type: 'CHECK', check: updateOf(role, wanted, force) } });
    return '';
  } catch (error) {
    return formatRequestError(error);
  }
}

function updateOf(role: string, wanted: Quota, force: boolean) {
  const quota_configs = toQuotaConfigs(new Map([[role, wanted]]));
  return { type: 'UPDATE_QUOTA', update_quota: { force, quota_configs } } as const;
}
