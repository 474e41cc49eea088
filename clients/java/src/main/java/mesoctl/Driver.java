package mesoctl;

import com.fasterxml.jackson.databind.JsonNode;
import java.io.IOException;
import java.net.http.HttpResponse;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import mesoctl.SchedulerEvent.Disconnected;
import mesoctl.SchedulerEvent.InverseOffer;
import mesoctl.SchedulerEvent.OperationUpdate;
import mesoctl.SchedulerEvent.Rescind;
import mesoctl.SchedulerEvent.Subscribed;
import mesoctl.SchedulerEvent.Update;
import mesoctl.generated.Mesos;
import mesoctl.generated.Mesos.Call;
import mesoctl.generated.Mesos.CallKill;
import mesoctl.generated.Mesos.CallReconcile;
import mesoctl.generated.Mesos.CallReconcileTask;
import mesoctl.generated.Mesos.CallSubscribe;
import mesoctl.generated.Mesos.CallType;
import mesoctl.generated.Mesos.EventType;
import mesoctl.generated.Mesos.FrameworkInfo;
import mesoctl.generated.Mesos.MasterInfo;
import mesoctl.generated.Mesos.TaskInfo;

/**
 * Keeps a framework subscribed on a daemon thread, which runs no user code, so a slow handler delays no failover.
 *
 * <p>Calls are sent one at a time, and therefore arrive in order. A call with an unknown outcome closes its
 * subscription. The master rejects the old stream id afterwards, so the call cannot overtake the reconciliation.
 */
final class Driver {
    private static final String PATH = "/api/v1/scheduler";
    private static final int MAX_QUEUED_EVENTS = 10_000;
    private static final int MAX_MISSED_HEARTBEATS = 5;
    private static final double DEFAULT_HEARTBEAT_SECONDS = 15;

    private final Transport transport;
    private final Masters masters;
    private final Duration timeout;
    private final StoreLease lease;
    private final RunningExecutors executors;
    private final Thread thread = new Thread(this::run, "mesoctl-scheduler");
    private final Reconciler reconciler = new Reconciler();
    private final Set<Offer> unanswered = ConcurrentHashMap.newKeySet();
    /** Held during each call. It may be locked before this object's monitor, but never after it. */
    private final ReentrantLock sending = new ReentrantLock(true);

    private volatile JsonNode account;

    // The monitor guards these fields.
    private final Queue<SchedulerEvent> events = new ArrayDeque<>();
    private CallSubscribe subscribe;
    private Subscription subscription;
    private RuntimeException failure;
    private boolean isClosed;
    private boolean isTeardownInFlight;

    Driver(
            Transport transport,
            Masters masters,
            Duration timeout,
            FrameworkInfo framework,
            Collection<CallReconcileTask> tasks,
            StoreLease lease) {
        this.transport = transport;
        this.masters = masters;
        this.timeout = timeout;
        this.lease = lease;
        executors = new RunningExecutors(masters);
        subscribe = new CallSubscribe().frameworkInfo(framework);
        tasks.forEach(task -> reconciler.track(task.taskId(), task.agentId()));
    }

    void start() {
        thread.setDaemon(true);
        thread.start();
    }

    synchronized void close() {
        isClosed = true;
        if (subscription != null) subscription.stream().close("the scheduler is closed");
        thread.interrupt();
        notifyAll();
    }

    synchronized boolean isClosed() {
        return isClosed;
    }

    /** Returns the latest subscription, or null before the first. */
    synchronized Subscription subscription() {
        return subscription;
    }

    /** Returns the next event, or null once the deadline has passed or the driver is closed. */
    synchronized SchedulerEvent nextEvent(Deadline deadline) {
        await(() -> !events.isEmpty(), deadline);
        if (isClosed) return null;
        if (events.isEmpty() && failure != null) throw failure;
        notifyAll();
        return events.poll();
    }

    RunningExecutors executors() {
        return executors;
    }

    /** Returns the principal that the framework's reservations and volumes must name, or null. */
    String principal() {
        var own = framework().principal();
        if (own != null) return own;
        if (account == null) account = masters.call("WHOAMI", Deadline.after(timeout));
        return account.at("/whoami/principal").textValue();
    }

    /** Sends a call of the extension API with the framework's id and, by default, its first role. */
    JsonNode callForRole(String type, JsonObject body, Map<String, ?> fields) {
        var deadline = Deadline.after(timeout);
        if (awaitSubscription(deadline) == null) throw notSubscribed(type);
        var framework = framework();
        body.set("framework_id", framework.id()).set("role", framework.json().at("/roles/0"));
        fields.forEach(body::set);
        return masters.call(Json.call(type, body), deadline);
    }

    private FrameworkInfo framework() {
        return subscribeCall().subscribe().frameworkInfo();
    }

    void requireLease() {
        if (lease == null || lease.isHeld() || isClosed()) return;
        throw MesoctlException.of("REFUSED", "cannot schedule: the lease " + lease.id() + " is lost. Take it again");
    }

    private Map<String, String> withLease(Map<String, String> headers) {
        var all = new HashMap<>(headers);
        if (lease != null) all.put("Mesoctl-Lease", lease.id());
        return all;
    }

    void answerLater(Offer offer) {
        unanswered.add(offer);
    }

    void answerOffers(boolean declinesUnused) {
        for (var offer : unanswered) {
            // With the offer's monitor held, a concurrent close() waits for the ACCEPT, and no launch() is missed.
            synchronized (offer) {
                offer.flush(declinesUnused);
                unanswered.remove(offer);
            }
        }
    }

    /** Tracks a task, and sends its launch now if that is still queued. */
    void track(String taskId) {
        sendLaunchOf(taskId);
        reconciler.track(taskId);
    }

    private void sendLaunchOf(String taskId) {
        unanswered.stream().filter(offer -> offer.hasTask(taskId)).forEach(offer -> offer.flush(false));
    }

    void kill(CallKill kill) {
        // The KILL must not overtake the task's launch.
        sendLaunchOf(kill.taskId().value());
        reconciler.onKill(kill);
        call(killCall(kill));
    }

    private static Call killCall(CallKill kill) {
        return new Call().type(CallType.KILL).kill(kill);
    }

    /** Sends a call on the current or next subscription, and repeats it after a failover if that is safe. */
    void call(Call call) {
        var name = call.typeAsString();
        var deadline = Deadline.after(timeout);
        boolean isTeardown = call.type() == CallType.TEARDOWN;
        boolean isRepeatable = call.type() != CallType.ACCEPT && call.type() != CallType.MESSAGE;
        boolean wasSent = false;
        while (!wasSent || isRepeatable && !deadline.hasPassed()) {
            var current = awaitSubscription(deadline);
            if (current == null) break;
            if (sendOn(current, call)) return;
            wasSent = true;
        }
        if (wasSent && isTeardown && isClosed()) return;
        if (wasSent) throw MesoctlException.outcomeUnknown(name, new IOException("the subscription was lost"));
        throw notSubscribed(name);
    }

    private RuntimeException notSubscribed(String name) {
        if (isClosed()) return new IllegalStateException("cannot send " + name + ": the scheduler is closed");
        return MesoctlException.of(
                "NO_LEADER", "cannot send " + name + ": no master accepted the subscription in time");
    }

    /** Sends a call once. Returns false if the subscription is lost, and throws if the master rejects the call. */
    boolean sendOn(Subscription target, Call call) {
        var launched = launchedBy(call);
        launched.forEach(task -> reconciler.onLaunch(task.taskId(), task.agentId()));
        boolean isConfirmed = false;
        try {
            sending.lockInterruptibly();
            try {
                isConfirmed = target.stream().isOpen() && post(target, call);
                return isConfirmed;
            } finally {
                sending.unlock();
            }
        } catch (InterruptedException e) {
            throw MesoctlException.interrupted(e);
        } finally {
            if (!isConfirmed) {
                launched.forEach(task -> reconciler.schedule(task.taskId().value()));
            }
        }
    }

    private boolean post(Subscription target, Call call) {
        var stream = target.stream();
        var name = call.typeAsString();
        call.frameworkId(target.frameworkId());
        var update = call.updateFramework();
        if (update != null && update.frameworkInfo() != null) {
            update.frameworkInfo().id(target.frameworkId());
        }
        var message =
                new Transport.Message("POST", PATH, call, withLease(Map.of("Mesos-Stream-Id", target.streamId())));
        var isReplaced = successorCheck(target, Duration.ZERO);
        if (call.type() == CallType.TEARDOWN) setTeardownInFlight(true);
        HttpResponse<byte[]> response;
        try {
            response = transport.send(
                    target.master(),
                    message,
                    Masters.RESPONSE_TIMEOUT,
                    () -> !stream.isOpen() || isReplaced.getAsBoolean());
        } catch (IOException e) {
            stream.close(name + " failed: " + e);
            return false;
        } catch (RuntimeException e) {
            if (isClosed()) return false;
            stream.close(name + " failed: " + e);
            throw e;
        }
        if (response.statusCode() < 300) return confirm(target, call);
        if (call.type() == CallType.TEARDOWN) setTeardownInFlight(false);
        var error = MesoctlException.fromResponse(name, response);
        if (error instanceof MesoctlException.Unavailable || response.statusCode() >= 500) {
            stream.close(error.getMessage());
        }
        // A master that has dropped the subscription responds with 400 or 403, which can overtake the stream's end.
        await(() -> !stream.isOpen(), Deadline.after(Duration.ofSeconds(1)));
        if (stream.isOpen()) throw error;
        return false;
    }

    private synchronized void setTeardownInFlight(boolean value) {
        isTeardownInFlight = value;
    }

    /** Records a call's effect on later subscriptions. Returns false if a resubscription may have missed it. */
    private synchronized boolean confirm(Subscription target, Call call) {
        switch (call.type()) {
            case SUPPRESS, REVIVE -> {
                boolean suppresses = call.type() == CallType.SUPPRESS;
                var named = Json.strings(call.json().at(suppresses ? "/suppress/roles" : "/revive/roles"));
                var before = subscribe.suppressedRoles();
                subscribe.suppressedRoles(subscribe.frameworkInfo().roles().stream()
                        .filter(role -> named.isEmpty() || named.contains(role) ? suppresses : before.contains(role))
                        .toList());
            }
            case UPDATE_FRAMEWORK ->
                subscribe = new CallSubscribe(call.updateFramework().json());
            default -> {
                if (call.type() == CallType.TEARDOWN) close();
                return true;
            }
        }
        return target.stream().isOpen();
    }

    private static List<TaskInfo> launchedBy(Call call) {
        var tasks = new ArrayList<TaskInfo>();
        var reader = JsonObject.listOf(JsonObject.objectOf(TaskInfo::new));
        for (var operation : call.json().at("/accept/operations")) {
            tasks.addAll(reader.apply(operation.at("/launch/task_infos")));
            tasks.addAll(reader.apply(operation.at("/launch_group/task_group/tasks")));
        }
        return tasks;
    }

    private void run() {
        try {
            while (!isClosed()) {
                try {
                    follow();
                } catch (IOException | MesoctlException.Unavailable e) {
                    if (subscription() == null && e instanceof MesoctlException first) throw first;
                    onDisconnected(e.getMessage());
                    Deadline.sleep(Deadline.TICK);
                }
            }
        } catch (InterruptedException e) {
            fail(MesoctlException.interrupted(e));
        } catch (RuntimeException e) {
            fail(e);
        }
    }

    /** Subscribes, and queues events until the subscription is lost. */
    private void follow() throws IOException, InterruptedException {
        var attempts = new ArrayDeque<RecordStream>();
        Supplier<Transport.Message> message = () -> {
            requireLease();
            if (!attempts.isEmpty()) attempts.remove().close("abandoned");
            attempts.add(new RecordStream());
            return new Transport.Message(
                    "POST",
                    PATH,
                    subscribeCall(),
                    withLease(Map.of()),
                    attempts.element().handler());
        };
        try {
            var reply = masters.send("SUBSCRIBE", message, true, Deadline.after(timeout));
            var stream = attempts.element();
            var first = stream.poll(Masters.RESPONSE_TIMEOUT);
            var subscribed = first == null ? null : decode(first).subscribed();
            var streamId = reply.response().headers().firstValue("Mesos-Stream-Id");
            if (subscribed == null || streamId.isEmpty()) throw new IOException("the master did not confirm SUBSCRIBE");
            var masterId = subscribed.json().at("/master_info/id").textValue();
            var current = new Subscription(
                    reply.leader(), masterId, subscribed.frameworkId().value(), streamId.get(), stream);
            onSubscribed(current, subscribed.masterInfo());
            double seconds =
                    Objects.requireNonNullElse(subscribed.heartbeatIntervalSeconds(), DEFAULT_HEARTBEAT_SECONDS);
            var heartbeat = Duration.ofMillis((long) (seconds * 1000));
            while (!isClosed()) {
                dispatch(current, decode(nextRecord(current, heartbeat)));
            }
        } finally {
            attempts.forEach(stream -> stream.close("the subscription was lost"));
        }
    }

    private byte[] nextRecord(Subscription current, Duration heartbeat) throws IOException, InterruptedException {
        var deadline = Deadline.after(heartbeat.multipliedBy(MAX_MISSED_HEARTBEATS));
        var isReplaced = successorCheck(current, heartbeat);
        while (true) {
            requireLease();
            if (reconciler.isDue()) reconcile(current);
            var bytes = current.stream().poll(Deadline.TICK);
            if (bytes != null) return bytes;
            if (deadline.hasPassed()) throw new IOException(current.master() + " has stopped sending heartbeats");
            if (isReplaced.getAsBoolean()) throw new IOException(current.master() + " is no longer the leader");
        }
    }

    /** Runs on the reading thread, so no listed task can finish and be acknowledged first, and then appear lost. */
    private void reconcile(Subscription current) {
        var tasks = reconciler.startRound();
        sendOn(current, new Call().type(CallType.RECONCILE).reconcile(new CallReconcile().tasks(tasks)));
    }

    private OverdueCheck successorCheck(Subscription current, Duration dueIn) {
        return new OverdueCheck(dueIn, () -> masters.hasSuccessor(current.master(), current.masterId()));
    }

    private Mesos.Event decode(byte[] bytes) throws IOException {
        var event = new Mesos.Event(Json.readObject(bytes));
        if (event.type() != EventType.ERROR) return event;
        synchronized (this) {
            // A removed framework cannot resubscribe, which confirms a TEARDOWN whose response was lost.
            if (isTeardownInFlight) close();
        }
        throw MesoctlException.of(
                "REFUSED",
                "the master closed the subscription: " + event.error().message());
    }

    private void dispatch(Subscription current, Mesos.Event event) {
        switch (Objects.requireNonNullElse(event.type(), EventType.UNKNOWN)) {
            case OFFERS -> event.offers().offers().forEach(offer -> publish(new Offer(this, current, offer)));
            case INVERSE_OFFERS ->
                event.inverseOffers().inverseOffers().forEach(offer -> publish(new InverseOffer(offer)));
            case RESCIND -> publish(new Rescind(event.rescind().offerId().value()));
            case RESCIND_INVERSE_OFFER ->
                publish(new Rescind(event.rescindInverseOffer().inverseOfferId().value()));
            case UPDATE -> {
                var update = new Update(event.update().status());
                if (reconciler.withholds(update)) return;
                var kill = reconciler.onUpdate(update);
                if (kill != null) sendOn(current, killCall(kill));
                publish(update);
            }
            case UPDATE_OPERATION_STATUS ->
                publish(new OperationUpdate(event.updateOperationStatus().status()));
            case MESSAGE -> {
                var message = event.message();
                publish(new SchedulerEvent.Message(
                        message.agentId().value(), message.executorId().value(), message.data()));
            }
            case FAILURE -> {
                executors.forget(event.failure().agentId(), event.failure().executorId());
                publish(new SchedulerEvent.Failure(event.failure()));
            }
            default -> {
                // Heartbeats and the events of later releases need no action.
            }
        }
    }

    private synchronized Call subscribeCall() {
        return new Call()
                .type(CallType.SUBSCRIBE)
                .frameworkId(subscribe.frameworkInfo().id())
                .subscribe(subscribe);
    }

    private synchronized void onSubscribed(Subscription current, MasterInfo master) {
        subscribe.frameworkInfo().id(current.frameworkId());
        reconciler.scheduleAll();
        subscription = current;
        isTeardownInFlight = false;
        publish(new Subscribed(current.frameworkId(), master));
    }

    private synchronized void onDisconnected(String reason) {
        events.removeIf(Offer.class::isInstance);
        if (!isTeardownInFlight) publish(new Disconnected(reason));
    }

    private synchronized void fail(RuntimeException error) {
        events.removeIf(Offer.class::isInstance);
        failure = error;
        notifyAll();
    }

    private synchronized void publish(SchedulerEvent event) {
        events.add(event);
        notifyAll();
        await(() -> events.size() < MAX_QUEUED_EVENTS, Deadline.after(Deadline.FOREVER));
    }

    private synchronized Subscription awaitSubscription(Deadline deadline) {
        BooleanSupplier isSubscribed =
                () -> subscription != null && subscription.stream().isOpen();
        await(isSubscribed, deadline);
        if (failure != null && !isClosed) throw failure;
        return isSubscribed.getAsBoolean() ? subscription : null;
    }

    /** Waits until the condition holds, the deadline passes, or the driver stops. */
    private synchronized void await(BooleanSupplier condition, Deadline deadline) {
        deadline.await(this, () -> condition.getAsBoolean() || isClosed || failure != null);
    }
}
