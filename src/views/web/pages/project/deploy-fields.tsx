/** The fields around the project editor's text: name, role, uploads, `.env` and the flags of `project deploy`. */
import { type ReactNode, useEffect, useId, useRef, useState } from 'react';
import { isRejection, reject } from '../../../../base/rejection.js';
import { decodeText } from '../../../../base/text/decode-text.js';
import { MAX_MESSAGE_BYTES } from '../../protocol.js';
import { useSession } from '../../shell/account.js';
import type { DeployDraft, DraftChange } from './deploy-draft.js';

/** Keeps the browser from storing, correcting or transmitting what the user types. */
export const VERBATIM = { autoComplete: 'off', autoCapitalize: 'off', autoCorrect: 'off', spellCheck: false } as const;

interface FieldProps {
  readonly draft: DeployDraft;
  readonly onChange: DraftChange;
}

export function NameFields({ draft, onChange }: FieldProps) {
  const roles = useSession()?.roles;
  const suggestions = useId();
  // A pattern such as `shop/%` stands for the roles below a team's own.
  const named = roles?.filter((role) => !role.includes('%')) ?? [];
  const hasChoice = named.length !== 1;
  return (
    <div className="name-fields">
      <label>
        Project name
        <input
          {...VERBATIM}
          placeholder="Default: “name” in the file"
          value={draft.name}
          onChange={({ target }) => onChange({ name: target.value })}
        />
      </label>
      {hasChoice && (
        <label>
          Team or role
          <input
            {...VERBATIM}
            list={suggestions}
            placeholder={named.length > 1 ? named.join(', ') : 'Optional'}
            value={draft.role}
            onChange={({ target }) => onChange({ role: target.value })}
          />
          <datalist id={suggestions}>
            {named.map((role) => (
              <option key={role} value={role} />
            ))}
          </datalist>
        </label>
      )}
    </div>
  );
}

interface UploadButtonProps {
  readonly name: string;
  readonly onText: (text: string) => void;
  /** The text next to the button. */
  readonly children: ReactNode;
}

/** Reads a file in the browser, in the encodings that commands accept. */
export function UploadButton({ name, onText, children }: UploadButtonProps) {
  const input = useRef<HTMLInputElement>(null);
  const [error, setError] = useState('');
  const read = async (file: File) => {
    const text = await readUpload(file);
    setError(isRejection(text) ? `Cannot read ${file.name}: ${text.message}.` : '');
    if (!isRejection(text)) onText(text);
  };
  return (
    <div className="upload">
      <p className="hint">{children}</p>
      <button type="button" className="btn" onClick={() => input.current?.click()}>
        {name}
      </button>
      <input
        ref={input}
        type="file"
        hidden
        onChange={({ target }) => {
          const [file] = target.files ?? [];
          if (file !== undefined) void read(file);
          // Otherwise choosing the same file again would fire no event.
          target.value = '';
        }}
      />
      {error !== '' && (
        <p className="error" role="alert">
          {error}
        </p>
      )}
    </div>
  );
}

async function readUpload(file: File) {
  if (file.size > MAX_MESSAGE_BYTES) return reject('invalid', `it exceeds ${MAX_MESSAGE_BYTES / 2 ** 20} MiB`);
  return file.arrayBuffer().then(
    (bytes) => decodeText(new Uint8Array(bytes)),
    () => reject('invalid', 'the browser has no access to it'),
  );
}

const SECRET_EXAMPLE = `secrets: {password: {environment: DB_PASSWORD}}
services:
  db: {secrets: [password], ...}`;

export function EnvField({ text, onChange }: { readonly text: string; readonly onChange: (text: string) => void }) {
  const id = useId();
  return (
    <div className="env-field">
      <UploadButton name="Upload .env" onText={onChange}>
        <label htmlFor={id}>.env</label> is optional, and supplies the file's variables.
      </UploadButton>
      <textarea
        {...VERBATIM}
        id={id}
        rows={4}
        wrap="off"
        placeholder="NAME=value"
        value={text}
        onChange={({ target }) => onChange(target.value)}
      />
      <p className="hint">
        A value that the file uses as <code>{`\${NAME}`}</code> or with <code>env_file</code> is stored in the project's
        definition, where everyone who may view the project can read it. Make a password a secret instead. This example
        stores <code>DB_PASSWORD</code> as one, which the service reads from <code>/run/secrets/password</code>:
      </p>
      <pre className="example">{SECRET_EXAMPLE}</pre>
    </div>
  );
}

export function RouteHint() {
  return (
    <p className="hint">
      To give a service a URL, add this to it: <code>{'x-mesoctl: {routes: [https://shop.example.com]}'}</code>. To
      protect a database, add this to its volume: <code>{'x-mesoctl: {protect: true}'}</code>
    </p>
  );
}

const FLAGS = [
  ['prune', 'Remove the services that the text lacks, and keep their data'],
  ['pull', 'Look up the newest image of each tag'],
  ['force', 'Replace a release that is in progress, and take over apps with the same names'],
  ['accept_data_risk', 'Let a service leave the protected volume that it last wrote (--accept-data-risk)'],
] as const;

interface DeployOptionsProps extends FieldProps {
  readonly isCompose: boolean;
  /** Unfolds the options, because the plan or its refusal may name one. */
  readonly isSuggested: boolean;
}

export function DeployOptions({ draft, isCompose, isSuggested, onChange }: DeployOptionsProps) {
  const details = useRef<HTMLDetailsElement>(null);
  useEffect(() => {
    if (isSuggested) details.current?.setAttribute('open', '');
  }, [isSuggested]);
  return (
    <details ref={details} className="deploy-options">
      <summary>Options</summary>
      {FLAGS.map(([key, label]) => (
        <label key={key}>
          <input
            type="checkbox"
            checked={draft[key] === true}
            onChange={({ target }) => onChange({ [key]: target.checked })}
          />{' '}
          {label}
        </label>
      ))}
      {isCompose && (
        <label>
          Profiles to enable
          <input {...VERBATIM} value={draft.profiles} onChange={({ target }) => onChange({ profiles: target.value })} />
        </label>
      )}
    </details>
  );
}
