/** The worker process of one clone, export or import. The archive passes through its stdout or stdin. */
import { once } from 'node:events';
import { ArchiveFailure } from '../../archive/archive-failure.js';
import { isZlibError } from '../../archive/compression.js';
import { syncFileSystem } from '../../provision/store/flusher.js';
import { describeSystemError } from '../../util/system-error.js';
import { cloneVolume, packClone } from './clone-volume.js';
import { packVolume } from './pack-volume.js';
import { preCopyVolumes } from './pre-copy.js';
import type { TransferJob, TransferOutcome } from './transfer-process.js';
import { unpackVolume } from './unpack-volume.js';

let reportedAtMs = 0;

function reportProgress(): void {
  if (performance.now() - reportedAtMs < 1_000) return;
  reportedAtMs = performance.now();
  process.stdout.write('\n');
}

async function run(job: TransferJob): Promise<TransferOutcome> {
  if (job.kind === 'pre-copy') return { isPreCopied: await preCopyVolumes(job, reportProgress) };
  if (job.kind === 'clone') {
    // Flush dirty pages before the containers are paused. Otherwise the reflinks would flush them during the pause.
    for (const { directory, hasReflinks } of job.parts) if (hasReflinks) await syncFileSystem(directory);
    process.stdout.write('\n');
    await once(process.stdin, 'data');
    const cloned = job.parts.map(cloneVolume);
    await new Promise((resolve) => process.stdout.write('\n', resolve));
    return { cloned };
  }
  if (job.kind === 'export') {
    for (const chunk of 'cloneDir' in job ? packClone(job.cloneDir) : packVolume(job))
      if (!process.stdout.write(chunk)) await once(process.stdout, 'drain');
    await new Promise((resolve) => process.stdout.write('', resolve));
    return {};
  }
  const imported = await unpackVolume(process.stdin, job);
  return (await syncFileSystem(job.directory)) ? { imported } : { failure: 'cannot flush the files: `sync -f` failed' };
}

function describeFailure(error: unknown): string {
  if (error instanceof ArchiveFailure) return error.message;
  return `${isZlibError(error) ? 'the compressed archive is truncated or corrupt: ' : ''}${describeSystemError(error)}`;
}

process.once('message', (job: TransferJob) => {
  void run(job)
    .catch((error: unknown) => ({ failure: describeFailure(error) }))
    .then((outcome) => process.send?.(outcome, () => process.exit(0)));
});
