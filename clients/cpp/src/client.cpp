#include "mesoctl/client.hpp"

#include <cstdlib>
#include <iostream>
#include <set>
#include <thread>

#include "connection.hpp"

namespace mesoctl {
namespace detail {
namespace {

constexpr int kPageSize = 500;
/// The time for retries within a wait, and thus by how much an outage can extend the wait.
constexpr Duration kWaitRetryTimeout = 10s;

api::Routes routes(const std::shared_ptr<Connection>& connection) { return {connection, connection->timeout()}; }

/// Repeats a long poll until the verdict is no longer pending. An outage does not end the wait.
template <class Poll>
api::Verdict await_verdict(const std::shared_ptr<Connection>& connection, Time deadline, const Poll& poll) {
  const api::Routes api(connection, std::min(connection->timeout(), kWaitRetryTimeout));
  for (;; std::this_thread::sleep_for(kRetryPause)) {
    try {
      auto verdict = poll(api, until(deadline));
      if (verdict.state == api::VerdictState::kFailed) throw VerdictError(verdict);
      if (verdict.state != api::VerdictState::kPending) return verdict;
      if (!has_passed(deadline)) continue;
      fail(Json{{"code", "TIMEOUT"},
                {"message", "timed out waiting for " + verdict.subject.name + ": " + verdict.message},
                {"details", {{"verdict", verdict}}},
                {"try", verdict.to_json()["try"]}});
    } catch (const UnavailableError&) {
      if (has_passed(deadline)) throw;
    }
  }
}

template <class Page, class Query>
auto read_pages(const api::Routes& api, Page (api::Routes::*list)(const Query&) const, Query query = {}) {
  decltype(Page::items) items;
  query.limit = kPageSize;
  do {
    auto page = (api.*list)(query);
    for (auto& item : page.items) items.push_back(std::move(item));
    query.after = page.next;
  } while (query.after);
  return items;
}

struct LogReader {
  api::Routes api;
  std::string task;
  LogOptions options;
  bool has_ended = false;
  LogGapHandler on_gap{};

  std::optional<LogChunk> operator()() {
    while (!has_ended) {
      auto response = api.read_log(
          task, {.stream = options.stream, .offset = options.offset, .wait = options.follow ? kMaxWait : 0ms});
      has_ended = response.headers["mesoctl-end"] == "true" || (response.body.empty() && !options.follow);
      const std::int64_t offset = std::strtoll(response.headers["mesoctl-offset"].c_str(), nullptr, 10);
      const bool reset = offset > options.offset;
      if (reset && on_gap) on_gap(task, offset - options.offset);
      options.offset = offset + std::ssize(response.body);
      if (reset || !response.body.empty()) return LogChunk{std::move(response.body), offset, reset};
    }
    return std::nullopt;
  }
};

void warn_of_gap(const std::string& task, std::int64_t bytes) {
  std::cerr << "mesoctl: log rotation has deleted " << bytes << " bytes of task " << task << '\n';
}

class RunLineReader {
 public:
  RunLineReader(Run run, LogReader reader) : run_(std::move(run)), reader_(std::move(reader)) {}

  std::optional<std::string> operator()() {
    for (;;) {
      if (const auto end = buffer_.find('\n', start_); end != std::string::npos) {
        const auto start = std::exchange(start_, end + 1);
        return buffer_.substr(start, end - start);
      }
      buffer_.erase(0, std::exchange(start_, 0));
      if (const auto chunk = read()) {
        buffer_ += chunk->data;
      } else if (!buffer_.empty()) {
        return std::exchange(buffer_, "");
      } else if (!select_task()) {
        return std::nullopt;
      }
    }
  }

 private:
  std::optional<LogChunk> read() {
    try {
      return reader_();
    } catch (const NotFoundError&) {
      // A task that never started has no sandbox. The output of any other task must not be skipped silently.
      for (const auto& task : run_.report().tasks) {
        if (task.id == reader_.task && task.exit_status) throw;
      }
      reader_.has_ended = true;
      return std::nullopt;
    }
  }

  /// Waits for a task that has not been read. Returns false if the run ends first.
  bool select_task() {
    while (position_ == tasks_.size()) {
      const auto report = run_.report();
      for (const auto& task : report.tasks) {
        if (known_.insert(task.id).second) tasks_.push_back(task.id);
      }
      if (position_ < tasks_.size()) break;
      if (report.ended_at) return false;
      std::this_thread::sleep_for(500ms);
    }
    reader_.task = tasks_[position_++];
    reader_.options.offset = 0;
    reader_.has_ended = false;
    return true;
  }

  Run run_;
  LogReader reader_;
  std::set<std::string> known_;
  std::vector<std::string> tasks_;
  std::size_t position_ = 0;
  std::string buffer_;
  std::size_t start_ = 0;
};

}  // namespace
}  // namespace detail

VerdictError::VerdictError(const api::Verdict& verdict)
    : Error(Json{{"code", "TASK_FAILED"},
                 {"message", detail::trim(verdict.message + " " + verdict.advice.value_or(""))},
                 {"details", {{"verdict", verdict}}},
                 {"try", verdict.to_json()["try"]}}) {}

Change::Change(std::shared_ptr<detail::Connection> connection, api::ApplyResponse response)
    : connection_(std::move(connection)), response_(std::move(response)) {}

std::vector<api::Verdict> Change::wait(std::chrono::milliseconds timeout) const {
  const auto deadline = detail::after(timeout);
  std::vector<api::Verdict> verdicts;
  if (const auto& project = response_.project) {
    verdicts.push_back(detail::await_verdict(connection_, deadline, [&](const api::Routes& api, auto wait) {
      return api.get_release(project->name, project->release, {.wait = wait}).verdict;
    }));
  }
  for (const auto& change : response_.changes) {
    // A job's verdict describes its runs, and not this change.
    if (change.kind != "app") continue;
    verdicts.push_back(detail::await_verdict(connection_, deadline, [&](const api::Routes& api, auto wait) {
      const auto version = change.version.empty() ? std::nullopt : std::optional(change.version);
      return api.get_app(change.name, {.version = version, .wait = wait}).verdict;
    }));
  }
  return verdicts;
}

Run::Run(std::shared_ptr<detail::Connection> connection, std::string id)
    : connection_(std::move(connection)), id_(std::move(id)) {}

api::Run Run::report() const {
  const auto api = detail::routes(connection_);
  auto report = api.get_run(id_, {.limit = detail::kPageSize});
  while (report.next) {
    auto page = api.get_run(id_, {.after = report.next, .limit = detail::kPageSize});
    for (auto& task : page.tasks) report.tasks.push_back(std::move(task));
    report.next = page.next;
  }
  return report;
}

api::Run Run::wait(std::chrono::milliseconds timeout) const {
  detail::await_verdict(connection_, detail::after(timeout), [&](const api::Routes& api, auto wait) {
    return api.get_run(id_, {.limit = 1, .wait = wait}).verdict;
  });
  return report();
}

Stream<std::string> Run::logs(const std::string& stream, LogGapHandler on_gap) const {
  if (!on_gap) on_gap = detail::warn_of_gap;
  const LogOptions options{.stream = stream, .follow = true};
  return Stream<std::string>(detail::RunLineReader(*this, {.api = detail::routes(connection_),
                                                           .task = "",
                                                           .options = options,
                                                           .has_ended = true,
                                                           .on_gap = std::move(on_gap)}));
}

void Run::stop() const { detail::routes(connection_).perform_action({.kind = "run", .name = id_, .action = "stop"}); }

EventStream::EventStream(std::shared_ptr<detail::Connection> connection, EventOptions options)
    : connection_(std::move(connection)), options_(std::move(options)) {}

std::optional<Event> EventStream::poll(std::chrono::milliseconds timeout) {
  const auto deadline = detail::after(timeout);
  const auto api = detail::routes(connection_);
  while (position_ == page_.events.size()) {
    page_ = api.list_events({.after = options_.after, .project = options_.project, .wait = detail::until(deadline)});
    position_ = 0;
    if (page_.events.empty()) options_.after = page_.cursor;
    if (page_.reset) return Event{{}, true};
    if (page_.events.empty() && detail::has_passed(deadline)) return std::nullopt;
  }
  if (position_ + 1 == page_.events.size()) options_.after = page_.cursor;
  return Event{std::move(page_.events[position_++])};
}

Client connect(const ConnectOptions& options) { return Client(options); }

Client::Client(const ConnectOptions& options)
    : connection_(std::make_shared<detail::Connection>(detail::resolve_settings(options))) {}

api::Routes Client::api() const { return detail::routes(connection_); }

Json Client::call(const Json& call) const { return connection_->call(call, detail::after(connection_->timeout())); }

void Client::require(const std::string& feature) const {
  const auto info = api().get_info();
  if (std::ranges::contains(info.features, feature)) return;
  detail::fail("REFUSED", "the cluster's release (" + info.release + ") lacks the feature '" + feature +
                              "'. Upgrade the masters and agents");
}

Change Client::apply(const api::ApplyRequest& request) const { return {connection_, api().apply(request)}; }

Change Client::apply_documents(const Json& documents) const {
  api::ApplyRequest request;
  for (const auto& document : documents.items()) request.documents.emplace_back(document);
  return apply(request);
}

Change Client::scale(const std::string& name, std::int64_t instances) const {
  const auto scaled = api().perform_action({.kind = "app", .name = name, .action = "scale", .instances = instances});
  const api::AppliedChange change{.kind = scaled.kind,
                                  .name = scaled.name,
                                  .version = scaled.version.value_or(""),
                                  .deployment = scaled.deployment,
                                  .change = "scale"};
  return {connection_, {.changes = {change}, .warnings = scaled.warnings.value_or({})}};
}

Run Client::run(const Job& job, const api::SubmitRunRequest& overrides) const {
  auto request = overrides;
  request.document = job;
  return get_run(api().submit_run(request).name);
}

Run Client::run_stored(const std::string& job, const api::SubmitRunRequest& overrides) const {
  auto request = overrides;
  request.job = job;
  return get_run(api().submit_run(request).name);
}

Run Client::get_run(std::string id) const { return {connection_, std::move(id)}; }

Stream<LogChunk> Client::log(const std::string& task, const LogOptions& options) const {
  return Stream<LogChunk>(detail::LogReader{api(), task, options});
}

EventStream Client::events(EventOptions options) const { return {connection_, std::move(options)}; }

std::vector<api::AppSummary> Client::apps() const { return detail::read_pages(api(), &api::Routes::list_apps); }

std::vector<api::JobSummary> Client::jobs() const { return detail::read_pages(api(), &api::Routes::list_jobs); }

std::vector<api::RunSummary> Client::runs(std::optional<std::string> job) const {
  return detail::read_pages(api(), &api::Routes::list_runs, {.job = std::move(job)});
}

std::vector<api::ProjectSummary> Client::projects() const {
  return detail::read_pages(api(), &api::Routes::list_projects);
}

std::vector<api::Volume> Client::volumes() const { return detail::read_pages(api(), &api::Routes::list_volumes); }

}  // namespace mesoctl
