// An esbuild plugin that adapts Ink while it is bundled (src/views/tui/DESIGN.md#where-ink-falls-short). The npm
// package, the single executable and the tests all run the result. If an upgrade changes a patched line, the build fails.
import { readFileSync } from 'node:fs';
import { basename, join } from 'node:path';

/** A large screen has a few hundred texts, and each cache retains up to twice its size. */
const SMALLER_CACHE = ['maxSize: 4096', 'maxSize: 500'];
const ROW_OUTPUT = JSON.stringify(join(import.meta.dirname, 'row-output.mjs'));
const FAST_WIDTH = [`import widestLine from 'widest-line';`, `import { widestLine } from ${ROW_OUTPUT};`];

/** Pairs of original and replacement text, by file in ink/build. */
const PATCHES = {
  'measure-text.js': [FAST_WIDTH, SMALLER_CACHE],
  'wrap-text.js': [
    SMALLER_CACHE,
    // After a line that is exactly full, Ink would start the next one with the space between the words.
    ['hard: true,\n        });', String.raw`hard: true }).replaceAll(/\n (?=\S)/g, '\n');`],
  ],
  'render-node-to-output.js': [FAST_WIDTH],
  'renderer.js': [
    [
      `import Output from './output.js';`,
      `import CellOutput from './output.js';
       import { createRowOutput } from ${ROW_OUTPUT};
       const Output = createRowOutput(CellOutput);`,
    ],
  ],
};

export const inkPatches = {
  name: 'Ink patches',
  setup(builder) {
    builder.onLoad({ filter: /node_modules[\\/]ink[\\/]build[\\/][\w-]+\.js$/ }, ({ path }) => {
      let contents = readFileSync(path, 'utf8');
      for (const [original, replacement] of PATCHES[basename(path)] ?? []) {
        if (!contents.includes(original))
          throw new Error(`cannot patch Ink: ${path} no longer contains "${original}". Update tools/ink/patches.mjs`);
        contents = contents.replace(original, () => replacement);
      }
      return { contents };
    });
  },
};
