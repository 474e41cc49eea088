/** Implements `app convert`. */
import { assert } from '../../../base/assert.js';
import { MesoError } from '../../../base/error.js';
import { sh } from '../../../base/text/shell-word.js';
import { stringify } from '../../../base/text/yaml.js';
import type { ComposeFlags } from '../../../compose/convert-compose.js';
import { readAppOrPod } from '../../../services/formats/marathon/read-pod.js';
import { convertChronosJob, isChronosJob } from '../../../services/formats/metronome/chronos-job.js';
import { readJob } from '../../../services/formats/metronome/read-job.js';
import { toNativeDocument } from '../../../services/formats/native/print-document.js';
import { readNativeDocument } from '../../../services/formats/native/read-document.js';
import { type DefinitionSource, plainValue } from '../../../services/formats/parse-definitions.js';
import type { AppOrJobDefinition } from '../../../services/formats/read-files.js';
import { toAppRequest, toJobRequest } from '../../../services/formats/write-files.js';
import type { AppSpec } from '../../../services/spec/app-spec.js';
import { isDeepEqual } from '../../../services/spec/configuration.js';
import { servicePortsOf } from '../../../services/spec/network/service-ports.js';
import { DEFAULT_RESIDENT_ROLE } from '../../../services/spec/rules/resident-rules.js';
import { isSpecErrors } from '../../../services/spec/spec-errors.js';
import { describeNotes } from '../../../views/operations/projects/local-project.js';
import { replaceControlChars } from '../../../views/text/width.js';
import { definitionsOf, isComposeSource, readDefinitionSources } from '../../shared/files/definition-files.js';
import { openConsole } from '../../shared/output/console.js';
import { formatJsonOrYaml } from '../../shared/output/output-format.js';
import { type ServicesSessionFlags, withServicesSession } from '../../shared/sessions/services-session.js';
import { printPlanLines } from '../app/apply-documents.js';
import { withDigests } from '../project/fallback/deploy-in-stages.js';
import { inspectCluster, splitServices } from '../project/fallback/inspect-cluster.js';
import { readProject, withEarlierRules } from '../project/read-project.js';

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
  // Uses the converted JSON instead of the parsed definitions, which spell out every default.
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
  // `instances` and `role` stay omitted if the source omits them, because their defaults depend on the cluster.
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
  const project = withEarlierRules(readProject(sources, flags));
  const { name, source } = project;
  const found = flags.offline
    ? undefined
    : await withServicesSession(flags, async (session) => {
        const { all, role, secrets, services } = await inspectCluster(project, session);
        return { role, secrets, services: await withDigests(services, secrets, all, session) };
      });
  const services =
    found?.services ??
    (await splitServices(source)).map((one) => ({ ...one, source: { ...source, value: one.document } }));
  printPlanLines(describeNotes(project), openConsole(flags));
  const role = found?.role ?? flags.role ?? DEFAULT_RESIDENT_ROLE;
  for (const secret of found?.secrets.changes.map(({ request }) => request.name) ??
    [...project.secrets.keys()].map((key) => `${name}/${key}`))
    print(`The definitions need a secret: ${sh`mesoctl secret set ${secret} --role ${role} --file FILE`}`);
  for (const { id } of services.filter(({ kind }) => kind === 'job'))
    print(`Deploying the definitions runs no job. Run it with: ${sh`mesoctl job run ${id}`}`);
  return services.map(({ source: { locate, value } }) => {
    const spec = readNativeDocument(value);
    if (isSpecErrors(spec))
      throw new MesoError('BAD_INPUT', spec.errors.map(({ at, why }) => locate(at, why)).join('\n'));
    if (!('run' in spec) && spec.volumeClasses !== undefined)
      print(`warning: ${spec.id}: this format has no "class", so its volumes would be on an agent's disk.`);
    if (('run' in spec ? spec.run : spec).rateLimits !== undefined)
      print(`warning: ${spec.id}: this format has no network or disk limits, so its tasks would have none.`);
    const request = 'run' in spec ? toJobRequest(spec) : toAppRequest(spec);
    return JSON.parse(JSON.stringify(request, (_key, one) => one ?? undefined));
  });
}
