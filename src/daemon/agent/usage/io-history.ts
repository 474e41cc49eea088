/**
 * Turns the network and disk counters of an agent's containers into rates, and decides which neighbour slows a
 * container down. Pure; times are monotonic seconds. See docs/reference/neighbours.md.
 */
import { getOrInsert } from '../../../base/get-or-insert.js';
import type { IoRates } from '../../../wire/gen/mesoctl-agent.js';
import { RATE_LIMIT_NAMES, type RateLimitName, type RateLimits } from '../../../wire/rate-limits.js';

export interface DiskCounters {
  readonly readBytes: number;
  readonly writeBytes: number;
  readonly reads: number;
  readonly writes: number;
}

/** Cumulative counters, or their growth per second. */
export interface IoCounters {
  /** By MAJOR:MINOR. Undefined without the io controller. */
  readonly disks?: ReadonlyMap<string, DiskCounters> | undefined;
  /** The time in which a process was stalled on I/O, from io.pressure. Undefined if the kernel does not measure it. */
  readonly waitSecs?: number | undefined;
  /** Undefined on the host's network. */
  readonly network?: { readonly inBytes: number; readonly outBytes: number } | undefined;
}

export interface IoOwner {
  /** Containers with the same workload, such as the tasks of a job array, count as one neighbour. */
  readonly workload: string;
  readonly limits?: RateLimits | undefined;
  /** The agent's disk ceilings, for reads and for writes. */
  readonly ceilings?: readonly RateLimits[] | undefined;
}

export interface DiskNeighbour {
  readonly containerId: string;
  /** The affected container's wait for each operation, divided by its usual wait. */
  readonly waitRatio: number;
  /** The neighbour's share of the disk's operations for `disk_iops`, and otherwise of its bytes. */
  readonly share: number;
  /** The limit that would restrain the neighbour. */
  readonly limit: RateLimitName;
}

type Sample = IoCounters & { readonly at: number };

interface Wait {
  readonly secsPerOperation: number;
  readonly secsPerByte: number;
}

interface Track extends IoOwner {
  /** Oldest first. Only the first can be older than the window. */
  readonly samples: Sample[];
  /** The rates over the window. The time before the first sample counts as idle. */
  minute: IoCounters;
  /** The waits of earlier minutes, oldest first. */
  readonly waits: Wait[];
  minuteStartedAt: number;
}

const WINDOW_SECS = 60;
const RECENT_SECS = 10;
const MAX_USUAL_MINUTES = 60;
/** A minute with fewer operations is too small a sample of the usual wait. */
const MIN_USUAL_OPERATIONS = 10;
const MIN_WAIT_RATIO = 5;
/** Larger operations take longer on an idle disk too, so the wait for each byte must also have grown. */
const MIN_BYTE_WAIT_RATIO = 2;
/** A container that waits for a smaller share of the time is not slowed down, whatever the ratio is. */
const MIN_WAIT_SHARE = 0.05;
/** Keeps the ratio finite for a container that normally does not wait, such as a buffered writer. */
const MIN_USUAL_WAIT_SECS = 10e-6;
const AT_LIMIT_SHARE = 0.9;
/** A disk rate this far above the limit belongs to a disk that the limit does not cover. */
const UNCOVERED_SHARE = 1.5;
/** 1 Mbit/s. Less traffic cannot congest a link. */
const MIN_TRAFFIC_BYTES = 125_000;
const IDLE_DISK: DiskCounters = { readBytes: 0, writeBytes: 0, reads: 0, writes: 0 };

const operationsOf = ({ reads, writes }: DiskCounters) => reads + writes;
const bytesOf = ({ readBytes, writeBytes }: DiskCounters) => readBytes + writeBytes;

export class IoHistory {
  readonly #tracks = new Map<string, Track>();
  readonly #hostSamples: Sample[] = [];
  #hostMinute: IoCounters = {};

  /** Records the counters of whole disks, which include the I/O of the host's own processes. */
  recordHost(at: number, counters: IoCounters): void {
    this.#hostMinute = addSample(this.#hostSamples, { ...counters, at });
  }

  record(containerId: string, owner: IoOwner, at: number, counters: IoCounters): void {
    const track = getOrInsert(this.#tracks, containerId, (): Track => {
      return { ...owner, samples: [], minute: {}, waits: [], minuteStartedAt: at };
    });
    track.minute = addSample(track.samples, { ...counters, at });
    if (at - track.minuteStartedAt < WINDOW_SECS) return;
    track.minuteStartedAt = at;
    const wait = waitOf(track.minute);
    const isSampled = busiestDiskRate(track.minute, operationsOf) * WINDOW_SECS >= MIN_USUAL_OPERATIONS;
    // A wait with a known cause must not become the usual one, however long it lasts.
    if (wait === undefined || !isSampled || isAtDiskLimit(track) || this.findDiskNeighbour(containerId)) return;
    if (track.waits.push(wait) > MAX_USUAL_MINUTES) track.waits.shift();
  }

  delete(containerId: string): void {
    this.#tracks.delete(containerId);
  }

  /** Returns the recent rates. Undefined before the second sample, and if nothing is measured. */
  ratesOf(containerId: string): IoRates | undefined {
    const rates = recentRates(this.#tracks.get(containerId));
    if (rates.disks === undefined && rates.network === undefined) return undefined;
    return {
      net_in: rates.network?.inBytes,
      net_out: rates.network?.outBytes,
      ...(rates.disks && {
        disk_read: busiestDiskRate(rates, ({ readBytes }) => readBytes),
        disk_write: busiestDiskRate(rates, ({ writeBytes }) => writeBytes),
        disk_read_ops: busiestDiskRate(rates, ({ reads }) => reads),
        disk_write_ops: busiestDiskRate(rates, ({ writes }) => writes),
        disk_wait_share: rates.waitSecs && Math.min(1, rates.waitSecs),
      }),
    };
  }

  listReachedLimits(containerId: string): readonly ReachedLimit[] {
    const track = this.#tracks.get(containerId);
    return listReachedLimits(recentRates(track), track?.limits);
  }

  /** Returns the container with the most traffic in the last minute, with its bytes per second. */
  findLargestTraffic(direction: 'inBytes' | 'outBytes'): { containerId: string; rate: number } | undefined {
    let largest: { containerId: string; rate: number } | undefined;
    for (const [containerId, { minute }] of this.#tracks) {
      const rate = minute.network?.[direction] ?? 0;
      if (rate >= (largest?.rate ?? MIN_TRAFFIC_BYTES)) largest = { containerId, rate };
    }
    return largest;
  }

  /** Returns the neighbour that dominates a disk for which the container has waited unusually long for a minute. */
  findDiskNeighbour(containerId: string): DiskNeighbour | undefined {
    const track = this.#tracks.get(containerId);
    const waitRatio = track && !isAtDiskLimit(track) ? findUnusualWaitRatio(track) : undefined;
    if (track === undefined || waitRatio === undefined) return undefined;
    // The kernel does not measure the wait by disk, so only the container's main disks can explain it.
    const minOperations = busiestDiskRate(track.minute, operationsOf) / 2;
    const [largest] = [...(track.minute.disks ?? [])]
      .filter(([, rates]) => operationsOf(rates) >= minOperations)
      .flatMap(([disk]) => this.#listShares(disk, track))
      .sort((a, b) => b.share - a.share);
    return largest !== undefined && largest.share > 0.5 ? { ...largest, waitRatio } : undefined;
  }

  /** Lists each workload's share of the disk's operations and of its bytes, without the share of `affected`. */
  #listShares(disk: string, affected: Track): readonly Omit<DiskNeighbour, 'waitRatio'>[] {
    const workloads = new Map<string, { readonly containerId: string; readonly rates: DiskCounters }>();
    let all = IDLE_DISK;
    for (const [containerId, track] of this.#tracks) {
      const rates = track.minute.disks?.get(disk);
      if (rates === undefined) continue;
      all = combine(all, rates, (a, b) => a + b);
      const sum = workloads.get(track.workload)?.rates ?? IDLE_DISK;
      if (track !== affected)
        workloads.set(track.workload, { containerId, rates: combine(sum, rates, (a, b) => a + b) });
    }
    // The disk counts requests after they were merged, so its total can be less than the sum of the containers.
    const total = combine(all, this.#hostMinute.disks?.get(disk) ?? IDLE_DISK, Math.max);
    return [...workloads.values()].flatMap(({ containerId, rates }) => [
      { containerId, share: operationsOf(rates) / operationsOf(total), limit: 'disk_iops' },
      {
        containerId,
        share: bytesOf(rates) / (bytesOf(total) || 1),
        limit: rates.readBytes > rates.writeBytes ? 'disk_read' : 'disk_write',
      },
    ]);
  }
}

function combine(a: DiskCounters, b: DiskCounters, merge: (a: number, b: number) => number): DiskCounters {
  return {
    readBytes: merge(a.readBytes, b.readBytes),
    writeBytes: merge(a.writeBytes, b.writeBytes),
    reads: merge(a.reads, b.reads),
    writes: merge(a.writes, b.writes),
  };
}

/** Appends the sample, drops those that the window no longer needs, and returns the rates over the window. */
function addSample(samples: Sample[], sample: Sample): IoCounters {
  samples.push(sample);
  while ((samples[1]?.at ?? sample.at) <= sample.at - WINDOW_SECS) samples.shift();
  return ratesBetween(samples[0], sample, WINDOW_SECS);
}

function ratesBetween(from: Sample | undefined, to: Sample | undefined, minSecs = 0): IoCounters {
  if (from === undefined || to === undefined || to.at <= from.at) return {};
  const rate = (before: number, after: number) => Math.max(0, after - before) / Math.max(minSecs, to.at - from.at);
  // io.stat omits a disk until its first use.
  const ofDisk = ([disk, after]: readonly [string, DiskCounters]) =>
    [disk, combine(from.disks?.get(disk) ?? IDLE_DISK, after, rate)] as const;
  return {
    disks: from.disks && to.disks && new Map([...to.disks].map(ofDisk)),
    waitSecs: from.waitSecs === undefined || to.waitSecs === undefined ? undefined : rate(from.waitSecs, to.waitSecs),
    network: from.network &&
      to.network && {
        inBytes: rate(from.network.inBytes, to.network.inBytes),
        outBytes: rate(from.network.outBytes, to.network.outBytes),
      },
  };
}

/** Returns the latest sample that is `secs` older than the last one, or else the first sample. */
function sampleBefore(samples: readonly Sample[], secs: number): Sample | undefined {
  const lastAt = samples.at(-1)?.at ?? 0;
  return samples.findLast(({ at }) => at <= lastAt - secs) ?? samples[0];
}

function recentRates(track: Track | undefined): IoCounters {
  return track === undefined ? {} : ratesBetween(sampleBefore(track.samples, RECENT_SECS), track.samples.at(-1));
}

/** A sum would count I/O twice, because the kernel charges it to a logical volume and to the disk below. */
function busiestDiskRate({ disks }: IoCounters, read: (disk: DiskCounters) => number): number {
  return Math.max(0, ...[...(disks?.values() ?? [])].map(read));
}

function waitOf(rates: IoCounters): Wait | undefined {
  if (rates.waitSecs === undefined) return undefined;
  // Without any operation, a wait is infinite and no wait is NaN, which fails every comparison.
  return {
    secsPerOperation: rates.waitSecs / busiestDiskRate(rates, operationsOf),
    secsPerByte: rates.waitSecs / busiestDiskRate(rates, bytesOf),
  };
}

/** Returns the last minute's wait for each operation divided by the usual one, if the container is slowed down. */
function findUnusualWaitRatio({ minute, samples, waits }: Track): number | undefined {
  const usual = waits.toSorted((a, b) => a.secsPerOperation - b.secsPerOperation)[(waits.length - 1) >> 1];
  const wait = waitOf(minute);
  if (usual === undefined || wait === undefined || (minute.waitSecs ?? 0) < MIN_WAIT_SHARE) return undefined;
  const ratioOf = (one: Wait | undefined) =>
    (one?.secsPerOperation ?? 0) / Math.max(usual.secsPerOperation, MIN_USUAL_WAIT_SECS);
  // A single stall can raise the mean of the minute, but not the means of both halves.
  const middle = sampleBefore(samples, WINDOW_SECS / 2);
  const halves = [ratesBetween(samples[0], middle), ratesBetween(middle, samples.at(-1))];
  const isLasting = halves.every((half) => ratioOf(waitOf(half)) >= MIN_WAIT_RATIO);
  const isUnusual = isLasting && wait.secsPerByte >= MIN_BYTE_WAIT_RATIO * usual.secsPerByte;
  return isUnusual && Number.isFinite(wait.secsPerOperation) ? ratioOf(wait) : undefined;
}

interface ReachedLimit {
  readonly name: RateLimitName;
  readonly limit: number;
}

function listReachedLimits({ disks, network }: IoCounters, limits: RateLimits = {}): readonly ReachedLimit[] {
  const all = [...(disks?.values() ?? [])];
  const rates = {
    net_out: [network?.outBytes ?? 0],
    net_in: [network?.inBytes ?? 0],
    disk_read: all.map(({ readBytes }) => readBytes),
    disk_write: all.map(({ writeBytes }) => writeBytes),
    disk_iops: all.flatMap(({ reads, writes }) => [reads, writes]),
  };
  return RATE_LIMIT_NAMES.flatMap((name) => {
    const limit = limits[name];
    // The container's own counter includes the packets that the limit drops, so a network rate has no upper bound.
    const maxShare = isDiskLimit(name) ? UNCOVERED_SHARE : Number.POSITIVE_INFINITY;
    const isReached = limit && rates[name].some((rate) => rate / limit >= AT_LIMIT_SHARE && rate / limit < maxShare);
    return isReached ? { name, limit } : [];
  });
}

function isDiskLimit(name: RateLimitName): boolean {
  return name.startsWith('disk_');
}

/** The kernel counts the time in which it throttles a container as a wait. */
function isAtDiskLimit({ ceilings = [], limits, minute }: Track): boolean {
  return [limits, ...ceilings].flatMap((one) => listReachedLimits(minute, one)).some(({ name }) => isDiskLimit(name));
}
