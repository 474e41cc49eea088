/** A priority queue of apps with the same resource profile. Queues are ordered by their first app. */
import type { Contender } from './contender.js';
import type { Shape } from './shape.js';
import { type Turn, TurnQueue } from './turn-queue.js';

export class ShapeLine implements Turn<ShapeLine> {
  readonly shape: Shape;
  readonly apps = new TurnQueue<Contender>();

  constructor(shape: Shape) {
    this.shape = shape;
  }

  isBefore({ apps }: ShapeLine): boolean {
    return this.apps.first !== undefined && (apps.first === undefined || this.apps.first.isBefore(apps.first));
  }
}
