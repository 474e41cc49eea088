import { BaseCommand } from '../cli/base-command.js';
import { Args, Flags } from '../cli/oclif.js';
import { showFlags } from '../cli/shared/args/client-flags.js';
import { servicesFlags } from '../cli/shared/args/services-flags.js';

const KINDS = ['project', 'app', 'job', 'route', 'task', 'framework', 'role', 'agent'];

export default class Why extends BaseCommand {
  static override summary = 'Explain why a workload gets no offers or has terminated, and suggest a fix.';
  static override description = [
    "Alone, lists the cluster's problems. With a size, explains why such a task would not start, grouping agents by",
    'their first blocking reason. See "mesoctl help reference/extension-api" for the reason codes.',
  ].join('\n');
  static override examples = [
    'mesoctl why --cpus 4 --mem 8G --role eng         check whether such a task would start',
    'mesoctl why app web                              diagnose an app',
    'mesoctl why route https://shop.example.com/cart  which route matches, and what is wrong',
    'mesoctl why task web.7f3a                        its current state, or why it terminated',
    'mesoctl why framework shop --agents              why it gets no offers, agent by agent',
    "mesoctl why agent node-17 --json | jq '.reasons[0].code'",
  ];
  static override usage = 'project|app|job|route|task|framework|role|agent ID | --cpus N ... [flags]';
  static override helpExtras = {
    next: 'mesoctl agent list · mesoctl role list · mesoctl framework show FRAMEWORK',
    exits: '0 explanation printed · 3 no such object, or ambiguous · 5 no master',
  };
  static override baseFlags = servicesFlags;
  static override args = {
    kind: Args.string({ description: 'kind of object to explain', options: KINDS }),
    id: Args.string({ description: 'name or ID of the object; for a route, a URL or port' }),
  };
  static override flags = {
    at: Flags.string({ summary: 'show the problems and changes at a past time: 03:12, 2h ago', helpValue: 'TIME' }),
    cpus: Flags.string({ summary: 'CPU cores to request', helpValue: 'N' }),
    mem: Flags.string({ summary: 'memory: 512, 512M, 2G', helpValue: 'MB' }),
    disk: Flags.string({ summary: 'disk', helpValue: 'MB' }),
    gpus: Flags.string({ summary: 'whole GPUs', helpValue: 'N' }),
    ports: Flags.string({ summary: 'number of ports to request', helpValue: 'N' }),
    revocable: Flags.boolean({ summary: 'request revocable CPU and memory' }),
    role: Flags.string({ summary: 'role to request resources for (*)', helpValue: 'ROLE' }),
    framework: Flags.string({ summary: 'framework that makes the request or owns the task', helpValue: 'FRAMEWORK' }),
    on: Flags.string({ summary: 'check only this agent', helpValue: 'AGENT' }),
    where: Flags.string({
      summary: 'attribute constraint: rack=b2, rack!=b2, rack~b.*, rack; also hostname, region and zone',
      helpValue: 'CONSTRAINT',
      multiple: true,
      multipleNonGreedy: true,
    }),
    agents: Flags.boolean({ summary: 'show details per agent (for an agent: per framework)', default: false }),
    ...showFlags,
  };

  async run(): Promise<void> {
    // The parser accepts any kind, so that the error can use the flags to look up a name.
    const lenientArgs = { ...Why.args, kind: Args.string({ ignoreStdin: true }) };
    const { args, flags } = await this.parse({ flags: Why.flags, baseFlags: Why.baseFlags, args: lenientArgs });
    if (args.kind !== undefined && !KINDS.includes(args.kind)) {
      const { missingKindError } = await import('../cli/inspect/why/missing-kind.js');
      throw await missingKindError({ word: args.kind, id: args.id, kinds: KINDS, argv: this.argv }, flags);
    }
    if (flags.at !== undefined)
      return (await import('../cli/inspect/problem/show-history.js')).runWhyAt(flags.at, args, flags);
    if (args.kind === 'project') {
      const { runWhyProject } = await import('../cli/workloads/project/show-project.js');
      return runWhyProject(args.id, flags);
    }
    if (args.kind === 'app') {
      const { runWhyApp } = await import('../cli/workloads/app/why-app.js');
      return runWhyApp(args.id, flags);
    }
    if (args.kind === 'job') {
      const { runWhyJob } = await import('../cli/workloads/job/why-job.js');
      return runWhyJob(args.id, flags);
    }
    if (args.kind === 'route') {
      const { runWhyRoute } = await import('../cli/workloads/route/why-route.js');
      return runWhyRoute(args.id, flags);
    }
    const { runWhy } = await import('../cli/inspect/why/run-why.js');
    if (args.kind !== 'task' || args.id === undefined) return runWhy(args, flags);
    const { withTaskOfRun } = await import('../cli/workloads/job/task-of-run.js');
    await withTaskOfRun(args.id, flags, (id) => runWhy({ ...args, id }, flags));
  }
}
