package mesoctl;

import java.io.ByteArrayInputStream;
import java.io.InputStream;
import mesoctl.generated.Api;
import mesoctl.generated.Api.ReadLogQuery;

/** A task's output, for one reader. It resumes at its offset after a failover, and throws {@link MesoctlException}. */
public final class LogStream extends InputStream {
    /** The output to read. */
    public enum Source {
        /** Standard output. */
        STDOUT,
        /** Standard error. */
        STDERR
    }

    private static final System.Logger LOG = System.getLogger("mesoctl");

    private final Api api;
    private final String task;
    private final ReadLogQuery query;
    private final boolean follows;
    private ByteArrayInputStream buffer = new ByteArrayInputStream(new byte[0]);
    private long nextOffset;
    private long missedBytes;
    private volatile boolean isEnd;

    LogStream(Api api, String task, Source source, long offset, boolean follows) {
        this.api = api;
        this.task = task;
        this.follows = follows;
        nextOffset = offset;
        query = new ReadLogQuery().stream(source == Source.STDOUT ? "stdout" : "stderr");
        if (follows) query.waitFor(Services.LONG_POLL);
    }

    /** Returns the offset of the next byte, from which another stream can resume. */
    public long offset() {
        return nextOffset - available();
    }

    /** Returns how many bytes log rotation deleted before this stream could read them. */
    public long missedBytes() {
        return missedBytes;
    }

    @Override
    public int available() {
        return buffer.available();
    }

    @Override
    public int read() {
        return fill().read();
    }

    @Override
    public int read(byte[] target, int from, int length) {
        return length == 0 ? 0 : fill().read(target, from, length);
    }

    /** Stops further requests. To cancel a read that is waiting, interrupt its thread. */
    @Override
    public void close() {
        isEnd = true;
    }

    private ByteArrayInputStream fill() {
        while (available() == 0 && !isEnd) {
            var part = api.readLog(task, query.offset(nextOffset));
            long gap = part.offset() - nextOffset;
            if (gap > 0) {
                missedBytes += gap;
                LOG.log(System.Logger.Level.WARNING, "log rotation has deleted " + gap + " bytes of task " + task);
            }
            nextOffset = part.nextOffset();
            buffer = new ByteArrayInputStream(part.data());
            if (part.isEnd() || !follows && available() == 0) isEnd = true;
        }
        return buffer;
    }
}
