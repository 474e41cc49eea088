import { PYTHON_LIBRARY, PYTHON_LOGIN, preparePython } from '../frameworks/python-library.js';
import { cluster } from '../harness/clusters.js';
import { testGuide } from '../harness/guide.js';

/** A framework without claims that keeps one instance running. */
const SHOP = `
import itertools
import mesoctl

ids = itertools.count(1)
current = None
with mesoctl.connect().scheduler({"name": "shop", "roles": ["shop"]}) as scheduler:
    for event in scheduler:
        match event:
            case mesoctl.Offer() as offer if current is None and (resources := offer.take(cpus=2, mem=512)):
                current = f"web.{next(ids)}"
                offer.launch(mesoctl.command_task(current, "sleep 3600", resources, name="web"))
                scheduler.suppress()
            case mesoctl.Update(task_id, _) if event.is_terminal and task_id == current:
                current = None
                scheduler.revive()
`;

/** Starts the instance on a1. */
const START_SHOP = `
  $ mesoctl agent deactivate a2${PYTHON_LOGIN}
  $ python3 shop.py >shop.log 2>&1 &
  $ unset MESOCTL_TOKEN_FILE; deactivate
  $ timeout 20 sh -c 'until mesoctl task list | grep RUNNING; do sleep 0.5; done' || { cat shop.log; false; }
  $ mesoctl agent reactivate a2`;

testGuide('migrate/share-with-batch.md', {
  async prepare(lab) {
    await preparePython(lab);
    await lab.saveFile('shop.py', SHOP);
  },
  setup: cluster({ agents: ['a1', 'a2'], agentFlags: "--resources 'cpus:4;mem:4096'" }) + PYTHON_LIBRARY + START_SHOP,
});
