import { describe } from 'vitest';
import { startFake } from './engines.js';
import { describeStreams } from './streams.js';

describe('container streams of the fake Docker daemon', () => describeStreams(startFake));
