/** Adds pinned image digests to the plan of an app or job. Pure. */
import { describeChange } from '../api/messages/describe-change.js';
import { describeDigestChanges } from '../api/messages/image-messages.js';
import type { ImageDigests } from '../spec/image-digests.js';
import type { PlannedObject } from './plan-state.js';

/** Returns the plan with these image digests. A different digest is a change, even if the definition is the same. */
export function withPins(planned: PlannedObject, imageDigests: ImageDigests): PlannedObject {
  const pinned = { ...planned, imageDigests };
  if (pinned.before === undefined) return pinned;
  if (pinned.kind === 'job') {
    const words = describeDigestChanges(
      { ...pinned.before, spec: pinned.before.spec.run },
      { spec: pinned.spec.run, imageDigests },
    );
    if (words === '') return pinned;
    const summary = pinned.change === 'none' ? `changed job, ${words}.` : pinned.summary;
    return { ...pinned, isRepinned: true, change: 'update', summary };
  }
  const words = describeDigestChanges(pinned.before, pinned);
  if (words === '') return pinned;
  const summary = describeChange(pinned.before, pinned.spec, words).text;
  return { ...pinned, isRepinned: true, change: 'restart', restarts: pinned.before.wanted !== 0, summary };
}
