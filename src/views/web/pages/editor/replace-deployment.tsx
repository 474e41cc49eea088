/** The choice between waiting for an app's deployment and replacing it, which is what `--force` does. */
import { useId } from 'react';

interface ReplaceDeploymentProps {
  readonly isChecked: boolean;
  readonly onChange: (isChecked: boolean) => void;
}

export function ReplaceDeployment({ isChecked, onChange }: ReplaceDeploymentProps) {
  const hint = useId();
  return (
    <div>
      <label>
        <input
          type="checkbox"
          aria-describedby={hint}
          checked={isChecked}
          onChange={(event) => onChange(event.target.checked)}
        />{' '}
        Replace the deployment that is in progress
      </label>
      <p id={hint} className="hint">
        You can also wait until it has finished, and then try again. Replacing it starts your change at once, and does
        not by itself undo the earlier change.
      </p>
    </div>
  );
}
