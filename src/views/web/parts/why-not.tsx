/**
 * Panel that explains per agent why a framework or role gets no offers, like `mesoctl why`. It refreshes periodically,
 * except while hovered or focused.
 */
import type { ReactNode } from 'react';
import { formatCount, formatCounted } from '../../../base/text/format.js';
import type { Call_Why, Response_Finding, Response_Why } from '../../../wire/gen/mesoctl-api.js';
import { useAnswer } from '../live/hooks.js';
import { useTurns } from '../live/use-turns.js';
import { Panel } from './panel.js';
import { Loading, Say } from './say.js';
import { capital, Mark } from './state.js';
import { ThingLink } from './thing-link.js';
import { type Cause, Why } from './why.js';

/** Maximum number of per-agent results to request. The leader returns the agents closest to an offer first. */
const MOST_FINDINGS = 300;
const MOST_NAMES = 12;

interface WhyNotProps {
  readonly title: string;
  readonly question: Pick<Call_Why, 'framework_id' | 'role'>;
}

export function WhyNot({ title, question }: WhyNotProps) {
  const { turn, reader } = useTurns();
  const answer = useAnswer(
    { ask: 'mesoctl', call: { type: 'WHY', why: { ...question, max_findings: MOST_FINDINGS } } },
    turn,
  );
  const why = answer.state === 'answered' ? answer.value.why : undefined;
  const agents = why?.agents ?? 0;
  return (
    <Panel title={title} about={agents === 0 ? '' : `how each of the ${formatCounted(agents, 'agent')} stands to it`}>
      {answer.state === 'asking' && <Loading lines={4} />}
      {answer.state === 'refused' && (
        <Say
          title={answer.error.code === 'NOT_ALLOWED' ? 'You may not ask for that' : 'The leader did not say'}
          severity="unknown"
        >
          {answer.error.message}
        </Say>
      )}
      {why !== undefined && (
        <div {...reader}>
          <Reasons why={why} />
        </div>
      )}
    </Panel>
  );
}

/** Renders the reasons: first those that apply to all agents, then the breakdown by agent. */
function Reasons({ why }: { readonly why: Response_Why }) {
  const { summary, first_step, commands = [], reasons = [], agents = 0 } = why;
  const general = reasons.filter((reason) => (reason.agents ?? 0) === 0).map(({ message }) => capital(message));
  const causes = causesOf(why);
  return (
    <>
      {general.map((text) => (
        <p key={text}>
          <Mark severity="waiting">{text}</Mark>
        </p>
      ))}
      {general.length + causes.length === 0 && <p>{summary}</p>}
      {first_step !== undefined && (
        <p className="first-step">
          {first_step}{' '}
          {commands.map((command) => (
            <code key={command} className="copy">
              {command}
            </code>
          ))}
        </p>
      )}
      {causes.length > 0 && <Why causes={causes} total={agents} />}
    </>
  );
}

function causesOf({ reasons = [], findings = [], available = 0 }: Response_Why): readonly Cause[] {
  const inTheWay = reasons.flatMap(({ code, message, agents = 0 }): readonly Cause[] => {
    if (agents === 0) return [];
    const named = findings.filter((finding) => finding.code === code);
    return [{ id: code, count: agents, ...wordsOf(message), more: <Names findings={named} total={agents} /> }];
  });
  if (available === 0) return inTheWay;
  const free = { id: 'FREE', count: available, title: 'free for it.', about: 'They are offered within moments.' };
  return [...inTheWay, free];
}

/** Splits a reason at its colon into title and detail. Strips the leading agent count, which is shown separately. */
function wordsOf(message: string): Pick<Cause, 'title' | 'about'> {
  const text = message.replace(/^[\d,]+ agents? (?=[a-z])/, '');
  const colon = text.indexOf(': ');
  return colon < 0 ? { title: text } : { title: text.slice(0, colon + 1), about: text.slice(colon + 2) };
}

interface NamesProps {
  readonly findings: readonly Response_Finding[];
  readonly total: number;
}

function Names({ findings, total }: NamesProps): ReactNode {
  const shown = findings.slice(0, MOST_NAMES);
  return (
    <ul className="names">
      {shown.map(({ agent_id, hostname, message }) => (
        <li key={agent_id.value} title={message}>
          <ThingLink table="agents" id={agent_id.value}>
            {hostname ?? agent_id.value}
          </ThingLink>
        </li>
      ))}
      {total > shown.length && <li className="u">and {formatCount(total - shown.length)} more</li>}
    </ul>
  );
}
