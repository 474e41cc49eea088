package mesoctl;

import static mesoctl.FakeServer.json;
import static mesoctl.FakeServer.runInThread;
import static mesoctl.FakeServer.start;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import mesoctl.SchedulerEvent.Disconnected;
import mesoctl.SchedulerEvent.OperationUpdate;
import mesoctl.SchedulerEvent.Subscribed;
import mesoctl.SchedulerEvent.Update;
import mesoctl.generated.Mesos.CallReconcileTask;
import mesoctl.generated.Mesos.ExecutorInfo;
import mesoctl.generated.Mesos.FrameworkInfo;
import mesoctl.generated.Mesos.TaskInfo;
import mesoctl.generated.Mesos.TaskState;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(60)
class SchedulerTest {
    private static final ExecutorInfo EXECUTOR = Scheduler.executorInfo("e", "run", 1, 0);

    @AutoClose
    private final FakeServer master = new FakeServer();

    @AutoClose
    private final FakeServer other = new FakeServer();

    @AutoClose
    private final Client client = FakeServer.connect(master, other);

    private Scheduler scheduler;
    private FakeServer.Exchange stream;

    @BeforeEach
    void subscribe() throws Exception {
        scheduler = client.scheduler(new FrameworkInfo().name("test"));
        acceptSubscription(master, 600);
        next(Subscribed.class);
    }

    @Test
    void defaultsFollowTheAccountAndSurviveAFailover() {
        var expected = json("{'name':'test','user':'www','roles':['web'],'checkpoint':true,'failover_timeout':3600,"
                + "'capabilities':[{'type':'MULTI_ROLE'}]}");
        assertEquals(expected, stream.body().at("/subscribe/framework_info"));
    }

    @Test
    void acknowledgesWhenTheNextEventIsRequestedButNotOnClose() throws Exception {
        for (var id : List.of("a", "b")) {
            stream.emit("{'type':'FROM_A_LATER_RELEASE'}");
            emitUpdate(id, "'state':'TASK_RUNNING','uuid':'AQI='");
        }
        next(Update.class);
        assertTrue(master.isIdle());
        var second = start(() -> next(Update.class));
        var call = master.expect("ACKNOWLEDGE").reply(202, "");
        assertEquals("AQI=", call.at("/acknowledge/uuid"));
        assertEquals("s", call.header("Mesos-Stream-Id"));
        assertEquals("b", second.get().taskId());
        scheduler.close();
        assertTrue(master.isIdle());
    }

    @Test
    void acknowledgesOperations() throws Exception {
        stream.emit("{'type':'UPDATE_OPERATION_STATUS','update_operation_status':"
                + "{'status':{'operation_id':{'value':'o'},'uuid':{'value':'AQI='}}}}");
        next(OperationUpdate.class);
        assertEquals("AQI=", pollSends("ACKNOWLEDGE_OPERATION_STATUS").at("/acknowledge_operation_status/uuid"));
    }

    @Test
    void combinesLaunchesAndDeclinesOffersThatAreNotHeld() throws Exception {
        var held = offer("held");
        held.hold();
        var unused = offer("unused");
        assertEquals("unused", pollSends("DECLINE").at("/decline/offer_ids/0/value"));
        assertThrows(IllegalStateException.class, () -> launch(unused, "a"));
        launch(held, "a");
        launch(held, "b");
        assertEquals("agent", pollSends("ACCEPT").at("/accept/operations/0/launch/task_infos/1/agent_id/value"));
    }

    @Test
    void sendsQueuedLaunchesBeforeAKillAndOnClose() throws Exception {
        launch(offer("first"), "a");
        var killed = runInThread(() -> scheduler.kill("a"));
        master.expect("ACCEPT").reply(202, "");
        master.expect("KILL").reply(202, "");
        killed.get();
        launch(offer("second"), "b");
        var closed = runInThread(scheduler::close);
        master.expect("ACCEPT").reply(202, "");
        closed.get();
    }

    @Test
    void reconcilesALostLaunchUntilItHasAnUpdate() throws Exception {
        var offer = offer("o");
        launch(offer, "a");
        launch(offer, "b");
        var disconnected = start(() -> next(Disconnected.class));
        master.expect("ACCEPT").drop();
        disconnected.get();
        acceptSubscription(master, 600);
        var round = master.expect("RECONCILE");
        assertEquals(2, round.body().at("/reconcile/tasks").size());
        emitUpdate("a", "'state':'TASK_LOST'");
        while (round.body().at("/reconcile/tasks").size() == 2) {
            round.reply(202, "");
            round = master.expect("RECONCILE");
        }
        assertEquals("b", round.at("/reconcile/tasks/0/task_id/value"));
    }

    @Test
    void resubscribesDuringAHandlerAndReconcilesItsStaleLaunch() throws Exception {
        master.fixed.put("SUPPRESS", "");
        scheduler.suppress();
        var offer = offer("o");
        stream.drop();
        acceptSubscription(master, 600);
        assertEquals("f", stream.at("/subscribe/framework_info/id/value"));
        assertEquals("web", stream.at("/subscribe/suppressed_roles/0"));
        scheduler.suppress(); // Returns once the new subscription is in use.
        launch(offer, "a");
        next(Disconnected.class);
        assertEquals("a", master.expect("RECONCILE").at("/reconcile/tasks/0/task_id/value"));
    }

    @Test
    void reconcilesRestoredTasks() throws Exception {
        client.scheduler(new FrameworkInfo().id("f"), List.of(new CallReconcileTask().taskId("old")));
        acceptSubscription(master, 600);
        assertEquals("old", master.expect("RECONCILE").at("/reconcile/tasks/0/task_id/value"));
    }

    @Test
    void repeatsAKillAtTheSuccessorOfAFrozenLeader() throws Exception {
        master.fixed.put("RECONCILE", "");
        other.fixed.put("RECONCILE", "");
        var killed = runInThread(() -> scheduler.kill("a"));
        master.expect("KILL");
        other.fixed.put("/leader", "{'self':true,'leader':{'id':'successor'}}");
        acceptSubscription(other, 600);
        other.expect("KILL").reply(202, "");
        killed.get();
    }

    @Test
    void repeatsAKillOnceTheNewLeaderKnowsTheTask() throws Exception {
        master.fixed.put("RECONCILE", "");
        master.fixed.put("KILL", "");
        scheduler.kill("ended");
        scheduler.kill("a");
        master.fixed.remove("KILL");
        stream.drop();
        acceptSubscription(master, 600);
        emitUpdate("ended", "'state':'TASK_KILLED'");
        emitUpdate("a", "'state':'TASK_RUNNING'");
        assertEquals("a", master.expect("KILL").at("/kill/task_id/value"));
    }

    @Test
    void repeatsAKillWithItsGracePeriodWhenTheMasterFindsTheTaskAgain() throws Exception {
        master.fixed.put("RECONCILE", "");
        var killed = runInThread(() -> scheduler.kill("a", Duration.ofSeconds(2)));
        master.expect("KILL").reply(202, "");
        killed.get();
        for (var away : List.of("TASK_UNREACHABLE", "TASK_LOST", "TASK_UNKNOWN")) {
            emitUpdate("a", "'state':'" + away + "'");
            next(Update.class);
            emitUpdate("a", "'state':'TASK_RUNNING'");
            var call = master.expect("KILL").reply(202, "");
            assertEquals("2000000000", call.at("/kill/kill_policy/grace_period/nanoseconds"));
            next(Update.class);
        }
        emitUpdate("a", "'state':'TASK_RUNNING','uuid':'AQI='");
        next(Update.class);
        assertTrue(master.isIdle());
    }

    @Test
    void reconcilesAnUnknownOrLostTaskForItsKillWithoutReportingTheLossAgain() throws Exception {
        master.fixed.put("KILL", "");
        scheduler.kill("a");
        master.expect("RECONCILE").reply(202, "");
        master.fixed.put("RECONCILE", "");
        emitUpdate("a", "'state':'TASK_LOST','reason':'REASON_RECONCILIATION'");
        next(Update.class);
        master.fixed.keySet().removeAll(List.of("KILL", "RECONCILE"));
        stream.drop();
        acceptSubscription(master, 600);
        var round = master.expect("RECONCILE");
        master.fixed.put("RECONCILE", "");
        assertEquals("a", round.reply(202, "").at("/reconcile/tasks/0/task_id/value"));
        emitUpdate("a", "'state':'TASK_LOST','reason':'REASON_RECONCILIATION'");
        emitUpdate("a", "'state':'TASK_RUNNING'");
        master.expect("KILL").reply(202, "");
        next(Disconnected.class);
        next(Subscribed.class);
        assertEquals(TaskState.TASK_RUNNING, next(Update.class).state());
    }

    @Test
    void doesNotKillANewTaskWithTheIdOfALostOne() throws Exception {
        List.of("KILL", "RECONCILE").forEach(type -> master.fixed.put(type, ""));
        scheduler.kill("a");
        master.fixed.remove("KILL");
        emitUpdate("a", "'state':'TASK_LOST'");
        next(Update.class);
        launch(offer("o"), "a");
        pollSends("ACCEPT");
        emitUpdate("a", "'state':'TASK_RUNNING'");
        next(Update.class);
        assertTrue(master.isIdle());
    }

    @Test
    void filtersWhatALaunchLeavesOnlyAfterADecline() throws Exception {
        var seconds = "/accept/filters/refuse_seconds";
        launch(offer("first"), "a");
        assertEquals(0, Double.parseDouble(pollSends("ACCEPT").at(seconds)));
        var offer = offer("second");
        launch(offer, "b");
        var declined = runInThread(() -> offer.decline(Duration.ofSeconds(9)));
        var call = master.expect("ACCEPT").reply(202, "");
        declined.get();
        assertEquals(9, Double.parseDouble(call.at(seconds)));
    }

    @Test
    void anUnknownTaskIsTerminal() throws Exception {
        emitUpdate("a", "'state':'TASK_UNKNOWN'");
        assertTrue(next(Update.class).isTerminal());
    }

    @Test
    void resubscribesAfterMissedHeartbeats() throws Exception {
        stream.drop();
        acceptSubscription(master, 0.01);
        master.expect("SUBSCRIBE");
    }

    @Test
    void throwsAnErrorEvent() throws Exception {
        stream.emit("{'type':'ERROR','error':{'message':'Framework failed over'}}");
        stream.drop();
        assertThrows(MesoctlException.Conflict.class, () -> next(SchedulerEvent.class));
    }

    @Test
    void aRejectedResubscriptionConfirmsALostTeardownAndEndsTheIteration() throws Exception {
        var hasNext = start(scheduler.iterator()::hasNext);
        var done = runInThread(scheduler::teardown);
        master.expect("TEARDOWN").drop();
        master.expect("SUBSCRIBE").begin(200).emit("{'type':'ERROR','error':{'message':'removed'}}");
        done.get();
        assertFalse(hasNext.get());
    }

    @Test
    void withholdsAReconciledEndUntilTheRealUpdateOrTheLossArrives() throws Exception {
        var reason = ",'reason':'REASON_RECONCILIATION'";
        var requested = runInThread(() -> scheduler.reconcile("a", "b"));
        master.expect("RECONCILE").reply(202, "");
        requested.get();
        emitUpdate("a", "'state':'TASK_FINISHED'" + reason);
        var repeated = master.expect("RECONCILE");
        master.fixed.put("RECONCILE", "");
        assertEquals("a", repeated.reply(202, "").at("/reconcile/tasks/0/task_id/value"));
        emitUpdate("b", "'state':'TASK_FAILED'" + reason);
        emitUpdate("b", "'state':'TASK_LOST'" + reason);
        emitUpdate("a", "'state':'TASK_FINISHED','uuid':'AQI=','data':'AQI='");
        assertEquals(TaskState.TASK_LOST, next(Update.class).state());
        assertEquals(2, next(Update.class).data().length);
    }

    @Test
    void chargesAnExecutorOnceAndRepeatsItsResourcesUntilItExits() throws Exception {
        var first = offerThreeCpus("web", "");
        assertNull(take(first, 3));
        assertEquals("web", take(first, 1));
        assertEquals("web", take(first, 1));
        assertNull(take(first, 1));
        assertEquals("web", take(offerThreeCpus("*", "'executor_ids':[{'value':'e'}],"), 3));
        stream.emit("{'type':'FAILURE','failure':{'agent_id':{'value':'agent'},'executor_id':{'value':'e'}}}");
        next(SchedulerEvent.Failure.class);
        assertEquals("*", take(offerThreeCpus("*", ""), 2));
    }

    @Test
    void skipsOneOfferWhileAnExecutorWithOtherResourcesMayBeStarting() throws Exception {
        take(offerThreeCpus("web", ""), 1);
        var second = offerThreeCpus("*", "");
        assertNull(take(second, 1));
        assertNull(take(second, 1));
        assertTrue(second.take(3, 0).isPresent());
        assertEquals("*", take(offerThreeCpus("*", ""), 1));
    }

    @Test
    void sendsTheReservationOfAHeldOfferAndRequiresLabels() throws Exception {
        var offer = offerThreeCpus("*", "'allocation_info':{'role':'web'},");
        offer.hold();
        assertThrows(MesoctlException.Invalid.class, () -> offer.reserve(Map.of(), Needs.of(1, 0)));
        assertThrows(MesoctlException.Invalid.class, () -> offer.unreserve(Map.of()));
        assertTrue(offer.reserve(Map.of("k", "v"), Needs.of(1, 0)));
        assertEquals("web", pollSends("ACCEPT").at("/accept/operations/0/reserve/resources/0/reservations/0/role"));
    }

    private void acceptSubscription(FakeServer leader, double heartbeatSeconds) throws Exception {
        stream = leader.expect("SUBSCRIBE").begin(200, "Mesos-Stream-Id", "s");
        stream.emit("{'type':'SUBSCRIBED','subscribed':{'framework_id':{'value':'f'},'master_info':{'id':'m'},"
                + "'heartbeat_interval_seconds':" + heartbeatSeconds + "}}");
    }

    private <T> T next(Class<T> type) {
        return assertInstanceOf(type, scheduler.iterator().next());
    }

    private FakeServer.Exchange pollSends(String type) throws Exception {
        var event = start(() -> scheduler.poll(Duration.ZERO));
        var call = master.expect(type).reply(202, "");
        assertEquals(Optional.empty(), event.get());
        return call;
    }

    private Offer offer(String id) throws IOException {
        return offer(id, "");
    }

    private Offer offer(String id, String fields) throws IOException {
        var ids = "'id':{'value':'" + id + "'},'agent_id':{'value':'agent'},'framework_id':{'value':'f'}";
        stream.emit("{'type':'OFFERS','offers':{'offers':[{" + fields + ids + "}]}}");
        return next(Offer.class);
    }

    private Offer offerThreeCpus(String role, String fields) throws IOException {
        master.fixed.put("DECLINE", "");
        return offer("o", fields + "'resources':[" + Resources.scalar("cpus", 3).role(role) + "],");
    }

    /** Returns the role of the executor's resources, or null if the task does not fit. */
    private static String take(Offer offer, double cpus) {
        var share = offer.take(Needs.of(cpus, 0), EXECUTOR);
        return share.map(one -> one.executor().resources().get(0).role()).orElse(null);
    }

    private void emitUpdate(String id, String fields) throws IOException {
        var ids = "'task_id':{'value':'" + id + "'},'agent_id':{'value':'agent'},";
        stream.emit("{'type':'UPDATE','update':{'status':{" + ids + fields + "}}}");
    }

    private static void launch(Offer offer, String id) {
        offer.launch(new TaskInfo().taskId(id));
    }
}
