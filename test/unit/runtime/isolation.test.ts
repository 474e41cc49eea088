import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import type { MesoError } from '../../../src/base/error.js';
import { isRejection } from '../../../src/base/rejection.js';
import { loadAgentConfig } from '../../../src/daemon/config/load-config.js';
import { Cgroup, type CgroupWrite } from '../../../src/runtime/cgroups/cgroup.js';
import type { ContainerSpec } from '../../../src/runtime/containerizer.js';
import { ProjectQuotas } from '../../../src/runtime/disk/project-quotas.js';
import { describeExternalOomKill, memoryLimitation } from '../../../src/runtime/isolators/cgroups/cgroups-mem.js';
import { chooseIsolation } from '../../../src/runtime/isolators/choose-isolation.js';
import { configureIsolators } from '../../../src/runtime/isolators/create-isolators.js';
import type { LaunchContribution, RunningContainer } from '../../../src/runtime/isolators/isolator.js';
import { DEFAULT_ISOLATION, ISOLATORS, type IsolatorName } from '../../../src/runtime/isolators/names.js';
import {
  CLONE_NEWIPC,
  CLONE_NEWNET,
  CLONE_NEWNS,
  CLONE_NEWPID,
  CLONE_NEWUSER,
  CLONE_NEWUTS,
} from '../../../src/runtime/isolators/namespaces/clone-flags.js';
import { parseIsolation } from '../../../src/runtime/isolators/parse-isolation.js';
import {
  evaluateIsolators,
  type IsolationProbeResults,
  parseSupervisorProbeOutput,
  requireIsolation,
  strongestIsolation,
} from '../../../src/runtime/isolators/requirements.js';
import { buildLaunchPlan, resolveUserToSwitchTo } from '../../../src/runtime/linux/build-plan.js';
import { SeccompProfiles } from '../../../src/runtime/seccomp/profiles.js';
import { ContainerStateStore } from '../../../src/runtime/state/container-state-store.js';
import type { FinalMemoryCounters } from '../../../src/runtime/state/records.js';
import { findUnsupported } from '../../../src/runtime/validation/support.js';
import { makeNvidiaTree } from '../../harness/nvidia-tree.js';
import { silentLogger } from '../http/fixture.js';

const SPEC: ContainerSpec = {
  containerId: '00000000-0000-4000-8000-000000000000',
  argv: ['true'],
  environment: {},
  sandboxDir: '/sandbox',
  requests: { cpus: 0.5, memMb: 64, diskMb: 0 },
  limits: {},
};
const DEFAULTS = loadAgentConfig({ flags: { master: '127.0.0.1:5050' }, env: {} }).config;

describe('--isolation', () => {
  it('expands Mesos aliases and sorts isolators in preparation order', () => {
    expect(parseIsolation(['process'])).toEqual(['posix/cpu', 'posix/mem']);
    expect(parseIsolation(['cgroups'])).toEqual(['cgroups/cpu', 'cgroups/mem']);
    expect(parseIsolation(['posix/disk'])).toEqual(['disk/du']);
    expect(parseIsolation(['namespaces/uts', 'cgroups/all'])).toEqual([
      'cgroups/cpu',
      'cgroups/mem',
      'cgroups/pids',
      'namespaces/uts',
    ]);
    expect(parseIsolation([])).toEqual([]);
    expect(parseIsolation(['filesystem/linux', 'docker/runtime', 'volume/csi', 'posix/cpu'])).toEqual(['posix/cpu']);
    expect(parseIsolation(DEFAULT_ISOLATION)).toHaveLength(DEFAULT_ISOLATION.length);
  });

  it.each([
    [['posix/cpu', 'posix/cpu'], /twice/],
    [['cgroups', 'cgroups/mem'], /lists "cgroups\/mem" twice/],
    [['appc/runtime'], /the Mesos isolator "appc\/runtime" is not supported; supported isolators: namespaces\/user/],
    [['gpu/nvidia'], /gpu\/nvidia requires cgroups\/devices; otherwise tasks could use GPUs allocated to other tasks/],
    [['gpu/amd'], /unknown isolator "gpu\/amd"; supported isolators: .*namespaces\/uts.*cgroups\/all/],
    [['namespaces/ipc'], /namespaces\/ipc requires namespaces\/mnt/],
    [['toString'], /unknown isolator "toString"/],
  ])('refuses %j', (names, message) => {
    const parsed = parseIsolation(names);
    expect(isRejection(parsed) && parsed.message).toMatch(message);
  });
});

describe('host isolation support', () => {
  const all = parseSupervisorProbeOutput(
    'user 0\nmnt 0\npid 0\nipc 0\nuts 0\ncgroup 0\ncapabilities 0\nseccomp 0\nlisteners 0\nprojects 0\ndevices 0\ntracking 0\nnonsense\n',
  );
  const pureV2: IsolationProbeResults = {
    isRoot: true,
    namespaces: all,
    cgroupMount: '/sys/fs/cgroup',
    controllers: ['cpuset', 'cpu', 'io', 'memory', 'hugetlb', 'pids'],
    trackingErrno: 0,
  };
  const hybrid: IsolationProbeResults = { ...pureV2, cgroupMount: '/sys/fs/cgroup/unified', controllers: ['hugetlb'] };
  const noCgroup: IsolationProbeResults = {
    ...pureV2,
    cgroupMount: undefined,
    controllers: [],
    trackingErrno: undefined,
  };
  const ordinaryUser: IsolationProbeResults = { ...pureV2, isRoot: false, trackingErrno: undefined };
  const names = (facts: IsolationProbeResults) => strongestIsolation(facts).isolation;

  it('reports a result for each isolator and for process tracking', () => {
    expect(evaluateIsolators(pureV2).map(({ isolator }) => isolator)).toEqual([...ISOLATORS, 'tracking']);
    expect(evaluateIsolators(pureV2).every(({ ok }) => ok)).toBe(true);
    for (const { ok, missing, remedy } of evaluateIsolators({ ...noCgroup, namespaces: new Map([['pid', 1]]) }))
      expect(ok || (missing !== undefined && remedy !== undefined)).toBe(true);
  });

  it('uses the default isolation on a fully capable host', () => {
    expect([...names(pureV2)].sort()).toEqual([...DEFAULT_ISOLATION].sort());
    expect(strongestIsolation(pureV2).reduced).toEqual([]);
    expect(() => requireIsolation(DEFAULT_ISOLATION, pureV2)).not.toThrow();
  });

  it('rejects namespaces/user if the agent is root inside a user namespace', () => {
    const inside = { ...pureV2, isInUserNamespace: true };
    expect(() => requireIsolation(['namespaces/user'], inside)).toThrow(
      /has no spare IDs to map into containers. Remedy: run/,
    );
    expect(() => requireIsolation(DEFAULT_ISOLATION, inside)).not.toThrow();
    expect(() => requireIsolation(['namespaces/user'], { ...inside, isRoot: false })).not.toThrow();
  });

  it('allows disk/xfs only with project quota support', () => {
    const plain = { ...pureV2, namespaces: new Map([...all, ['projects', 38] as const]) };
    expect(() => requireIsolation(['disk/xfs'], pureV2)).not.toThrow();
    expect(() => requireIsolation(['disk/xfs'], plain)).toThrow(/ENOSYS.*Remedy: a work directory on xfs, or on ext4/);
    expect(() => requireIsolation(['disk/xfs'], { ...plain, isRoot: false })).toThrow(/Remedy: run the agent as root$/);
    expect(() => requireIsolation(['disk/du'], plain)).not.toThrow();
  });

  it('falls back to accounting on a hybrid machine, and says why', () => {
    const { isolation, reduced } = strongestIsolation(hybrid);
    expect([...isolation].sort()).toEqual(
      [
        'posix/cpu',
        'posix/mem',
        'namespaces/mnt',
        'namespaces/cgroup',
        'namespaces/ipc',
        'namespaces/pid',
        'namespaces/uts',
      ].sort(),
    );
    expect(reduced.map(({ isolator }) => isolator)).toEqual(['cgroups/cpu', 'cgroups/mem', 'cgroups/pids']);
    expect(reduced[1]?.why).toContain('the memory controller is not on the cgroup v2 tree at /sys/fs/cgroup/unified');
  });

  it('tracks by pid namespace without cgroups', () => {
    expect(names(noCgroup)).toContain('namespaces/pid');
    expect(names(noCgroup)).not.toContain('namespaces/cgroup');
    expect(() => requireIsolation(['posix/cpu'], noCgroup)).toThrow(/cannot track container processes/);
    expect(() => requireIsolation(['namespaces/mnt', 'namespaces/pid'], noCgroup)).not.toThrow();
  });

  it('puts an ordinary user into a user namespace', () => {
    expect(names(ordinaryUser)).toEqual([
      'namespaces/user',
      'namespaces/mnt',
      'posix/cpu',
      'posix/mem',
      'namespaces/ipc',
      'namespaces/pid',
      'namespaces/uts',
    ]);
    expect(() => requireIsolation(['namespaces/mnt', 'namespaces/pid'], ordinaryUser)).toThrow(
      /without root also requires namespaces\/user/,
    );
    expect(() => requireIsolation(names(ordinaryUser), ordinaryUser)).not.toThrow();
  });

  it('avoids controllers that are blocked by processes in an ancestor cgroup', () => {
    const crowded = { ...pureV2, ancestorWithProcesses: '/sys/fs/cgroup' };
    expect(names(crowded)).toEqual(expect.arrayContaining(['posix/cpu', 'posix/mem', 'namespaces/pid']));
    expect(strongestIsolation(crowded).reduced[0]?.why).toContain('/sys/fs/cgroup, which has member processes');
  });

  describe('--isolation auto', () => {
    it('picks the strongest available isolation for a new agent', () => {
      expect(chooseIsolation(pureV2, [])).toEqual(strongestIsolation(pureV2));
      expect(chooseIsolation(hybrid, []).isolation).toContain('posix/mem');
      expect(chooseIsolation(ordinaryUser, []).isolation).toContain('namespaces/user');
    });

    it('never weakens the previous isolation', () => {
      expect(chooseIsolation(hybrid, names(hybrid)).isolation).toEqual(names(hybrid));
      expect(chooseIsolation(pureV2, names(hybrid)).isolation).toEqual(names(pureV2));
      expect(() => chooseIsolation(hybrid, DEFAULT_ISOLATION)).toThrow(/cgroups\/mem \(no memory limit\): the memory/);
    });

    it('suggests a working --isolation flag when it fails', () => {
      for (const facts of [hybrid, noCgroup]) {
        let remedy = '';
        try {
          chooseIsolation(facts, DEFAULT_ISOLATION);
        } catch (error) {
          remedy = (error as MesoError).suggestions.find((text) => text.startsWith('--isolation=')) ?? '';
        }
        const isolation = parseIsolation(remedy.replace('--isolation=', '').split(','));
        expect(isRejection(isolation)).toBe(false);
        expect(() => requireIsolation(isolation as readonly IsolatorName[], facts)).not.toThrow();
      }
    });
  });

  it('offers no isolation if processes cannot track container processes', () => {
    const bare: IsolationProbeResults = {
      ...noCgroup,
      isRoot: false,
      namespaces: new Map([
        ['user', 1],
        ['mnt', 1],
        ['pid', 1],
      ]),
    };
    expect(names(bare)).toEqual([]);
    expect(() => requireIsolation(DEFAULT_ISOLATION, bare)).toThrow(/EPERM: operation not permitted/);
  });

  it('keeps all supported isolators in the suggested flag', () => {
    let suggested = '';
    try {
      requireIsolation(['cgroups/mem', 'namespaces/mnt', 'namespaces/pid', 'linux/nnp', 'disk/du'], hybrid);
    } catch (error) {
      suggested = (error as MesoError).suggestions[0] ?? '';
    }
    expect(suggested).toMatch(/posix\/mem,.*,linux\/nnp,disk\/du$/);
  });

  it('names every missing feature, its remedy and the flag to pass', () => {
    try {
      requireIsolation(DEFAULT_ISOLATION, hybrid);
      expect.unreachable();
    } catch (error) {
      expect(error).toMatchObject({
        code: 'ISOLATION_MISSING',
        message: expect.stringMatching(
          /cgroups\/cpu: .*\n.*cgroups\/mem: .*\n.*cgroups\/pids: .*systemd\.unified_cgroup_hierarchy=1/,
        ),
        suggestions: [
          '--isolation=namespaces/mnt,posix/cpu,posix/mem,namespaces/cgroup,namespaces/ipc,namespaces/pid,namespaces/uts',
          'mesoctl doctor',
        ],
      });
    }
  });
});

describe('isolators', () => {
  let dir: string;
  let container: RunningContainer;
  let end: (facts: { memory?: FinalMemoryCounters }) => void;
  beforeEach(() => {
    dir = mkdtempSync(join(tmpdir(), 'mesoctl-isolators-'));
    const ended = new Promise<{ memory?: FinalMemoryCounters }>((resolve) => {
      end = resolve;
    });
    container = { containerId: SPEC.containerId, initPids: [process.pid], cgroup: new Cgroup(dir), ended };
  });
  afterEach(() => rmSync(dir, { recursive: true, force: true }));

  const make = async (name: IsolatorName, flags = {}) => {
    const context = {
      isolation: [name],
      workDir: dir,
      nvidiaRoot: dir,
      ownCapabilities: 0xffffffffn,
      logger: silentLogger,
    };
    const create = await configureIsolators({ ...DEFAULTS, ...context, ...flags } as never);
    const host = {
      cgroupRoot: name === 'namespaces/cgroup' ? { mount: '/sys/fs/cgroup' } : undefined,
      maskedDirs: ['/run/agent'],
      v1MountsAboveOwn: [],
      stateStore: new ContainerStateStore(join(dir, 'state')),
      isAgentRoot: true,
    };
    const made = create(host as never).find((one) => one.name === name);
    if (made === undefined) throw new Error('no isolator');
    return made;
  };
  const files = (names: readonly string[]) => {
    for (const name of names) writeFileSync(join(dir, name), '');
  };

  it.each(ISOLATORS)('%s completes its lifecycle and tolerates cleanup of an unknown container', async (name) => {
    makeNvidiaTree(dir, 1, false);
    // These two would start the supervisor.
    vi.spyOn(ProjectQuotas.prototype, 'mark').mockResolvedValue();
    vi.spyOn(SeccompProfiles, 'open').mockResolvedValue({ findFor: () => undefined } as never);
    onTestFinished(() => void vi.restoreAllMocks());
    const isolator = await make(name);
    files(['cpu.weight', 'cpu.max', 'memory.low', 'memory.max', 'memory.oom.group', 'pids.max', 'cgroup.procs']);
    expect(isolator.name).toBe(name);
    await isolator.recover(container);
    await isolator.prepare(SPEC);
    await isolator.isolate(container);
    const watch = isolator.watch(container);
    await isolator.update(container, SPEC);
    await isolator.usage(container);
    await isolator.status(container);
    end({});
    expect(await watch).toBeUndefined();
    await isolator.cleanup('never-seen');
    await isolator.close();
  });

  it('cgroups/cpu writes and updates the CPU request and limit', async () => {
    expect(await (await make('cgroups/cpu')).prepare({ ...SPEC, limits: { cpus: 2 } })).toEqual({
      cgroupWrites: [
        { file: 'cpu.weight', value: '50' },
        { file: 'cpu.max', value: '200000 100000' },
      ],
    });
    files(['cpu.weight', 'cpu.max']);
    await (await make('cgroups/cpu', { enableCfs: true })).update(container, SPEC);
    expect(readFileSync(join(dir, 'cpu.max'), 'utf8')).toBe('50000 100000');
    expect(await (await make('cgroups/cpu')).usage(container)).toMatchObject({ cpus_limit: 0.5 });
  });

  it('cgroups/mem reports an OOM kill as a limitation with usage figures', async () => {
    const watch = (await make('cgroups/mem')).watch(container);
    const MB = 1 << 20;
    end({
      memory: {
        oom: 1,
        oomKill: 2,
        limitBytes: 64 * MB,
        peakBytes: 64 * MB,
        anonBytes: 60 * MB,
        fileBytes: MB,
        kernelBytes: 0,
      },
    });
    expect(await watch).toEqual({
      reason: 'REASON_CONTAINER_LIMITATION_MEMORY',
      message: 'Memory limit exceeded: limit 64.0 MB, peak 64.0 MB, anon 60.0 MB, file 1.0 MB, kernel 0.0 MB',
      resources: [{ name: 'mem', type: 'SCALAR', scalar: { value: 64 } }],
    });
  });

  it('a host OOM is distinguished from a container exceeding its limit', () => {
    const record = {
      oom: 0,
      oomKill: 1,
      limitBytes: Number.POSITIVE_INFINITY,
      anonBytes: 0,
      fileBytes: 0,
      kernelBytes: 0,
    };
    expect(memoryLimitation(record)).toBeUndefined();
    expect(describeExternalOomKill(record)).toMatch(
      /^the host or a parent cgroup ran out of memory; .* within its own limit$/,
    );
    expect(describeExternalOomKill({ ...record, peakBytes: 1 << 26 })).toMatch(/\(peak 64\.0 MB\)$/);
    expect(describeExternalOomKill({ ...record, oom: 1 })).toBeUndefined();
    expect(describeExternalOomKill({ ...record, oomKill: 0 })).toBeUndefined();
    expect(memoryLimitation({ ...record, oomKill: 0, oom: 1 })).toBeUndefined();
    expect(memoryLimitation(undefined)).toBeUndefined();
    const late = { ...record, oom: 1, limitBytes: 1 << 26, peakBytes: 1 << 26, anonBytes: 5 };
    expect(memoryLimitation(late)?.message).toBe('Memory limit exceeded: limit 64.0 MB, peak 64.0 MB');
  });

  it("namespace isolators mount /proc, mask directories and expose the container's cgroup", async () => {
    expect(await (await make('namespaces/pid')).prepare(SPEC)).toMatchObject({
      cloneFlags: CLONE_NEWPID,
      mounts: [{ type: 'proc', target: '/proc' }],
    });
    expect(await (await make('namespaces/mnt')).prepare(SPEC)).toMatchObject({
      cloneFlags: CLONE_NEWNS,
      mounts: [{ target: '/run/agent', type: 'tmpfs' }],
    });
    await expect((await make('namespaces/mnt')).prepare({ ...SPEC, sandboxDir: '/run/agent/x' })).rejects.toMatchObject(
      {
        code: 'LAUNCH_FAILED',
      },
    );
    await expect((await make('namespaces/ipc')).prepare({ ...SPEC, sandboxDir: '/dev/shm/x' })).rejects.toMatchObject({
      code: 'LAUNCH_FAILED',
    });
    expect((await (await make('namespaces/cgroup')).prepare(SPEC, { own: '/own' })).mounts?.[0]).toMatchObject({
      source: '/own',
      target: '/sys/fs/cgroup',
    });
    expect((await (await make('namespaces/cgroup')).prepare(SPEC)).mounts).toBeUndefined();
  });

  const size = { requests: { cpus: 2, memMb: 200, diskMb: 0 }, limits: { memMb: 300 } };
  const shared: ContainerSpec = { ...SPEC, within: { containerId: 'outer', size } };
  const limited: ContainerSpec = { ...shared, containerInfo: { type: 'MESOS', linux_info: { share_cgroups: false } } };

  it.each([
    ['the limits of its parent, and a share based on its request', shared, ['cpu.weight 50'], ['memory.low 67108864']],
    [
      'its own limits within those of its parent if it requests them',
      limited,
      ['cpu.weight 50', 'cpu.max max'],
      ['memory.low 67108864', 'memory.max 67108864'],
    ],
  ])('give a nested container %s', async (_, spec, cpu, memory) => {
    const text = (writes: readonly CgroupWrite[] = []) => writes.map(({ file, value }) => `${file} ${value}`);
    const cpuPart = await (await make('cgroups/cpu')).prepare(spec);
    const memoryPart = await (await make('cgroups/mem')).prepare(spec);
    expect(text(cpuPart.cgroupWrites)).toEqual(cpu);
    expect(text(cpuPart.outerCgroupWrites)).toEqual(['cpu.weight 200', 'cpu.max max']);
    expect(text(memoryPart.cgroupWrites)).toEqual([...memory, 'memory.oom.group 1']);
    expect(text(memoryPart.outerCgroupWrites)).toEqual(['memory.low 209715200', 'memory.max 314572800']);
  });

  it("expose the cgroup that holds a nested container's limits", async () => {
    const cgroups = { own: '/outer/own', outer: '/outer' };
    const sourceFor = async (spec: ContainerSpec) =>
      (await (await make('namespaces/cgroup')).prepare(spec, cgroups)).mounts?.[0]?.source;
    expect([await sourceFor(shared), await sourceFor(limited)]).toEqual(['/outer', '/outer/own']);
  });

  it('posix isolators report usage without a cgroup', async () => {
    const bare = { ...container, cgroup: undefined };
    expect((await (await make('posix/cpu')).usage(bare)).cpus_user_time_secs).toBeGreaterThanOrEqual(0);
    expect(Number((await (await make('posix/mem')).usage(bare)).mem_rss_bytes)).toBeGreaterThanOrEqual(0);
  });
});

describe('a launch plan', () => {
  const settings = {
    bootId: 'boot',
    recordDir: '/run/agent/containers/x',
    maxLogSizeBytes: 1000,
    maxLogFiles: 2,
    agent: { uid: 0, gid: 0 },
    rlimits: [{ resource: 7, soft: 1024n, hard: 4096n }],
  };
  const nobody = { uid: 65534, gid: 65534, groups: [1] };

  it('merges the contributions of isolators', () => {
    const plan = buildLaunchPlan(
      SPEC,
      [
        { cloneFlags: CLONE_NEWNS, mounts: [{ source: 'a', target: '/a', type: 'tmpfs', flags: 0, data: '' }] },
        { cloneFlags: CLONE_NEWPID, cgroupWrites: [{ file: 'pids.max', value: '5' }] },
      ],
      { ...settings, user: nobody },
    );
    expect(plan).toMatchObject({ cloneFlags: CLONE_NEWNS | CLONE_NEWPID, user: nobody, userMap: undefined });
    expect([plan.mounts.length, plan.cgroupWrites.length]).toEqual([1, 1]);
  });

  it("ranks containers that may exceed their request before others for the OOM killer, and a team's first", () => {
    const team = { name: 'shop', policy: {} };
    const [at, above] = [{ memMb: SPEC.requests.memMb }, { memMb: SPEC.requests.memMb + 1 }];
    const specs = [{ team, limits: above }, { team, limits: at }, { team, limits: {} }, { limits: above }];
    const plans = specs.map((spec) => buildLaunchPlan({ ...SPEC, ...spec }, [], settings));
    const [ofTeam = 0, ...others] = plans.map(({ oomScore }) => oomScore);
    expect(others).toEqual([undefined, undefined, ofTeam - 250]);
  });

  it('merges variables, devices, files and the root, with protective mounts last', () => {
    const mount = (target: string) => ({ source: 'x', target, type: 'tmpfs', flags: 0, data: '' });
    const spec = { ...SPEC, environment: { PATH: '/bin', NET: 'of the task' }, root: { layers: ['/layer'] } };
    const plan = buildLaunchPlan(
      spec,
      [
        { mounts: [mount('/dev')], devices: ['/dev/null'], root: { links: [], protections: [mount('/proc/sys')] } },
        { mounts: [mount('/proc')], files: [['/etc/hosts', 'machine']] },
        { environment: { NET: 'own' }, devices: ['/dev/gpu'], files: [['/etc/hosts', 'own']] },
      ],
      settings,
    );
    expect(plan.environment).toEqual({ PATH: '/bin', NET: 'own' });
    expect(plan.mounts).toEqual([]);
    expect(plan.root?.mounts.map(({ target }) => target)).toEqual([
      '/dev',
      '/proc',
      '/dev/null',
      '/dev/gpu',
      '/proc/sys',
    ]);
    expect(plan.root).toMatchObject({ layers: ['/layer'], files: [['/etc/hosts', 'own']] });
  });

  it('sets up the outer cgroup if it has a size, and otherwise only refers to it', () => {
    const writes = [{ file: 'cpu.weight', value: '5' }];
    const contributions = [{ cgroupWrites: writes, outerCgroupWrites: writes }];
    const planOf = (within: ContainerSpec['within']) =>
      buildLaunchPlan({ ...SPEC, within }, contributions, {
        ...settings,
        outerCgroup: '/o',
        controllers: ['cpu', 'memory'],
      });
    const size = { requests: SPEC.requests, limits: {} };
    expect(planOf({ containerId: 'o', size })).toMatchObject({
      cgroupWrites: writes,
      outerCgroup: { path: '/o', setup: [{ file: 'cgroup.subtree_control', value: '+cpu +memory' }, ...writes] },
    });
    expect(planOf({ containerId: 'o' })).toMatchObject({ cgroupWrites: [], outerCgroup: { path: '/o' } });
  });

  it.each([
    ['net.core.somaxconn', { network: '/netns' }],
    ['net.core.somaxconn', { cloneFlags: CLONE_NEWNET }],
    ['kernel.shmmax', { cloneFlags: CLONE_NEWIPC }],
    ['kernel.domainname', { cloneFlags: CLONE_NEWUTS }],
  ] satisfies [string, LaunchContribution][])('sets the sysctl %s only with %j', (name, own: LaunchContribution) => {
    const spec = { ...SPEC, docker: { sysctls: { [name]: '1' } } } as ContainerSpec;
    expect(buildLaunchPlan(spec, [own], settings).sysctls).toEqual({ [name]: '1' });
    const others = (CLONE_NEWNET | CLONE_NEWIPC | CLONE_NEWUTS) & ~(own.cloneFlags ?? CLONE_NEWNET);
    expect(() => buildLaunchPlan(spec, [{ cloneFlags: others }], settings)).toThrow(/whole machine/);
  });

  it("puts the task's rlimits after the defaults", () => {
    const asked = { resource: 7, soft: 64n, hard: 64n };
    expect(buildLaunchPlan(SPEC, [{ rlimits: [asked] }], settings).rlimits).toEqual([...settings.rlimits, asked]);
  });

  it("sets the file owner to the host id of the container's user", () => {
    const userMap = { uidMap: '0 70000 65536', gidMap: '0 80000 65536', denySetgroups: false };
    const withMap = { ...settings, userMap };
    const owner = { uid: 70_000, gid: 80_000 };
    expect(buildLaunchPlan(SPEC, [{ cloneFlags: CLONE_NEWUSER }], withMap)).toMatchObject({ userMap, owner });
    expect(buildLaunchPlan(SPEC, [], { ...withMap, user: nobody })).toMatchObject({
      userMap: undefined,
      owner: { uid: 135_534 },
    });
    expect(buildLaunchPlan(SPEC, [{ cloneFlags: CLONE_NEWNS }], settings).owner).toBeUndefined();
  });

  it('switches users only as root', () => {
    expect(resolveUserToSwitchTo(nobody, { uid: 0, gid: 0 })).toBe(nobody);
    expect(resolveUserToSwitchTo(nobody, { uid: 65534, gid: 65534 })).toBeUndefined();
    expect(resolveUserToSwitchTo(undefined, { uid: 5, gid: 5 })).toBeUndefined();
    expect(() => resolveUserToSwitchTo(nobody, { uid: 5, gid: 5 })).toThrow(/not as root/);
  });

  it.each([
    [{ type: 'DOCKER' as const }, 'container.docker'],
    [{ type: 'MESOS' as const, volumes: [{ mode: 'RO' as const, container_path: 'x' }] }, 'container.volumes'],
    [{ type: 'MESOS' as const, network_infos: [{ name: 'net' }] }, undefined],
    [{ type: 'MESOS' as const, network_infos: [{ groups: ['a'] }] }, undefined],
    [
      { type: 'MESOS' as const, linux_info: { shm_size: 1 } },
      'container.linux_info.shm_size (needs --isolation with namespaces/ipc)',
    ],
    [{ type: 'MESOS' as const, network_infos: [{}], linux_info: { share_pid_namespace: false } }, undefined],
    [{ type: 'MESOS' as const, mesos: { image: { type: 'DOCKER' as const } } }, 'container.mesos.image'],
    [{ type: 'MESOS' as const, mesos: {}, hostname: 'x' }, undefined],
    [undefined, undefined],
  ])('names the unsupported field, if any, of %j', (containerInfo, field) => {
    expect(findUnsupported({ ...SPEC, containerInfo }, ['namespaces/uts'])).toBe(field);
  });

  it.each([
    [{ cpus: 1 }, ['posix/cpu', 'cgroups/mem'], /^limits\.cpus .*cgroups\/cpu/],
    [{ memMb: 64 }, ['cgroups/cpu', 'posix/mem'], /^limits\.mem .*cgroups\/mem/],
    [{ cpus: 1, memMb: 64 }, ['cgroups/cpu', 'cgroups/mem'], undefined],
    [{ cpus: Number.POSITIVE_INFINITY, memMb: Number.POSITIVE_INFINITY }, ['posix/cpu'], undefined],
  ] as const)('accepts a limit only if an isolator enforces it: %j', (limits, isolation, field) => {
    const found = findUnsupported({ ...SPEC, limits }, isolation);
    if (field === undefined) expect(found).toBeUndefined();
    else expect(found).toMatch(field);
  });

  it('accepts limits of a nested container only if they can be enforced', () => {
    const containerInfo = { type: 'MESOS' as const, linux_info: { share_cgroups: false } };
    const size = { requests: SPEC.requests, limits: { memMb: 64 } };
    const within = { containerId: 'o', size };
    expect(findUnsupported({ ...SPEC, containerInfo, within }, ['cgroups/mem'])).toBeUndefined();
    expect(findUnsupported({ ...SPEC, within }, ['posix/mem'])).toMatch(/^limits\.mem /);
    expect(findUnsupported({ ...SPEC, containerInfo, within: { containerId: 'o' } }, ['cgroups/mem'])).toBe(
      'container.linux_info.share_cgroups: false',
    );
  });
});
