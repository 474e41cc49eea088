#pragma once

#include "mesoctl/error.hpp"
#include "mesoctl/generated/api.hpp"
#include "mesoctl/generated/version.hpp"
#include "mesoctl/store.hpp"
#include "mesoctl/stream.hpp"

namespace mesoctl {

class Scheduler;
namespace mesos {
struct FrameworkInfo;
}

/// The definition of an app.
using App = api::AppDocument;
/// The definition of a job.
using Job = api::JobDocument;
/// The definition of a pod.
using Pod = api::PodDocument;
/// The definition of a project.
using Project = api::ProjectDocument;

/// A change or run has failed.
class VerdictError : public Error {
 public:
  /// Takes the message and the suggestions from `verdict`.
  explicit VerdictError(const api::Verdict& verdict);
  /// Returns the state, code and message of the failure.
  [[nodiscard]] api::Verdict verdict() const { return api::Verdict::from_json(details()["verdict"]); }
};

/// A change that the cluster has stored, and may still be carrying out.
class Change {
 public:
  /// Returns the changed apps and jobs with their versions, and any warnings.
  [[nodiscard]] const api::ApplyResponse& response() const { return response_; }
  /// Waits until each app or the project's release is ready or paused, and returns their verdicts.
  /// Throws VerdictError or TimeoutError.
  std::vector<api::Verdict> wait(std::chrono::milliseconds timeout) const;

 private:
  friend class Client;
  Change(std::shared_ptr<detail::Connection> connection, api::ApplyResponse response);

  std::shared_ptr<detail::Connection> connection_;
  api::ApplyResponse response_;
};

/// Receives the number of bytes that rotation has deleted from a task's unread output.
using LogGapHandler = std::function<void(const std::string& task, std::int64_t bytes)>;

/// A handle to one execution of a job. Destroying the handle does not stop the run.
class Run {
 public:
  /// Returns the id, for Client::get_run and `mesoctl job show`.
  [[nodiscard]] const std::string& id() const { return id_; }
  /// Returns the current state, with all tasks.
  [[nodiscard]] api::Run report() const;
  /// Waits until the run has ended, and returns its report. Throws VerdictError or TimeoutError.
  api::Run wait(std::chrono::milliseconds timeout) const;
  /// Follows `stdout` or `stderr` until the run has ended, one task after another. Lines have no newline.
  /// Calls `on_gap` if rotation has deleted unread output. The default writes a warning to stderr.
  [[nodiscard]] Stream<std::string> logs(const std::string& stream = "stdout", LogGapHandler on_gap = {}) const;
  /// Stops the run, without waiting for its tasks to terminate.
  void stop() const;

 private:
  friend class Client;
  Run(std::shared_ptr<detail::Connection> connection, std::string id);

  std::shared_ptr<detail::Connection> connection_;
  std::string id_;
};

/// The options of Client::log.
struct LogOptions {
  std::string stream = "stdout";  ///< Or `stderr`.
  std::int64_t offset = 0;        ///< The first byte to read.
  bool follow = false;            ///< Waits for more output until the task has ended.
};

/// A part of a task's output.
struct LogChunk {
  std::string data{};       ///< Raw bytes, which may end within a line.
  std::int64_t offset = 0;  ///< The position of `data` in the task's output.
  bool reset = false;       ///< True if rotation has deleted unread output before this chunk.
};

/// The options of Client::events.
struct EventOptions {
  std::optional<std::string> after{};    ///< A cursor. The default starts with the oldest retained event.
  std::optional<std::string> project{};  ///< Selects the events of one project.
};

/// A new version, a deletion or a new verdict.
struct Event : api::Event {
  /// True if events were lost, so that the caller must read its objects again. The other fields are then empty.
  bool reset = false;
};

/// An endless range of events. Use it from one thread at a time.
class EventStream {
 public:
  /// Returns `std::nullopt` if no event arrives in time.
  std::optional<Event> poll(std::chrono::milliseconds timeout);
  /// Waits for the next event.
  std::optional<Event> next() { return poll(std::chrono::milliseconds::max()); }
  /// Returns the cursor from which a new stream misses no event. It may repeat some.
  [[nodiscard]] const std::optional<std::string>& cursor() const { return options_.after; }
  /// Waits for the first event, and returns an input iterator.
  auto begin() { return StreamIterator<EventStream, Event>(*this); }
  /// Returns the sentinel of the range.
  static std::default_sentinel_t end() { return {}; }

 private:
  friend class Client;
  EventStream(std::shared_ptr<detail::Connection> connection, EventOptions options);

  std::shared_ptr<detail::Connection> connection_;
  EventOptions options_;
  api::EventPage page_;
  std::size_t position_ = 0;
};

/// Empty fields come from the environment, or from `mesoctl context show`.
struct ConnectOptions {
  std::vector<std::string> masters{};                            ///< Each is `HOST[:PORT]`.
  std::string ca_file{};                                         ///< Turns on TLS. It is reread when it changes.
  std::string token{};                                           ///< An access token. It overrides `token_file`.
  std::string token_file{};                                      ///< It is reread when it changes.
  std::string context{};                                         ///< The name of a saved context.
  std::chrono::milliseconds timeout = std::chrono::seconds(60);  ///< The deadline of a request, with its retries.
};

/// A thread-safe client of one cluster. Copies share their connections, and the handles that it returns may outlive it.
class Client {
 public:
  /// Does the same as connect().
  explicit Client(const ConnectOptions& options);

  /// Returns the routes of the native API.
  [[nodiscard]] api::Routes api() const;
  /// Sends a call of the Mesos operator API or the extension API to the leader. Only reads are repeated.
  Json call(const Json& call) const;
  /// Throws ConflictError unless the cluster has the feature.
  void require(const std::string& feature) const;

  /// Stores all documents or none. Each is an App, a Job, a Pod or Json. A Project must be the only one.
  template <std::convertible_to<Json>... Documents>
  Change apply(const Documents&... documents) const {
    return apply_documents(Json::array({Json(documents)...}));
  }
  /// Stores the documents of a request, with its options.
  Change apply(const api::ApplyRequest& request) const;
  /// Sets the number of instances of an app.
  Change scale(const std::string& name, std::int64_t instances) const;

  /// Stores a job and starts it. A job without a name is temporary.
  Run run(const Job& job, const api::SubmitRunRequest& overrides = {}) const;
  /// Starts a stored job.
  Run run(std::string_view job, const api::SubmitRunRequest& overrides = {}) const {
    return run_stored(std::string(job), overrides);
  }
  /// Returns a handle, without contacting the cluster.
  [[nodiscard]] Run get_run(std::string id) const;

  /// Reads the output of a task of an app, run or framework.
  [[nodiscard]] Stream<LogChunk> log(const std::string& task, const LogOptions& options = {}) const;
  /// Follows the events of apps, jobs and projects.
  [[nodiscard]] EventStream events(EventOptions options = {}) const;

  /// Returns all apps and pods.
  [[nodiscard]] std::vector<api::AppSummary> apps() const;
  /// Returns all jobs.
  [[nodiscard]] std::vector<api::JobSummary> jobs() const;
  /// Returns all runs, or those of one job.
  [[nodiscard]] std::vector<api::RunSummary> runs(std::optional<std::string> job = {}) const;
  /// Returns all projects.
  [[nodiscard]] std::vector<api::ProjectSummary> projects() const;
  /// Returns all volumes.
  [[nodiscard]] std::vector<api::Volume> volumes() const;

  /// Returns a namespace of the masters' key-value store, without contacting the cluster.
  [[nodiscard]] Store store(std::string name) const;

  /// Subscribes a framework, which needs only a name. Include <mesoctl/scheduler.hpp>.
  /// To resume after a restart, set its id, and pass the agent id (or "") of each unfinished task by task id.
  /// With a lease, the masters reject its subscriptions and launches once another process has taken the lease.
  [[nodiscard]] Scheduler scheduler(const mesos::FrameworkInfo& framework,
                                    const std::map<std::string, std::string>& tasks = {},
                                    const std::optional<StoreLease>& lease = {}) const;

 private:
  Change apply_documents(const Json& documents) const;
  Run run_stored(const std::string& job, const api::SubmitRunRequest& overrides) const;

  std::shared_ptr<detail::Connection> connection_;
};

/// Finds the cluster's address and credentials. The first request opens a connection.
[[nodiscard]] Client connect(const ConnectOptions& options = {});

}  // namespace mesoctl
