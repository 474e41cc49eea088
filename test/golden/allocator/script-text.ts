/**
 * Replays and formats golden scripts. A script consists of blocks separated by empty lines: comments (#), commands,
 * `----`, and the output.
 */
import { Interpreter } from './interpreter.js';

/** A script command and its output. */
export interface Step {
  readonly line: string;
  readonly answer: readonly string[];
}

/** Returns the script with its expected output replaced by the output of `interpreter`. */
export function replay(text: string, interpreter = new Interpreter()): string {
  const blocks = text.trim().split(/\n\n+/);
  const replayed = blocks.map((block) => {
    const [input = ''] = block.split(/^----$/m);
    const lines = input.trimEnd().split('\n');
    const commands = lines.filter((line) => !line.startsWith('#') && line.trim() !== '');
    if (commands.length === 0) return block;
    const answer = commands.flatMap((command) => interpreter.run(command));
    return [...lines, '----', ...(answer.length === 0 ? ['ok'] : answer)].join('\n');
  });
  return `${replayed.join('\n\n')}\n`;
}

/** Returns only the command lines of a script. */
export function commandsOf(text: string): readonly string[] {
  return text
    .trim()
    .split(/\n\n+/)
    .flatMap((block) => (block.split(/^----$/m)[0] ?? '').split('\n'))
    .filter((line) => !line.startsWith('#') && line.trim() !== '');
}

/** Formats steps as a script. Each command that has output closes a block. */
export function formatScript(comment: string, steps: readonly Step[]): string {
  const blocks: string[] = [];
  let lines: string[] = comment.split('\n').map((line) => `# ${line}`);
  for (const { line, answer } of steps) {
    lines.push(line);
    if (answer.length === 0) continue;
    blocks.push([...lines, '----', ...answer].join('\n'));
    lines = [];
  }
  if (lines.length > 0) blocks.push([...lines, '----', 'ok'].join('\n'));
  return `${blocks.join('\n\n')}\n`;
}
