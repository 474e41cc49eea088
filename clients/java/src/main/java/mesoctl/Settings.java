package mesoctl;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Supplier;
import java.util.stream.Stream;

/** Where the masters are and how to authenticate. Null means unset. */
record Settings(String masters, Path caFile, Supplier<String> token, boolean isReadOnly) {
    private static final Settings DEFAULTS = new Settings("127.0.0.1:5050", null, null, false);

    /** Completes the caller's settings from the environment, and then from the mesoctl command. */
    Settings resolve(String context, Map<String, String> environment, Duration timeout) {
        requireNonEmpty("masters", masters);
        requireNonEmpty("context", context);
        var variables = new HashMap<>(environment);
        variables.values().removeIf(String::isEmpty);
        if (masters != null) {
            variables.put("MESOCTL_MASTER", masters);
            variables.remove("MESOCTL_CONTEXT");
        }
        if (context != null) variables.remove("MESOCTL_MASTER");
        var known = or(of(
                variables.get("MESOCTL_MASTER"),
                variables.get("MESOCTL_CA_FILE"),
                variables.get("MESOCTL_TOKEN_FILE"),
                false));
        boolean isComplete = known.masters != null && known.caFile != null && known.token != null;
        if (isComplete && context == null) return known;

        var command = Stream.of(variables.getOrDefault("PATH", "").split(File.pathSeparator))
                .map(directory -> Path.of(directory, "mesoctl"))
                .filter(file -> file.isAbsolute() && Files.isRegularFile(file) && Files.isExecutable(file))
                .findFirst();
        var selected = context == null ? variables.get("MESOCTL_CONTEXT") : context;
        if (command.isEmpty()) {
            if (selected == null) return known.or(DEFAULTS);
            throw MesoctlException.of("BAD_INPUT", "cannot read context " + selected + ": put mesoctl on the PATH");
        }
        var builder = new ProcessBuilder(command.get().toString(), "context", "show", "--json");
        if (context != null) builder.command().add(context);
        builder.environment().clear();
        builder.environment().putAll(variables);
        return or(showContext(builder, timeout)).or(known);
    }

    /** Rereads a file at each use. While a rewrite leaves it empty, its earlier contents apply. */
    static Supplier<String> contentsOf(Path file) {
        var last = new AtomicReference<>("");
        return () -> last.accumulateAndGet(read(file), (before, now) -> now.isBlank() ? before : now);
    }

    private static void requireNonEmpty(String name, String value) {
        if (value != null && value.isBlank()) {
            throw MesoctlException.of("BAD_INPUT", "cannot connect: " + name + " is empty. Omit it for the default");
        }
    }

    private static String read(Path file) {
        try {
            return Files.readString(file);
        } catch (IOException e) {
            throw MesoctlException.of("BAD_INPUT", "cannot read " + file + ": " + e, e);
        }
    }

    private static Settings of(String masters, String caFile, String tokenFile, boolean isReadOnly) {
        var token = tokenFile == null ? null : contentsOf(Path.of(tokenFile));
        return new Settings(masters, caFile == null ? null : Path.of(caFile), token, isReadOnly);
    }

    private Settings or(Settings other) {
        return new Settings(
                masters == null ? other.masters : masters,
                caFile == null ? other.caFile : caFile,
                token == null ? other.token : token,
                isReadOnly || other.isReadOnly);
    }

    private static Settings showContext(ProcessBuilder builder, Duration timeout) {
        Process process = null;
        try {
            process = builder.start();
            // The output is far smaller than a pipe's buffer, so the command can exit before it is read.
            if (!process.waitFor(timeout.toMillis(), TimeUnit.MILLISECONDS)) throw new IOException("it timed out");
            var output = Json.readOrMissing(process.getInputStream().readAllBytes());
            if (output.path("error") instanceof ObjectNode error) throw MesoctlException.of(error);
            if (process.exitValue() != 0) {
                throw new IOException(new String(process.getErrorStream().readAllBytes(), UTF_8).strip());
            }
            var found = output.get("connection");
            if (found == null) throw new IOException("the command is older than 0.3.0; upgrade it");
            return of(
                    String.join(",", Json.strings(found.path("masters"))),
                    found.path("ca_file").textValue(),
                    found.path("token_file").textValue(),
                    found.path("readonly").asBoolean());
        } catch (IOException e) {
            throw MesoctlException.of("BAD_INPUT", "mesoctl context show failed: " + e.getMessage(), e);
        } catch (InterruptedException e) {
            throw MesoctlException.interrupted(e);
        } finally {
            if (process != null) process.destroyForcibly();
        }
    }
}
