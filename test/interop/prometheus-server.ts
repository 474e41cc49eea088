/** A real Prometheus server that listens on loopback. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { get, type Json } from '../harness/api.mjs';
import { freePorts } from '../harness/cluster.mjs';
import { StartedProcess, until } from '../harness/process.mjs';

export const SCRAPE_DEADLINE_MS = 120_000;

export interface PrometheusServer {
  readonly process: StartedProcess;
  /** Resolves with the `data` field of the API response. */
  request(path: string): Promise<Json>;
}

/**
 * Starts Prometheus with `settings` as its configuration, and resolves when it has scraped every static target.
 * `scratchDir` is that of a cluster. It holds the data, and stopping the cluster kills the server.
 */
export async function startPrometheus(scratchDir: string, settings: Json): Promise<PrometheusServer> {
  const [port] = await freePorts(1);
  const configPath = join(scratchDir, 'prometheus.yml');
  // JSON is valid YAML.
  writeFileSync(
    configPath,
    JSON.stringify({ global: { scrape_interval: '1s', evaluation_interval: '1s' }, ...settings }),
  );
  const started = new StartedProcess({
    name: 'prometheus',
    logPath: join(scratchDir, 'prometheus.log'),
    command: 'prometheus',
    args: [
      `--config.file=${configPath}`,
      `--storage.tsdb.path=${join(scratchDir, 'prometheus')}`,
      `--web.listen-address=127.0.0.1:${port}`,
    ],
  });
  const request = async (path: string) => {
    const { status, text } = await get(`http://127.0.0.1:${port}${path}`);
    if (status !== 200) throw new Error(`Prometheus returned ${status} for ${path}: ${text}`);
    return JSON.parse(text).data;
  };
  const expected = settings.scrape_configs.flatMap((job: Json) =>
    (job.static_configs ?? []).flatMap(({ targets }: Json) => targets),
  );
  let targets: readonly Json[] | undefined;
  await until(
    'Prometheus has scraped all static targets',
    async () => {
      targets = (await request('/api/v1/targets').catch(() => undefined))?.activeTargets;
      if (targets === undefined) return false;
      // Discovered targets can appear at any time, and nothing has to answer at their addresses.
      if (expected.length === 0) return true;
      return targets.length === expected.length && targets.every(({ health }) => health === 'up');
    },
    { deadlineMs: SCRAPE_DEADLINE_MS, pollMs: 200, explain: () => `${JSON.stringify(targets)}\n${started.log()}` },
  );
  return { process: started, request };
}
