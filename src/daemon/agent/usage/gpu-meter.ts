/** Samples the GPUs that containers hold. Launches never wait for it. Times are monotonic seconds. */
import type { Clock } from '../../../base/clock.js';
import { getErrorMessage } from '../../../base/error.js';
import type { Logger } from '../../../base/system/logger.js';
import type { GpuAllocations } from '../../../runtime/containerizer.js';
import type { GpuReading } from '../../../runtime/devices/nvidia-smi.js';
import type { TaskGpus } from '../../../wire/gen/mesoctl-usage.js';

export interface GpuMeterOptions {
  readonly clock: Clock;
  readonly logger: Pick<Logger, 'warn'>;
  listAllocations(): GpuAllocations | undefined;
  read(indexes: readonly number[], signal: AbortSignal): Promise<ReadonlyMap<string, GpuReading>>;
}

/** A reading of all GPUs of a container: their mean utilization and their total memory. */
interface Sample extends GpuReading {
  readonly at: number;
}

interface Holder {
  readonly indexes: number[];
  readonly since: number;
  /** The samples of the last `WINDOW_SECS`, oldest first. */
  samples: readonly Sample[];
}

const INTERVAL_SECS = 5;
const WINDOW_SECS = 600;
/** A sample stands for at most this much time, before and after it. */
const MAX_SAMPLE_SPAN_SECS = 30;

export class GpuMeter {
  readonly #holders = new Map<string, Holder>();
  readonly #closing = new AbortController();
  /** Infinite during a query, so that a process that is stuck in the driver gets no successors. */
  #dueAt = 0;
  #isFailing = false;

  constructor(
    private readonly options: GpuMeterOptions,
    private readonly charge: (containerId: string, usedGpuSeconds: number) => void,
  ) {}

  /** Notes the current allocations, and samples them if a sample is due. Never rejects. */
  async poll(): Promise<void> {
    const allocations: GpuAllocations = this.options.listAllocations() ?? new Map();
    for (const id of this.#holders.keys()) if (!allocations.has(id)) this.#holders.delete(id);
    for (const [id, gpus] of allocations)
      if (!this.#holders.has(id))
        this.#holders.set(id, { indexes: gpus.map(({ index }) => index), since: this.#now(), samples: [] });
    if (allocations.size === 0 || this.#now() < this.#dueAt) return;
    this.#dueAt = Number.POSITIVE_INFINITY;
    const readings = await this.#read();
    this.#dueAt = this.#now() + INTERVAL_SECS;
    for (const [id, gpus] of allocations)
      this.#record(
        id,
        gpus.map(({ uuid }) => readings?.get(uuid)),
      );
  }

  /** Returns undefined for a container without GPUs. The figures are unset unless the latest sample has them. */
  describe(containerId: string): Omit<TaskGpus, 'task_id'> | undefined {
    const holder = this.#holders.get(containerId);
    if (holder === undefined) return undefined;
    const { indexes, samples } = holder;
    const last = samples.at(-1);
    if (last === undefined || this.#now() - last.at > MAX_SAMPLE_SPAN_SECS) return { indexes };
    const known = samples.flatMap(({ utilization }) => utilization ?? []);
    const utilization = last.utilization === undefined ? undefined : mean(known);
    return { indexes, utilization, mem_mb: last.memMb };
  }

  close(): void {
    this.#closing.abort();
  }

  async #read(): Promise<ReadonlyMap<string, GpuReading> | undefined> {
    const { signal } = this.#closing;
    const indexes = new Set([...this.#holders.values()].flatMap((holder) => holder.indexes));
    const readings = await this.options.read([...indexes], signal).catch((error: unknown) => {
      if (!this.#isFailing && !signal.aborted)
        this.options.logger.warn({ reason: getErrorMessage(error) }, 'cannot measure the GPUs; their usage is unknown');
      return undefined;
    });
    this.#isFailing = readings === undefined;
    return readings;
  }

  #record(containerId: string, readings: readonly (GpuReading | undefined)[]): void {
    const holder = this.#holders.get(containerId);
    if (holder === undefined) return;
    const at = this.#now();
    const busy = sumIfKnown(readings.map((reading) => reading?.utilization));
    const seconds = Math.min(at - (holder.samples.at(-1)?.at ?? holder.since), MAX_SAMPLE_SPAN_SECS);
    if (busy !== undefined) this.charge(containerId, busy * seconds);
    const memMb = sumIfKnown(readings.map((reading) => reading?.memMb));
    const recent = holder.samples.filter((sample) => at - sample.at < WINDOW_SECS);
    holder.samples = [...recent, { at, utilization: busy && busy / readings.length, memMb }];
  }

  #now(): number {
    return this.options.clock.now().monotonicMs / 1000;
  }
}

function mean(values: readonly number[]): number {
  return values.reduce((sum, value) => sum + value, 0) / values.length;
}

function sumIfKnown(values: readonly (number | undefined)[]): number | undefined {
  return values.includes(undefined) ? undefined : values.reduce<number>((sum, value = 0) => sum + value, 0);
}
