import { describe } from 'vitest';
import { startFake } from './engines.js';
import { describeStreams } from './streams.js';

describe('streams of the fake engine', () => describeStreams(startFake));
