/** Sign-in page, which replaces the UI until the user authenticates. The URL is kept, so the requested page follows. */
import { type FormEvent, useEffect, useRef, useState } from 'react';
import type { SsoInfo } from '../../../wire/sso-protocol.js';
import { SeverityGlyph } from '../components/state.js';
import { signIn, signOut, type UiAccessState } from '../live/session.js';
import { clearSsoFailure, fetchSsoInfo, ownRedirect, ssoFailure, startSso } from '../live/sso.js';
import { Logo } from './logo.js';

type BlockedAccess = Exclude<UiAccessState, { readonly kind: 'open' }>;

export function SignIn({ accessState }: { readonly accessState: BlockedAccess }) {
  useEffect(() => {
    document.title = `Sign in · ${location.host} · mesoctl`;
  }, []);
  return (
    <main id="main" className="sign-in">
      <p className="logo">
        <Logo />
        mesoctl
      </p>
      {accessState.kind === 'signed-out' ? (
        <Form hasEnded={accessState.hasEnded} signOutError={accessState.error ?? ''} />
      ) : (
        <Forbidden user={accessState.user} />
      )}
    </main>
  );
}

function Form({ hasEnded, signOutError }: { readonly hasEnded: boolean; readonly signOutError: string }) {
  const first = useRef<HTMLInputElement>(null);
  const [byToken, setByToken] = useState(false);
  const [isBusy, setBusy] = useState(false);
  const [error, setError] = useState('');
  const [sso, setSso] = useState<SsoInfo>();
  useEffect(() => void fetchSsoInfo().then(setSso), []);
  // biome-ignore lint/correctness/useExhaustiveDependencies: refocus when the form switches
  useEffect(() => first.current?.focus(), [byToken]);
  const submit = async (event: FormEvent<HTMLFormElement>) => {
    event.preventDefault();
    const fields = new FormData(event.currentTarget);
    const text = (name: string) => String(fields.get(name) ?? '');
    setBusy(true);
    setError(await signIn(byToken ? { token: text('token') } : { user: text('name'), password: text('password') }));
    setBusy(false);
  };
  const common = { required: true, 'aria-describedby': 'sign-in-error', 'aria-invalid': error !== '' };
  return (
    <>
      <h1>Sign in to {location.host}</h1>
      {hasEnded && <p className="lead">Your session has ended. Sign in to continue where you left off.</p>}
      {signOutError !== '' && (
        <p className="lead" role="alert">
          {signOutError}
        </p>
      )}
      {sso !== undefined && <SingleSignOn info={sso} />}
      <form onSubmit={(event) => void submit(event)}>
        {byToken ? (
          <label>
            Token
            <input ref={first} name="token" type="password" autoComplete="off" {...common} />
          </label>
        ) : (
          <>
            <label>
              Name
              <input
                ref={first}
                name="name"
                autoComplete="username"
                autoCapitalize="none"
                spellCheck={false}
                required
              />
            </label>
            <label>
              Password
              <input name="password" type="password" autoComplete="current-password" {...common} />
            </label>
          </>
        )}
        <Failure id="sign-in-error" message={error} />
        <button type="submit" className={sso === undefined ? 'btn main' : 'btn'} disabled={isBusy}>
          {isBusy ? 'Signing in…' : 'Sign in'}
        </button>
        <button
          type="button"
          className="btn plain"
          onClick={() => {
            setError('');
            setByToken(!byToken);
          }}
        >
          {byToken ? 'Use a name and a password' : 'Use a token instead'}
        </button>
      </form>
      <p className="foot">
        In a terminal, <code>mesoctl ui</code> opens this page signed in. If you forgot your password, an admin can
        reset it: <code>mesoctl user set NAME --password</code>
      </p>
    </>
  );
}

function SingleSignOn({ info }: { readonly info: SsoInfo }) {
  const [error, setError] = useState(ssoFailure);
  useEffect(clearSsoFailure, []);
  const redirect = ownRedirect(info);
  const [registered = ''] = info.redirects;
  return (
    <div className="sso">
      {redirect === undefined ? (
        <a className="btn main" href={registered}>
          Use single sign-on at {new URL(registered).host}
        </a>
      ) : (
        <button type="button" className="btn main" onClick={() => void startSso(redirect).then(setError)}>
          Sign in with {new URL(info.issuer ?? redirect).hostname}
        </button>
      )}
      <Failure id="sso-error" message={error} />
      <p className="foot">Or use a local account:</p>
    </div>
  );
}

function Failure({ id, message }: { readonly id: string; readonly message: string }) {
  return (
    <div role="alert" id={id}>
      {message !== '' && (
        <p className="error">
          <SeverityGlyph severity="bad" />
          {message}
        </p>
      )}
    </div>
  );
}

function Forbidden({ user }: { readonly user: string }) {
  return (
    <>
      <h1>{user || 'You'} cannot view the whole cluster</h1>
      <p className="lead">
        On a cluster without accounts, the web UI requires permission to view everything. The ACLs (<code>--acls</code>)
        hide some objects from {user || 'you'}.
      </p>
      <p className="lead">
        To list the tasks that {user || 'you'} can view, run: <code>mesoctl task list</code>
      </p>
      <form>
        <button type="button" className="btn main" onClick={() => void signOut()}>
          Sign in as another user
        </button>
      </form>
    </>
  );
}
