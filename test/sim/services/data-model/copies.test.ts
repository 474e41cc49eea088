/** Advice names the newest copy, and a copy with the only record of some writes is a problem. */
import { beforeAll, describe, expect, it } from 'vitest';
import { ROLE } from '../reserving-cluster.js';
import { SimulatedDisk } from '../simulated-disks.js';
import { loadModel, type Play } from './load-model.js';
import type { Operator } from './operator.js';
import type { ProjectFile } from './project-file.js';

const SIGNAL = new AbortController().signal;
const LAYOUTS = [
  ['a shared volume', {}],
  ['two shared volumes', { hasWal: true }],
  ['the volume of an instance', { isPerInstance: true }],
  ['two volumes of an instance', { isPerInstance: true, hasWal: true }],
] as const;

let play: Play;
beforeAll(async () => {
  play = await loadModel();
});

class Shop {
  readonly #disks = new Map<string, SimulatedDisk>();

  constructor(
    readonly operator: Operator,
    hasIdentities: boolean,
  ) {
    this.world.disks.clear();
    for (const { agentId, host } of hasIdentities ? this.world.machines : []) {
      const disk = new SimulatedDisk(
        ROLE,
        () => this.world.unixMs,
        () => true,
      );
      this.#disks.set(host, disk);
      this.world.disks.set(agentId, disk);
    }
  }

  get world() {
    return this.operator.world;
  }

  /** The rows that the running database has at /data. */
  get rows(): readonly number[] {
    return [...(this.world.reachableWriters[0]?.mounts[0]?.directory.rows ?? [])];
  }

  get host(): string {
    return this.world.reachableWriters[0]?.host ?? '';
  }

  /** Runs commands that must succeed, and returns their output. */
  async run(...lines: readonly string[]): Promise<string> {
    const start = this.operator.transcript.length;
    for (const line of lines.filter((one) => !one.startsWith('mesoctl why '))) {
      expect(await this.operator.run(line.replace(/^mesoctl /, ''))).toBeUndefined();
      await this.rest();
    }
    return this.operator.transcript.slice(start).join('\n');
  }

  /** Lets some time pass, in which the tasks write. */
  async rest(): Promise<void> {
    this.world.skip(2000);
    await this.operator.rest();
    for (const { host, mounts } of this.world.writers)
      for (const [id, directory] of this.world.machineOf(host).directories)
        if (mounts.some((one) => one.directory === directory)) this.#disks.get(host)?.recordWrite(id);
    this.world.skip(2000);
  }

  async setState(host: string, state: 'gone' | 'unreachable' | 'up', keepsTasks = false): Promise<void> {
    const [machine, disk] = [this.world.machineOf(host), this.#disks.get(host)];
    this.world.setState(machine, state, { keepsTasks });
    if (disk !== undefined) this.world.disks.set(machine.agentId, disk);
    await this.rest();
  }

  unusedHost(...used: readonly string[]): string {
    return this.world.machines.find(({ host }) => !used.includes(host))?.host ?? '';
  }

  async move(host: string): Promise<void> {
    await this.run('project stop shop');
    const rows = (await this.operator.listVolumes()).filter(({ state }) => state === 'spare');
    for (const [index, { name, reference }] of rows.entries()) {
      const finish = index > 0 ? ' --finish' : '';
      await this.run(
        `volume export ${reference} ${name}.tar`,
        `volume import ${reference} ${name}.tar --agent ${host}${finish}`,
      );
    }
    await this.run('project start shop');
  }

  restoreOn(host: string): Promise<string> {
    return this.run('project stop shop', `volume restore shop --agent ${host}`, 'project start shop');
  }

  async restoreSnapshot(): Promise<void> {
    expect(this.world.restoreSnapshot()).toBe(true);
    this.operator.oracle.snapshotRestored();
    await this.rest();
    // The definitions of a snapshot wait for a deployment, before any copy matters.
    await this.run('project deploy');
  }

  async verdict() {
    const project = await this.operator.services.native.project({ name: 'shop' }, SIGNAL);
    return { message: '', advice: '', try: [], ...project?.verdict };
  }

  async problems() {
    const report = await this.operator.services.problems(SIGNAL);
    return report?.problems.filter(({ code }) => code === 'writes-left-behind') ?? [];
  }
}

/** Deploys the project on one of three machines, and passes it to `script`. */
async function withShop(
  edit: Partial<ProjectFile>,
  script: (shop: Shop) => Promise<void>,
  hasIdentities = true,
): Promise<void> {
  const finish = async (operator: Operator) => {
    const shop = new Shop(operator, hasIdentities);
    operator.file = { ...operator.file, ...edit };
    await shop.run('project deploy');
    await script(shop);
  };
  const { error, transcript } = await play({ seed: 3, steps: [], finish });
  if (error !== undefined) throw new Error(`${error.message}\n${transcript.join('\n')}`, { cause: error });
}

describe('after a snapshot restore', () => {
  /** Leaves the snapshot's copy, a stale orphan and the newest orphan, each on its own machine. */
  async function moveTwice(shop: Shop, isReversed = false) {
    shop.operator.oracle.snapshotSaved();
    shop.world.saveSnapshot();
    const others = shop.world.machines.map(({ host }) => host).filter((host) => host !== shop.host);
    const [stale = '', newest = ''] = isReversed ? others.toReversed() : others;
    await shop.move(stale);
    await shop.run('volume backup shop');
    await shop.setState(stale, 'unreachable');
    await shop.restoreOn(newest);
    await shop.setState(stale, 'up');
    const { rows } = shop;
    await shop.restoreSnapshot();
    expect(shop.world.reachableWriters).toEqual([]);
    return { newest, rows, stale };
  }

  describe.for([false, true])('with the machines reversed: %s', (isReversed) => {
    it.for(LAYOUTS)('starts %s on the newest copy if the printed commands are run in order', ([, edit]) =>
      withShop(edit, async (shop) => {
        const { newest, rows } = await moveTwice(shop, isReversed);
        const verdict = await shop.verdict();
        expect(verdict.message.match(/last written at \d{4}-/g), verdict.message).toHaveLength(3);
        expect(verdict.advice).toMatch(new RegExp(`The newest copy is \\S+ on ${newest}\\.`));
        expect(await shop.run(...verdict.try)).not.toMatch(/newer data/);
        expect(shop.rows.slice(0, rows.length)).toEqual(rows);
      }),
    );
  });

  it('exports every copy and chooses none if the agents do not report their writes', () =>
    withShop(
      {},
      async (shop) => {
        await moveTwice(shop);
        const verdict = await shop.verdict();
        expect(verdict.advice).toContain('The newest copy is unknown');
        expect(verdict.try.filter((line) => line.includes('volume export'))).toHaveLength(3);
        expect(verdict.try.filter((line) => line.includes('volume import'))).toEqual([
          expect.stringContaining(' FILE '),
        ]);
      },
      false,
    ));

  it('warns of the newest copy if an older one is imported', () =>
    withShop({}, async (shop) => {
      const { newest, stale } = await moveTwice(shop);
      const copies = await shop.operator.listVolumes();
      const [old, latest] = [stale, newest].map((host) => copies.find((one) => one.host === host)?.reference);
      await shop.run('project stop shop', `volume export ${old} old.tar`);
      const output = await shop.run('volume import shop:data old.tar --replace');
      expect(output).toContain(`: ${latest} on ${newest} (last written at `);
      expect(output).toContain(`"mesoctl volume export ${latest} FILE"`);
      await shop.run('project start shop');
      const report = await shop.operator.services.problems(SIGNAL);
      expect(report?.problems.find(({ id }) => id === `/${latest}`)?.cause).toMatch(/last written at \d{4}-/);
    }));

  it.for([{}, { isPerInstance: true }])('imports an older copy into a protected volume %j only with consent', (edit) =>
    withShop({ ...edit, isProtected: true }, async (shop) => {
      const { newest, rows, stale } = await moveTwice(shop);
      const copies = await shop.operator.listVolumes();
      const [old, latest] = [stale, newest].map((host) => copies.find((one) => one.host === host)?.reference);
      const held = copies.find(({ state }) => state !== 'orphaned');
      await shop.run('project stop shop', `volume export ${old} old.tar`);
      const disk = () =>
        shop.world.machines.flatMap(({ directories }) => [...directories.values()].map((one) => one.rows));
      const before = disk();
      for (const flags of ['--replace', `--agent ${stale}`]) {
        const error = await shop.operator.run(`volume import ${held?.reference} old.tar ${flags}`);
        expect(error?.message).toContain(`${latest} on ${newest} (last written at `);
        expect(error?.suggestions[0]).toBe(`mesoctl volume export ${latest} FILE`);
      }
      await shop.run('project start shop');
      expect([shop.rows, disk()]).toEqual([[], before]);
      await shop.run('project stop shop', `volume import ${held?.reference} old.tar --replace --accept-data-risk`);
      await shop.run('project start shop');
      expect([shop.rows[0], shop.rows.includes(rows.at(-1) ?? 0)]).toEqual([rows[0], false]);
    }),
  );

  it('needs no consent for the advised import into a protected volume', () =>
    withShop({ isProtected: true }, async (shop) => {
      const { rows } = await moveTwice(shop);
      await shop.run(...(await shop.verdict()).try);
      expect(shop.rows.slice(0, rows.length)).toEqual(rows);
    }));

  it('advises on a volume that the app has gained since the snapshot', () =>
    withShop({ isPerInstance: true }, async (shop) => {
      const { rows } = await moveTwice(shop);
      shop.operator.file = { ...shop.operator.file, hasWal: true };
      await shop.run('project deploy --force');
      await shop.run(...(await shop.verdict()).try);
      expect(shop.rows.slice(0, rows.length)).toEqual(rows);
    }));

  it.for([
    ['an older', 1],
    ['that', 0],
  ] as const)('after a move back to an outdated copy, the import of %s copy leaves %i problems', ([choice, count]) =>
    withShop({}, async (shop) => {
      const home = shop.host;
      await shop.move(shop.unusedHost(home));
      shop.operator.oracle.snapshotSaved();
      shop.world.saveSnapshot();
      await shop.run('project stop shop', 'volume export shop:data back.tar');
      await shop.run(`volume import shop:data back.tar --agent ${home} --replace`, 'project start shop');
      await shop.run('project stop shop');
      await shop.restoreSnapshot();
      const newest = (await shop.operator.listVolumes()).find(({ host }) => host === home)?.reference;
      await shop.run('project stop shop', `volume export ${choice === 'that' ? newest : 'shop:data'} chosen.tar`);
      await shop.run('volume import shop:data chosen.tar --replace');
      expect((await shop.problems()).map(({ id }) => id)).toEqual(Array(count).fill(`/${newest}`));
    }),
  );

  it("keeps the snapshot's own copy if the service has returned to it", () =>
    withShop({}, async (shop) => {
      const home = shop.host;
      shop.operator.oracle.snapshotSaved();
      shop.world.saveSnapshot();
      await shop.move(shop.unusedHost(home));
      await shop.run('project stop shop', 'volume export shop:data back.tar');
      await shop.run(`volume import shop:data back.tar --agent ${home} --replace`, 'project start shop');
      const { rows } = shop;
      await shop.restoreSnapshot();
      const verdict = await shop.verdict();
      expect(verdict.advice).toMatch(new RegExp(`The newest copy is \\S+ on ${home}\\.`));
      await shop.run(...verdict.try);
      expect(shop.rows.slice(0, rows.length)).toEqual(rows);
    }));
});

describe('a replaced copy', () => {
  /** Restores the backup on another machine while the first is away, and returns the host of the old copy. */
  async function replace(shop: Shop, state: 'gone' | 'unreachable', keepsTasks = false): Promise<string> {
    const { host } = shop;
    await shop.run('volume backup shop');
    await shop.setState(host, state, keepsTasks);
    await shop.restoreOn(shop.unusedHost(host));
    return host;
  }

  describe.for([
    ['lost power', 'unreachable', false],
    ['was cut off', 'unreachable', true],
    ['was marked as gone', 'gone', false],
  ] as const)('whose machine %s', ([, state, keepsTasks]) => {
    it.for(LAYOUTS)('is a problem until the printed commands have exported %s', ([, edit]) =>
      withShop(edit, async (shop) => {
        const host = await replace(shop, state, keepsTasks);
        if (state === 'gone') expect(await shop.problems()).toEqual([]);
        await shop.setState(host, 'up');
        const problems = await shop.problems();
        const names = (await shop.operator.listVolumes()).flatMap((one) =>
          one.host === host ? `/${one.reference}` : [],
        );
        expect(problems.map(({ id }) => id).sort()).toEqual(names.sort());
        expect(problems).toHaveLength('hasWal' in edit ? 2 : 1);
        for (const [index, { advice, cause }] of problems.entries()) {
          expect(cause).toMatch(/last written at \d{4}-/);
          await shop.run(...(advice?.commands ?? []));
          expect(await shop.problems()).toHaveLength(problems.length - index - 1);
        }
        shop.world.restart();
        expect(await shop.problems()).toEqual([]);
      }),
    );
  });

  it.for(['dismiss', 'delete'])('is no problem after volume %s', (verb) =>
    withShop({}, async (shop) => {
      await shop.setState(await replace(shop, 'unreachable'), 'up');
      const [problem] = await shop.problems();
      await shop.run(`volume ${verb} ${problem?.id.slice(1)}`);
      expect(await shop.problems()).toEqual([]);
      expect(await shop.operator.listVolumes()).toHaveLength(verb === 'dismiss' ? 2 : 1);
    }),
  );

  it('is a problem again if its machine reports writes that the dismissal did not know of', () =>
    withShop({}, async (shop) => {
      const host = await replace(shop, 'unreachable', true);
      await shop.run('volume dismiss shop:data');
      expect(await shop.problems()).toEqual([]);
      await shop.setState(host, 'up');
      expect(await shop.problems()).toHaveLength(1);
    }));

  it('is a problem if it was written while cut off, although the imported archive has no version', () =>
    withShop({}, async (shop) => {
      const { host, operator } = shop;
      await shop.run('project stop shop', 'volume export shop:data data.tar', 'project start shop');
      // The comment with the version fills the first two blocks.
      operator.boundary.files.set(
        'data.tar',
        operator.boundary.files.get('data.tar')?.subarray(1024) ?? Buffer.alloc(0),
      );
      await shop.setState(host, 'unreachable', true);
      await shop.run(
        'project stop shop',
        `volume import shop:data data.tar --agent ${shop.unusedHost(host)} --replace`,
      );
      expect(await shop.problems()).toEqual([]);
      await shop.setState(host, 'up');
      expect(await shop.problems()).toHaveLength(1);
    }));

  it.for(LAYOUTS)('is no problem after a planned move of %s', ([, edit]) =>
    withShop(edit, async (shop) => {
      // A dismissal from before the move says nothing about the writes that the move has carried.
      for (const { reference } of await shop.operator.listVolumes()) await shop.run(`volume dismiss ${reference}`);
      await shop.run('project restart shop');
      await shop.move(shop.unusedHost(shop.host));
      expect((await shop.operator.listVolumes()).map(({ state }) => state)).toContain('outdated');
      expect(await shop.problems()).toEqual([]);
    }),
  );
});

it('moves a protected volume with an export from before its last use only with consent', () =>
  withShop({ isProtected: true }, async (shop) => {
    const move = `volume import shop:data data.tar --agent ${shop.unusedHost(shop.host)}`;
    await shop.run('project stop shop', 'volume export shop:data data.tar', 'project start shop', 'project stop shop');
    expect((await shop.operator.run(move))?.message).toContain('is newer than the archive');
    await shop.run(`${move} --accept-data-risk`);
    expect(await shop.problems()).toHaveLength(1);
  }));

describe('a volume that a service has used by mistake', () => {
  it.for([
    ['project deploy', {}],
    ['project deploy', { isPerInstance: true }],
    ['project rollback shop 1 --accept-data-risk', {}],
    ['app rollback shop/db', {}],
  ] as const)('is the only problem after %j, until it is exported', ([command, edit]) =>
    withShop({ hasBackup: false }, async (shop) => {
      const { operator } = shop;
      const { file } = operator;
      operator.file = { ...file, ...edit, volume: 'other' };
      await shop.run('project deploy');
      operator.file = file;
      await shop.run(command, 'project restart shop');
      const { problems = [] } = (await operator.services.problems(SIGNAL)) ?? {};
      expect(problems.map(({ code }) => code)).toEqual(['writes-left-behind']);
      expect(await shop.run(...(problems[0]?.advice?.commands ?? []))).toMatch(/Exported (shop:other|shop\/db)/);
      expect(await shop.problems()).toEqual([]);
    }),
  );
});
