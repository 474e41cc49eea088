import { ONE_MACHINE } from '../harness/clusters.js';
import { testGuide } from '../harness/guide.js';
import { installTraefik } from '../traefik.js';

testGuide('apps/https.md', { prepare: installTraefik, setup: ONE_MACHINE });
