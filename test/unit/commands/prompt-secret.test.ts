import { expect, it } from 'vitest';
import { promptSecret } from '../../../src/cli/shared/input/prompt-secret.js';
import { FakeConsole } from './support/fake-console.js';

it('disables terminal echo before it prompts for a secret', async () => {
  const order: string[] = [];
  class Terminal extends FakeConsole {
    override readSecret(): Promise<string | undefined> {
      order.push('hidden');
      return super.readSecret();
    }
    override writeStderr(text: string): void {
      order.push(text);
    }
  }
  expect(await promptSecret('Token: ', new Terminal({ canPrompt: true, answers: ['mct_a.b'] }))).toBe('mct_a.b');
  expect(order).toEqual(['hidden', 'Token: ', '\n']);
});
