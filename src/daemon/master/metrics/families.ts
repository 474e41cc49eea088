/** Maps Mesos metrics to Prometheus metric families. See src/daemon/metrics/DESIGN.md. */
import type { MesosMetricFamily } from '../../metrics/mesos-families.js';

const MESSAGES =
  'register_framework reregister_framework unregister_framework deactivate_framework kill_task status_update_acknowledgement ' +
  'resource_request launch_tasks decline_offers revive_offers suppress_offers reconcile_tasks reconcile_operations ' +
  'framework_to_executor operation_status_update_acknowledgement register_slave reregister_slave unregister_slave status_update ' +
  'exited_executor update_slave executor_to_framework operation_status_update';

/** The families that every master exports. */
export const MASTER_FAMILIES: readonly MesosMetricFamily[] = [
  {
    name: 'mesoctl_master_is_leader',
    help: 'Whether this master is the leader. Only the leader reports cluster metrics.',
    metric: 'master/elected',
  },
  { name: 'mesoctl_master_voters', help: 'Voting masters.', metric: 'registrar/log/ensemble_size' },
  {
    name: 'mesoctl_master_registry_size_bytes',
    help: 'Size of the registry on the disk of this master.',
    metric: 'registrar/registry_size_bytes',
  },
  {
    name: 'mesoctl_master_registry_waiting_operations',
    help: 'Registry operations that are not yet committed.',
    metric: 'registrar/queued_operations',
  },
  {
    name: 'mesoctl_master_waiting_requests',
    help: 'HTTP requests waiting for a response.',
    metric: 'master/event_queue_http_requests',
  },
];

/** The families that only the leader exports. */
export const CLUSTER_FAMILIES: readonly MesosMetricFamily[] = [
  {
    name: 'mesoctl_master_stream_subscribers',
    help: 'Event stream subscribers, by API.',
    metric: 'master/*_event_stream_subscribers',
    label: 'api',
    values: 'operator extension',
  },
  {
    name: 'mesoctl_master_tasks_ended_total',
    help: 'Terminated tasks, by final state.',
    metric: 'master/tasks_*',
    label: 'state',
    values: 'finished failed killed lost error dropped gone gone_by_operator',
  },
  { name: 'mesoctl_master_offers', help: 'Outstanding offers.', metric: 'master/outstanding_offers' },
  { name: 'mesoctl_master_claims', help: 'Claims of frameworks that wait for resources.', metric: 'master/claims' },
  {
    name: 'mesoctl_master_claimed_agents',
    help: 'Agents that are chosen for a claim.',
    metric: 'master/claimed_agents',
  },
  {
    name: 'mesoctl_master_claims_expired_total',
    help: 'Claims that were neither repeated nor released.',
    metric: 'master/claims_expired',
  },
  {
    name: 'mesoctl_master_tasks_preempted_total',
    help: 'Tasks that were killed for a claim.',
    metric: 'master/tasks_preempted',
  },
  {
    name: 'mesoctl_master_offer_filters',
    help: 'Active offer filters.',
    metric: 'allocator/mesos/offer_filters/active',
  },
  {
    name: 'mesoctl_master_operations',
    help: 'Reservation and volume operations in progress, by state.',
    metric: 'master/operations/*',
    label: 'state',
    values: 'pending recovering',
  },
  {
    name: 'mesoctl_master_operations_ended_total',
    help: 'Completed reservation and volume operations, by final state.',
    metric: 'master/operations/*',
    label: 'state',
    values: 'finished failed error dropped gone_by_operator',
  },
  { name: 'mesoctl_master_agents_admitted_total', help: 'Agent registrations.', metric: 'master/slave_registrations' },
  {
    name: 'mesoctl_master_agents_returned_total',
    help: 'Agent re-registrations.',
    metric: 'master/slave_reregistrations',
  },
  {
    name: 'mesoctl_master_agents_removed_total',
    help: 'Removed agents, by reason: unhealthy, unregistered, or replaced by a newly registered agent.',
    metric: 'master/slave_removals/reason_*',
    label: 'reason',
    values: 'unhealthy unregistered registered',
  },
  {
    name: 'mesoctl_master_agents_lost_total',
    help: 'Agents that became unreachable.',
    metric: 'master/slave_unreachable_completed',
  },
  {
    name: 'mesoctl_master_messages_total',
    help: 'Messages received from frameworks and agents.',
    metric: 'master/messages_*',
    label: 'message',
    values: MESSAGES,
  },
  {
    name: 'mesoctl_master_invalid_messages_total',
    help: 'Messages that were refused or ignored.',
    metric: 'master/invalid_*',
    label: 'message',
    values:
      'scheduler_calls status_updates status_update_acknowledgements operation_status_updates ' +
      'operation_status_update_acknowledgements framework_to_executor_messages executor_to_framework_messages',
  },
  {
    name: 'mesoctl_master_dropped_messages_total',
    help: 'Messages dropped because the sending agent was not registered.',
    metric: 'master/dropped_messages',
  },
];
