/**
 * Implements `upgrade check`: prints the next upgrade step, and exits with 0 if it is safe to proceed. `--wait` polls
 * until it is.
 */
import { EXIT_STATUS_OF_ERROR, isTransient, MesoError } from '../../../base/error.js';
import { isVersion } from '../../../base/release.js';
import { pause } from '../../../base/system/pause.js';
import { readProductVersion } from '../../../base/system/product-version.js';
import { formatElapsedMs } from '../../../base/text/format.js';
import { replaceControlChars } from '../../../views/text/width.js';
import { formatJsonOrYaml, type OutputFormat, resolveOutputFormat } from '../../shared/output/output-format.js';
import { Progress } from '../../shared/output/progress.js';
import { type ClusterSession, type SessionFlags, withinTimeout, withSession } from '../../shared/sessions/session.js';
import { type ClusterReleases, masterVersions } from './cluster-releases.js';
import { evaluateUpgrade } from './evaluate-upgrade.js';
import { featureLevelOfVersion } from './formats.js';
import { fetchClusterReleases, fetchUsedFeatures, findMasterOrAgent, type ReleasesClient } from './read-releases.js';
import { formatUpgradeReport, type UpgradeReport, upgradeReportToJson } from './upgrade-report.js';

export interface UpgradeCheckFlags extends SessionFlags {
  readonly output?: Exclude<OutputFormat, 'wide' | 'name'> | undefined;
  readonly json: boolean;
  readonly to?: string | undefined;
  readonly wait: boolean;
}

type UpgradeCheck = (signal: AbortSignal) => Promise<UpgradeReport>;

const POLL_MS = 500;

/** Checks the whole cluster, or the master or agent called `name`. Returns the exit status. */
export function checkUpgrade(name: string | undefined, flags: UpgradeCheckFlags): Promise<number> {
  const format = resolveOutputFormat(flags);
  const { to } = flags;
  if (to !== undefined && !isVersion(to))
    throw new MesoError(
      'BAD_INPUT',
      `--to: invalid version "${to}": expected a version such as 1.2.0 or 1.2.0+abc1234`,
      {
        suggestions: ['mesoctl --version, on a machine that has the target version'],
      },
    );
  const own = readProductVersion();
  return withSession(flags, async (session) => {
    const { client, console, timeoutMs } = session;
    const check: UpgradeCheck = async (signal) => {
      const evaluate = async (definitions?: ClusterReleases['definitions']): Promise<UpgradeReport> => {
        const cluster = { ...(await fetchClusterReleases(client, signal)), definitions };
        const machine = name === undefined ? undefined : await findMasterOrAgent(client, name, { cluster, signal });
        return { cluster, machine, evaluation: evaluateUpgrade(cluster, { own, to, machine }) };
      };
      const first = await evaluate();
      // `evaluate` reads the masters' state again, because it may have changed while a slow scheduler was responding.
      return dependsOnDefinitions(first) ? evaluate(await fetchUsedFeatures(session, signal)) : first;
    };
    const report = await (flags.wait
      ? waitUntilUnblocked(check, session)
      : withinTimeout(timeoutMs, 'the versions of the cluster', check));
    const isData = format === 'json' || format === 'yaml';
    await console.print(
      isData ? await formatJsonOrYaml(format, upgradeReportToJson(report)) : formatUpgradeReport(report),
    );
    const { verdict } = report.evaluation;
    return verdict === 'GO' || verdict === 'DONE' ? 0 : EXIT_STATUS_OF_ERROR.REFUSED;
  });
}

/** Returns whether the features of apps and jobs could rule out a downgrade that the registry format allows. */
function dependsOnDefinitions({ cluster, evaluation }: UpgradeReport): boolean {
  const newest = Math.max(...masterVersions(cluster).map(featureLevelOfVersion));
  return (
    cluster.registry?.contents.includes('STORE') === true &&
    evaluation.rollback.masters.some(({ isPossible, to }) => isPossible === true && featureLevelOfVersion(to) < newest)
  );
}

/** Polls until the result is not WAIT. Rejects with TIMEOUT and the remaining blockers. */
async function waitUntilUnblocked(
  check: UpgradeCheck,
  { console, nowMs, timeoutMs }: ClusterSession<ReleasesClient>,
): Promise<UpgradeReport> {
  let why = 'no master has responded';
  const progress = new Progress(console, `Waiting: ${why}`, nowMs);
  try {
    return await withinTimeout(timeoutMs, 'the upgrade check to pass', async (signal) => {
      for (;;) {
        const found = await check(signal).catch(returnIfTransient);
        if (!(found instanceof MesoError) && found.evaluation.verdict !== 'WAIT') return found;
        const reasons = found instanceof MesoError ? [found] : found.evaluation.reasons;
        why = replaceControlChars(reasons.map(({ message }) => message.replace(/\.$/, '')).join('; '));
        progress.update(`Waiting: ${why}`);
        await pause(POLL_MS, signal);
        signal.throwIfAborted();
      }
    });
  } catch (error) {
    if (!(error instanceof MesoError) || error.code !== 'TIMEOUT') throw error;
    throw new MesoError('TIMEOUT', `do not proceed; still blocked after ${formatElapsedMs(timeoutMs)}: ${why}`, {
      suggestions: ['mesoctl upgrade check', '--timeout 10mins to wait longer'],
    });
  } finally {
    progress.end();
  }
}

function returnIfTransient(error: unknown): MesoError {
  if (isTransient(error, 'daemon')) return error;
  throw error;
}
