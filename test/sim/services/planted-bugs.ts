/** Services cores with one bug each: chaos must find every one of them. */
import type { ServicesCore } from '../../../src/services/core/services-core.js';
import { type PlantedSources, plantIn, type SourceChange } from '../../harness/planted.js';

export interface PlantedBug {
  readonly name: string;
  /** Source changes, with paths relative to src/services/core. */
  readonly changes: readonly SourceChange[];
}

export const bug = (name: string, file: string, from: string, to: string): PlantedBug => ({
  name,
  changes: [{ file, from, to }],
});

export const PLANTED_BUGS: readonly PlantedBug[] = [
  bug(
    'a task is launched before it is stored',
    'instances/instances.ts',
    "  context.outbox.put({ kind: 'instance', instance: placed });\n",
    '',
  ),
  bug(
    'a terminal update is acknowledged but not stored',
    'instances/instances.ts',
    "  context.outbox.put({ kind: 'instance', instance: waiting });\n",
    '',
  ),
  bug(
    'a restarted task reuses its ID',
    'instances/instances.ts',
    'unusedTaskNumber(incarnation + 1,',
    'unusedTaskNumber(incarnation,',
  ),
  bug(
    'unknown tasks are not killed',
    'status/status-updates.ts',
    '  context.kills.enqueue({ taskId, agentId: status.agent_id?.value });\n',
    '',
  ),
  bug(
    'stored tasks are not reconciled',
    'takeover/reconcile-tasks.ts',
    'if (place !== undefined) context.unanswered.add(id);',
    '',
  ),
  {
    name: 'old tasks are killed before new ones are ready',
    changes: [
      { file: 'decisions/targets.ts', from: 'return minReady - current.ready;', to: 'return 0;' },
      { file: 'decisions/converge.ts', from: 'spareReady-- > 0', to: 'true' },
    ],
  },
  {
    name: 'instances that are unconfirmed after a takeover are treated as surplus',
    changes: [
      { file: 'decisions/converge.ts', from: ' - instances.unconfirmed.size', to: '' },
      {
        file: 'decisions/converge.ts',
        from: '({ ready }) => ready.size',
        to: '(it) => it.ready.size + it.unconfirmed.size',
      },
    ],
  },
  bug(
    'a kill that is lost is not sent again',
    'step/kills.ts',
    'this.#queueOf(kill).waiting.set(kill.taskId, kill);\n  }\n}',
    '}\n}',
  ),
  bug(
    'a finished deployment keeps its apps locked',
    'state/services-state.ts',
    'if (this.#locks.get(app) === id) this.#locks.delete(app);',
    'if (this.#locks.get(app) === undefined) this.#locks.delete(app);',
  ),
  bug(
    'removed instances stay in the store',
    'instances/instances.ts',
    "if (wasStored(instance)) context.outbox.remove({ kind: 'instance', appId: instance.appId, id: instance.id });",
    '',
  ),
];

/** Returns a core with the bug. `remove` deletes the temporary source copy. */
export async function plant({ changes }: PlantedBug): Promise<PlantedSources & { readonly Core: typeof ServicesCore }> {
  const sources = plantIn(...changes.map((it) => ({ ...it, file: `services/core/${it.file}` })));
  const { ServicesCore: Core } = (await sources.load('services/core/services-core.js')) as {
    readonly ServicesCore: typeof ServicesCore;
  };
  return { ...sources, Core };
}
