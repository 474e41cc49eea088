/** Live view of a task's stdout or stderr. */
import { usePart } from '../../live/hooks.js';
import { LogView } from '../../parts/log-view.js';
import { OneOf } from '../../parts/one-of.js';
import { useQuery } from '../../shell/router.js';
import { SaveLink } from './files.js';

const OUTPUTS = ['stdout', 'stderr'] as const;

export function Log({ taskKey }: { readonly taskKey: string }) {
  const [chosen, setChosen] = useQuery('output');
  const file = chosen === 'stderr' ? 'stderr' : 'stdout';
  const part = usePart({ part: 'log', task: taskKey, file });
  return (
    <LogView part={part} name={file}>
      <OneOf
        label="Output"
        names={OUTPUTS}
        chosen={file}
        onChoose={(name) => setChosen(name === 'stdout' ? '' : name)}
      />
      <SaveLink className="btn plain" taskKey={taskKey} path={file}>
        Save
      </SaveLink>
    </LogView>
  );
}
