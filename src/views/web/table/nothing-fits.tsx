/** Empty state for a filter without matches, with a button that clears the filter. */
import { Say } from '../parts/say.js';

interface NothingFitsProps {
  /** Singular name of the listed entities, such as `task`. */
  readonly noun: string;
  readonly filter: string;
  readonly onClear: () => void;
}

export function NothingFits({ noun, filter, onClear }: NothingFitsProps) {
  const clear = (
    <button type="button" className="btn" onClick={onClear}>
      {`Show all ${noun}s`}
    </button>
  );
  return (
    <Say title={`No ${noun} fits`} actions={clear}>
      None of them matches <code>{filter}</code>.
    </Say>
  );
}
