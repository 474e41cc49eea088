/** Reads secrets from a prompt or from stdin. Secrets are never flags, which every process on the machine can read. */
import { MesoError } from '../../../base/error.js';
import { MIN_PASSWORD_LENGTH } from '../../../views/fields/access/account-texts.js';
import type { Console } from '../output/console.js';

/**
 * Reads a new password: twice on a terminal, once from a pipe. Throws BAD_INPUT if it is too short or the two entries
 * differ.
 */
export async function promptNewPassword(user: string, console: Console): Promise<string> {
  const password = await promptSecret(`New password for ${user}: `, console);
  if (password.length < MIN_PASSWORD_LENGTH)
    throw new MesoError('BAD_INPUT', `the password must have at least ${MIN_PASSWORD_LENGTH} characters`);
  if (console.canPrompt && (await promptSecret('Repeat the password: ', console)) !== password)
    throw new MesoError('BAD_INPUT', 'the passwords do not match; nothing was changed');
  return password;
}

/** Prompts for a secret on a terminal, or otherwise reads one line of stdin. Throws BAD_INPUT if the input is empty. */
export async function promptSecret(question: string, console: Console): Promise<string> {
  const input = await (console.canPrompt ? promptHiddenLine(question, console) : console.readLine());
  const secret = input?.split('\n', 1)[0];
  if (secret !== undefined && secret !== '') return secret;
  throw new MesoError('BAD_INPUT', `${question.replace(/: $/, '')}: the input is empty`);
}

/** Prompts without echo. Resolves to undefined at EOF, and to several lines if the user pasted them. */
export async function promptHiddenLine(question: string, console: Console): Promise<string | undefined> {
  // Turn off echo before printing the prompt.
  const input = console.readSecret();
  console.writeStderr(question);
  const text = await input;
  console.writeStderr('\n');
  return text;
}
