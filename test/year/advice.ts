/** The operator's only maintenance: reading the problem list, and doing what it says. */
import type { Problem, ProblemList } from '../../src/wire/gen/mesoctl-problems.js';
import type { Site } from './site.js';

/** The manual work that an advice asks for in words, by the code of its symptom. `output` is what its commands printed. */
const MANUAL_STEPS: Readonly<Record<string, (site: Site, problem: Problem, output: string) => unknown>> = {
  'limit-token': async (site, { advice, subject }, token) => {
    await site.handOverToken(advice?.commands?.[0]?.split(' ').at(-1) ?? '', token);
    await site.must('root', 'token', 'delete', subject.id);
  },
  'backup-missing': (site) => site.must('sue', 'volume', 'backup', 'shop'),
  'limit-route-certificate': (site) => site.renewCertificate(),
};

export class Advice {
  /** The problems of the last list. Their advice has been followed, and is not repeated while they stay listed. */
  #followed = new Set<string>();

  constructor(private readonly site: Site) {}

  read(): Promise<ProblemList> {
    return this.site.read('root', 'problem', 'list');
  }

  /** Follows the advice of each new problem, and returns the list. */
  async follow(): Promise<ProblemList> {
    const list = await this.read();
    const problems = list.problems ?? [];
    for (const problem of problems) if (!this.#followed.has(problem.id)) await this.#followOne(problem);
    this.#followed = new Set(problems.map(({ id }) => id));
    return list;
  }

  async #followOne(problem: Problem): Promise<void> {
    const { advice, reason = '', symptoms = [], title } = problem;
    this.site.note(`  problem: ${title} (${reason}). ${advice?.text ?? ''}`);
    let output = '';
    for (const command of advice?.commands ?? [])
      output += (await this.site.run('root', ...argumentsOf(command))).stdout;
    for (const code of new Set(symptoms.map((symptom) => symptom.code)))
      await MANUAL_STEPS[code]?.(this.site, problem, output);
  }
}

function argumentsOf(command: string): readonly string[] {
  return [...command.matchAll(/'([^']*)'|\S+/g)].map(([word, quoted]) => quoted ?? word).slice(1);
}
