package mesoctl;

import static java.nio.charset.StandardCharsets.UTF_8;
import static mesoctl.FakeServer.json;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import mesoctl.generated.Mesos.Resource;
import mesoctl.generated.Mesos.ValueType;
import mesoctl.generated.Types.AppDocument;
import mesoctl.generated.Types.ApplyRequest;
import mesoctl.generated.Types.Document;
import mesoctl.generated.Types.EnvSpec;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** The parts that need no server. */
@Timeout(60)
class ValuesTest {
    @Test
    void unknownFieldsAndEnumValuesSurviveAnEdit() {
        var resource = new Resource(json("{'type':'TENSOR','later':[],'scalar':{'value':1,'unit':'x'}}"));
        assertEquals(ValueType.UNRECOGNIZED, resource.type());
        assertEquals("TENSOR", resource.typeAsString());
        assertEquals(List.of(), resource.reservations());
        resource.scalar().value(2);
        assertEquals(json("{'type':'TENSOR','later':[],'scalar':{'value':2,'unit':'x'}}"), resource.json());
        assertThrows(IllegalArgumentException.class, () -> resource.type(resource.type()));
    }

    @Test
    void settersCoverTheMembersOfUnions() {
        var app = new AppDocument().instances("all").spread("rack").addSpread("host");
        app.putEnv("a/b", "1").putEnv("C", new EnvSpec().secret("c"));
        var expected = "{'kind':'app','instances':'all','spread':['rack','host'],'env':{'a/b':'1','C':{'secret':'c'}}}";
        assertEquals(app, Document.of(json(expected)));
        assertEquals(
                json("{'if_version':null}"), new ApplyRequest().ifVersionNull().json());
    }

    @Test
    void decodesRecordsThatAreSplitAtAnyByte() throws Exception {
        var bytes = "11\nfirst\n12345".concat("2\né").getBytes(UTF_8);
        for (int split = 0; split <= bytes.length; split++) {
            var stream = new RecordStream();
            stream.onNext(List.of(ByteBuffer.wrap(bytes, 0, split)));
            stream.onNext(List.of(ByteBuffer.wrap(bytes, split, bytes.length - split)));
            stream.onComplete();
            assertEquals("first\n12345", new String(stream.poll(Duration.ZERO), UTF_8));
            assertEquals("é", new String(stream.poll(Duration.ZERO), UTF_8));
            assertThrows(IOException.class, () -> stream.poll(Duration.ZERO));
        }
    }

    @Test
    void keepsACredentialWhileItsFileIsRewritten(@TempDir Path folder) throws IOException {
        var file = folder.resolve("token");
        var contents = Settings.contentsOf(file);
        for (var text : List.of("one", "", "two")) {
            Files.writeString(file, text);
            assertEquals(text.isEmpty() ? "one" : text, contents.get());
        }
    }

    @Test
    void readsBareInfinityAndWritesItAsAString() {
        var parsed = json("{'a':Infinity,'b':-Infinity,'c':NaN}");
        assertEquals(Double.POSITIVE_INFINITY, parsed.get("a").doubleValue());
        var edited = new JsonObject(parsed).set("d", Double.POSITIVE_INFINITY);
        assertEquals(json("{'a':'Infinity','b':'-Infinity','c':'NaN','d':'Infinity'}"), json(edited.toString()));
    }

    @Test
    void usesTheSavedTokenWithAGivenCa(@TempDir Path bin) throws IOException {
        var token = Files.writeString(bin.resolve("token"), "saved");
        var output = json("{'connection':{'masters':['m'],'ca_file':'/ca','token_file':'" + token + "'}}");
        var command = Files.writeString(bin.resolve("mesoctl"), "#!/bin/sh\necho '" + output + "'");
        assertTrue(command.toFile().setExecutable(true));
        var given = new Settings("m", Path.of("/given"), null, false);
        var found = given.resolve(null, Map.of("PATH", bin.toString()), Duration.ofSeconds(30));
        assertEquals("saved", found.token().get());
        assertEquals(given.caFile(), found.caFile());
        var variables = Map.of("MESOCTL_MASTER", "m", "MESOCTL_CA_FILE", "/given");
        assertEquals(given, new Settings(null, null, null, false).resolve(null, variables, Duration.ZERO));
    }

    @Test
    void parsesAddresses() {
        assertEquals(new Address("[::1]", 80), Address.parse("//[::1]:80/api/v1"));
        assertEquals(new Address("master_1", 5050), Address.parse(" master_1"));
        for (var text : List.of("", "::1", "m:70000", "zk://m/mesos")) {
            assertThrows(MesoctlException.Invalid.class, () -> Address.parse(text));
        }
    }

    @Test
    void argumentsPrecedeTheEnvironmentAndTheCommand(@TempDir Path bin) throws IOException {
        var none = new Settings(null, null, null, false);
        var timeout = Duration.ofSeconds(30);
        var environment = new HashMap<>(Map.of("PATH", bin.toString()));
        assertEquals("127.0.0.1:5050", none.resolve(null, environment, timeout).masters());
        assertThrows(MesoctlException.Invalid.class, () -> none.resolve("prod", environment, timeout));

        var output = json("{'connection':{'masters':['%s','b'],'ca_file':'/ca','token_file':null,'readonly':true}}");
        var command = Files.writeString(bin.resolve("mesoctl"), "#!/bin/sh\nprintf '" + output + "' $4$MESOCTL_MASTER");
        assertTrue(command.toFile().setExecutable(true));
        environment.put("MESOCTL_MASTER", "env");
        assertEquals(new Settings("env,b", Path.of("/ca"), null, true), none.resolve(null, environment, timeout));
        Files.writeString(command, "\n[ \"$MESOCTL_MASTER\" = given ]", StandardOpenOption.APPEND);
        var alone = new Settings("given", null, null, false).resolve(null, environment, timeout);
        assertEquals(Path.of("/ca"), alone.caFile());
        Files.writeString(command, "\ntrue", StandardOpenOption.APPEND);
        environment.put("MESOCTL_CA_FILE", "/env");
        assertEquals("env,b", none.resolve(null, environment, timeout).masters());
        assertEquals("prod,b", none.resolve("prod", environment, timeout).masters());
        var given = new Settings("given", Path.of("/given"), () -> "token", false);
        assertEquals(given, given.resolve(null, environment, timeout));
    }
}
