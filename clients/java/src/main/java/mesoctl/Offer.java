package mesoctl;

import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Function;
import java.util.function.Predicate;
import mesoctl.generated.Mesos;
import mesoctl.generated.Mesos.Call;
import mesoctl.generated.Mesos.CallAccept;
import mesoctl.generated.Mesos.CallDecline;
import mesoctl.generated.Mesos.CallType;
import mesoctl.generated.Mesos.ExecutorID;
import mesoctl.generated.Mesos.ExecutorInfo;
import mesoctl.generated.Mesos.Filters;
import mesoctl.generated.Mesos.Label;
import mesoctl.generated.Mesos.Labels;
import mesoctl.generated.Mesos.OfferOperation;
import mesoctl.generated.Mesos.OfferOperationLaunch;
import mesoctl.generated.Mesos.OfferOperationType;
import mesoctl.generated.Mesos.Resource;
import mesoctl.generated.Mesos.ResourceDiskInfo;
import mesoctl.generated.Mesos.ResourceDiskInfoPersistence;
import mesoctl.generated.Mesos.ResourceReservationInfo;
import mesoctl.generated.Mesos.ResourceReservationInfoType;
import mesoctl.generated.Mesos.TaskInfo;
import mesoctl.generated.Mesos.VolumeMode;

/**
 * Resources of one agent. Requesting the next event sends the offer's launches as one ACCEPT. An offer without
 * launches is then declined, unless it is held. It is thread-safe.
 *
 * <p>The methods for reservations and volumes queue an operation before the launches, and add its product to the offer.
 * They return false if the offer lacks the resources.
 */
public final class Offer implements SchedulerEvent {
    private final Driver driver;
    private final Subscription subscription;
    private final Mesos.Offer info;
    private final RemainingOffer remaining;
    private final List<TaskInfo> tasks = new ArrayList<>();
    private final List<OfferOperation> queued = new ArrayList<>();
    private final Set<String> volumeIds = new HashSet<>();
    /** The resources of each executor that needs no further charge, or nothing if this offer cannot use it. */
    private final Map<ExecutorID, Optional<List<Resource>>> executors = new HashMap<>();

    private boolean isHeld;
    private boolean isAnswered;

    Offer(Driver driver, Subscription subscription, Mesos.Offer info) {
        this.driver = driver;
        this.subscription = subscription;
        this.info = info;
        remaining = new RemainingOffer(info.resources());
        info.resources().forEach(resource -> volumeIds.add(Resources.volumeId(resource)));
    }

    /** Returns the offer's id, which a {@link SchedulerEvent.Rescind} names. */
    public String id() {
        return info.id().value();
    }

    /** Returns the master's message, with the agent's host name, attributes and resources. */
    public Mesos.Offer info() {
        return info;
    }

    /** Takes CPUs and memory in MB, or nothing if either does not fit. */
    public Optional<Taken> take(double cpus, double mem) {
        return take(Needs.of(cpus, mem));
    }

    /** Takes everything that {@code needs} lists, or nothing if any part does not fit. */
    public Optional<Taken> take(Needs needs) {
        return remaining.take(needs);
    }

    /** Takes a task's resources and, unless the agent already runs the executor, its resources too. */
    public synchronized Optional<ExecutorShare> take(Needs needs, ExecutorInfo executor) {
        var copy = new ExecutorInfo(executor.json().deepCopy());
        var id = Objects.requireNonNull(copy.executorId(), "cannot use an executor without executorId");
        var running = driver.executors();
        if (info.executorIds().contains(id)) executors.computeIfAbsent(id, key -> running.find(info, id));
        var amounts = new HashMap<String, Double>();
        for (var resource : copy.resources()) {
            var scalar = resource.scalar();
            if (scalar == null) throw new IllegalArgumentException("an executor can take only scalar resources");
            if (!executors.containsKey(id)) amounts.merge(resource.name(), scalar.value(), Double::sum);
        }
        return remaining.atomically(() -> {
            var own = take(Needs.of(0, 0).withCustom(amounts).withReservation(needs.reservation()));
            var taken = take(needs);
            if (own.isEmpty() || taken.isEmpty()) return Optional.empty();
            executors.computeIfAbsent(
                    id, key -> own.map(Taken::resources).filter(chosen -> running.add(info.agentId(), id, chosen)));
            return executors.get(id).map(chosen -> new ExecutorShare(taken.get(), copy.resources(chosen)));
        });
    }

    /** Reserves unreserved resources for the offer's role. They outlast the framework until {@link #unreserve}. */
    public synchronized boolean reserve(Map<String, String> labels, Needs needs) {
        var role = info.json().at("/allocation_info/role").asText("*");
        if (labels.isEmpty() || role.equals("*")) {
            throw MesoctlException.of("BAD_INPUT", "cannot reserve: pass a label, and use a role other than *");
        }
        var list = new Labels();
        new TreeMap<>(labels)
                .forEach((key, value) -> list.addLabels(new Label().key(key).value(value)));
        var reservation = new ResourceReservationInfo().type(ResourceReservationInfoType.DYNAMIC);
        reservation.role(role).principal(driver.principal()).labels(list);
        var reserved = takeWhere(needs.withReservation(null), Resources::isUnreserved);
        reserved.replaceAll(resource -> Resources.withReservations(resource, List.of(reservation)));
        return queue("RESERVE", "resources", reserved, resource -> resource);
    }

    /** Unreserves all remaining resources with these labels, except volumes. */
    public synchronized boolean unreserve(Map<String, String> labels) {
        if (labels.isEmpty()) throw MesoctlException.of("BAD_INPUT", "cannot unreserve: pass the reservation's labels");
        var reserved = remaining.takeAll(one -> Resources.hasLabels(one, labels) && Resources.volumeId(one) == null);
        return queue("UNRESERVE", "resources", reserved, resource -> {
            var stack = resource.reservations();
            return Resources.withReservations(resource, stack.subList(0, Math.max(0, stack.size() - 1)));
        });
    }

    /** Creates a volume from a reservation's disk, unless the offer has it. The path is relative to the sandbox. */
    public synchronized boolean createVolume(String id, String path, double megabytes, Map<String, String> labels) {
        if (volumeIds.contains(Objects.requireNonNull(id, "id"))) return false;
        var disk = new ResourceDiskInfo()
                .persistence(new ResourceDiskInfoPersistence().id(id).principal(driver.principal()))
                .volume(new Mesos.Volume().containerPath(path).mode(VolumeMode.RW));
        var needs = Needs.of(0, 0).withDisk(megabytes).withReservation(labels);
        var volumes = takeWhere(
                needs, one -> !Resources.isUnreserved(one) && one.scalar().value() >= megabytes);
        volumes.forEach(volume -> volume.disk(disk));
        if (!volumes.isEmpty()) volumeIds.add(id);
        return queue("CREATE", "volumes", volumes, volume -> volume);
    }

    /** Deletes a volume and its data. Its disk stays reserved. */
    public synchronized boolean destroyVolume(String id) {
        return queue("DESTROY", "volumes", takeWhere(Needs.of(0, 0).withVolume(id), one -> true), volume -> {
            var source = volume.disk().source();
            return volume.disk(source == null ? null : new ResourceDiskInfo().source(source));
        });
    }

    private List<Resource> takeWhere(Needs needs, Predicate<Resource> filter) {
        var taken = remaining.take(needs, filter);
        return new ArrayList<>(taken.map(Taken::resources).orElse(List.of()));
    }

    private boolean queue(String type, String field, List<Resource> resources, Function<Resource, Resource> product) {
        requireUnanswered();
        if (resources.isEmpty()) return false;
        queued.add(new OfferOperation(Json.call(type, Map.of(field, resources))));
        resources.stream().map(product).forEach(remaining::add);
        driver.answerLater(this);
        return true;
    }

    /** Queues tasks, and fills in their agent id. A launch that is lost in a failover yields a terminal update. */
    public synchronized void launch(TaskInfo... launched) {
        requireUnanswered();
        for (var task : launched) {
            Objects.requireNonNull(task.taskId(), "cannot launch a task without taskId");
            tasks.add(new TaskInfo(task.json().deepCopy()).agentId(info.agentId()));
        }
        driver.answerLater(this);
    }

    /** Keeps the offer from being declined automatically. Other frameworks cannot use it meanwhile. */
    public synchronized void hold() {
        requireUnanswered();
        isHeld = true;
    }

    /** Accepts the offer now, with the queued operations, these, and the launches. The rest is not filtered. */
    public synchronized void accept(OfferOperation... operations) {
        // Without a filter, an unused offer would return in a busy loop.
        respond(isUnused() && operations.length == 0 ? null : new Filters().refuseSeconds(0), operations);
    }

    private void respond(Filters filters, OfferOperation... operations) {
        requireUnanswered();
        var accept = new CallAccept().addOfferIds(info.id()).operations(queued);
        List.of(operations).forEach(accept::addOperations);
        if (!tasks.isEmpty()) {
            var launch = new OfferOperationLaunch().taskInfos(tasks);
            accept.addOperations(
                    new OfferOperation().type(OfferOperationType.LAUNCH).launch(launch));
        }
        try {
            answer(new Call().type(CallType.ACCEPT).accept(accept.filters(filters)));
        } catch (MesoctlException.Invalid e) {
            // The master has not consumed the offer.
            sendDecline(null);
            throw e;
        }
    }

    /** Sends the queued launches now, and declines the remaining resources for the given time. */
    public synchronized void decline(Duration refuseFor) {
        requireUnanswered();
        var filters = new Filters().refuseSeconds(refuseFor.getSeconds() + refuseFor.getNano() / 1e9);
        if (isUnused()) sendDecline(filters);
        else respond(filters);
    }

    @Override
    public String toString() {
        return "Offer" + info;
    }

    synchronized boolean hasTask(String taskId) {
        return tasks.stream().anyMatch(task -> task.taskId().value().equals(taskId));
    }

    synchronized void flush(boolean declinesUnused) {
        if (isAnswered) return;
        if (!isUnused()) {
            accept();
        } else if (declinesUnused && !isHeld) {
            sendDecline(null);
        }
    }

    private boolean isUnused() {
        return tasks.isEmpty() && queued.isEmpty();
    }

    private void sendDecline(Filters filters) {
        var decline = new CallDecline().addOfferIds(info.id()).filters(filters);
        answer(new Call().type(CallType.DECLINE).decline(decline));
    }

    private void answer(Call call) {
        isAnswered = true;
        driver.sendOn(subscription, call);
    }

    private void requireUnanswered() {
        if (isAnswered) {
            throw new IllegalStateException("offer " + id() + " is already accepted or declined; hold() keeps it");
        }
    }
}
