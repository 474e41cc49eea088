/** The first deployment that 0.3.0 could not read says so. */
import { expect, it } from 'vitest';
import { withReadOnlyFiles } from '../../../../src/views/operations/projects/local-project.js';
import { ROLE } from '../../../sim/services/reserving-cluster.js';
import { convertFile, writeProject } from '../../compose/compose-directory.js';
import { startNativePort } from './native-fixture.js';

const WARNING = /applies uid or gid in files to shop\/a\. .* return to 0\.3\.0 only by/;
const OWNED = { files: { conf: { content: 'A', uid: 999 } } };

async function start() {
  const fixture = await startNativePort({
    resolveImage: async () => ({ outcome: 'FOUND', digest: `sha256:${'a'.repeat(64)}` }),
  });
  const warningsOf = ({ json, status, text }: Awaited<ReturnType<typeof fixture.plan>>) => {
    expect(status, text).toBe(200);
    return JSON.stringify(json.warnings);
  };
  return {
    ...fixture,
    planOf: async (document: object) => warningsOf(await fixture.plan([document])),
    async deploy(document: object) {
      const warnings = warningsOf(await fixture.apply([document]));
      fixture.converge();
      return warnings;
    },
  };
}

async function convert(keys = '') {
  const service = `{image: a, configs: [{source: c, uid: "999"}], ${keys}}`;
  const file = `name: shop\nservices: {a: ${service}}\nconfigs: {c: {content: A}}`;
  const converted = await convertFile(writeProject(file));
  const earlier = withReadOnlyFiles({ ...converted, notes: [] }).source.value;
  return { current: { ...converted.document, role: ROLE }, earlier: { ...earlier, role: ROLE } };
}

it('warns when a change applies the postponed owner of a Compose service, and not before or after', async () => {
  const { deploy, planOf } = await start();
  const { current, earlier } = await convert();
  for (const document of [earlier, current]) expect(await deploy(document)).not.toContain('0.3.0');
  const changed = (await convert('environment: [A=1]')).current;
  expect(await planOf(changed)).toMatch(WARNING);
  expect(await deploy(changed)).toMatch(WARNING);
  expect(await planOf((await convert('environment: [A=2]')).current)).not.toContain('0.3.0');
});

it('warns when a restart applies that owner', async () => {
  const { act, deploy } = await start();
  const { current, earlier } = await convert();
  for (const document of [earlier, current]) await deploy(document);
  expect((await act('project', 'shop', 'restart')).headers.get('warning')).toMatch(WARNING);
});

it.each(['app', 'job'])('warns of a new %s with an owner, unless a stored version already has one', async (kind) => {
  const { deploy, planOf } = await start();
  const document = (name: string, more = {}) => ({ kind, name, role: ROLE, cmd: 'serve', ...more });
  expect(await planOf(document('a'))).not.toContain('0.3.0');
  expect(await planOf(document('a', OWNED))).toContain('0.3.0');
  for (const more of [OWNED, {}]) await deploy({ ...document('other', more), kind: 'app' });
  expect(await planOf(document('a', OWNED))).not.toContain('0.3.0');
});
