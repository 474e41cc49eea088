/** Sandbox file browser that reads text files in chunks. The master proxies the content, which is never executed. */
import { type AnchorHTMLAttributes, type MouseEvent, useState } from 'react';
import { formatBytes } from '../../../../base/text/format.js';
import { Age } from '../../live/age.js';
import { useAnswer } from '../../live/hooks.js';
import { askForPass, currentSession } from '../../live/session.js';
import { Loading, Say } from '../../parts/say.js';
import { DOWNLOAD_PATH, type FileEntry } from '../../protocol.js';
import { changeQuery, currentPath, Link, useQuery } from '../../shell/router.js';
import type { GridColumn } from '../../table/columns.js';
import { Grid } from '../../table/grid.js';

/** Size of one chunk of a file. */
const PART_BYTES = 64 * 1024;
const END = -1;

interface SaveLinkProps extends AnchorHTMLAttributes<HTMLAnchorElement> {
  readonly taskKey: string;
  readonly path: string;
}

/** Download link for a sandbox file. */
export function SaveLink({ taskKey, path, ...rest }: SaveLinkProps) {
  const url = `${DOWNLOAD_PATH}?${new URLSearchParams({ task: taskKey, path })}`;
  const save = async () => {
    const pass = await askForPass().catch(() => undefined);
    if (pass !== undefined) location.assign(`${url}&pass=${pass}`);
  };
  const onClick = (event: MouseEvent) => {
    // Without a session, no one-time token is needed and the plain link works.
    if (currentSession() === undefined) return;
    event.preventDefault();
    void save();
  };
  return <a {...rest} href={url} download onClick={onClick} />;
}

export function Files({ taskKey }: { readonly taskKey: string }) {
  const [directory] = useQuery('path');
  const [file] = useQuery('file');
  return (
    <>
      <Way directory={directory} file={file} />
      {file === '' ? (
        <Directory taskKey={taskKey} path={directory} />
      ) : (
        <File key={file} taskKey={taskKey} path={file} />
      )}
    </>
  );
}

function placePath(place: { readonly path: string; readonly file: string }): string {
  return currentPath() + changeQuery(place);
}

/** Breadcrumbs that link to each directory of the current path. */
function Way({ directory, file }: { readonly directory: string; readonly file: string }) {
  const names = directory.split('/').filter((name) => name !== '');
  return (
    <p className="crumbs way">
      <Link to={placePath({ path: '', file: '' })}>sandbox</Link>
      {names.map((name, index) => {
        const path = names.slice(0, index + 1).join('/');
        return (
          <span key={path}>
            {' / '}
            <Link to={placePath({ path, file: '' })}>{name}</Link>
          </span>
        );
      })}
      {file !== '' && ` / ${file.slice(file.lastIndexOf('/') + 1)}`}
    </p>
  );
}

function Directory({ taskKey, path }: { readonly taskKey: string; readonly path: string }) {
  const answer = useAnswer({ ask: 'files', task: taskKey, path });
  if (answer.state === 'asking') return <Loading />;
  if (answer.state === 'refused')
    return (
      <Say title="Its files cannot be listed" severity="unknown">
        {answer.error.message}
      </Say>
    );
  if (answer.value.length === 0) return <Say title="Empty">There are no files in this directory.</Say>;
  const entries = answer.value.toSorted((a, b) => Number(b.isDirectory) - Number(a.isDirectory));
  return <Grid caption="Files" columns={columnsOf(taskKey, path)} rows={entries} keyOf={(entry) => entry.path} />;
}

function columnsOf(taskKey: string, directory: string): readonly GridColumn<FileEntry>[] {
  return [
    {
      heading: 'Name',
      place: 'a',
      style: 'name most',
      cell: ({ name, path, isDirectory }) => (
        <Link className="id" to={placePath(isDirectory ? { path, file: '' } : { path: directory, file: path })}>
          {isDirectory ? `${name}/` : name}
        </Link>
      ),
    },
    {
      heading: 'Size',
      place: 'b',
      style: 'num',
      cell: ({ isDirectory, sizeBytes }) => (isDirectory ? '' : formatBytes(sizeBytes)),
    },
    {
      heading: 'Changed',
      place: 'd',
      style: 'num',
      label: 'changed',
      cell: ({ modifiedAt }) => <Age at={modifiedAt} />,
    },
    { heading: 'Owner', place: 'x', style: 'lo', cell: ({ user }) => user },
    { heading: 'Mode', place: 'x', style: 'lo', cell: ({ mode }) => <code>{mode}</code> },
    {
      heading: 'Save',
      isHeadingHidden: true,
      place: 'x',
      cell: ({ name, path, isDirectory }) =>
        !isDirectory && (
          <SaveLink taskKey={taskKey} path={path} aria-label={`Save ${name}`}>
            Save
          </SaveLink>
        ),
    },
  ];
}

function File({ taskKey, path }: { readonly taskKey: string; readonly path: string }) {
  const [offset, setOffset] = useState(END);
  const answer = useAnswer({ ask: 'read', task: taskKey, path, offset });
  const save = (
    <SaveLink className="btn" taskKey={taskKey} path={path}>
      Save
    </SaveLink>
  );
  if (answer.state === 'asking') return <Loading />;
  if (answer.state === 'refused')
    return (
      <Say title="It cannot be read" severity="unknown">
        {answer.error.message}
      </Say>
    );
  const { text, sizeBytes, next, offset: from } = answer.value;
  if (text === null)
    return (
      <Say title="This is no text" actions={save}>
        {formatBytes(sizeBytes)}
      </Say>
    );
  return (
    <>
      <div className="filters">
        <button
          type="button"
          className="btn"
          disabled={from === 0}
          onClick={() => setOffset(Math.max(0, from - PART_BYTES))}
        >
          Earlier
        </button>
        <button type="button" className="btn" disabled={next >= sizeBytes} onClick={() => setOffset(next)}>
          Later
        </button>
        {save}
        <span className="shown">
          {formatBytes(from)} to {formatBytes(next)} of {formatBytes(sizeBytes)}
        </span>
      </div>
      {/* biome-ignore lint/a11y/noNoninteractiveTabindex: a scrollable region needs keyboard focus */}
      <pre className="file" role="region" tabIndex={0} aria-label={path}>
        {text}
      </pre>
    </>
  );
}
