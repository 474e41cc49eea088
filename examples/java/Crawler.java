import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.UUID;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import mesoctl.Client;
import mesoctl.ExecutorDriver;
import mesoctl.ExecutorEvent;
import mesoctl.ExecutorTask;
import mesoctl.Needs;
import mesoctl.Offer;
import mesoctl.Scheduler;
import mesoctl.SchedulerEvent.Subscribed;
import mesoctl.SchedulerEvent.Update;
import mesoctl.generated.Mesos.CallReconcileTask;
import mesoctl.generated.Mesos.ExecutorInfo;
import mesoctl.generated.Mesos.FrameworkInfo;

/** Crawls one site, with a task for each page. It is both the scheduler and the executor. See ../README.md. */
public final class Crawler {
    private static final Pattern LINK = Pattern.compile("href=\"([^\"#\\s]+)");

    private final FrameworkInfo framework = new FrameworkInfo().name("crawler");
    private final TreeSet<String> waiting = new TreeSet<>();
    private final Map<String, String> running = new HashMap<>();
    private final Map<String, String> results = new TreeMap<>();
    private final Path journal;

    /** Rebuilds the state of an earlier process from its journal. */
    private Crawler(URI start, Path journal) throws IOException {
        this.journal = journal;
        waiting.add((start.getPath().isEmpty() ? start.resolve("/") : start).toString());
        if (Files.exists(journal)) Files.readAllLines(journal).forEach(this::apply);
    }

    /** Takes a URL and the path of a journal. */
    public static void main(String[] args) throws IOException {
        if (args.length == 2) {
            new Crawler(URI.create(args[0]), Path.of(args[1])).schedule();
        } else if (args.length == 1 && args[0].equals("--executor")) {
            execute();
        } else {
            throw new IllegalArgumentException("Usage: Crawler URL JOURNAL");
        }
    }

    private void schedule() throws IOException {
        var classPath = Stream.of(System.getProperty("java.class.path").split(":"))
                .map(entry -> Path.of(entry).toAbsolutePath().toString().replace("'", "'\\''"))
                .collect(Collectors.joining(":", "'", "'"));
        var command = "exec java -Xmx128m -XX:TieredStopAtLevel=1 -cp " + classPath + " Crawler --executor";
        var executor = Scheduler.executorInfo("crawler", command, 0.1, 256);
        var tasks = running.keySet().stream().map(id -> new CallReconcileTask().taskId(id));
        try (var client = Client.connect();
                var scheduler = client.scheduler(framework, tasks.toList())) {
            for (var event : scheduler) {
                if (event instanceof Subscribed subscribed) {
                    save("subscribed", subscribed.frameworkId());
                } else if (event instanceof Offer offer) {
                    launch(offer, executor);
                } else if (event instanceof Update update && update.isTerminal()) {
                    var url = running.get(update.taskId());
                    if (url == null) continue; // The update is a duplicate.
                    if (!update.isFinished()) {
                        System.err.println(url + ": " + update.status().message());
                    }
                    // The result is saved before the next event acknowledges it.
                    save(update.state().name(), update.taskId(), new String(update.data(), UTF_8));
                    scheduler.revive();
                }
                if (waiting.isEmpty() && running.isEmpty()) scheduler.teardown();
            }
        }
        results.forEach((url, result) -> System.out.println(url + " " + result));
    }

    private void launch(Offer offer, ExecutorInfo executor) throws IOException {
        while (!waiting.isEmpty()) {
            var share = offer.take(Needs.of(0.1, 32), executor);
            if (share.isEmpty()) return;
            var id = UUID.randomUUID().toString();
            var url = waiting.first();
            save("launched", id, url);
            offer.launch(share.get().task(id, url.getBytes(UTF_8)));
        }
    }

    private void save(String... words) throws IOException {
        var line = String.join(" ", words).replace('\n', ' ');
        Files.writeString(journal, line + "\n", StandardOpenOption.CREATE, StandardOpenOption.APPEND);
        apply(line);
    }

    private void apply(String line) {
        var words = List.of(line.split(" "));
        var id = words.get(1);
        var urls = words.subList(2, words.size());
        switch (words.get(0)) {
            case "subscribed" -> framework.id(id);
            case "launched" -> {
                waiting.remove(urls.get(0));
                running.put(id, urls.get(0));
            }
            case "TASK_FINISHED" -> {
                results.put(running.remove(id), String.valueOf(urls.size()));
                for (var url : urls) {
                    if (!results.containsKey(url) && !running.containsValue(url)) waiting.add(url);
                }
            }
            case "TASK_FAILED", "TASK_ERROR" -> results.put(running.remove(id), "failed");
            default -> waiting.add(running.remove(id));
        }
    }

    private static void execute() {
        var http = HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build();
        try (var executor = ExecutorDriver.connect()) {
            for (var event : executor) {
                if (event instanceof ExecutorEvent.Launch(var task)) Thread.startVirtualThread(() -> fetch(http, task));
                if (event instanceof ExecutorEvent.Kill(var task)) task.killed();
            }
        }
    }

    private static void fetch(HttpClient http, ExecutorTask task) {
        try {
            task.running();
            var url = URI.create(new String(task.data(), UTF_8));
            var request = HttpRequest.newBuilder(url).timeout(Duration.ofMinutes(5));
            var response = http.send(request.build(), BodyHandlers.ofInputStream());
            try (var body = response.body()) {
                if (response.statusCode() != 200) throw new IOException("HTTP status " + response.statusCode());
                var links = findLinks(url, new String(body.readNBytes(1 << 20), UTF_8));
                task.finish(String.join("\n", links).getBytes(UTF_8));
            }
        } catch (IOException | InterruptedException | RuntimeException e) {
            task.fail(e.toString());
        }
    }

    private static Set<String> findLinks(URI url, String page) {
        var links = new TreeSet<String>();
        for (var match = LINK.matcher(page); match.find(); ) {
            try {
                var link = url.resolve(match.group(1)).toString();
                if (link.startsWith(url.resolve("/").toString())) links.add(link);
            } catch (IllegalArgumentException e) {
                System.err.println("Skipping a link: " + e.getMessage());
            }
        }
        return links;
    }
}
