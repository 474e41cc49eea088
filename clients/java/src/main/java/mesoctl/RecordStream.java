package mesoctl;

import java.io.IOException;
import java.net.http.HttpResponse.BodyHandler;
import java.net.http.HttpResponse.BodySubscribers;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Flow;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;

/** Reads a RecordIO response with timeouts and backpressure. One thread reads, and any thread may close it. */
final class RecordStream implements Flow.Subscriber<List<ByteBuffer>> {
    private static final int MAX_RECORD_BYTES = 128 << 20;

    private final BlockingQueue<List<ByteBuffer>> chunks = new LinkedBlockingQueue<>();
    private final Queue<byte[]> records = new ArrayDeque<>();
    private final CompletableFuture<Flow.Subscription> source = new CompletableFuture<>();
    private final CompletableFuture<String> closeReason = new CompletableFuture<>();
    private int length;
    /** The incomplete record, or null while its length is being read. */
    private ByteBuffer partial;

    /** Returns a handler that streams a successful response to this object, and buffers any other. */
    BodyHandler<byte[]> handler() {
        return response -> response.statusCode() != 200
                ? BodySubscribers.ofByteArray()
                : BodySubscribers.mapping(BodySubscribers.ofPublisher(), body -> {
                    body.subscribe(this);
                    return new byte[0];
                });
    }

    /** Returns the next record, or null after a silence of {@code timeout}. Throws once a closed stream is drained. */
    byte[] poll(Duration timeout) throws IOException, InterruptedException {
        while (records.isEmpty()) {
            if (!isOpen() && chunks.isEmpty()) throw new IOException(closeReason.join());
            var chunk = chunks.poll(timeout.toNanos(), TimeUnit.NANOSECONDS);
            if (chunk == null) return null;
            for (var buffer : chunk) {
                decode(buffer);
            }
            source.thenAccept(flow -> flow.request(1));
        }
        return records.remove();
    }

    boolean isOpen() {
        return !closeReason.isDone();
    }

    void close(String reason) {
        if (!closeReason.complete(reason)) return;
        source.thenAccept(Flow.Subscription::cancel);
        chunks.add(List.of());
    }

    @Override
    public void onSubscribe(Flow.Subscription flow) {
        flow.request(1);
        source.complete(flow);
    }

    @Override
    public void onNext(List<ByteBuffer> chunk) {
        chunks.add(chunk);
    }

    @Override
    public void onError(Throwable error) {
        close("the connection to the master broke: " + error);
    }

    @Override
    public void onComplete() {
        close("the master closed the stream");
    }

    private void decode(ByteBuffer buffer) throws IOException {
        while (buffer.hasRemaining()) {
            byte next = buffer.get();
            if (partial != null) {
                if (partial.put(next).hasRemaining()) continue;
                records.add(partial.array());
                partial = null;
            } else if (next == '\n') {
                if (length > 0) partial = ByteBuffer.allocate(length);
                length = 0;
            } else {
                length = length * 10 + next - '0';
                if (next < '0' || next > '9' || length > MAX_RECORD_BYTES) {
                    throw new IOException("the master sent an invalid RecordIO length");
                }
            }
        }
    }
}
