package mesoctl;

import java.time.Duration;
import java.util.List;
import mesoctl.generated.Types.Verdict;

/**
 * A stored change, which the cluster carries out in the background.
 *
 * @param <R> the type of the API's response
 */
public final class Change<R> {
    private final Services services;
    private final R response;
    private final List<Services.VerdictReader> verdicts;

    Change(Services services, R response, List<Services.VerdictReader> verdicts) {
        this.services = services;
        this.response = response;
        this.verdicts = verdicts;
    }

    /** Returns the API's response, with the new versions and any warnings. */
    public R response() {
        return response;
    }

    /**
     * Waits until each app or release is ready or paused, and returns their verdicts. A stored job needs no wait.
     *
     * @throws MesoctlException.Failed if the change fails or is superseded
     * @throws MesoctlException.Timeout if it is still pending after {@code timeout}
     */
    public List<Verdict> await(Duration timeout) {
        var deadline = Deadline.after(timeout);
        return verdicts.stream().map(reader -> services.await(reader, deadline)).toList();
    }
}
