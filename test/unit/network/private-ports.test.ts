/** The agent's rules for private ports: their checkpoint, and the connections that their nft sets admit. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { assertPresent } from '../../../src/base/assert.js';
import { buildPrivateChanges, buildPrivateRules } from '../../../src/runtime/network/bridge/private-rules.js';
import { PrivatePortStore } from '../../../src/runtime/network/private-port-store.js';
import { agentScopeKey } from '../../../src/runtime/network/scope-store.js';
import type { PrivatePortRules } from '../../../src/wire/gen/mesoctl-scopes.js';
import { silentLogger } from '../http/fixture.js';

const [HOST, PEER] = ['203.0.113.201', '203.0.113.202'];
const scope = { role: 'shop', name: 'shop' };
const PORT = { framework_id: 'F', scope, task_id: 'db', agent_id: 'A', ip: HOST, port: 80 };

describe('the sets', () => {
  const web = { address: '10.0.0.2', link: 'web', ports: [], scopes: [agentScopeKey('F', scope)] };
  // The last of several scopes is the default scope, which admits nothing.
  const blog = { ...web, address: '10.0.0.3', link: 'blog', scopes: ['blog', ...web.scopes] };
  const ports = [{ hostPort: 80 }, { hostPort: 81 }];
  const db = { ...web, address: '10.0.0.4', link: 'db', ports, privatePorts: { taskId: 'db', hostPorts: [80] } };
  const build = (rules: PrivatePortRules, ...more: object[]) =>
    buildPrivateRules({ agent: undefined, rules, taskCgroup: undefined }, [web, blog, ...more] as never);
  const setsOf = (...args: Parameters<typeof build>) =>
    Object.fromEntries([...(build(...args)?.sets ?? [])].map(([name, set]) => [name, [...set].join(', ')]));

  it('do not exist without a private port', () => {
    expect(build({ guarded: [] })).toBeUndefined();
  });

  it('admit only the members of the scope, even before the master sends rules', () => {
    expect(setsOf({}, db)).toMatchObject({
      served: '80',
      dropped: '80',
      guarded_here: '80',
      members_here: '10.0.0.2 . 80, 10.0.0.4 . 80',
      servers: db.address,
      server_addresses: db.address,
      server_links: '"db"',
      links: '"web", "blog", "db"',
      peer_addresses: '"web" . 10.0.0.4, "db" . 10.0.0.4',
      peer_links: '"web" . "db", "db" . "db"',
    });
  });

  it.each([
    [{}, `${PEER} . ${HOST} . 80`, undefined],
    [{ admitted: [HOST] }, undefined, '80'],
    [{ task_id: 'previous' }, undefined, undefined],
    [{ port: 81 }, undefined, undefined],
  ])('for a served port with %j admit %s, and locally %s', (fields, remote, local) => {
    const sets = setsOf({ served: [{ ...PORT, admitted: [PEER], ...fields }] }, db);
    expect([sets.admitted, sets.admitted_here]).toEqual([remote, local]);
  });

  it.each([
    [{}, { guarded: `${HOST} . 80`, members: `10.0.0.2 . ${HOST} . 80` }],
    [{ framework_id: 'G' }, { guarded: `${HOST} . 80` }],
    [{ scope: { ...scope, role: 'blog' } }, { guarded: `${HOST} . 80` }],
    [{ ip: '127.0.0.9' }, { guarded_here: '80', members_here: '10.0.0.2 . 80' }],
  ])('guard the port of another agent with %j', (fields, expected) => {
    const { guarded, guarded_here, members, members_here } = setsOf({ guarded: [{ ...PORT, ...fields }] });
    expect({ guarded, guarded_here, members, members_here }).toEqual(expected);
  });

  it('admit and guard a port behind NAT at its local address too', () => {
    const LOCAL = '198.51.100.5';
    const port = { ...PORT, local_ip: LOCAL };
    const { admitted } = setsOf({ served: [{ ...port, admitted: [PEER] }] }, db);
    expect(admitted).toBe(`${PEER} . ${HOST} . 80, ${PEER} . ${LOCAL} . 80`);
    expect(setsOf({ guarded: [port] }).guarded).toBe(`${HOST} . 80, ${LOCAL} . 80`);
  });

  it('admit a container that reaches the scope, but do not open its own private port to that scope', () => {
    const privatePorts = { taskId: 'ads', hostPorts: [90] };
    const scopes = ['ads', ...web.scopes, 'default'];
    const ads = { address: '10.0.0.5', link: 'ads', ports: [{ hostPort: 90 }], privatePorts, scopes };
    expect(setsOf({}, db, ads)).toMatchObject({
      members_here: '10.0.0.2 . 80, 10.0.0.4 . 80, 10.0.0.5 . 80, 10.0.0.5 . 90',
      peer_links: '"web" . "db", "db" . "db", "ads" . "db", "ads" . "ads"',
    });
    expect(setsOf({ guarded: [PORT] }, ads).members).toBe(`10.0.0.2 . ${HOST} . 80, 10.0.0.5 . ${HOST} . 80`);
  });

  it('leave a port open once a newer container publishes it', () => {
    expect(setsOf({ guarded: [{ ...PORT, ip: '127.0.0.9' }] }, db, { ...blog, ports }).guarded_here).toBeUndefined();
  });

  it('change only by the elements that differ', () => {
    const admitting = (ip: string) => assertPresent(build({ served: [{ ...PORT, admitted: [ip] }] }, db), 'the rules');
    expect(buildPrivateChanges('br', admitting(PEER), admitting(HOST))).toBe(
      `delete element ip br admitted { ${PEER} . ${HOST} . 80 }\nadd element ip br admitted_here { 80 }\n`,
    );
  });
});

describe('the store', () => {
  function open() {
    const directory = mkdtempSync(`${tmpdir()}/mesoctl-ports-`);
    const path = `${directory}/rules.json`;
    const store = new PrivatePortStore(path, silentLogger);
    const filter = { requireSupport: vi.fn(), apply: vi.fn(), countDroppedPackets: vi.fn(), countHandshakes: vi.fn() };
    store.filter = filter;
    vi.useFakeTimers({ toFake: ['setTimeout'] });
    onTestFinished(() => {
      vi.useRealTimers();
      rmSync(directory, { recursive: true });
    });
    const reload = () => {
      const next = new PrivatePortStore(path, silentLogger);
      next.load();
      return next.rules;
    };
    return { filter, path, reload, store };
  }

  // Each letter is a sample: attempts that fail, attempts that are answered, an idle period, or an error of nft.
  it.each([
    ['ff', []],
    ['fff', [[PORT]]],
    ['afifef', [[PORT]]],
    ['ffaff', []],
    ['ffffa', [[PORT], []]],
    [`fffe${'i'.repeat(29)}`, [[PORT]]],
    [`fffe${'i'.repeat(30)}`, [[PORT], []]],
  ])('reports the changes of an unanswered port for the samples %s', async (samples, expected) => {
    const { filter, store } = open();
    const reports: unknown[] = [];
    const counter = (count: number) => new Map([[`${HOST}:80`, count]]);
    let [attempted, answered] = [0, 0];
    await store.update({ guarded: [PORT] });
    store.watchUnanswered((ports) => reports.push(ports));
    for (const letter of samples) {
      attempted += Number('fa'.includes(letter));
      answered += Number(letter === 'a');
      if (letter === 'e') filter.countHandshakes.mockRejectedValueOnce(new Error('no such table'));
      else filter.countHandshakes.mockResolvedValueOnce({ attempted: counter(attempted), answered: counter(answered) });
      await vi.advanceTimersByTimeAsync(10_000);
    }
    expect(reports).toEqual(expected);
  });

  it.each([
    [{ port: 0 }, false],
    [{ port: 1 }, true],
    [{ port: 65_535 }, true],
    [{ port: 65_536 }, false],
    [{ ip: '::1' }, false],
    [{ admitted: [PEER] }, true],
    [{ admitted: [PEER, 'node-1'] }, false],
  ])('accepts and checkpoints a port with %j: %s', async (fields, isValid) => {
    const { reload, store } = open();
    const rules = { served: [{ ...PORT, ...fields }], guarded: [{ ...PORT, ...fields }] };
    await store.update(rules);
    expect(store.rules).toEqual(isValid ? rules : { served: [], guarded: [] });
    expect([reload(), store.hasGuards]).toEqual([store.rules, isValid]);
  });

  it.each(['{', JSON.stringify({ served: [{ ip: HOST, port: 0 }] })])('ignores the damaged checkpoint %s', (text) => {
    const { path, reload } = open();
    writeFileSync(path, text);
    expect(reload().served ?? []).toEqual([]);
  });

  it.each([
    ['requireSupport', 'nothing', 1],
    ['apply', 'nothing', 1],
    ['apply', 'update', 0],
    ['apply', 'close', 0],
  ] as const)('after a failure of %s and then %s, confirms the rules %i times', async (step, next, count) => {
    const { filter, store } = open();
    const onApplied = vi.fn();
    filter[step].mockRejectedValueOnce(new Error('nft failed'));
    await store.update({ guarded: [PORT] }, onApplied);
    expect(onApplied).not.toHaveBeenCalled();
    if (next === 'update') await store.update({});
    if (next === 'close') await store.close();
    vi.runOnlyPendingTimers();
    await store.close();
    expect(onApplied).toHaveBeenCalledTimes(count);
  });

  it('lists its ports even if the counters are unreadable', async () => {
    const { filter, store } = open();
    filter.countDroppedPackets.mockResolvedValueOnce(new Map([[80, 3]])).mockRejectedValue(new Error('nft failed'));
    await store.update({ served: [PORT] });
    expect([await store.describe(), await store.describe()]).toEqual([[{ ...PORT, dropped_packets: 3 }], [PORT]]);
  });
});
