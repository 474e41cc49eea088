/** What the operator does besides following advice. A new action is one row of ACTIONS. */
import { until } from '../harness/process.mjs';
import type { OutsideFramework } from './framework.js';
import type { Judge } from './judge.js';
import { type Shop, STEADY_AGENT, type Version } from './shop.js';
import { type Site, WAIT } from './site.js';

const DAEMON_ACCOUNTS = ['ingress', 'wiki'];

export interface Scene {
  readonly site: Site;
  readonly shop: Shop;
  readonly framework: OutsideFramework;
  readonly judge: Judge;
  /** Chooses by the seed. */
  pick<T>(items: readonly T[]): T;
}

/** Visitors may fail only inside `judge.excusing`. Each action ends with its fault removed. */
export const ACTIONS = {
  'release a version': (scene) => release(scene, scene.shop.nextVersion()),

  'release a version that crashes': async (scene) => {
    const { judge, shop } = scene;
    const { status } = await shop.deploy(shop.nextVersion({ defect: 'crash' }));
    judge.expectEffect(status !== 0, 'the release of a version that cannot start has succeeded');
    await judge.expectVersion(shop.current.version);
    await release(scene, shop.nextVersion());
  },

  'release a version that fails its requests': async (scene) => {
    const { judge, shop } = scene;
    await judge.excusing([shop.visitors], async () => {
      const { status } = await shop.deploy(shop.nextVersion({ defect: 'errors' }));
      if (status !== 0) return;
      await judge.expectAlarm('the new version fails every request');
      await rollBack(scene, -1);
    });
    await release(scene, shop.nextVersion());
  },

  'roll back': (scene) => rollBack(scene, -Math.min(scene.pick([2, 3]), scene.shop.releases.length)),

  'rename the web service': (scene) => {
    const service = scene.pick(['web', 'front', 'store'].filter((name) => name !== scene.shop.current.service));
    return release(scene, scene.shop.nextVersion({ service }));
  },

  'rotate the database password': async (scene) => {
    const { shop } = scene;
    const old = shop.login;
    shop.login = `login${shop.releases.length}`;
    await release(scene, shop.nextVersion());
    await shop.sql(`drop role ${old}`);
  },

  'lock the web service out of its database': ({ judge, shop }) =>
    judge.excusing([shop.visitors], async () => {
      await shop.sql(`alter role ${shop.login} nologin`);
      await judge.expectAlarm('the database refuses the web service');
      await shop.sql(`alter role ${shop.login} login`);
    }),

  'lose the ingress': ({ judge, shop, site }) =>
    judge.excusing([shop.visitors], async () => {
      await site.ingress.end('SIGKILL');
      await judge.expectAlarm('the only ingress is down');
      await site.startIngress();
    }),

  // With three masters, the first one runs all year.
  'reboot a master': async ({ pick, site }) => {
    const master = pick(site.cluster.masters.slice(-2));
    await site.machines.powerOff(master);
    await site.machines.boot(master);
  },

  'drain and reboot an agent': async (scene) => {
    const { framework, judge, shop, site } = scene;
    const agent = pickAgent(scene);
    const host = site.cluster.network.ipOf(agent);
    // The manual announces that a drain stops the tasks with volumes, and those of other frameworks.
    const affected = agent === (await shop.databaseAgent()) ? [shop.visitors] : [];
    await judge.excusing([framework.visitors, ...affected], async () => {
      await site.must('root', 'agent', 'drain', host, '--yes');
      await untilAgentIs(site, agent, 'DRAINED');
      await site.machines.powerOff(agent);
      await site.machines.boot(agent);
      await untilAgentIs(site, agent, 'DRAINED');
      await site.must('root', 'agent', 'reactivate', host);
      await untilAgentIs(site, agent, 'ACTIVE');
    });
  },

  'cut the power of an agent briefly': (scene) => {
    const { framework, judge, shop, site } = scene;
    const agent = pickAgent(scene);
    return judge.excusing([shop.visitors, framework.visitors], async () => {
      await site.machines.powerOff(agent);
      await site.machines.boot(agent);
      await untilAgentIs(site, agent, 'ACTIVE');
    });
  },

  "lose the database's machine, and restore": async (scene) => {
    const { framework, judge, shop, site } = scene;
    const agent = await shop.databaseAgent();
    const host = site.cluster.network.ipOf(agent);
    const survivor = pickAgent(scene, agent);
    await judge.excusing([shop.visitors, framework.visitors], async () => {
      await site.machines.powerOff(agent);
      await judge.expectAlarm("the database's machine is lost");
      await site.must('root', 'agent', 'gone', host, '--confirm', host);
      await site.reinstall(agent);
      await restore(scene, 'shop:data', '--agent', site.cluster.network.ipOf(survivor));
    });
  },

  'delete all rows by mistake, and restore': (scene) =>
    scene.judge.excusing([scene.shop.visitors], async () => {
      await scene.shop.sql('delete from orders');
      await restore(scene, 'shop', '--replace');
    }),
} satisfies Record<string, (scene: Scene) => Promise<void>>;

export type ActionName = keyof typeof ACTIONS;

/** Renews the tokens and the certificate, and redeploys. Runs only after a violation, so that the test can find more. */
export async function rescue(scene: Scene): Promise<void> {
  const { framework, judge, shop, site } = scene;
  site.note('repair what the product has not reported');
  await judge.excusing([shop.visitors, framework.visitors], async () => {
    for (const user of DAEMON_ACCOUNTS)
      await site.handOverToken(user, await site.must('root', 'token', 'create', '--user', user));
    site.renewCertificate();
    await shop.release(shop.nextVersion());
  });
}

async function release({ judge, shop }: Scene, version: Version): Promise<void> {
  await shop.release(version);
  await judge.expectVersion(version.version);
}

/** `index` counts from the end of the good releases. The manual asks for `--keep-secrets` once a password is revoked. */
async function rollBack({ judge, shop, site }: Scene, index: number): Promise<void> {
  const target = shop.releases.at(index);
  if (target === undefined) throw new Error('The shop has no such release');
  await site.must('sue', 'project', 'rollback', 'shop', String(target.number), ...site.newFlags('--keep-secrets'));
  await shop.recordRelease(target);
  await judge.expectVersion(target.version);
}

async function restore({ judge, site }: Scene, ...args: readonly string[]): Promise<void> {
  await site.must('sue', 'project', 'stop', 'shop');
  await site.must('sue', 'volume', 'restore', ...args);
  judge.consentToRestore();
  await site.must('sue', 'project', 'start', 'shop');
}

function pickAgent({ pick, site }: Scene, except?: string): string {
  return pick(site.cluster.agents.filter((name) => name !== STEADY_AGENT && name !== except));
}

async function untilAgentIs(site: Site, agent: string, expected: string): Promise<void> {
  const host = site.cluster.network.ipOf(agent);
  const hasState = async () => {
    const agents = await site.read<{ hostname: string; state: string }[]>('root', 'agent', 'list');
    return agents.some(({ hostname, state }) => hostname === host && state === expected);
  };
  await until(`${agent} is ${expected}`, hasState, WAIT);
}
