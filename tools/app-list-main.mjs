// The program with `app list` as its only command, which src/cli/start.ts prefers. It is bundled on its own, because
// loading the hundred chunks that this frequent command shares with the others takes a quarter of its time.
import * as command from '../src/commands/app/list.ts';
import '../src/cli/workloads/app/list-apps.ts';
import { buildOclifLoadOptions, main } from '../src/cli/main.ts';

export function runAppList(root) {
  return main((argv) => buildOclifLoadOptions(root, () => command, argv));
}
