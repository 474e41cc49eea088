#include "settings.hpp"

#include <curl/curl.h>
#include <fcntl.h>
#include <poll.h>
#include <spawn.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <csignal>
#include <sstream>
#include <system_error>

#include "support.hpp"

namespace mesoctl::detail {
namespace {

/// Collects one output stream of a child process.
class Pipe {
 public:
  Pipe() {
    if (pipe2(ends_.data(), O_CLOEXEC) != 0) throw std::system_error(errno, std::generic_category(), "pipe2");
  }
  Pipe(const Pipe&) = delete;
  Pipe& operator=(const Pipe&) = delete;
  ~Pipe() {
    for (const int end : ends_) ::close(end);
  }

  int writer() const { return ends_[1]; }

  /// Reads what is available, and returns all output so far.
  const std::string& drain() {
    std::array<char, 4096> buffer{};
    for (pollfd reader{ends_[0], POLLIN, 0}; ::poll(&reader, 1, 5) > 0;) {
      text_.append(buffer.data(), std::max<ssize_t>(0, ::read(reader.fd, buffer.data(), buffer.size())));
    }
    return text_;
  }

 private:
  std::array<int, 2> ends_{};
  std::string text_;
};

/// Returns the `connection` of `mesoctl context show`, or null if the command is neither installed nor needed.
Json show_context(const ConnectOptions& options, Time deadline) {
  const auto& context = options.context;
  // The masters of the options replace the cluster of the environment, so that the command reports their login.
  const bool has_masters = context.empty() && !options.masters.empty();
  std::string masters;
  for (const auto& master : options.masters) masters.append(masters.empty() ? "MESOCTL_MASTER=" : ",").append(master);
  std::vector<char*> variables;
  for (char** entry = environ; entry != nullptr && *entry != nullptr; ++entry) {
    const std::string_view text = *entry;
    if (has_masters && (text.starts_with("MESOCTL_MASTER=") || text.starts_with("MESOCTL_CONTEXT="))) continue;
    variables.push_back(*entry);
  }
  if (has_masters) variables.push_back(masters.data());
  variables.push_back(nullptr);
  std::vector<const char*> arguments{"mesoctl", "context", "show"};
  if (!context.empty()) arguments.push_back(context.c_str());
  arguments.push_back("--json");
  arguments.push_back(nullptr);
  Pipe out;
  Pipe err;
  posix_spawn_file_actions_t actions;
  posix_spawn_file_actions_init(&actions);
  posix_spawn_file_actions_adddup2(&actions, out.writer(), STDOUT_FILENO);
  posix_spawn_file_actions_adddup2(&actions, err.writer(), STDERR_FILENO);
  posix_spawn_file_actions_addopen(&actions, STDIN_FILENO, "/dev/null", O_RDONLY, 0);
  pid_t pid = 0;
  const int error =
      posix_spawnp(&pid, "mesoctl", &actions, nullptr, const_cast<char**>(arguments.data()), variables.data());
  posix_spawn_file_actions_destroy(&actions);
  const bool needs_command = !context.empty() || (!has_masters && !environment("MESOCTL_CONTEXT").empty());
  // EACCES also results from an unreadable directory in PATH.
  if ((error == ENOENT || error == EACCES) && !needs_command) return nullptr;
  const std::string failure = "cannot find the cluster with 'mesoctl context show': ";
  const std::string fix = "install mesoctl 0.3.0 or later, or pass masters, ca_file and a token to connect()";
  if (error != 0) fail("BAD_INPUT", failure + std::generic_category().message(error), fix);
  for (; waitpid(pid, nullptr, WNOHANG) == 0; out.drain(), err.drain()) {
    if (!has_passed(deadline)) continue;
    ::kill(pid, SIGKILL);
    waitpid(pid, nullptr, 0);
    fail("TIMEOUT", failure + "the command timed out");
  }
  for (const auto& output : {parse_or_null(out.drain()), parse_or_null(err.drain())}) {
    if (!output["connection"].is_null()) return output["connection"];
    if (output["error"].contains("code")) fail(output["error"]);
  }
  fail("BAD_INPUT", failure + trim("the command reported no connection. " + err.drain()), fix);
}

void fill_credentials(Settings& settings, const std::string& ca_file, const std::string& token_file) {
  if (settings.ca_file.empty()) settings.ca_file = ca_file;
  if (settings.token.empty() && settings.token_file.empty()) settings.token_file = token_file;
}

std::string url_part(CURLU* url, CURLUPart part, const char* fallback) {
  char* text = nullptr;
  std::string value = curl_url_get(url, part, &text, 0) == CURLUE_OK ? text : fallback;
  curl_free(text);
  return value;
}

}  // namespace

std::string parse_address(const std::string& text) {
  const auto slashes = text.find("//");
  const auto absolute = "http://" + trim(slashes == std::string::npos ? text : text.substr(slashes + 2));
  const std::unique_ptr<CURLU, void (*)(CURLU*)> url(curl_url(), curl_url_cleanup);
  if (text.starts_with("zk:") || curl_url_set(url.get(), CURLUPART_URL, absolute.c_str(), 0) != CURLUE_OK) {
    fail("BAD_INPUT", "invalid master address '" + text + "': use HOST:PORT, with brackets around an IPv6 address");
  }
  return url_part(url.get(), CURLUPART_HOST, "") + ":" + url_part(url.get(), CURLUPART_PORT, "5050");
}

Settings resolve_settings(const ConnectOptions& options) {
  if (!options.token.empty() && !options.token_file.empty()) {
    fail("BAD_INPUT", "cannot connect with both token and token_file. Pass only one");
  }
  Settings settings{options};
  auto& masters = settings.masters;
  const auto variable = environment("MESOCTL_MASTER");
  if (options.context.empty()) {
    fill_credentials(settings, environment("MESOCTL_CA_FILE"), environment("MESOCTL_TOKEN_FILE"));
  }
  const bool has_token = !settings.token.empty() || !settings.token_file.empty();
  if (!options.context.empty() || (masters.empty() && variable.empty()) || settings.ca_file.empty() || !has_token) {
    const auto found = show_context(options, after(std::max<Duration>(options.timeout, 30s)));
    if (masters.empty()) {
      for (const auto& master : found["masters"].items()) masters.push_back(master.string());
    }
    fill_credentials(settings, found["ca_file"].string(), found["token_file"].string());
    settings.is_readonly = found["readonly"].boolean();
  }
  if (masters.empty()) {
    std::istringstream list(variable.empty() ? "127.0.0.1" : variable);
    for (std::string master; std::getline(list, master, ',');) masters.push_back(master);
  }
  bool needs_tls = !settings.token.empty() || !settings.token_file.empty();
  for (auto& master : masters) {
    needs_tls = needs_tls || master.starts_with("https:");
    master = parse_address(master);
  }
  if (needs_tls && settings.ca_file.empty()) {
    fail("BAD_INPUT",
         "cannot use a token or HTTPS without the cluster's CA certificate. Set ca_file or MESOCTL_CA_FILE",
         "mesoctl login");
  }
  return settings;
}

}  // namespace mesoctl::detail
