// Crawls one site, with a task for each page. It is both the scheduler and the executor. See ../README.md.
#include <curl/curl.h>

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <iostream>
#include <mesoctl/mesoctl.hpp>
#include <set>
#include <sstream>
#include <thread>

namespace crawler {

/// Returns the absolute form of a link, or "" if it is invalid.
std::string resolve(const std::string& base, const std::string& link) {
  const std::unique_ptr<CURLU, void (*)(CURLU*)> url(curl_url(), curl_url_cleanup);
  const auto set = [&](const auto& text) { return curl_url_set(url.get(), CURLUPART_URL, text.c_str(), 0) == 0; };
  char* text = nullptr;
  std::string absolute = set(base) && set(link) && curl_url_get(url.get(), CURLUPART_URL, &text, 0) == 0 ? text : "";
  curl_free(text);
  return absolute;
}

/// Keeps the first megabyte of a page.
std::size_t on_body(char* bytes, std::size_t /*one*/, std::size_t size, void* page) {
  if (auto& text = *static_cast<std::string*>(page); text.size() < 1'000'000) text.append(bytes, size);
  return size;
}

std::string download(const std::string& url) {
  std::string page;
  const std::unique_ptr<CURL, void (*)(CURL*)> curl(curl_easy_init(), curl_easy_cleanup);
  curl_easy_setopt(curl.get(), CURLOPT_URL, url.c_str());
  curl_easy_setopt(curl.get(), CURLOPT_PROXY, "");
  curl_easy_setopt(curl.get(), CURLOPT_NOSIGNAL, 1L);
  curl_easy_setopt(curl.get(), CURLOPT_TIMEOUT, 300L);
  curl_easy_setopt(curl.get(), CURLOPT_WRITEFUNCTION, on_body);
  curl_easy_setopt(curl.get(), CURLOPT_WRITEDATA, &page);
  if (const auto error = curl_easy_perform(curl.get())) throw std::runtime_error(curl_easy_strerror(error));
  long status = 0;
  curl_easy_getinfo(curl.get(), CURLINFO_RESPONSE_CODE, &status);
  if (status != 200) throw std::runtime_error("HTTP status " + std::to_string(status));
  return page;
}

void fetch(const mesoctl::ExecutorTask& task) try {
  constexpr std::string_view kLink = "href=\"";
  task.running();
  const auto url = task.data();
  const auto page = download(url);
  std::set<std::string> links;
  std::string result;
  for (auto at = page.find(kLink); at != std::string::npos; at = page.find(kLink, at)) {
    at += kLink.size();
    const auto href = page.substr(at, page.find_first_of("\"#", at) - at);
    const auto link = href.empty() ? "" : resolve(url, href);
    if (link.starts_with(resolve(url, "/")) && links.insert(link).second) result += link + '\n';
  }
  task.finish(result);
} catch (const std::exception& error) {
  task.fail(error.what());
}

void execute() {
  for (const auto& event : mesoctl::Executor()) {
    if (const auto* launch = std::get_if<mesoctl::Launch>(&event)) std::thread(fetch, launch->task).detach();
    if (const auto* kill = std::get_if<mesoctl::Kill>(&event)) kill->task.killed();
  }
}

class Crawl {
 public:
  /// Rebuilds the state of an earlier process from its journal.
  Crawl(const std::string& url, const std::string& path) : seen_{url}, waiting_{url}, journal_(path, std::ios::app) {
    if (url.empty()) throw std::invalid_argument("Invalid URL. Use one such as http://localhost:8000/");
    std::ifstream earlier(path);
    for (std::string line; std::getline(earlier, line);) apply(line);
  }

  void schedule() {
    auto executor = mesoctl::executor_info("crawler", std::filesystem::read_symlink("/proc/self/exe"));
    executor.command->shell = false;
    executor.command->arguments = {"crawler", "--executor"};
    std::map<std::string, std::string> tasks;
    for (const auto& entry : running_) tasks.try_emplace(entry.first);
    auto scheduler = mesoctl::connect().scheduler(framework_, tasks);
    for (const auto& event : scheduler) {
      if (std::holds_alternative<mesoctl::Subscribed>(event)) {
        save("subscribed " + scheduler.framework_id());
      } else if (const auto* offer = std::get_if<mesoctl::Offer>(&event)) {
        launch(*offer, executor);
      } else if (const auto* update = std::get_if<mesoctl::Update>(&event); update && update->is_terminal()) {
        const auto& id = update->task_id.value;
        if (!running_.contains(id)) continue;  // The update is a duplicate.
        if (update->message) std::cerr << running_[id] << ": " << *update->message << '\n';
        // The result is saved before the next event acknowledges it.
        save(update->state + " " + id + " " + (update->data ? update->data->value : ""));
        scheduler.revive();
      }
      if (waiting_.empty() && running_.empty()) scheduler.teardown();
    }
    for (const auto& [url, result] : results_) std::cout << url << ' ' << result << '\n';
  }

 private:
  void launch(const mesoctl::Offer& offer, const mesoctl::mesos::ExecutorInfo& executor) {
    while (!waiting_.empty()) {
      const auto share = offer.take({.cpus = 0.1, .mem = 32}, executor);
      if (!share) return;
      const auto id = "page-" + std::to_string(launches_);
      save("launched " + id + " " + *waiting_.begin());
      offer.launch(mesoctl::executor_task(id, running_[id], *share));
    }
  }

  void save(std::string line) {
    std::replace(line.begin(), line.end(), '\n', ' ');
    if (!(journal_ << line + '\n' << std::flush)) throw std::runtime_error("Cannot write the journal. Check its path");
    apply(line);
  }

  void apply(const std::string& line) {
    std::istringstream words(line);
    std::string kind;
    std::string id;
    words >> kind >> id;
    if (kind == "subscribed") {
      framework_.id = mesoctl::mesos::FrameworkID{id};
    } else if (kind == "launched") {
      words >> running_[id];
      waiting_.erase(running_[id]);
      ++launches_;
    } else if (kind == "TASK_FINISHED") {
      int count = 0;
      for (std::string link; words >> link; ++count) {
        if (seen_.insert(link).second) waiting_.insert(link);
      }
      results_[running_[id]] = std::to_string(count);
    } else if (kind == "TASK_FAILED" || kind == "TASK_ERROR") {
      results_[running_[id]] = "failed";
    } else {
      waiting_.insert(running_[id]);
    }
    if (kind.starts_with("TASK_")) running_.erase(id);
  }

  mesoctl::mesos::FrameworkInfo framework_{.name = "crawler"};
  std::set<std::string> seen_;
  std::set<std::string> waiting_;
  std::map<std::string, std::string> running_;  ///< The URL of each task.
  std::map<std::string, std::string> results_;
  int launches_ = 0;
  std::ofstream journal_;
};

}  // namespace crawler

int main(int argc, char** argv) try {
  if (argc == 3) {
    crawler::Crawl(crawler::resolve(argv[1], argv[1]), argv[2]).schedule();
  } else if (argc == 2 && argv[1] == std::string("--executor")) {
    crawler::execute();
  } else {
    throw std::invalid_argument("Usage: crawler URL JOURNAL");
  }
} catch (const std::exception& error) {
  std::cerr << error.what() << '\n';
  return 1;
}
