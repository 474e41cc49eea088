/** The benchmarks behind each measured region of docs/explanations/performance.md. */

export interface Run {
  /** The arguments of `npm run bench --`, separated by spaces. */
  readonly line: string;
  /** The shortest form of `line`, for `--quick`. */
  readonly quick: string;
  /** The heading of mesoctl's column, in a table that compares configurations. */
  readonly column?: string;
}

export interface Section {
  readonly runs: readonly Run[];
  /** The benchmark takes `--systems`, and alternates between all builds and these peers. Other benchmarks run once for each build. */
  readonly peers?: readonly string[];
  /** Arguments that spare the baseline's run from measuring the peer again. */
  readonly withoutPeer?: string;
  /** The benchmark imports this checkout's sources, so it cannot measure another build. */
  readonly usesSources?: boolean;
  /** The runs are mostly idle and have their own network namespaces, so they all run at once. */
  readonly isConcurrent?: boolean;
}

const one = (line: string, quick: string) => [{ line, quick }];

const SECURED = 'Three secured masters';
const OPEN = 'One open master';
const QUICK_MIX = 'mix 80 --apps 100 --seconds 2';

export const SECTIONS: Readonly<Record<string, Section>> = {
  'small-cluster': {
    runs: one('small-cluster --runs 3', 'small-cluster --runs 1 --tasks 3 --samples 1 --idle-seconds 1'),
    peers: ['nomad'],
  },
  failover: { runs: one('failover --runs 10', 'failover --runs 1'), peers: ['nomad'] },
  'project-release': { runs: one('project-release 3', 'project-release 1'), withoutPeer: '--without-peer' },
  'cold-pull': { runs: one('cold-pull --rounds 3', 'cold-pull --rounds 1 --files 100'), withoutPeer: '--without-peer' },
  'source-deploy': { runs: one('source-deploy 7', 'source-deploy 1') },
  mix: {
    runs: [
      {
        column: `${SECURED}, 4,000 agents`,
        line: 'mix 4000 --secured --phases steady,rack,takeover',
        quick: `${QUICK_MIX} --secured --phases steady,rack,takeover`,
      },
      { column: `${OPEN}, 4,000 agents`, line: 'mix 4000', quick: QUICK_MIX },
      {
        column: `${SECURED}, 50,000 agents`,
        line: 'mix 50000 --secured --scale 1 --phases takeover --limit join=300 --limit fill=900 --limit takeover=400',
        quick: `${QUICK_MIX} --secured --phases takeover`,
      },
    ],
  },
  'many-instances': { runs: one('many-instances 6100 2000 1000 --takeover', 'many-instances 10 2 10 --takeover') },
  everyday: { runs: one('many-instances 20000 2000 15 --everyday', 'many-instances 40 2 15 --everyday') },
  problems: { runs: one('problems 50000 100000 100', 'problems 100 200 100') },
  'private-ports': { runs: one('private-ports', 'private-ports 8 4 50'), usesSources: true },
  'request-counts': { runs: one('request-counts 2000 11', 'request-counts 10 1') },
  'array-tasks': {
    runs: one('array-tasks --limit-seconds 20 --runs 3', 'array-tasks --tasks 10 --slots 5 --limit-seconds 20'),
    peers: ['hyperqueue', 'slurm', 'nomad'],
  },
  'mixed-queue': {
    runs: [1, 2, 3].flatMap((seed) =>
      one(`mixed-queue --jobs 200 --seed ${seed}`, `mixed-queue --jobs 2 --seed ${seed}`),
    ),
    withoutPeer: '--systems mesoctl',
    isConcurrent: true,
  },
  'queue-plan': { runs: one('queue-plan --seconds 40', 'queue-plan --agents 5 --waiting 50 --seconds 1') },
  'python-pool': {
    runs: one('python-pool', 'python-pool --sequential 10 --burst 10 --runs 1'),
    withoutPeer: '--systems mesoctl',
  },
  'half-million': {
    runs: [
      { column: SECURED, line: 'emulation fill --secured', quick: 'emulation fill --secured --divide 1000' },
      { column: OPEN, line: 'emulation fill', quick: 'emulation fill --divide 1000' },
    ],
  },
  'large-failover': {
    runs: [
      { column: SECURED, line: 'emulation failover --secured', quick: 'emulation failover --secured --divide 100' },
    ],
  },
  'mesos-paper': { runs: one('emulation paper', 'emulation paper --divide 100') },
  ladder: {
    runs: [10_000, 150_000].map((agents) => ({
      column: `${agents.toLocaleString('en-US')} agents`,
      line: `emulation ladder --agents ${agents}`,
      quick: `emulation ladder --agents ${agents / 1000}`,
    })),
  },
  'large-list': { runs: one('large-list', 'large-list 100') },
};
