/**
 * Shows that a state is no dead end. The operator deploys a working file, and from then on uses only the commands,
 * flags and corrections that refusals and `why` name. Machines that were marked as gone stay away, and the others return.
 */
import { explainAppState } from '../../../../src/views/explain/explain-app.js';
import { NO_TIMEOUT } from './boundary.js';
import type { Operator } from './operator.js';
import { Violation } from './oracle.js';
import { type ProjectFile, programsOf } from './project-file.js';

const MAX_ROUNDS = 16;
/** How many refusals in a row may each lead to another command. */
const MAX_DEPTH = 3;
const COMMAND =
  /mesoctl (\w+ \w+(?: (?:--[\w-]+|[\w-]+\.tar|\/?shop[\w/:-]*|[A-Z]{2,}|[\dT:.-]+Z|[\da-f]{8}|m?\d+)(?!\w))*)/g;
const READS = /^(why \w+|\w+ (list|show|logs|history|backups|queue))\b/;
const RETRY_FLAG = /--(replace|force|prune|finish|accept-data-risk)\b/g;

export async function followAdvice(operator: Operator): Promise<void> {
  const { services, world } = operator;
  operator.note('repair');
  while (world.awaitsSubscription) world.advance(1_000);
  operator.oracle.repairHosts = world.machines.flatMap(({ host, state }) => (state === 'gone' ? [] : host));
  const away = world.machines.filter(({ state }) => state === 'drained' || state === 'unreachable');
  for (const machine of away) world.setState(machine, 'up');
  if (away.length > 0) await operator.rest();
  operator.file = { ...operator.acceptedFile, failing: undefined };
  const findStopped = () =>
    [
      ...programsOf(operator.file),
      ...world.deployed.filter(({ crashes, instances }) => instances > 0 && !crashes),
    ].find(({ service }) => {
      const wanted = world.deployed.find((one) => one.service === service)?.instances || 1;
      return world.writers.filter(({ program }) => program.service === service).length < wanted;
    })?.service;
  let isDeployed = false;
  const advised: string[] = [];
  for (let round = 0; round < MAX_ROUNDS && findStopped() !== undefined; round++) {
    const isWanted = world.deployed.some(
      ({ crashes, instances, service }) => service === findStopped() && instances > 0 && !crashes,
    );
    if (!isDeployed || !isWanted) isDeployed = await follow(operator, 'project deploy --prune');
    const service = findStopped();
    if (service === undefined) return;
    const app = await services.app(`/shop/${service}`, NO_TIMEOUT);
    const verdict = (await services.native.project({ name: 'shop' }, NO_TIMEOUT))?.verdict;
    const why = app && explainAppState(app);
    const texts = [...(why?.commands ?? []), ...(verdict?.try ?? []), why?.first_step, verdict?.advice];
    operator.transcript.push(`mesoctl why  # ${[why?.summary, verdict?.message, ...new Set(texts)].join(' | ')}`);
    // The advice for a failed release is to deploy a corrected file.
    if (verdict?.state === 'failed') isDeployed = false;
    const lines = commandsIn(texts);
    for (const line of lines) {
      // Data is deleted, or its loss accepted, only once the same advice has failed without that.
      const isPostponed = /^(volume delete|app wipe)|--accept-data-risk/.test(line) && !advised.includes(line);
      advised.push(line);
      if (!isPostponed && findStopped() !== undefined) await follow(operator, line);
    }
  }
  if (findStopped() !== undefined) throw new Violation('no dead end', `no advice gets ${findStopped()} running`);
}

function commandsIn(texts: readonly (string | undefined)[]): readonly string[] {
  const text = texts.join('\n').replaceAll(/ \| (mesoctl volume import \S+)/g, ' FILE\n$1 FILE');
  return [...new Set(Array.from(text.matchAll(COMMAND), ([, line = '']) => line))].filter((line) => !READS.test(line));
}

/** Runs a command. If it is refused, follows the refusal and tries again. Returns whether it has succeeded. */
async function follow(operator: Operator, template: string, depth = 0): Promise<boolean> {
  const agent = operator.world.machines.find(({ state }) => state === 'up');
  const line = template.replace('AGENT', agent?.host ?? '').replace(/FILE|BACKUP/, 'advised.tar');
  const error = await operator.run(line);
  if (error === undefined) {
    if (line.startsWith('volume import')) operator.boundary.files.delete('advised.tar');
    operator.covered.add(`advised ${line.split(' ', 2).join(' ')}`);
    await operator.rest();
    return true;
  }
  if (depth === MAX_DEPTH) return false;
  const volume = /name the project's volume "(data|other)"/.exec(error.message)?.[1] as ProjectFile['volume'];
  if (volume !== undefined) {
    operator.file = { ...operator.file, volume };
    return follow(operator, template, depth + 1);
  }
  const texts = [error.message, ...error.suggestions];
  let hasProgressed = false;
  for (const next of commandsIn(texts).filter((one) => one !== template)) {
    if (!(await follow(operator, next, depth + 1))) continue;
    if (next.startsWith(line.split(' ', 2).join(' '))) return true;
    hasProgressed = true;
  }
  if (hasProgressed) return follow(operator, template, depth + 1);
  const flag = texts
    .join()
    .match(RETRY_FLAG)
    ?.find((one) => !line.includes(one));
  return flag !== undefined && follow(operator, `${template} ${flag}`, depth + 1);
}
