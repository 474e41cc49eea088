package mesoctl;

/**
 * A generated enum. A value from a later release reads as {@code UNRECOGNIZED}. It stays in its object, and a getter
 * such as {@code stateAsString()} returns it.
 */
public interface JsonEnum {
    /** Returns the value's spelling in JSON, or null for {@code UNRECOGNIZED}. */
    String text();
}
