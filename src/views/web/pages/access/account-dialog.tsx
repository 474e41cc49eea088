/** The dialog that adds a colleague or changes an account. */
import { useRef, useState } from 'react';
import { MIN_PASSWORD_LENGTH } from '../../../fields/access/account-texts.js';
import { ACCOUNT_LEVELS, type AccountLevel, type AccountRow, type IssuedToken } from '../../access-protocol.js';
import { ConfirmDialog } from '../../components/confirm-dialog.js';
import { sendRequest, useClusterName } from '../../live/hooks.js';
import { PATH_PREFIX } from '../../live/path-prefix.js';
import { useSession } from '../../shell/account.js';
import {
  type AccountForm,
  formatAccountCommands,
  hasRoles,
  levelIn,
  runsTasks,
  toAccountSettings,
} from './account-form.js';
import { type ChangeDialogProps, CheckField, SelectField, TextField } from './form-fields.js';
import { TokenDialog, useShownOnce } from './shown-once.js';

const LEVEL_HINTS: Readonly<Record<AccountLevel, string>> = {
  member: 'Has only the rights that its teams give it.',
  view: 'Can read everything, and change nothing.',
  deploy: 'For CI: can deploy, but cannot delete or restore volumes, reveal secrets or open a shell.',
  operate: 'Can also deploy, stop workloads and drain machines.',
  admin: 'Can also manage accounts, teams, tokens, masters and certificates.',
  framework: 'For a scheduler: can register, run tasks and read its own objects.',
  ingress: 'For an ingress: can read everything, and its request counts can fail updates.',
};
const LEVELS = ACCOUNT_LEVELS.map((level) => [level, level] as const);
const TEAM_LEVELS = [
  ['none', 'no access'],
  ['view', 'view'],
  ['operate', 'operate'],
] as const;

interface AccountDialogProps extends ChangeDialogProps {
  /** Undefined creates an account. */
  readonly account?: AccountRow;
  /** The names of all teams. */
  readonly teams: readonly string[];
}

export function AccountDialog({ account, teams, onChange, onClose }: AccountDialogProps) {
  const cluster = useClusterName();
  const ownName = useSession()?.user;
  // Only the differences from this state are sent, so the dialog does not undo a concurrent change.
  const [before] = useState(account);
  const [form, setForm] = useState<AccountForm>({
    name: before?.key ?? '',
    level: ACCOUNT_LEVELS.find((level) => level === before?.level) ?? (teams.length > 0 ? 'member' : 'view'),
    role: before?.role ?? '',
    runAs: before?.runAs ?? '',
    teams: before?.teams ?? [],
    password: 'keep',
  });
  const edit = (changes: Partial<AccountForm>) => setForm({ ...form, ...changes });
  const password = useRef<HTMLInputElement>(null);
  const repeated = useRef<HTMLInputElement>(null);
  const { onFormClose, setResult, shown } = useShownOnce<IssuedToken>(onClose);
  if (shown !== undefined)
    return (
      <TokenDialog title={`Hand over the account ${shown.user}`} token={shown} onClose={onClose}>
        <p>
          {shown.user} can now sign in at <code>{`${location.origin}${PATH_PREFIX}/ui/`}</code> with{' '}
          {form.password === 'set' && 'the password that you chose, or with '}this token.
        </p>
      </TokenDialog>
    );
  const command = formatAccountCommands(form, before);
  const submit = async () => {
    if (command === '') return 'Nothing was changed.';
    if (form.password === 'set' && password.current?.value !== repeated.current?.value)
      throw new Error('The passwords do not match. Nothing was changed.');
    const settings = {
      ...toAccountSettings(form, before),
      password: { keep: undefined, set: password.current?.value, remove: '' }[form.password],
    };
    if (before !== undefined) return sendRequest({ ask: 'changeAccount', ...settings }).finally(onChange);
    if (form.level === 'member' && settings.teams.length === 0)
      throw new Error('A member can sign in only if it is in a team. Choose a team, or another level.');
    setResult(await sendRequest({ ask: 'createAccount', ...settings }).finally(onChange));
    return `Created ${settings.name}.`;
  };
  const passwordField = { type: 'password', autoComplete: 'new-password', disabled: form.password === 'remove' };
  return (
    <ConfirmDialog
      title={before ? `Change account ${before.key} on ${cluster}` : `Add a colleague to ${cluster}`}
      permission="admin"
      command={command || undefined}
      action={before ? 'Save the account' : 'Create the account'}
      isNonDestructive
      onConfirm={submit}
      onClose={onFormClose}
    >
      <div className="fields access-fields">
        {before === undefined && (
          <TextField label="Name" required value={form.name} onText={(name) => edit({ name })} />
        )}
        <SelectField
          label="Level"
          hint={LEVEL_HINTS[form.level]}
          value={form.level}
          options={LEVELS}
          onSelect={(level) => edit({ level })}
        />
        <Rights form={form} teams={teams} edit={edit} />
        <div>
          <div className="field-row">
            <TextField
              {...passwordField}
              label={before ? 'New password' : 'Password'}
              ref={password}
              minLength={MIN_PASSWORD_LENGTH}
              onText={(text) => edit({ password: text === '' ? 'keep' : 'set' })}
            />
            <TextField {...passwordField} label="Repeat it" ref={repeated} />
          </div>
          <span className="hint">
            Optional, with at least {MIN_PASSWORD_LENGTH} characters.{' '}
            {before ? 'A change signs the account out of all browsers.' : 'The account also gets a token.'}
          </span>
        </div>
        {before?.hasPassword && form.password !== 'set' && (
          <CheckField
            isChecked={form.password === 'remove'}
            onCheck={(isOn) => edit({ password: isOn ? 'remove' : 'keep' })}
          >
            Remove the password, so that only tokens work
          </CheckField>
        )}
        {before?.key === ownName && form.level !== 'admin' && (
          <p>
            <b>This is your own account.</b> You will not be able to manage accounts or to undo this change.
          </p>
        )}
      </div>
    </ConfirmDialog>
  );
}

interface RightsProps {
  readonly form: AccountForm;
  readonly teams: readonly string[];
  readonly edit: (changes: Partial<AccountForm>) => void;
}

/** The teams of a member, or the restrictions of an account with a level of its own. */
function Rights({ form, teams, edit }: RightsProps) {
  if (form.level === 'member')
    return (
      <fieldset>
        <legend>Teams</legend>
        {teams.length === 0 && <span className="hint">There are no teams yet. Create one under Teams.</span>}
        <div className="memberships">
          {teams.map((team) => (
            <SelectField
              key={team}
              label={team}
              value={levelIn(team, form.teams)}
              options={TEAM_LEVELS}
              onSelect={(level) => edit({ teams: [...form.teams.filter((one) => one.team !== team), { team, level }] })}
            />
          ))}
        </div>
      </fieldset>
    );
  return (
    hasRoles(form.level) && (
      <div className="field-row">
        <TextField
          label="Only in these roles"
          placeholder="All roles"
          value={form.role}
          onText={(role) => edit({ role })}
        />
        {runsTasks(form.level) && (
          <TextField
            label="Only as these Unix users"
            placeholder="Any, including root"
            value={form.runAs}
            onText={(runAs) => edit({ runAs })}
          />
        )}
      </div>
    )
  );
}
