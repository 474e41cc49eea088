import { describe } from 'vitest';
import { describeEngine } from './engine.js';
import { startFake } from './engines.js';

describe('the fake Docker daemon', () => describeEngine(startFake));
