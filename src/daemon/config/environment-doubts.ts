/** Variables that are probably meant as flags and are none. Nobody checks a file of them before a service manager passes them on. */
import { mistakesIn } from '../../base/text/nearest.js';
import { environmentNamesOf, type FlagTable } from './flag.js';

const PREFIX = 'MESOS_';
/** With more, variables of Mesos that mean nothing here would be taken for ours. */
const MOST_MISTAKES = 2;
/** Of Mesos and of the scripts around it, and near to ours. */
const OF_OTHERS = ['ARGS', 'AUTHENTICATEE', 'CREDENTIAL', 'HOME', 'HOST', 'IP6'].map((name) => `${PREFIX}${name}`);

/** `other`: the flags of the other daemon, which may share the environment. */
export function doubtsAboutEnvironment(
  env: Readonly<Record<string, string | undefined>>,
  own: FlagTable,
  other: FlagTable,
): readonly string[] {
  const [ownNames, otherNames] = [namesOf(own), [...namesOf(other), ...OF_OTHERS]];
  return Object.entries(env).flatMap(([name, value = '']) => {
    if (!name.toUpperCase().startsWith(PREFIX) || value === '') return [];
    if (ownNames.includes(name) || otherNames.includes(name)) return [];
    const typed = name.slice(PREFIX.length).toUpperCase();
    const mistakes = ownNames.map((known) => mistakesIn(typed, known.slice(PREFIX.length)));
    const fewest = Math.min(...mistakes);
    return fewest > MOST_MISTAKES ? [] : [`${name} does nothing: is ${ownNames[mistakes.indexOf(fewest)]} meant?`];
  });
}

function namesOf(table: FlagTable): readonly string[] {
  return Object.values(table)
    .flatMap(({ spec }) => environmentNamesOf(spec))
    .filter((name) => name.startsWith(PREFIX));
}
