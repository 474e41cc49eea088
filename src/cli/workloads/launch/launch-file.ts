/**
 * Parses the JSON or YAML input of `task launch --file`: a TaskInfo, a list of them, or a TaskGroupInfo, as accepted by
 * `mesos-execute`. Pure, except for the random part of IDs.
 */
import { isRejection, type Rejection } from '../../../base/rejection.js';
import { isMap, isSeq, type Node } from '../../../base/text/yaml.js';
import { validateAndUpgradeResources } from '../../../offers/resources/resource-text.js';
import { Resources } from '../../../offers/resources/resources.js';
import { replaceControlChars } from '../../../views/text/width.js';
import * as mesos from '../../../wire/gen/mesos.js';
import { namedNetworks } from '../../../wire/named-networks.js';
import { isSystemContainer } from '../../../wire/system-container.js';
import { validateTaskInfo } from '../../../wire/validation/task.js';
import {
  buildRequestedResources,
  type RequestedResources,
  splitResourcesWithDefaults,
} from '../../shared/args/task-resources.js';
import {
  generateIdFromLabel,
  type LaunchSpec,
  type PlacementRequirements,
  type TaskOrGroupPlan,
  type TaskPlan,
} from './launch-part.js';
import { YamlProtobufReader } from './message-reader.js';

export interface LaunchFileOptions {
  /** File name for messages. */
  readonly file: string;
  readonly role: string;
  readonly userName: string;
}

/** A task from the file and its placement requirements. */
interface FileTask {
  readonly plan: TaskPlan;
  readonly need: PlacementRequirements;
}

/** Maximum length of a group's label, which joins the names of its tasks. */
const MAX_LABEL = 60;

type Item = Node | null | undefined;

/** Parses a launch file. Throws BAD_INPUT if it is invalid or defines no tasks. */
export function parseLaunchFile(text: string, { file, role, userName }: LaunchFileOptions): LaunchSpec {
  const reader = new YamlProtobufReader(text, file);
  const root = reader.root;
  const items = isSeq(root) ? root.items.map((item) => item as Item) : [root];
  if (items.length === 0 || root === null) throw reader.errorAt(root, 'the file defines no tasks');
  const ids = new Set<string>();
  const parts = items.map((item) => readPart(reader, item, role, ids));
  const [first, ...others] = parts;
  return { name: first === undefined || others.length > 0 ? file : first.label, user: userName, role, parts };
}

function readPart(reader: YamlProtobufReader, item: Item, role: string, ids: Set<string>): TaskOrGroupPlan {
  const members = isMap(item) ? item.get('tasks', true) : undefined;
  if (!isMap(item) || members === undefined) {
    const { need, plan } = readTask(reader, item, role, ids);
    return { label: plan.label, need, tasks: [plan], isGroup: false };
  }
  const other = item.items.find(({ key }) => String(key) !== 'tasks');
  if (other !== undefined)
    throw reader.errorAt(other.key as Item, `unknown field "${String(other.key)}": a task group has only "tasks"`);
  if (!isSeq(members) || members.items.length === 0) throw reader.errorAt(members, '"tasks" must be a non-empty list');
  const tasks = members.items.map((member) => readTask(reader, member as Item, role, ids));
  const plans = tasks.map(({ plan }) => plan);
  return {
    label: plans
      .map(({ label }) => label)
      .join('+')
      .slice(0, MAX_LABEL),
    need: needOfAll(tasks, role),
    tasks: plans,
    isGroup: true,
  };
}

function readTask(reader: YamlProtobufReader, item: Item, role: string, ids: Set<string>): FileTask {
  const unnamed = { value: '' };
  const info = reader.read(item, mesos.TaskInfo, { task_id: unnamed, agent_id: unnamed });
  const { agent_id, resources = [], task_id, ...rest } = info;
  const at = (name: string) => reader.fieldOf(item, name);
  if (info.executor !== undefined)
    throw reader.errorAt(at('executor'), '"executor" is not supported by task launch: use "command"');
  if (info.command === undefined) throw reader.errorAt(at('command'), 'the task has no "command"');
  if (agent_id.value !== '')
    throw reader.errorAt(at('agent_id'), '"agent_id" must be omitted: the agent is chosen automatically');
  if (task_id.value !== '' && ids.has(task_id.value))
    throw reader.errorAt(at('task_id'), `duplicate task ID ${task_id.value}`);
  ids.add(task_id.value);
  reader.check(item, validateTaskInfo({ ...info, task_id: task_id.value === '' ? { value: 'new' } : task_id }));
  const wanted = reader.check(at('resources'), wantedOf(resources, role));
  const { command, container, name } = info;
  return {
    need: { ...wanted, ...containerRequirements(container), role },
    plan: {
      label: replaceControlChars(name),
      wanted: buildRequestedResources(wanted, false),
      ports: [],
      isPrepared:
        command.uris !== undefined || container?.mesos?.image !== undefined || container?.docker !== undefined,
      describe: () => ({ ...rest, task_id: task_id.value === '' ? { value: generateIdFromLabel(name) } : task_id }),
    },
  };
}

/** Validates the listed resources and fills in the same defaults as the flags. */
function wantedOf(listed: readonly mesos.Resource[], role: string): RequestedResources | Rejection {
  const checked = validateAndUpgradeResources(listed);
  return isRejection(checked) ? checked : splitResourcesWithDefaults(checked, role);
}

function containerRequirements(
  container: mesos.ContainerInfo | undefined,
): Pick<PlacementRequirements, 'network' | 'runtime'> {
  const names = namedNetworks(container).flatMap(({ name }) => name ?? []);
  const name = isSystemContainer(container) ? 'lxc' : 'docker';
  return {
    network: { names, ports: [], hostname: undefined },
    runtime: container?.type === 'DOCKER' ? { name, parameters: [] } : undefined,
  };
}

/** Sums the requirements of a group's tasks, which must all fit on one agent. */
function needOfAll(tasks: readonly FileTask[], role: string): PlacementRequirements {
  const needs = tasks.map(({ need }) => need);
  const sum = (name: keyof RequestedResources['amounts']) =>
    needs.reduce((total, { amounts }) => total + (amounts[name] ?? 0), 0);
  const others = Resources.sum(needs.map((need) => need.others ?? Resources.empty));
  const names = [...new Set(needs.flatMap(({ network }) => network.names))];
  return {
    amounts: { cpus: sum('cpus'), mem: sum('mem'), disk: sum('disk'), gpus: sum('gpus') },
    ...(others.isEmpty ? {} : { others }),
    network: { names, ports: [], hostname: undefined },
    runtime: needs.find(({ runtime }) => runtime !== undefined)?.runtime,
    role,
  };
}
