/** The short forms for the common keys of an app or job. They edit the definition's text, which is what gets deployed. */
import type { ReactNode } from 'react';
import { Panel } from '../../components/panel.js';
import type { DefinitionKind } from '../../definitions-protocol.js';
import { Link } from '../../shell/router.js';
import { describeHiddenKey, Input, TextField } from './form-fields.js';
import { DEFAULT_MEM, DEFAULT_VOLUME_SIZE, FORM_KEYS, type FormValues } from './form-keys.js';
import type { FormObstacle } from './form-text.js';
import type { Form } from './use-form.js';
import { VariableFields } from './variable-fields.js';
import './short-form.css';

const FIELD_NAMES: Readonly<Record<DefinitionKind, readonly (keyof FormValues)[]>> = {
  app: ['name', 'image', 'port', 'url', 'instances', 'cpus', 'mem', 'variables', 'volume'],
  job: ['name', 'image', 'command', 'cpus', 'mem', 'gpus', 'arraySize', 'schedule', 'variables'],
};

interface ShortFormProps {
  readonly kind: DefinitionKind;
  readonly form: Form;
  /** The values of the deployed definition. Undefined for a new app or job. */
  readonly stored: Partial<FormValues> | undefined;
  readonly isBusy: boolean;
}

export function ShortForm({ kind, form, stored, isBusy }: ShortFormProps) {
  const shown = ['kind', ...FIELD_NAMES[kind].map((name) => FORM_KEYS[name].key)];
  const others = form.keys.filter((key) => !shown.includes(key));
  const { obstacle } = form;
  return (
    <Panel title="Settings" about={obstacle === 'invalid' ? 'Needs one valid YAML document' : undefined} wide={5}>
      <div role="status">
        {obstacle !== undefined && obstacle !== 'invalid' && (
          <p className="banner">{describeObstacle(obstacle, kind)}</p>
        )}
      </div>
      <fieldset className="short-form" disabled={isBusy || obstacle !== undefined}>
        <TextField form={form} name="name" label="Name" isReadOnly={stored !== undefined} />
        <TextField form={form} name="image" label="Image" placeholder="registry.example.com/shop:1.0" />
        {kind === 'app' ? <AppFields form={form} stored={stored} /> : <JobFields form={form} />}
        {obstacle === undefined && others.length > 0 && (
          <p className="hint">The definition also sets {others.join(', ')}. The form leaves these keys as they are.</p>
        )}
      </fieldset>
    </Panel>
  );
}

function describeObstacle(obstacle: Exclude<FormObstacle, 'invalid'>, kind: DefinitionKind): ReactNode {
  switch (obstacle) {
    case 'project':
      return (
        <span>
          This text is a Compose file or a project. Deploy it under <Link to="/new-project">New project</Link>.
        </span>
      );
    case 'other-format':
      return `The form can show only a definition with "kind: ${kind}". You can still edit and deploy the text.`;
    case 'anchors':
      return 'The form cannot show a definition with YAML anchors. You can still edit and deploy the text.';
    case 'too-large':
      return 'The definition is too large for the form. You can still edit and deploy the text.';
  }
}

function AppFields({ form, stored }: Pick<ShortFormProps, 'form' | 'stored'>) {
  const { volume } = form.values;
  // A volume is named after its path by default, so another path would be another, empty volume.
  const hasData = Boolean(stored?.volume?.path) && volume?.path === stored?.volume?.path;
  const volumeHint = hasData
    ? 'This volume exists. To move or remove it, edit the definition.'
    : 'Data in this directory survives restarts and updates.';
  return (
    <>
      <div className="form-row">
        <TextField
          form={form}
          name="port"
          label="Port"
          inputMode="numeric"
          hint="The port that the image listens on."
        />
        <TextField form={form} name="instances" label="Instances" inputMode="numeric" />
      </div>
      <div className="form-row">
        <ResourceFields form={form} />
      </div>
      <TextField
        form={form}
        name="url"
        label="URL"
        inputMode="url"
        placeholder="https://shop.example.com"
        hint="Optional. The ingress serves the port at this address."
      />
      <VariableFields form={form} isSecret={false} />
      <VariableFields form={form} isSecret />
      <div className="form-row wide-first">
        <Input
          label="Volume path"
          placeholder="/data"
          hint={describeHiddenKey(form, 'volume') ?? volumeHint}
          isReadOnly={hasData}
          value={volume?.path}
          onChange={(path) => volume && form.change({ volume: { ...volume, path } })}
        />
        <Input
          label="Volume size"
          placeholder={DEFAULT_VOLUME_SIZE}
          value={volume?.size}
          onChange={(size) => volume && form.change({ volume: { ...volume, size: size.trim() } })}
        />
      </div>
      {volume?.path && (
        <label>
          <input
            type="checkbox"
            checked={volume.isProtected === true}
            onChange={({ target }) => form.change({ volume: { ...volume, isProtected: target.checked } })}
          />{' '}
          Protect the data: start only on what the app last wrote, as a database must
        </label>
      )}
    </>
  );
}

function ResourceFields({ form }: Pick<ShortFormProps, 'form'>) {
  return (
    <>
      <TextField form={form} name="cpus" label="CPUs" inputMode="decimal" placeholder="0.1" />
      <TextField form={form} name="mem" label="Memory" placeholder={DEFAULT_MEM} />
    </>
  );
}

function JobFields({ form }: Pick<ShortFormProps, 'form'>) {
  return (
    <>
      <TextField
        form={form}
        name="command"
        label="Command"
        isMultiline
        hint="A shell runs it. If it is empty, the image's own command runs."
      />
      <div className="form-row">
        <ResourceFields form={form} />
        <TextField form={form} name="gpus" label="GPUs" inputMode="numeric" placeholder="0" />
      </div>
      <TextField
        form={form}
        name="arraySize"
        label="Array size"
        inputMode="numeric"
        normalize={(typed) => /^0*(\d{0,9})/.exec(typed.trim())?.[1] ?? ''}
        hint="Optional. Runs this many tasks, which find their number, from 0, in $MESOCTL_ARRAY_INDEX."
      />
      <TextField
        form={form}
        name="schedule"
        label="Schedule"
        placeholder="0 3 * * *"
        hint="Optional. A cron expression: minute, hour, day, month and weekday. The default time zone is UTC."
      />
      <VariableFields form={form} isSecret={false} />
      <VariableFields form={form} isSecret />
    </>
  );
}
