package mesoctl;

import java.util.ArrayDeque;
import java.util.Iterator;
import java.util.Queue;
import java.util.stream.Stream;
import mesoctl.generated.Api;
import mesoctl.generated.Api.ListEventsQuery;
import mesoctl.generated.Types.Event;

/** An endless sequence of changes to projects, apps, jobs and runs, for one reader. */
public final class EventFeed implements Iterable<EventFeed.Item> {
    /** An event, or a gap between events. */
    public sealed interface Item {}

    /** An object has a new version or verdict, or was deleted. */
    public record Changed(Event event) implements Item {}

    /** Events are missing, for example after a takeover. Read the objects that you need again. */
    public record Reset() implements Item {}

    private final Api api;
    private final ListEventsQuery query;
    private final Queue<Item> unread = new ArrayDeque<>();
    private String pageStart;
    private String pageEnd;

    EventFeed(Api api, String after, String project) {
        this.api = api;
        query = new ListEventsQuery().project(project).waitFor(Services.LONG_POLL);
        pageEnd = after;
    }

    /** Returns a cursor for {@link Client#events(String, String)}. It may repeat events, but skips no unread one. */
    public String cursor() {
        return unread.isEmpty() ? pageEnd : pageStart;
    }

    /** Returns the remaining items as a lazy, blocking stream. */
    public Stream<Item> stream() {
        return Streams.untilNull(this::next);
    }

    @Override
    public Iterator<Item> iterator() {
        return stream().iterator();
    }

    private Item next() {
        while (unread.isEmpty()) {
            var page = api.listEvents(query.after(pageEnd));
            pageStart = pageEnd;
            pageEnd = page.cursor();
            if (page.reset()) unread.add(new Reset());
            page.events().forEach(event -> unread.add(new Changed(event)));
        }
        return unread.remove();
    }
}
