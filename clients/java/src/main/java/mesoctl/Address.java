package mesoctl;

import java.util.regex.Pattern;

/** A server's address. An IPv6 host is in brackets. */
record Address(String host, int port) {
    private static final int DEFAULT_PORT = 5050;
    // java.net.URI rejects host names with underscores, which container networks use.
    private static final Pattern FORMAT =
            Pattern.compile("(?:(?:https?:)?//)?(\\[[^]]+]|[\\w.-]+)(?::(\\d{1,5}))?(?:/(?!/).*)?");

    /** Parses HOST[:PORT], a URL or the target of a redirect. */
    static Address parse(String text) {
        var match = FORMAT.matcher(text.strip());
        if (match.matches()) {
            int port = match.group(2) == null ? DEFAULT_PORT : Integer.parseInt(match.group(2));
            if (port > 0 && port <= 0xffff) return new Address(match.group(1), port);
        }
        throw MesoctlException.of("BAD_INPUT", "invalid address \"" + text + "\": use HOST:PORT or [IPV6]:PORT");
    }

    @Override
    public String toString() {
        return host + ":" + port;
    }
}
