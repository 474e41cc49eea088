/** The public names that released-surface.test.ts reads from the sources of the client libraries. */
import { expect, it } from 'vitest';
import { cppNames, javaNames, pythonNames } from '../../upgrade/library-surface.js';

it('reads classes, fields, functions and their parameters from Python', () => {
  const source = `
class Run:
    """def documented(self): ..."""

    id: str
    _connection: object

    def wait(
        self, timeout: float, *, quiet: bool = False
    ) -> None:
        local = 1

    def _poll(self) -> None: ...

def connect(masters: str) -> Run: ...

def submit[**P, T](fn: Callable[P, T]) -> T: ...`;
  expect(pythonNames(source).join(' ')).toBe(
    'Run Run.id Run.wait Run.wait(timeout) Run.wait(quiet) connect connect(masters) submit submit(fn)',
  );
});

it('reads public members, record components and enum constants from Java', () => {
  const source = `
public final class Run {
    private final String id;
    public enum Source {
        STDOUT,
        STDERR
    }
    /** public void documented() */
    public Map<String, List<Task>> tasks(
            int limit) {
        return load(limit);
    }
    void poll() {}
    public sealed interface Event
            permits Ended {
        record Ended(String id, List<Task> tasks) implements Event {}
    }
}`;
  expect(javaNames(source).map((name) => name.replace('Run.', ''))).toEqual([
    ...['Run', 'Source', 'Source.STDOUT', 'Source.STDERR', 'tasks'],
    ...['Event', 'Event.Ended', 'Event.Ended.id', 'Event.Ended.tasks'],
  ]);
});

it('reads public members, aliases and enumerators from C++', () => {
  const source = `
namespace mesoctl {
namespace detail {
struct Connection {};
}  // namespace detail
using Labels = std::map<std::string, std::string>;
enum class Source { kOut, kErr };
struct Needs {
  double cpus = 0;
  std::function<void(int)> on_gap{};
};
class Run {
 public:
  [[nodiscard]] const std::string& id() const { return id_; }

 private:
  std::string id_;
};
}  // namespace mesoctl`;
  expect(cppNames(source).join(' ')).toBe(
    'Labels Source Source.kOut Source.kErr Needs Needs.cpus Needs.on_gap Run Run.id',
  );
});
