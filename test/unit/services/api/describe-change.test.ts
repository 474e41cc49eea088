import { expect, it } from 'vitest';
import { parse } from 'yaml';
import { describeChange } from '../../../../src/services/api/messages/describe-change.js';
import type { AppSpec } from '../../../../src/services/spec/app-spec.js';
import { reportOf } from '../../apps/fixtures.js';
import { read } from '../spec/native/documents.js';

const app = (keys: string) =>
  read({ kind: 'app', name: 'shop/web', role: 'shop', image: 'x', ...parse(`{${keys}}`) }) as AppSpec;
const HOST = 'volumes: {/d: {host: /srv}}';

it.each([
  ['', 'instances: 2', /^instances .* -> 2\.$/],
  ['', 'disk: 1G', /^disk 0 -> 1024. Restarts 1 instance, new ones first\.$/],
  ['', 'mem: 1G, rollout: {min_ready: 100%, max_extra: 0%}', /new ones first/],
  ['', 'mem: 1G, rollout: {min_ready: 50%, max_extra: 10%}', /new ones first/],
  ['', 'mem: 1G, rollout: {min_ready: 50%, max_extra: 0%}', /old ones first/],
  ['', 'mem: 1G, instances: all', /one agent at a time/],
  ['', 'args: [a], user: ann', /^args, user none -> ann\./],
  ['args: [a]', '', /^args\./],
  ['scope: s', 'scope: s, aliases: [a]', /^aliases \+a. Nothing restarts\.$/],
  ['env: {A: a, B: b, C: c}', 'env: {B: x, C: c, D: d}', /^env -A B \+D\./],
  ['', 'env: {A: a, B: a, C: a, D: a, E: a, F: a}', /\+F\./],
  ['', 'env: {A: a, B: a, C: a, D: a, E: a, F: a, G: a}', /^env \(7 changed\)/],
  ['', 'image: y, cmd: a, cpus: 1, mem: 1G, disk: 1G, gpus: 1', /gpus 0 -> 1\./],
  ['', 'image: y, cmd: a, cpus: 1, mem: 1G, disk: 1G, gpus: 1, user: a', /gpus 0 -> 1 and 1 more\./],
  [`cmd: ${'a'.repeat(40)}`, `cmd: ${'a'.repeat(41)}`, /^cmd a{40} -> a{39}…\./],
  [`image: ${'a'.repeat(40)}`, `image: ${'a'.repeat(40)}b`, /^image a{40} -> \.{3}a{36}b\./],
  ['volumes: {/d: 1G}', 'volumes: {/d: 2G}', /^volume d 1024 -> 2048\. .*old ones first\.$/],
  ['volumes: {/e: 1G}', HOST, /first\.$/],
  [HOST, 'volumes: {/d: {host: /opt}}', /first\.$/],
  [HOST, `${HOST}, host_user: ann`, /keep their owners/],
  ['', 'host_user: ann', /first\.$/],
  [`${HOST}, host_user: ann`, `${HOST}, host_user: ann, mem: 1G`, /first\.$/],
])('the change from {%s} to {%s} matches %s', (before, after, text) => {
  expect(describeChange(reportOf({}, { spec: app(before) }), app(after))).toEqual({
    text: expect.stringMatching(text),
    hasChanges: true,
  });
});

it('a new digest restarts an unchanged app', () => {
  const report = reportOf({});
  expect(describeChange(report, report.spec, 'new digest').text).toMatch(/^new digest. Restarts 1 instance/);
});

const failed = { rollout: { state: 'failed' }, ready: 0 };
const problem = { severity: 'bad', summary: 'is down' };
it.each([
  [{ state: 'outdated' }, true, /never deployed. Resuming/],
  [{ outdated: 1 }, true, /1 instance still runs an earlier/],
  [failed, true, /tried again/],
  [{ ...failed, ready: 1 }, false, /^no changes\.$/],
  [{ ...failed, rollout: { state: 'returned' } }, false, /^no changes\.$/],
  [{ ...failed, problem, deployments: ['d1'] }, false, /^no changes\.$/],
  [{ problem, ready: 0 }, false, /^no changes. It is down\.$/],
  [{ problem: { ...problem, severity: 'warn' } }, false, /^no changes\.$/],
])('the unchanged definition of an app with %j is submitted: %s', (more, hasChanges, text) => {
  const report = reportOf({}, more as never);
  expect(describeChange(report, report.spec)).toEqual({ text: expect.stringMatching(text), hasChanges });
});
