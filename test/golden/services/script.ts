/**
 * Interprets golden scripts about apps. Commands separated by ";" on one line run in the same step.
 *
 *   agents a1:rack=r1 a2:cpus=4         adds agents (default: 100 CPUs each)
 *   app /w instances=2 min=1 over=0.5   creates or updates an app, keeping omitted keys; `again` restarts its tasks,
 *                                       and `force` overrides a running deployment
 *   apps /a needs=/b ; /b               changes several apps in one request
 *   scale /w 1   delete /w   cancel [force] (cancels the running deployment)
 *   promote /w   pause /w   resume /w   abort /w   reset-delay /w   stop i1 [scale]
 *   run all | run i1 i2                 moves the instances' tasks to RUNNING
 *   status i1 FAILED                    sends a status update from the agent
 *   good i1 | bad all [times]           passes or fails HTTP checks
 *   app /p pod=web!,log                 defines a pod with the tasks i1.web and i1.log; "!" adds a health check
 *   healthy i1.web | unhealthy i1.web   reports the result of the agent's health check
 *   app /w patient                      adds an HTTP check with an unlimited grace period
 *   wait 30s
 *   silent a1   back a1   gone a1   drain a1   leaves a1 10m
 *   crash                               fails over to a new process; with "without a1", a1 has not reconnected yet
 *   show /w                             prints the app's instances
 *   definition /w   failure /w          prints its release and instance count, or its last task failure
 *   rollback /w [force]                 sends the request of `app rollback`
 *   error i1 [times]                    fails the HTTP check with status 500, whereas "bad" gets no response
 *   ready i1 | unready i1               passes the readiness check, or fails it with status 404
 *   problem /w                          prints the app's entry in the problem list
 *   verdict /w [2]                      prints the app's verdict and state, or the verdict of the change to version number 2
 *   agent-kills i1                      makes the agent kill the task as unhealthy
 *   slow-stops                          from now on, a killed task runs until "status i1 KILLED"
 *   disconnect   connect   clock 400s   loses or regains the master; steps the wall clock forward
 *
 * The trace contains the core's effects. Instances and configurations are numbered in order of creation.
 */
import { assertPresent } from '../../../src/base/assert.js';
import { isRejection } from '../../../src/base/rejection.js';
import { parseDuration } from '../../../src/base/text/duration.js';
import { marathonConditionOf } from '../../../src/services/core/events/condition.js';
import type {
  AppChange,
  AppChangeResult,
  ProbeResult,
  PublishedEvent,
  ServicesChange,
  ServicesEffect,
} from '../../../src/services/core/protocol/protocol.js';
import { appStatusOf } from '../../../src/services/core/read/problems.js';
import { judgeChange } from '../../../src/services/diagnosis/app-verdict.js';
import { buildAppReport } from '../../../src/services/http/extension/apps.js';
import { previousReleaseOf } from '../../../src/services/records/app-versions.js';
import { parseTaskId } from '../../../src/services/records/instance-id.js';
import { type Instance, liveTaskIds } from '../../../src/services/records/instances.js';
import type { AppSpec, RolloutSpec } from '../../../src/services/spec/app-spec.js';
import type { Constraint } from '../../../src/services/spec/common-spec.js';
import { toRollbackSpec } from '../../../src/services/spec/completion/rollback-spec.js';
import { UNLIMITED_GRACE_SECONDS } from '../../../src/wire/health-grace.js';
import { ServicesSimulation } from '../../sim/services/services-simulation.js';
import { appSpec, httpCheck, podKeys } from '../../sim/services/specs.js';
import type { GoldenScript } from '../replay.js';

const NO_ROLLOUT: RolloutSpec = {
  canary: 0,
  autoPromote: false,
  minHealthySeconds: 0,
  onFailure: 'none',
  drainSeconds: 0,
};

const PROBES = {
  good: { check: 0, isGood: true },
  bad: { check: 0, isGood: false },
  error: { check: 0, isGood: false, status: 500, cause: 'status 500' },
  ready: { check: 'readiness', isGood: true },
  unready: { check: 'readiness', isGood: false, status: 404 },
} as const;

const COMMAND_CHECK = httpCheck({ protocol: 'COMMAND', path: undefined, command: { value: 'cat ok' } });

/** The virtual time that each line takes. It is long enough for a follow-up request to the master. */
const LINE_DURATION_MS = 10;

/** Rollout states that every change passes through. The trace omits them. */
const ROUTINE: ReadonlySet<string> = new Set(['blocked', 'rolling', 'done']);

export class ServicesScript implements GoldenScript {
  readonly #world = new ServicesSimulation({ onEffect: (effect) => this.#see(effect) });
  readonly #instances: string[] = [];
  readonly #versions = new Map<string, string[]>();
  #trace: string[] = [];

  run(line: string): readonly string[] {
    this.#trace = [];
    const asked = line.split(';').flatMap((command) => this.#do(command.trim()) ?? []);
    this.#world.advance(LINE_DURATION_MS);
    const answers = asked.flatMap((id) => this.#wordOf(this.#world.answers.get(id)) ?? []);
    return [...answers, ...joined(this.#trace)];
  }

  /** Runs one command. Returns the request id if the command sent a request. */
  #do(command: string): number | undefined {
    const [verb = '', ...words] = command.split(' ');
    const [first = ''] = words;
    const world = this.#world;
    const force = words.includes('force');
    switch (verb) {
      case 'agents':
        for (const word of words) this.#addAgent(word);
        return undefined;
      case 'app':
      case 'apps':
        return this.#ask({ type: 'apps', apps: this.#changes(words), force });
      case 'scale':
        return this.#ask({ type: 'apps', apps: this.#changes([first, `instances=${words[1]}`]), force });
      case 'rollback':
        return this.#rollBack(first, force);
      case 'delete':
        return this.#ask({ type: 'apps', apps: [this.#change(first, null)], force });
      case 'cancel': {
        const [deploymentId = ''] = world.core.view.deployments.keys();
        return this.#ask({ type: 'cancel', deploymentId, force: first === 'force' });
      }
      case 'promote':
      case 'pause':
      case 'resume':
      case 'abort':
        return this.#ask({ type: 'rollout', appId: first, action: verb });
      case 'reset-delay':
        return this.#ask({ type: 'reset-delay', appId: first });
      case 'stop': {
        const instances = words.filter((word) => word !== 'scale').map((name) => this.#instance(name).id);
        return this.#ask({ type: 'kill', instances, scale: words.includes('scale'), wipe: false, force: false });
      }
      case 'run':
        for (const taskId of this.#tasks(words)) world.cluster.update(taskId, 'TASK_RUNNING');
        return undefined;
      case 'status':
        for (const taskId of this.#tasks([first])) world.cluster.update(taskId, `TASK_${words[1]}` as 'TASK_FAILED');
        return undefined;
      case 'healthy':
      case 'unhealthy':
        for (const id of this.#tasks(words)) world.cluster.update(id, 'TASK_RUNNING', { healthy: verb === 'healthy' });
        return undefined;
      case 'good':
      case 'bad':
      case 'error':
      case 'ready':
      case 'unready':
        this.#probe(PROBES[verb], words);
        return undefined;
      case 'wait':
        this.#wait(first);
        return undefined;
      case 'crash':
        for (const name of words.slice(1)) assertPresent(world.cluster.agents.get(name), name).standing = 'silent';
        world.restart();
        return undefined;
      case 'show':
        world.settle();
        for (const instance of world.core.view.instancesOf(first).values()) this.#trace.push(this.#describe(instance));
        return undefined;
      default:
        this.#doOther(verb, first, words[1]);
        return undefined;
    }
  }

  #doOther(verb: string, first: string, second: string | undefined): void {
    const world = this.#world;
    const { cluster } = world;
    if (verb === 'slow-stops') cluster.dying = new Set();
    else if (verb === 'connect') world.connect();
    else if (verb === 'clock') world.aheadMs += Number.parseInt(first, 10) * 1000;
    else if (verb === 'failure') this.#trace.push(world.core.view.lastFailureOf(first)?.message ?? 'no failure');
    else if (verb === 'disconnect') {
      cluster.disconnect();
      world.post({ kind: 'disconnected' });
    } else if (verb === 'definition') {
      world.settle();
      const { env, instances } = assertPresent(world.core.view.apps.get(first), first).spec;
      this.#trace.push(`${first} version=${env.VERSION} instances=${instances}`);
    } else if (verb === 'problem') {
      world.settle();
      const { problem } = appStatusOf(
        world.core.view,
        assertPresent(world.core.view.apps.get(first), first),
        world.unixMs,
      );
      this.#trace.push(problem === undefined ? 'no problem' : `${problem.summary} (${problem.cause})`);
    } else if (verb === 'verdict') this.#verdict(first, second);
    else if (verb === 'agent-kills') {
      const [taskId = ''] = this.#tasks([first]);
      const message = 'Health check failed (3 of 3): its command exited with status 1: no such file';
      cluster.update(taskId, 'TASK_RUNNING', { healthy: false, message });
      cluster.update(taskId, 'TASK_KILLED', { healthy: false });
    } else this.#changeAgent(verb, first, second);
  }

  #verdict(id: string, number: string | undefined): void {
    const world = this.#world;
    world.settle();
    const { view } = world.core;
    const app = buildAppReport(view, assertPresent(view.apps.get(id), id), world.unixMs);
    const version = app.versions.find((one) => String(one.number) === number)?.version;
    const { code, message } = version === undefined ? app.verdict : judgeChange(app, version);
    const label = version === undefined ? `${app.state}, ${app.ready} ready` : `v${number}`;
    this.#trace.push(`${code} (${label}): ${message}`);
  }

  #rollBack(id: string, force: boolean): number | undefined {
    const versions = this.#world.core.view.versionsOf(id);
    const target = previousReleaseOf(versions);
    if (target === undefined) {
      this.#trace.push('no earlier healthy release');
      return undefined;
    }
    const spec = toRollbackSpec(target.spec, versions[0]?.spec ?? target.spec);
    return this.#ask({ type: 'apps', apps: [this.#change(id, spec)], force });
  }

  #ask(change: ServicesChange): number {
    return this.#world.ask(change);
  }

  #wait(text: string): void {
    const ms = parseDuration(text);
    if (isRejection(ms)) throw new Error(ms.message);
    this.#world.advance(ms);
  }

  /* -------------------------------------------------------------- agents */

  #addAgent(word: string): void {
    const [name = '', ...attributes] = word.split(/[:,]/);
    const { cpus = '100', ...others } = Object.fromEntries(attributes.map((it) => it.split('=')));
    this.#world.cluster.addAgent(name, Number(cpus), others);
    const facts = { id: name, host: name, isDraining: false, attributes: [] };
    this.#world.post({ kind: 'agents', changed: [facts], gone: [], isWhole: false });
  }

  #changeAgent(verb: string, name: string, time: string | undefined): void {
    const { cluster } = this.#world;
    if (verb === 'silent') cluster.loseAgent(name, 'unreachable');
    else if (verb === 'gone') cluster.loseAgent(name, 'gone');
    else if (verb === 'back') cluster.returnAgent(name);
    else if (verb === 'drain') this.#drain(name);
    else if (verb === 'leaves') this.#leaves(name, time ?? '');
    else throw new Error(`unknown command: ${verb}`);
  }

  #drain(name: string): void {
    const { cluster } = this.#world;
    assertPresent(cluster.agents.get(name), name).standing = 'draining';
    const facts = { id: name, host: name, isDraining: true, attributes: [] };
    this.#world.post({ kind: 'agents', changed: [facts], gone: [], isWhole: false });
    for (const task of [...cluster.tasks.values()])
      if (task.agentId === name) cluster.update(task.id, 'TASK_KILLED', { reason: 'REASON_AGENT_DRAINING' });
  }

  #leaves(name: string, time: string): void {
    const ms = parseDuration(time);
    if (isRejection(ms)) throw new Error(ms.message);
    const unavailableAt = this.#world.unixMs + ms;
    const facts = { id: name, host: name, isDraining: false, attributes: [], unavailableAt };
    const offer = {
      id: { value: `inverse-${name}` },
      framework_id: { value: 'services' },
      agent_id: { value: name },
      unavailability: { start: { nanoseconds: unavailableAt * 1e6 } },
    };
    this.#world.post(
      { kind: 'agents', changed: [facts], gone: [], isWhole: false },
      { kind: 'inverse-offers', offers: [offer] },
    );
  }

  /* -------------------------------------------------------------- apps */

  #changes(words: readonly string[]): readonly AppChange[] {
    const changes: AppChange[] = [];
    for (const [at, word] of words.entries()) {
      if (!word.startsWith('/')) continue;
      const next = words.findIndex((other, i) => i > at && other.startsWith('/'));
      const own = words.slice(at + 1, next === -1 ? undefined : next);
      const spec = specOf(word, this.#world.core.view.apps.get(word)?.spec ?? appSpec(word), own);
      changes.push({ ...this.#change(word, spec), restarts: own.includes('again') });
    }
    return changes;
  }

  #change(id: string, spec: AppSpec | null): AppChange {
    return { id, spec, basedOn: this.#world.core.view.apps.get(id)?.version ?? null };
  }

  #probe(result: Pick<ProbeResult, 'check' | 'isGood' | 'status' | 'cause'>, words: readonly string[]): void {
    const times = Number(words.find((word) => /^\d+$/.test(word)) ?? 1);
    const names = words.filter((word) => !/^\d+$/.test(word));
    for (let i = 0; i < times; i++) {
      const results = this.#named(names).map(({ id, incarnation }) => ({
        instanceId: id,
        incarnation,
        ...result,
      }));
      this.#world.post({ kind: 'probed', results });
    }
  }

  /* -------------------------------------------------------------- names */

  #named(words: readonly string[]): readonly Instance[] {
    if (words[0] !== 'all') return words.map((name) => this.#instance(name));
    const { view } = this.#world.core;
    const ids = words.length > 1 ? words.slice(1) : [...view.apps.keys()];
    return ids.flatMap((id) => [...view.instancesOf(id).values()]).filter(({ phase }) => phase !== 'stopping');
  }

  #tasks(words: readonly string[]): readonly string[] {
    if (words[0] === 'all') return this.#named(words).flatMap(liveTaskIds);
    return words.flatMap((word) => {
      const [name = '', container] = word.split('.');
      const ids = liveTaskIds(this.#instance(name));
      return ids.filter((id) => container === undefined || parseTaskId(id)?.container === container);
    });
  }

  #instance(name: string): Instance {
    const id = this.#instances[Number(name.slice(1)) - 1];
    const { view } = this.#world.core;
    const found = [...view.apps.keys()]
      .map((app) => view.instancesOf(app).get(id ?? ''))
      .find((it) => it !== undefined);
    return assertPresent(found, `no instance ${name}`);
  }

  #nameOf(instanceId: string): string {
    const at = this.#instances.indexOf(instanceId);
    return `i${at === -1 ? this.#instances.push(instanceId) : at + 1}`;
  }

  #versionOf(appId: string, version: string): string {
    const known = this.#versions.get(appId) ?? [];
    this.#versions.set(appId, known);
    const at = known.indexOf(version);
    return `${appId}@${at === -1 ? known.push(version) : at + 1}`;
  }

  #describe(instance: Instance): string {
    const { id, appId, incarnation, configId, place, isReady } = instance;
    if (instance.finished)
      return `${this.#nameOf(id)} ${this.#versionOf(appId, configId)} ${instance.finished.outcome}`;
    const where = place === undefined ? '' : ` on ${place.agentId}`;
    const task = incarnation === 1 ? '' : `, task ${incarnation}`;
    const ready = isReady ? ', ready' : '';
    return `${this.#nameOf(id)} ${this.#versionOf(appId, configId)} ${marathonConditionOf(instance)}${where}${task}${ready}`;
  }

  /* -------------------------------------------------------------- the trace */

  #see(effect: ServicesEffect): void {
    if (effect.type === 'persist') return;
    if (effect.kind === 'accept')
      for (const taskId of effect.taskIds) this.#trace.push(this.#taskLine('launch', taskId));
    else if (effect.kind === 'kill') this.#trace.push(this.#taskLine('kill', effect.taskId));
    else if (effect.kind === 'log' && effect.level === 'warn') this.#trace.push(`warns: ${effect.message}`);
    else if (effect.kind === 'accept-inverse') this.#trace.push('accepts that the agent leaves');
    else if (effect.kind === 'publish') this.#tell(effect.event);
  }

  #taskLine(verb: string, taskId: string): string {
    const { container, incarnation, instanceId: id = '' } = parseTaskId(taskId) ?? {};
    const name = container === undefined ? this.#nameOf(id) : `${this.#nameOf(id)}.${container}`;
    const appId = `/${id.slice(0, id.indexOf('.instance')).replaceAll('_', '/')}`;
    const instance = this.#world.core.view.instancesOf(appId).get(id);
    const version = instance === undefined ? appId : this.#versionOf(appId, instance.configId);
    return `${verb} ${version}: ${name}${incarnation === 1 ? '' : ` (task ${incarnation})`}`;
  }

  #tell({ type, body }: PublishedEvent): void {
    if (type === 'instance_changed_event' && body.condition === 'Scheduled') this.#nameOf(String(body.instanceId));
    if (type === 'deployment_success') this.#trace.push('deployed');
    if (type === 'deployment_failed') this.#trace.push(`deployment failed: ${body.reason}`);
    if (type === 'app_terminated_event') this.#trace.push(`${body.appId} is gone`);
    if (type === 'rollout_changed_event' && !ROUTINE.has(String(body.state)))
      this.#trace.push(`rollout of ${body.appId}: ${body.state}`);
  }

  #wordOf(answer: AppChangeResult | undefined): string | undefined {
    if (answer === undefined) return 'no answer';
    if (answer.type === 'deployed' || answer.type === 'done') return undefined;
    if (answer.type === 'refused') return `refused ${answer.status}: ${answer.message}`;
    return answer.type === 'unknown' ? `unknown: ${answer.what}` : answer.type;
  }
}

/** Merges consecutive launches or kills into one line. */
function joined(trace: readonly string[]): readonly string[] {
  const lines: { readonly head: string; readonly names: string[] }[] = [];
  for (const line of trace) {
    const [, head = line, name] = /^((?:launch|kill) .*): (.*)$/.exec(line) ?? [];
    const last = lines.at(-1);
    if (name !== undefined && last?.head === head) last.names.push(name);
    else lines.push({ head, names: name === undefined ? [] : [name] });
  }
  const byNumber = (a: string, b: string): number => Number.parseInt(a.slice(1), 10) - Number.parseInt(b.slice(1), 10);
  return lines.map(({ head, names }) => (names.length === 0 ? head : `${head}: ${names.sort(byNumber).join(' ')}`));
}

/** Applies the script's abbreviated `key=value` settings to an app definition. */
function specOf(id: string, before: AppSpec, words: readonly string[]): AppSpec {
  const spec: Record<string, unknown> = { ...before, id };
  for (const word of words) {
    const [key = '', value = ''] = word.split('=');
    const strategy = (spec.upgradeStrategy ?? {}) as AppSpec['upgradeStrategy'];
    const rollout = { ...NO_ROLLOUT, ...((spec.rollout ?? {}) as Partial<RolloutSpec>) };
    if (key === 'min') spec.upgradeStrategy = { ...strategy, minimumHealthCapacity: Number(value) };
    else if (key === 'over') spec.upgradeStrategy = { ...strategy, maximumOverCapacity: Number(value) };
    else if (key === 'needs') spec.dependencies = value.split(',');
    else if (key === 'spread') spec.constraints = [[value, 'GROUP_BY']] satisfies Constraint[];
    else if (key === 'http') spec.healthChecks = [httpCheck(value === '' ? {} : { gracePeriodSeconds: Number(value) })];
    else if (key === 'patient') spec.healthChecks = [httpCheck({ gracePeriodSeconds: UNLIMITED_GRACE_SECONDS })];
    else if (key === 'route') spec.routes = [{ url: 'http://a.test' }];
    else if (key === 'checks') spec.healthChecks = checksOf(value);
    else if (key === 'harmless') spec.healthChecks = [httpCheck({ gracePeriodSeconds: 60, maxConsecutiveFailures: 0 })];
    else if (key === 'readiness')
      spec.readinessChecks = [{ name: 'ready', portName: 'http', path: value.replace(/^/, '/') }];
    else if (key === 'min-healthy') spec.rollout = { ...rollout, minHealthySeconds: Number(value) };
    else if (key === 'pod') Object.assign(spec, podOf(value.split(',')));
    else if (key === 'canary') spec.rollout = { ...rollout, canary: Number(value) };
    else if (key === 'deadline') spec.rollout = { ...rollout, deadlineSeconds: Number(value) };
    else if (key === 'on-failure') spec.rollout = { ...rollout, onFailure: value };
    else if (key === 'drain') spec.rollout = { ...rollout, drainSeconds: Number(value) };
    else if (key === 'unreachable') spec.unreachableStrategy = unreachableOf(value);
    else if (key === 'version') spec.env = { VERSION: value };
    else if (value !== '') spec[key] = /^[\d.]+$/.test(value) ? Number(value) : value;
  }
  return spec as unknown as AppSpec;
}

/** "none", or a list of "command" and of paths without their slash. These checks have no grace period. */
function checksOf(text: string): AppSpec['healthChecks'] {
  if (text === 'none') return [];
  return text
    .split(',')
    .map((word) => (word === 'command' ? COMMAND_CHECK : httpCheck({ path: `/${word}`, gracePeriodSeconds: 0 })));
}

function podOf(words: readonly string[]): Partial<AppSpec> {
  const nameOf = (word: string) => word.replace('!', '');
  return podKeys(words.map(nameOf), words.filter((word) => word.endsWith('!')).map(nameOf));
}

/** Parses "disabled", or the seconds until replacement and until expunging, such as "0,60". */
function unreachableOf(text: string): AppSpec['unreachableStrategy'] {
  if (text === 'disabled') return text;
  const [inactiveAfterSeconds = 0, expungeAfterSeconds = 0] = text.split(',').map(Number);
  return { inactiveAfterSeconds, expungeAfterSeconds };
}
