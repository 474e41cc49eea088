/** Implements `app convert`. */
import { assert } from '../../base/assert.js';
import { sh } from '../../base/text/shell-word.js';
import { stringify } from '../../base/text/yaml.js';
import {
  type AppOrJobDefinition,
  convertChronosJob,
  isChronosJob,
  readAppOrPod,
  readJob,
} from '../../services/api/definition-formats.js';
import { DEFAULT_RESIDENT_ROLE, servicePortsOf } from '../../services/api/definition-rules.js';
import { type AppSpec, isDeepEqual, isSpecErrors } from '../../services/api/definitions.js';
import { readNativeDocument, toNativeDocument } from '../../services/api/documents.js';
import { plainValue } from '../../views/operations/parse-definitions.js';
import { replaceControlChars } from '../../views/text/width.js';
import {
  type DefinitionSource,
  definitionsOf,
  isComposeSource,
  readDefinitionSources,
} from '../app/definition-files.js';
import { openConsole } from '../output/console.js';
import { formatJsonOrYaml } from '../output/output-format.js';
import { type ServicesSessionFlags, withServicesSession } from '../services/services-session.js';
import { ComposeFile, type ComposeFlags } from './compose-file.js';
import { changesSecret, checkOffline, inspectCluster } from './inspect-cluster.js';

interface ConvertFlags extends ComposeFlags, ServicesSessionFlags {
  readonly offline: boolean;
  readonly json: boolean;
}

type PrintMessage = (message: string) => void;

export async function printConversion(path: string, flags: ConvertFlags): Promise<void> {
  const sources = await readDefinitionSources([path]);
  const console = openConsole(flags);
  const print = (message: string) => console.printMessage(message);
  const documents = sources.some(isComposeSource)
    ? await convertCompose(sources, flags, print)
    : convertDefinitions(sources, print);
  await console.print(
    flags.json
      ? await formatJsonOrYaml('json', documents)
      : documents.map((one) => stringify(one, { lineWidth: 0 })).join('---\n'),
  );
}

function convertDefinitions(sources: readonly DefinitionSource[], print: PrintMessage): readonly object[] {
  const definitions = definitionsOf(sources, (warning) => print(`warning: ${replaceControlChars(warning)}`));
  const values = sources.flatMap(({ documents, file }) => documents.flatMap((document) => plainValue(document, file)));
  if (!values.every(isChronosJob)) return definitions.map((definition) => toNative(definition, print));
  // The definitions are not printed, because they spell out every default.
  return (values as object[]).map(convertChronosJob).flatMap((job) => (isSpecErrors(job) ? [] : [job.json]));
}

function toNative({ id, json, kind }: AppOrJobDefinition, print: PrintMessage): object {
  if ('kind' in json) return json;
  const spec = kind === 'app' ? readAppOrPod(json, { isPartial: false }) : readJob(json);
  assert(!isSpecErrors(spec), 'the definition has been validated');
  const document = toNativeDocument(spec);
  if ('run' in spec) return document;
  const kept = readNativeDocument(document) as AppSpec;
  if (!isDeepEqual(servicePortsOf(kept), servicePortsOf(spec)))
    print(`warning: ${id}: the document has no service ports. An existing app keeps its own, and a new one gets any.`);
  // Without these keys, the count and the role depend on the cluster.
  return {
    ...document,
    ...(json.instances === undefined && { instances: undefined }),
    ...(json.role === undefined && { role: undefined }),
  };
}

async function convertCompose(
  sources: readonly DefinitionSource[],
  flags: ConvertFlags,
  print: PrintMessage,
): Promise<readonly object[]> {
  const file = new ComposeFile(sources, flags);
  const values = checkOffline(file);
  const found = flags.offline
    ? undefined
    : await withServicesSession(flags, (session) => inspectCluster(file, values, flags, session));
  const inputs = found?.inputs ?? { role: flags.role ?? DEFAULT_RESIDENT_ROLE, imagePortsOf: () => undefined };
  const { services, warnings } = file.convert(inputs);
  for (const warning of warnings) print(`warning: ${warning}`);
  for (const name of found?.secrets.filter(changesSecret).map(({ request }) => request.name) ?? values.keys())
    print(`The definitions need a secret: ${sh`mesoctl secret set ${name} --role ${inputs.role} --file FILE`}`);
  for (const { service } of services.filter((one) => one.service.kind === 'job'))
    print(`Deploying the definitions runs no job. Run it with: ${sh`mesoctl job run ${service.id}`}`);
  return services.map(({ document }) => document);
}
