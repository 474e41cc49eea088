/** Implements `app convert`. */
import { MesoError } from '../../base/error.js';
import { sh } from '../../base/text/shell-word.js';
import { stringify } from '../../base/text/yaml.js';
import { convertChronosJob, isChronosJob } from '../../services/api/definition-formats.js';
import { DEFAULT_RESIDENT_ROLE } from '../../services/api/definition-rules.js';
import { isSpecErrors } from '../../services/api/definitions.js';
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
    : convertChronos(sources, print);
  await console.print(
    flags.json
      ? await formatJsonOrYaml('json', documents)
      : documents.map((one) => stringify(one, { lineWidth: 0 })).join('---\n'),
  );
}

function convertChronos(sources: readonly DefinitionSource[], print: PrintMessage): readonly object[] {
  const jobs = sources.flatMap(({ documents, file }) => documents.flatMap((document) => plainValue(document, file)));
  if (jobs.length === 0 || !jobs.every(isChronosJob))
    throw new MesoError(
      'BAD_INPUT',
      `${sources[0]?.file} is not a Compose file, which has "services", or a Chronos job, which has "name" and "schedule" or "parents"`,
    );
  // This reports errors and warnings with their lines. Its result is not printed, because it spells out every default.
  definitionsOf(sources, (warning) => print(`warning: ${replaceControlChars(warning)}`));
  return (jobs as object[]).map(convertChronosJob).flatMap((job) => (isSpecErrors(job) ? [] : [job.json]));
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
