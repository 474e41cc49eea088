/** Turns the form of a team into its request, and into the command that does the same. Pure. */
import { sh } from '../../../../base/text/shell-word.js';
import type { AmountTexts, TeamChanges, TeamRow } from '../../access-protocol.js';
import { flagWords, splitWords } from './words.js';

export interface TeamForm {
  readonly name: string;
  readonly operators: string;
  readonly viewers: string;
  readonly domains: string;
  readonly limit: AmountTexts;
  readonly guarantee: AmountTexts;
  readonly force: boolean;
}

/** Returns what differs from `before`, which is undefined for a new team. */
export function toTeamChanges(form: TeamForm, before: TeamRow | undefined) {
  const [operators, viewers] = [splitWords(form.operators), splitWords(form.viewers)];
  const domains = splitWords(form.domains.toLowerCase());
  const without = (all: readonly string[] = [], others: readonly string[] = []) =>
    all.filter((one) => !others.includes(one));
  // An account in both lists operates the team.
  const onlyViewers = without(viewers, operators);
  const formerViewers = without(before?.viewers, before?.operators);
  return {
    name: form.name.trim(),
    force: form.force,
    member: without(operators, before?.operators),
    viewer: without(onlyViewers, formerViewers),
    remove: without([...(before?.operators ?? []), ...formerViewers], [...operators, ...viewers]),
    domain: without(domains, before?.domains),
    removeDomain: without(before?.domains, domains),
    limit: changedAmounts(form.limit, before?.limit),
    guarantee: changedAmounts(form.guarantee, before?.guarantee),
  } satisfies TeamChanges;
}

function changedAmounts(amounts: AmountTexts, before: AmountTexts = {}): readonly string[] {
  return Object.entries(amounts).flatMap(([name, text]) =>
    text.trim() === (before[name] ?? '') ? [] : `${name}=${text.trim() || 'none'}`,
  );
}

/** Returns an empty string if nothing changes. */
export function formatTeamCommand(form: TeamForm, before: TeamRow | undefined): string {
  const { domain, force, guarantee, limit, member, name, remove, removeDomain, viewer } = toTeamChanges(form, before);
  const members = [
    ...flagWords('--member', ...member),
    ...flagWords('--viewer', ...viewer),
    ...flagWords('--remove', ...remove),
  ];
  const others = [
    ...flagWords('--domain', ...domain),
    ...flagWords('--limit', limit.join(',') || undefined),
    ...flagWords('--guarantee', guarantee.join(',') || undefined),
  ];
  const forced = force ? ['--force'] : [];
  if (before === undefined)
    return sh`mesoctl team create ${name || 'NAME'} ${[...members, ...others, ...forced]}`.trim();
  // `team set` changes only members.
  if (others.length > 0 || removeDomain.length > 0 || force)
    return sh`mesoctl team print ${name} >team.yaml && $EDITOR team.yaml && mesoctl team apply ${['team.yaml', ...forced]}`;
  return members.length === 0 ? '' : sh`mesoctl team set ${name} ${members}`;
}
