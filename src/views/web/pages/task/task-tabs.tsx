/** Tabs of the task page: log, files, terminal, status updates and JSON. */

import { type DetailSection, hasContent } from '../../../fields/details/details.js';
import { CopyButton } from '../../components/copy.js';
import { DetailContent } from '../../components/details.js';
import { EmptyState, LoadingSkeleton } from '../../components/empty-state.js';
import { LogView, OutputChoice, useOutputChoice } from '../../components/log-view.js';
import { Tabs } from '../../components/tabs.js';
import { useSubscription } from '../../live/hooks.js';
import { PATH_PREFIX } from '../../live/path-prefix.js';
import { DownloadLink, SandboxBrowser } from './files.js';
import type { TaskDetail } from './task-record.js';

interface TaskTabsProps {
  readonly taskKey: string;
  readonly detail: TaskDetail | undefined;
  readonly statuses: DetailSection | undefined;
  readonly isRunning: boolean;
}

export function TaskTabs({ taskKey, detail, statuses, isRunning }: TaskTabsProps) {
  return (
    <Tabs
      tabs={{
        Log: () => <TaskLog taskKey={taskKey} canSave />,
        Files: () => <SandboxBrowser taskKey={taskKey} />,
        Terminal: () => <Terminal taskKey={taskKey} isRunning={isRunning} />,
        Statuses: () =>
          statuses && hasContent(statuses) ? (
            <DetailContent section={statuses} />
          ) : (
            <EmptyState title="No status yet">The agent has not sent a status update.</EmptyState>
          ),
        JSON: () => <Json detail={detail} />,
      }}
    />
  );
}

/** Embeds the terminal in an iframe, because xterm injects styles that this page's Content-Security-Policy forbids. */
function Terminal({ taskKey, isRunning }: { readonly taskKey: string; readonly isRunning: boolean }) {
  if (!isRunning)
    return <EmptyState title="Shell unavailable">A shell can be opened only while the task is running.</EmptyState>;
  return (
    <>
      <p className="hint" tabIndex={-1}>
        A shell in the task's container. <kbd>Ctrl</kbd> <kbd>Shift</kbd> <kbd>L</kbd> leaves the terminal.
      </p>
      <iframe
        className="terminal"
        title="Terminal"
        src={`${PATH_PREFIX}/ui/terminal?task=${encodeURIComponent(taskKey)}`}
      />
    </>
  );
}

function Json({ detail }: { readonly detail: TaskDetail | undefined }) {
  if (detail === undefined) return <LoadingSkeleton />;
  const text = JSON.stringify(detail, null, 2);
  return (
    <>
      <CopyButton text={text} />
      {/* biome-ignore lint/a11y/noNoninteractiveTabindex: a scrollable region needs keyboard focus */}
      <pre className="file" role="region" tabIndex={0} aria-label="JSON">
        {text}
      </pre>
    </>
  );
}

const STREAMS = ['stdout', 'stderr'] as const;

export function TaskLog({ taskKey, canSave }: { readonly taskKey: string; readonly canSave: boolean }) {
  const file = useOutputChoice();
  const payload = useSubscription({ part: 'log', task: taskKey, file: file ?? 'auto' });
  return (
    <LogView payload={payload} name={file ?? 'The log'}>
      <OutputChoice />
      {canSave &&
        (file === undefined ? STREAMS : [file]).map((stream) => (
          <DownloadLink key={stream} className="btn plain" taskKey={taskKey} path={stream}>
            Save {stream}
          </DownloadLink>
        ))}
    </LogView>
  );
}
