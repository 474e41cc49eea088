/** A process that simulates the Raft seeds that raft.slow.test.ts sends to it, one at a time. */
import { simulateSeed } from './simulate-seed.js';

process.on('message', (seed: number) => process.send?.(simulateSeed(seed)));
