package mesoctl;

import java.util.HashMap;
import java.util.List;
import java.util.Map;
import mesoctl.generated.Mesos.Resource;
import mesoctl.generated.Mesos.ResourceReservationInfo;
import mesoctl.generated.Mesos.ValueScalar;
import mesoctl.generated.Mesos.ValueType;

/** Reads and derives resources without modifying them. A reservation can be in either format of the protocol. */
final class Resources {
    private Resources() {}

    static Resource scalar(String name, double value) {
        return new Resource().name(name).type(ValueType.SCALAR).scalar(new ValueScalar().value(value));
    }

    static Resource copy(Resource resource) {
        return new Resource(resource.json().deepCopy());
    }

    static boolean isUnreserved(Resource resource) {
        return resource.reservations().isEmpty()
                && (resource.role() == null || resource.role().equals("*"));
    }

    /** Returns whether the innermost reservation has exactly these labels. Null matches every resource. */
    static boolean hasLabels(Resource resource, Map<String, String> labels) {
        if (labels == null) return true;
        var stack = resource.json().path("reservations");
        var last = stack.isEmpty() ? resource.json().path("reservation") : stack.get(stack.size() - 1);
        var found = new HashMap<String, String>();
        for (var label : last.at("/labels/labels")) {
            found.put(label.path("key").asText(), label.path("value").asText());
        }
        return found.equals(labels);
    }

    /** Returns the id of a persistent volume, or null. */
    static String volumeId(Resource resource) {
        return resource.json().at("/disk/persistence/id").textValue();
    }

    /** The master accepts {@code reservations} from every framework, but not together with the older fields. */
    static Resource withReservations(Resource resource, List<ResourceReservationInfo> stack) {
        return copy(resource).role(null).reservation(null).reservations(stack);
    }
}
