package mesoctl;

import com.fasterxml.jackson.databind.node.ObjectNode;

/** A value that is sent as a JSON object. */
public interface JsonValue {
    /** Returns the underlying JSON, including fields that this release of the library does not know. */
    ObjectNode json();
}
