/** `a`: what may be done to one thing. Each action has its letter, which stays the same whatever else is offered; none acts without a question. */
import { padEndTo } from '../../text/width.js';
import { type Line, span } from './paint.js';
import type { Action, KeyName } from './screen.js';

const NAME_CELLS = 10;

export class ActionMenu {
  private index = 0;

  constructor(
    readonly title: string,
    private readonly actions: readonly Action[],
  ) {}

  lines(columns: number): readonly Line[] {
    return this.actions.map(({ about, key, name }, index): Line => {
      const isChosen = index === this.index;
      const text = ` ${isChosen ? '>' : ' '}${key}  ${padEndTo(name, NAME_CELLS)}  ${about}`;
      return [span(padEndTo(text, columns), isChosen ? 'reverse' : 'plain')];
    });
  }

  /** What the key has chosen; undefined: nothing yet. */
  handleKey(key: KeyName): Action | undefined {
    if (key === 'down' || key === 'j') this.index = Math.min(this.actions.length - 1, this.index + 1);
    if (key === 'up' || key === 'k') this.index = Math.max(0, this.index - 1);
    return key === 'enter' ? this.actions[this.index] : this.actions.find((action) => action.key === key);
  }
}
