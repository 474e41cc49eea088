/** The published JSON Schema and the examples in the manual must agree with the parser of `app deploy`. */

import { readdirSync, readFileSync } from 'node:fs';
import { Ajv } from 'ajv';
import { describe, expect, it } from 'vitest';
import { type Document, isScalar, parseAllDocuments, parseDocument } from 'yaml';
import { documentSchemas } from '../../../src/services/formats/native/document-schema.js';
import { parseDefinitionDocument } from '../../../src/services/formats/read-files.js';

const readDoc = (name: string) => readFileSync(new URL(`../../../docs/${name}`, import.meta.url), 'utf8');
const matchesSchema = new Ajv({ strictTypes: false }).compile(JSON.parse(readDoc('definition.schema.json')));

function acceptance(document: Document) {
  // `app deploy` replaces `from` with the file's content before it calls the parser.
  const resolved = JSON.parse(JSON.stringify(document.toJS()).replaceAll('"from":', '"content":'));
  const result = parseDefinitionDocument(resolved, (path) => {
    const node = document.getIn(path, true);
    return isScalar(node) ? node.source : undefined;
  });
  return { parser: result.errors.length === 0, schema: matchesSchema(document.toJS()) };
}

describe('the definitions in the manual', () => {
  const pages = readdirSync(new URL('../../../docs', import.meta.url), { recursive: true, encoding: 'utf8' }).filter(
    (name) => name.endsWith('.md'),
  );
  const examples = ['../README.md', ...pages].flatMap((page) =>
    [...readDoc(page).matchAll(/^```yaml\n(.*?)^```/gms)]
      .flatMap(([, text = '']) => [...parseAllDocuments(text)])
      .filter((document) => document.has('kind') || document.has('id'))
      // `team apply` reads these, and team-file.test.ts checks them.
      .filter((document) => document.get('kind') !== 'team')
      .map((document) => ({ page, name: document.get('name') ?? document.get('id'), document })),
  );

  it.each(['apps/', 'reference/definition-files.md'])('include an app, a pod and a job in %s', (name) => {
    const kinds = examples.filter(({ page }) => page.startsWith(name)).map(({ document }) => document.get('kind'));
    expect(kinds).toEqual(expect.arrayContaining(['app', 'pod', 'job']));
  });

  it.each(examples)('are native and valid: $name in $page', ({ document }) => {
    expect(document.errors).toEqual([]);
    expect(document.has('kind')).toBe(true);
    expect(acceptance(document)).toEqual({ parser: true, schema: true });
  });
});

describe('the JSON Schema of definition files', () => {
  it.each([
    '{kind: app, name: a, cmd: x, env: {PORT: 8080, DEBUG: true}, x-owner: me}',
    '[{kind: job, name: j, cmd: x, schedule: "@daily"}, {id: a, cmd: x}]',
    '{id: a, cmd: x, env: {PORT: 8080, DEBUG: true}, user: 1000}',
    '{id: a, cmd: x, x-owner: me, ports: [0, 8080]}',
    '[{id: a, cmd: x}, {id: j, run: {cmd: x}}]',
    '{id: g, groups: [{id: h, apps: [{id: a, cmd: x}]}]}',
  ])('accepts %s, as the parser does', (text) => {
    expect(acceptance(parseDocument(text))).toEqual({ parser: true, schema: true });
  });

  it.each([
    '{cmd: x}',
    '{kind: app, cmd: x}',
    '{kind: service, name: a, cmd: x}',
    '{kind: app, name: a, cmd: x, mem: 512}',
    '{kind: app, name: a, cmd: x, marathon: {cpus: 1}}',
    '{kind: job, name: j, cmd: x, ports: {http: 80}}',
    '{kind: pod, name: p, containers: {a: {cmd: x, workdir: /x}}}',
    '{id: a, cmd: x, instanses: 2}',
    '{id: a, cmd: x, instances: -1}',
    '{id: a, cmd: x, mem: -1}',
    '{id: a, cmd: x, ports: {HTTP_PORT: 80}}',
    '{id: a, cmd: x, rollout: {on_failure: retry}}',
    '{id: j, schedule: {cron: "* * * * *"}}',
    '{id: p, containers: [{name: c, image: {id: nginx}}]}',
    '[{id: g, apps: [{id: a, cmd: x, cpus: many}]}]',
  ])('rejects %s, as the parser does', (text) => {
    expect(acceptance(parseDocument(text))).toEqual({ parser: false, schema: false });
  });
});

it('the reference of the native format has at most 120 rows, which cover every top-level key', () => {
  const keys = [...readDoc('reference/definition-files.md').matchAll(/^\| `(.*?)` \|/gm)].map(([, key]) => key);
  expect(keys.length).toBeLessThanOrEqual(120);
  for (const schema of Object.values(documentSchemas))
    expect(keys).toEqual(expect.arrayContaining(Object.keys(schema.out.shape)));
});
