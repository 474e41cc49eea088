package mesoctl;

import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import mesoctl.generated.Mesos;
import mesoctl.generated.Mesos.AgentID;
import mesoctl.generated.Mesos.ExecutorID;
import mesoctl.generated.Mesos.ExecutorInfo;
import mesoctl.generated.Mesos.FrameworkID;
import mesoctl.generated.Mesos.Resource;

/** Remembers the resources of a framework's executors, which each later task must repeat exactly. It is thread-safe. */
final class RunningExecutors {
    private record Key(AgentID agent, ExecutorID executor) {}

    private final Masters masters;
    private final Map<Key, List<Resource>> known = new ConcurrentHashMap<>();

    RunningExecutors(Masters masters) {
        this.masters = masters;
    }

    /** Returns false if a launch with other resources may be in flight. A later offer shows whether it was. */
    boolean add(AgentID agent, ExecutorID executor, List<Resource> resources) {
        return known.merge(new Key(agent, executor), resources, (old, now) -> old.equals(now) ? old : null) != null;
    }

    /** Forgets one executor, or with null all those of the agent. */
    void forget(AgentID agent, ExecutorID executor) {
        if (executor == null) known.keySet().removeIf(key -> key.agent.equals(agent));
        else known.remove(new Key(agent, executor));
    }

    /** Returns the resources of an executor that the offer lists. After a restart, only the master knows them. */
    Optional<List<Resource>> find(Mesos.Offer offer, ExecutorID executor) {
        var key = new Key(offer.agentId(), executor);
        try {
            if (!known.containsKey(key)) load(offer.frameworkId());
            return Optional.ofNullable(known.get(key));
        } catch (MesoctlException.Unavailable e) {
            return Optional.empty();
        }
    }

    private void load(FrameworkID framework) {
        var response = masters.call("GET_EXECUTORS", Deadline.after(Masters.RESPONSE_TIMEOUT));
        for (var entry : response.at("/get_executors/executors")) {
            var info = new ExecutorInfo(entry.withObject("/executor_info"));
            if (!framework.equals(info.frameworkId())) continue;
            var resources = info.resources().stream()
                    .map(one ->
                            one.reservations().isEmpty() ? one : Resources.withReservations(one, one.reservations()));
            known.put(new Key(new AgentID(entry.withObject("/agent_id")), info.executorId()), resources.toList());
        }
    }
}
