/** Builds the usage error for `mesoctl why NAME`, which suggests the kinds of object that have that name. */

import { findNearest } from '../../../base/text/nearest.js';
import { sh } from '../../../base/text/shell-word.js';
import { NON_DESTRUCTIVE } from '../../../views/operations/deleted-names.js';
import { Errors } from '../../oclif.js';
import {
  AGENT_REFERENCE_KIND,
  FRAMEWORK_REFERENCE_KIND,
  ROLE_REFERENCE_KIND,
  resolveReference,
  TASK_REFERENCE_KIND,
} from '../../shared/sessions/resolve-reference.js';
import { fetchWorkloadNames } from '../../shared/sessions/services-names.js';
import { type SessionFlags, withSession } from '../../shared/sessions/session.js';

const LOOKUP_TIMEOUT_MS = 3_000;
const WORKLOADS = { project: 'PROJECTS', app: 'APPS', job: 'JOBS' } as const;
const OTHERS = {
  task: TASK_REFERENCE_KIND,
  agent: AGENT_REFERENCE_KIND,
  framework: FRAMEWORK_REFERENCE_KIND,
  role: ROLE_REFERENCE_KIND,
};
/** Suggested if no object has the name, or the cluster does not respond. */
const LIKELY_KINDS = ['app', 'job', 'project', 'task'];

interface WhyLine {
  /** The first argument, which is not one of `kinds`. */
  readonly word: string;
  readonly id: string | undefined;
  readonly kinds: readonly string[];
  /** All words after `why`. */
  readonly argv: readonly string[];
}

export async function missingKindError({ word, id, kinds, argv }: WhyLine, flags: SessionFlags): Promise<Error> {
  if (id !== undefined) {
    const nearest = findNearest(word, kinds);
    const words = nearest === undefined ? ['--help'] : argv.with(argv.indexOf(word), nearest);
    const message = `"${word}" is not a kind of object: use one of ${kinds.join(', ')}`;
    return new Errors.CLIError(message, { exit: 2, suggestions: [sh`mesoctl why ${words}`] });
  }
  const found = word.includes('://') ? ['route'] : await findKinds(word, flags).catch(() => []);
  const suggestions = (found.length > 0 ? found : LIKELY_KINDS).map((kind) => sh`mesoctl why ${kind} ${argv}`);
  return new Errors.CLIError(`the kind of object is missing before "${word}"`, { exit: 2, suggestions });
}

/** Projects, apps and jobs take precedence, because their tasks have similar names. */
function findKinds(name: string, flags: SessionFlags): Promise<readonly string[]> {
  return withSession(flags, async ({ access, client }) => {
    const signal = AbortSignal.timeout(LOOKUP_TIMEOUT_MS);
    const workloads = await selectKinds(WORKLOADS, async (kind) =>
      (await fetchWorkloadNames(client, access, kind, signal)).some(({ names }) => names.includes(name)),
    );
    if (workloads.length > 0) return workloads;
    return selectKinds(OTHERS, (kind) => resolveReference(client, kind, name, { ...NON_DESTRUCTIVE, signal }));
  });
}

/** Returns the keys for which the lookup succeeds with a result other than false. */
async function selectKinds<T>(kinds: Readonly<Record<string, T>>, lookUp: (kind: T) => Promise<unknown>) {
  const results = await Promise.all(Object.values(kinds).map((kind) => lookUp(kind).catch(() => false)));
  return Object.keys(kinds).filter((_, index) => results[index] !== false);
}
