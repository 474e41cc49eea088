package mesoctl;

import java.util.Spliterator;
import java.util.Spliterators;
import java.util.function.Consumer;
import java.util.function.Supplier;
import java.util.stream.Stream;
import java.util.stream.StreamSupport;

/** Adapts blocking sources to streams. */
final class Streams {
    private Streams() {}

    /** Returns an ordered stream that calls {@code next} on demand, and ends when it returns null. */
    static <T> Stream<T> untilNull(Supplier<T> next) {
        var source = new Spliterators.AbstractSpliterator<T>(Long.MAX_VALUE, Spliterator.ORDERED) {
            @Override
            public boolean tryAdvance(Consumer<? super T> action) {
                T item = next.get();
                if (item != null) action.accept(item);
                return item != null;
            }
        };
        return StreamSupport.stream(source, false);
    }
}
