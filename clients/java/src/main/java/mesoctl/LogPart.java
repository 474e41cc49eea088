package mesoctl;

/**
 * A part of a task's output.
 *
 * @param offset the position of the first byte, which exceeds the requested one if rotation has deleted output
 * @param nextOffset the offset for the next request
 * @param isEnd whether the task has terminated and no output follows
 */
public record LogPart(byte[] data, long offset, long nextOffset, boolean isEnd) {}
