package conformance;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.function.Function;
import java.util.stream.IntStream;
import mesoctl.Client;
import mesoctl.EventFeed;
import mesoctl.JsonObject;
import mesoctl.MesoctlException;
import mesoctl.Needs;
import mesoctl.Offer;
import mesoctl.RemainingOffer;
import mesoctl.SchedulerEvent.Subscribed;
import mesoctl.SchedulerEvent.Update;
import mesoctl.Store;
import mesoctl.generated.Mesos;
import mesoctl.generated.Mesos.FrameworkInfo;
import mesoctl.generated.Mesos.TaskState;
import mesoctl.generated.Types.AppDocument;
import mesoctl.generated.Types.Event;
import mesoctl.generated.Types.FieldError;
import mesoctl.generated.Types.JobDocument;

/** Performs the requests of test/clients/conformance-program.ts. It is outside the library's package on purpose. */
public final class Conformance {
    private static final Duration WAIT = Duration.ofSeconds(240);
    private static Client client;

    /** Responds to each line of stdin. */
    public static void main(String[] args) throws IOException, InterruptedException {
        var input = new BufferedReader(new InputStreamReader(System.in, UTF_8));
        for (var line = input.readLine(); line != null; line = input.readLine()) {
            try {
                print("result", handle(JsonObject.parse(line)));
            } catch (MesoctlException e) {
                var paths = e.fields().stream().map(FieldError::path).toList();
                var verdict = e instanceof MesoctlException.Failed failed
                        ? failed.verdict().code()
                        : null;
                print("error", object("code", e.code(), "message", e.getMessage(), "paths", paths, "verdict", verdict));
            }
        }
    }

    private static Client client() {
        if (client == null) client = Client.connect();
        return client;
    }

    private static Object handle(ObjectNode request) throws IOException, InterruptedException {
        var name = request.path("name").asText();
        var value = request.withObject("/value");
        return switch (request.path("op").asText()) {
            case "app" -> client().api().getApp(name);
            case "delete" -> client().api().deleteApp(name);
            case "events" -> events(request.path("after").textValue(), name);
            case "run" ->
                client().run(new JobDocument(request.withObject("/document"))).id();
            case "call" -> client().call(request.withObject("/call"));
            case "roundTrip" ->
                request.path("type").asText().equals("Offer") ? new Mesos.Offer(value) : new AppDocument(value);
            case "offer" -> useOffer(request);
            case "take" -> take(request);
            default -> {
                perform(request, name);
                yield null;
            }
        };
    }

    private static void perform(ObjectNode request, String name) throws IOException, InterruptedException {
        switch (request.path("op").asText()) {
            case "apply" ->
                client().apply(new AppDocument(request.withObject("/document"))).await(WAIT);
            case "scale" ->
                client().scale(name, request.path("instances").asInt()).await(WAIT);
            case "wait" -> client().getRun(request.path("id").asText()).await(WAIT);
            case "log" -> {
                try (var file =
                        Files.newOutputStream(Path.of(request.path("path").asText()))) {
                    client().log(request.path("task").asText()).transferTo(file);
                }
            }
            case "standby" -> standby(request);
            case "killWhenAway" -> killWhenAway(request.path("partitionAware").asBoolean());
            case "framework" -> framework(request, name);
            default -> throw new IllegalArgumentException("unknown request " + request);
        }
    }

    private static Object events(String after, String name) {
        var events = new ArrayList<Event>();
        for (var item : client().events(after, null)) {
            if (!(item instanceof EventFeed.Changed changed)) return object("events", events, "reset", true);
            if (!changed.event().name().equals(name)) continue;
            events.add(changed.event());
            if (changed.event().deleted()) break;
        }
        return object("events", events, "reset", false);
    }

    private static <T> Map<String, T> toMap(JsonNode object, Function<JsonNode, T> read) {
        var map = new HashMap<String, T>();
        object.fieldNames().forEachRemaining(key -> map.put(key, read.apply(object.get(key))));
        return map;
    }

    private static Needs toNeeds(JsonNode need) {
        var ports = new ArrayList<Integer>();
        need.path("ports").forEach(port -> ports.add(port.asInt()));
        Function<String, Double> get = key -> need.path(key).asDouble();
        var needs = new Needs(get.apply("cpus"), get.apply("mem"), get.apply("disk"), get.apply("gpus"), ports);
        return needs.withCustom(toMap(need.path("custom"), JsonNode::asDouble))
                .withReservation(need.has("reservation") ? toMap(need.get("reservation"), JsonNode::asText) : null)
                .withVolume(need.path("volume").textValue());
    }

    private static boolean applyStep(Offer offer, JsonNode step) {
        var labels = toMap(step.path("labels"), JsonNode::asText);
        var id = step.path("id").asText();
        return switch (step.path("do").asText()) {
            case "reserve" -> offer.reserve(labels, toNeeds(step.get("needs")));
            case "unreserve" -> offer.unreserve(labels);
            case "take" -> offer.take(toNeeds(step.get("needs"))).isPresent();
            case "destroyVolume" -> offer.destroyVolume(id);
            default ->
                offer.createVolume(
                        id, step.get("path").asText(), step.get("size").asDouble(), labels);
        };
    }

    private static Object useOffer(ObjectNode request) {
        var results = new ArrayList<Boolean>();
        var info = new FrameworkInfo().name("offer").role(request.path("role").asText());
        try (var scheduler = client().scheduler(info)) {
            for (var event : scheduler) {
                if (!(event instanceof Offer offer)) continue;
                request.path("steps").forEach(step -> results.add(applyStep(offer, step)));
                offer.accept();
                scheduler.teardown();
            }
        }
        return results;
    }

    private static void standby(ObjectNode request) {
        var store = client().store(request.path("namespace").asText());
        var info = new FrameworkInfo().name("standby").role(request.path("role").asText());
        var lease = store.lease("scheduler", UUID.randomUUID().toString(), "", Duration.ofSeconds(60), WAIT);
        store.get("framework").ifPresent(known -> info.id(new String(known.value(), UTF_8)));
        try (lease;
                var scheduler = client().scheduler(info, List.of(), lease)) {
            for (var event : scheduler) {
                if (!(event instanceof Subscribed subscribed)) continue;
                var id = subscribed.frameworkId();
                store.write(lease, new Store.Write("framework", id.getBytes(UTF_8)));
                var claim = scheduler.claim(Map.of("cpus", 1), Map.of());
                scheduler.releaseClaim(Map.of());
                var keys = store.entries("").stream().map(Store.Entry::key).toList();
                print("subscribed", id, "lease", lease.id(), "keys", keys, "claim", claim.get("state"));
            }
        }
    }

    private static void killWhenAway(boolean isPartitionAware) {
        var info = new FrameworkInfo().name("kill");
        if (isPartitionAware) info.set("capabilities", List.of(Map.of("type", "PARTITION_AWARE")));
        boolean isLaunched = false;
        boolean isKilled = false;
        try (var scheduler = client().scheduler(info)) {
            for (var event : scheduler) {
                if (event instanceof Offer offer && !isLaunched) {
                    var taken = offer.take(0.01, 32);
                    taken.ifPresent(resources -> offer.launch(resources.commandTask("t", "exec sleep 1000")));
                    isLaunched = taken.isPresent();
                }
                if (!(event instanceof Update update)) continue;
                var state = update.state();
                if (!isKilled && (state == TaskState.TASK_UNREACHABLE || state == TaskState.TASK_LOST)) {
                    scheduler.kill("t");
                    isKilled = true;
                }
                print("state", state);
                if (state == TaskState.TASK_KILLED) scheduler.teardown();
            }
        }
    }

    private static Object take(ObjectNode request) {
        var offer = new RemainingOffer(new Mesos.Offer(request).resources());
        var results = new ArrayList<Object>();
        for (var need : request.path("needs")) {
            results.add(offer.take(toNeeds(need))
                    .map(taken -> object("resources", taken.resources(), "ports", taken.ports()))
                    .orElse(null));
        }
        return results;
    }

    private static void framework(ObjectNode request, String name) throws InterruptedException {
        var info = new FrameworkInfo()
                .name(name)
                .role(request.path("role").asText())
                .user(request.path("user").asText());
        var attempts = new int[request.path("tasks").asInt()];
        var waiting = new ArrayDeque<Integer>();
        var active = new HashSet<String>();
        var finished = new HashSet<Integer>();
        if (request.has("id")) info.id(request.get("id").asText());
        else IntStream.range(0, attempts.length).forEach(waiting::add);
        try (var scheduler = client().scheduler(info)) {
            for (var event : scheduler) {
                if (event instanceof Subscribed subscribed) print("subscribed", subscribed.frameworkId());
                while (event instanceof Offer offer && !waiting.isEmpty()) {
                    var taken = offer.take(0.01, 32);
                    if (taken.isEmpty()) break;
                    int index = waiting.remove();
                    var id = index + "-" + attempts[index]++;
                    active.add(id);
                    offer.launch(taken.get().commandTask(id, request.get("cmd").asText() + " " + index));
                }
                if (!(event instanceof Update update)) continue;
                print(
                        "update",
                        update.taskId(),
                        "state",
                        update.state(),
                        "uuid",
                        update.status().uuid());
                if (!update.isTerminal()) continue;
                int index = Integer.parseInt(update.taskId().split("-")[0]);
                if (active.remove(update.taskId()) && !update.isFinished()) waiting.add(index);
                if (!update.isFinished()) continue;
                if (request.path("hang").asBoolean()) Thread.sleep(Long.MAX_VALUE);
                finished.add(index);
                if (finished.size() == attempts.length) scheduler.teardown();
            }
        }
    }

    private static JsonObject object(Object... pairs) {
        var object = new JsonObject();
        for (int i = 0; i < pairs.length; i += 2) {
            object.set((String) pairs[i], pairs[i + 1] == null ? object.json().nullNode() : pairs[i + 1]);
        }
        return object;
    }

    private static void print(Object... pairs) {
        System.out.writeBytes((object(pairs) + "\n").getBytes(UTF_8));
        System.out.flush();
    }
}
