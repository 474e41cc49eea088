/** A later release extends the API, and regenerating is all that the client libraries need. */
import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { generate as generateCpp } from '../../../tools/clients/cpp.mjs';
import { generate as generateJava } from '../../../tools/clients/java.mjs';
import { buildModel } from '../../../tools/clients/model.mjs';
import { generate as generatePython } from '../../../tools/clients/python.mjs';

function extendedApi() {
  const api = JSON.parse(readFileSync(new URL('../../../docs/schemas/openapi.json', import.meta.url), 'utf8'));
  const { AppDocument, JobDocument } = api.components.schemas;
  AppDocument.properties.later_key = { type: 'object', properties: { keep: { type: 'integer' } } };
  JobDocument.properties.limits.properties.only_in_jobs = { type: 'string' };
  const { get } = api.paths['/mesoctl/v2/apps/{name}'];
  api.paths['/mesoctl/v2/later/{name}'] = { get: { ...get, operationId: 'getLater' } };
  return api;
}

test('keeps every type name, also when a shared key differs between kinds', () => {
  const [before, after] = [buildModel(), buildModel(extendedApi())].map(({ api }) => api.map(({ name }) => name));
  expect(after.toSorted()).toEqual([...before, 'LaterKeySpec'].sort());
});

test.for([
  ['Python', generatePython, ['def get_later(', 'class LaterKeySpec', 'only_in_jobs']],
  ['Java', generateJava, ['App getLater(', 'class LaterKeySpec', 'onlyInJobs(']],
  ['C++', generateCpp, ['App get_later(', 'struct LaterKeySpec', 'only_in_jobs']],
] as const)('gives %s the new route, type and field', ([_language, generate, expected]) => {
  const code = Object.values(generate(buildModel(extendedApi()))).join('\n');
  expect(expected.filter((text) => !code.includes(text))).toEqual([]);
});

test('appends a C++ member wherever the schema has it, so that positional initializers keep their meaning', () => {
  const api = extendedApi();
  const { SubmitRunRequest } = api.components.schemas;
  SubmitRunRequest.properties = { first: { type: 'string' }, ...SubmitRunRequest.properties };
  const header = generateCpp(buildModel(api))['clients/cpp/include/mesoctl/generated/api.hpp'] ?? '';
  const [body = ''] = /^struct SubmitRunRequest \{$.*?^\};/ms.exec(header) ?? [];
  const members = Array.from(body.matchAll(/ (\w+)\{\};/g), ([, name]) => name);
  expect([...members.slice(0, 3), ...members.slice(-2)]).toEqual(['job', 'document', 'if_version', 'first', 'extra']);
});

test('refuses a schema that would take the name of an existing type', () => {
  const api = extendedApi();
  api.components.schemas.RunState = { type: 'object', properties: {} };
  expect(() => buildModel(api)).toThrow('two types are named RunState');
});
