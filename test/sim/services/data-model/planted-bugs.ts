/** Faults that 0.3.0 or 0.4.0 had. Each entry removes one fix by replacing an expression. */
import type { SourceChange } from '../../../harness/planted.js';
import type { Invariant } from './oracle.js';

interface DataBug extends SourceChange {
  readonly name: string;
  readonly invariant: Invariant;
  /** A seed that has found the bug. The search starts there, which saves time while the scenarios stay the same. */
  readonly seed: number;
  /** True if only the steps of `data-accidents.ts` can find the bug. */
  readonly needsAccidents?: true;
}

export const DATA_BUGS: readonly DataBug[] = [
  {
    name: 'a service that has left the file is no longer backed up',
    file: 'services/core/state/backup-jobs.ts',
    from: 'Object.keys(steps)',
    to: '[]',
    invariant: 'backs up every mount',
    seed: 20_720,
  },
  {
    name: 'a service that is scaled up in a stopped project has no scheduled backups',
    file: 'services/core/state/backup-jobs.ts',
    from: 'buildJob(view, subject, unit, isIdle)',
    to: `buildJob(view, view.projects.get(name)?.[0].plan.isStopped
      ? { ...subject, settings: { ...settings, cron: undefined } } : subject, unit, isIdle)`,
    invariant: 'backs up every mount',
    seed: 233,
  },
  {
    name: 'a host path is left out of the backups without a problem',
    file: 'services/core/state/backup-jobs.ts',
    from: 'warnOfUncoveredMounts(spec, settings)',
    to: '[]',
    invariant: 'backs up every mount',
    seed: 3,
  },
  {
    name: 'an empty volume replaces one whose agent is gone',
    file: 'services/core/reservations/transitions.ts',
    from: 'isAwaited || undefined',
    to: 'undefined',
    invariant: 'starts on its data',
    seed: 61,
  },
  {
    name: 'retention removes the last backup before the data was erased',
    file: 'runtime/volumes/backup/find-loss.ts',
    from: 'emptiedAt > savedGeneration',
    to: 'false',
    invariant: 'retains good backups',
    seed: 41,
  },
  {
    name: 'a rollback returns to an abandoned volume',
    file: 'services/core/projects/data-risk.ts',
    from: 'switched !== undefined',
    to: 'false',
    invariant: 'starts on its volume',
    seed: 720,
  },
  {
    name: 'a scale-down keeps the oldest task instead of the oldest data',
    file: 'services/core/reconcile/reconcile-loop.ts',
    from: 'scaleDownByData(context, appEntry)',
    to: 'undefined',
    invariant: 'keeps the first instance',
    seed: 82,
  },
  {
    name: 'a service starts after an interrupted restore',
    file: 'views/operations/volumes/unfinished-restore.ts',
    from: 'targets.length < 2',
    to: 'true',
    invariant: 'starts on one backup',
    seed: 1123,
  },
  {
    name: 'the rollback of an app starts an old image on upgraded data without a warning',
    file: 'services/core/changes/changes.ts',
    from: 'warnOfDataRisk(context, app)',
    to: '[]',
    invariant: 'starts its image',
    seed: 1530,
  },
  {
    name: 'an import abandons the writes since the export without a warning',
    file: 'views/operations/volumes/import-archive.ts',
    from: 'old?.hasNewerWrites',
    to: 'false',
    invariant: 'keeps the newest copy',
    seed: 1102,
  },
  {
    name: 'an update moves a service away from its host path',
    file: 'services/core/volumes/host-paths.ts',
    from: '!hasHostData(appEntry, configId)',
    to: 'true',
    invariant: 'stays with its host path',
    seed: 13,
  },
  {
    name: 'an earlier file takes a service off its protected volume',
    file: 'services/core/projects/guard-volumes.ts',
    from: "release.plan.action !== 'deploy' || release.plan.acceptsDataRisk",
    to: 'true',
    invariant: 'starts on its volume',
    seed: 2,
    needsAccidents: true,
  },
  {
    name: 'an earlier file returns to an abandoned volume without a problem',
    file: 'services/core/projects/guard-volumes.ts',
    from: 'wasEmpty || wasUsedEarlier(state, project, { left, used })',
    to: 'wasEmpty',
    invariant: 'reports an abandoned volume',
    seed: 54,
    needsAccidents: true,
  },
  {
    name: 'a service starts on an older disk',
    file: 'services/core/state/open-losses.ts',
    from: "loss.kind === 'older' && project !== undefined",
    to: 'false',
    invariant: 'waits after a loss',
    seed: 13,
    needsAccidents: true,
  },
  {
    name: 'a service starts on a protected volume that was emptied',
    file: 'services/core/offers/expected-volumes.ts',
    from: 'protect ? emptiedAt : undefined',
    to: 'undefined',
    invariant: 'waits after a loss',
    seed: 12,
    needsAccidents: true,
  },
  {
    name: 'the advice after a snapshot restore names a stale copy',
    file: 'services/records/copies.ts',
    from: '(b.writtenAt ?? 0) - (a.writtenAt ?? 0)',
    to: '0',
    invariant: 'advises the newest copy',
    seed: 41,
    needsAccidents: true,
  },
];
