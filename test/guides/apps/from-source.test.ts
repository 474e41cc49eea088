import { installBuilder } from '../builder.js';
import { ONE_MACHINE } from '../harness/clusters.js';
import { testGuide } from '../harness/guide.js';

// The sizes of the layers depend on the stand-in image and on compression.
testGuide('apps/from-source.md', { prepare: installBuilder, setup: ONE_MACHINE, varies: [/\b[\d.]+[BKM]\b/] });
