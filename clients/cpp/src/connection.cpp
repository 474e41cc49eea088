#include "connection.hpp"

#include <thread>

namespace mesoctl::detail {
namespace {

constexpr auto kTakeoverPoll = 3s;
constexpr auto kServicesResponseTimeout = 30s;

/// The Mesos operator API does not grow, so every other call belongs to the extension API.
bool is_mesos_call(const std::string& type) {
  constexpr std::string_view kCalls =
      " GET_HEALTH GET_FLAGS GET_VERSION GET_METRICS GET_LOGGING_LEVEL SET_LOGGING_LEVEL LIST_FILES READ_FILE"
      " GET_STATE GET_AGENTS GET_FRAMEWORKS GET_EXECUTORS GET_OPERATIONS GET_TASKS GET_ROLES GET_WEIGHTS"
      " UPDATE_WEIGHTS GET_MASTER RESERVE_RESOURCES UNRESERVE_RESOURCES CREATE_VOLUMES DESTROY_VOLUMES GROW_VOLUME"
      " SHRINK_VOLUME GET_MAINTENANCE_STATUS GET_MAINTENANCE_SCHEDULE UPDATE_MAINTENANCE_SCHEDULE START_MAINTENANCE"
      " STOP_MAINTENANCE DRAIN_AGENT DEACTIVATE_AGENT REACTIVATE_AGENT GET_QUOTA UPDATE_QUOTA SET_QUOTA REMOVE_QUOTA"
      " TEARDOWN MARK_AGENT_GONE ";
  return kCalls.contains(" " + type + " ");
}

bool is_read_call(const std::string& type) {
  return type.starts_with("GET_") || type.starts_with("LIST") || type.starts_with("READ_") ||
         is_one_of(type, {"CHECK", "FIND", "FRAMEWORK_CALLS", "LEASE_GET", "MEMBERS", "STORE_READ", "WHOAMI", "WHY"});
}

bool is_transient(int status) { return status == 0 || status == 429 || (status >= 502 && status <= 504); }

Duration wait_of(const RouteRequest& route) {
  return std::clamp(Duration(route.query["wait"].integer()), 0ms, kMaxWait);
}

std::string to_text(const Json& value) { return value.type() == Json::Type::kString ? value.string() : value.dump(); }

HttpRequest to_http(const RouteRequest& route) {
  HttpRequest request{
      .method = route.method, .path = route.path, .body = route.body.is_null() ? "" : route.body.dump()};
  auto& path = request.path;
  for (const auto& argument : route.arguments) {
    const auto start = path.find('{');
    const auto size = path.find('}') - start + 1;
    if (argument.empty()) fail("BAD_INPUT", route.name + " needs a non-empty " + path.substr(start + 1, size - 2));
    path.replace(start, size, percent_encode(argument));
  }
  char separator = '?';
  for (const auto& [key, value] : route.query.members()) {
    const auto text = key == "wait" ? std::to_string(wait_of(route).count()) + "ms" : to_text(value);
    path += std::exchange(separator, '&') + percent_encode(key) + "=" + percent_encode(text);
  }
  if (route.is_change) request.headers.push_back("Idempotency-Key: " + random_bytes(18).to_json().string());
  return request;
}

[[noreturn]] void fail_unknown(const std::string& operation, const std::string& cause) {
  fail("OUTCOME_UNKNOWN", operation + " may or may not have taken effect: " + cause + ". Check before repeating it");
}

/// The failed attempts of one round through the masters.
struct Round {
  std::map<std::string, std::string> reasons;
  bool has_response = false;
  bool has_timeout = false;
  bool has_untrusted = false;

  void add(const HttpResult& result) {
    reasons[result.address] = result.describe();
    has_response = has_response || result.status() != 0;
    has_timeout = has_timeout || result.is_timeout;
    has_untrusted = has_untrusted || result.is_untrusted;
  }

  [[noreturn]] void raise(const std::string& operation) const {
    auto message = "cannot send " + operation + ": no leading master is available. Tried";
    for (const auto& [address, reason] : reasons) message += " " + address + " (" + reason + ")";
    if (has_response) fail("NO_LEADER", message, "mesoctl master list");
    if (has_untrusted) fail("TLS_UNKNOWN_CA", message, "mesoctl login");
    fail("NO_MASTER", message, "mesoctl context show");
  }
};

}  // namespace

void Connection::require_writable(const std::string& operation) const {
  if (!http_.settings().is_readonly) return;
  fail("NOT_ALLOWED", "cannot send " + operation + ": the context is read-only. Use another", "mesoctl context list");
}

std::vector<std::string> Connection::masters() {
  const std::lock_guard lock(mutex_);
  return masters_;
}

void Connection::rank(const std::string& address, bool is_first) {
  const std::lock_guard lock(mutex_);
  std::erase(masters_, address);
  masters_.insert(is_first ? masters_.begin() : masters_.end(), address);
  if (is_first) has_connected_ = true;
}

HttpResult Connection::send_to_leader(const std::string& operation, HttpRequest request) {
  const auto is_over = [&] { return has_passed(request.deadline) || (request.is_cancelled && request.is_cancelled()); };
  // A short timeout skips a frozen master. It grows, because the master may only be busy.
  request.connect_timeout = 2s;
  for (;; std::this_thread::sleep_for(kRetryPause)) {
    Round round;
    for (auto address : masters()) {
      while (round.reasons.empty() || (!round.reasons.contains(address) && !is_over())) {
        if (request.is_repeatable) request.response_deadline = after(request.connect_timeout * 2);
        auto result = http_.send(address, request);
        const int status = request.on_data ? result.response.status : result.status();
        const bool is_leader = status != 307 && !is_transient(status);
        rank(address, is_leader && !request.on_data);
        if (status / 100 == 2) return result;
        if (is_leader) fail(error_of(result.response, operation));
        if (result.is_outcome_unknown() && !request.is_repeatable) fail_unknown(operation, result.describe());
        round.add(result);
        if (status == 307) address = parse_address(result.response.headers["location"]);
      }
    }
    // A cluster that has never responded probably has another address, so waiting would only delay the error.
    const bool is_worth_waiting = round.has_response || round.has_timeout || has_connected_;
    if (!is_worth_waiting || is_over() || until(request.deadline) < 2 * kRetryPause) round.raise(operation);
    if (round.has_timeout) request.connect_timeout = std::min<Duration>(request.connect_timeout * 2, 16s);
  }
}

Json Connection::call(const Json& call, Time deadline) {
  const auto& type = call["type"].string();
  if (is_one_of(type, {"", "SUBSCRIBE", "STORE_WATCH"})) {
    fail("BAD_INPUT", "cannot send the call: it needs a type whose response is not a stream");
  }
  if (!is_read_call(type)) require_writable(type);
  const auto result = send_to_leader(type, {.path = is_mesos_call(type) ? "/api/v1" : "/api/mesoctl/v1",
                                            .body = call.dump(),
                                            .is_repeatable = is_read_call(type) || type.ends_with("CLAIM"),
                                            .deadline = deadline});
  return result.response.body.empty() ? Json::object() : parse_body(result.response);
}

bool Connection::has_successor(const std::string& address, const std::string& id) {
  std::string successor;
  for (const auto& other : masters()) {
    if (other == address) continue;
    const auto result = http_.send(other, {.method = "GET", .path = "/leader", .deadline = after(1500ms)});
    const auto report = parse_or_null(result.response.body);
    if (report["leader"]["id"] == id) return false;
    if (report["self"].boolean()) successor = other;
  }
  if (!successor.empty()) rank(successor, true);
  return !successor.empty();
}

std::string Connection::services_address(bool may_be_cached, Time deadline) {
  if (const std::lock_guard lock(mutex_); may_be_cached && !services_.empty()) return services_;
  const Json lease{{"namespace", "services"}, {"name", "scheduler"}};
  const auto value = call({{"type", "LEASE_GET"}, {"lease_get", lease}}, deadline)["lease"]["value"].string();
  const std::lock_guard lock(mutex_);
  return services_ = value.empty() ? "" : parse_address(value);
}

/// Abandons the request after a takeover, because a frozen scheduler does not close its connections.
HttpResult Connection::try_services(const std::string& address, HttpRequest request) {
  if (address.empty())
    return {.failure = "none is running. Start the masters with --services, or use mesoctl dev --services"};
  auto next_check = after(kTakeoverPoll);
  request.is_cancelled = [&] {
    if (!has_passed(next_check)) return false;
    std::string current;
    try {
      current = services_address(false, std::min(request.deadline, after(2s)));
    } catch (const UnavailableError&) {
      // The scheduler can still respond while the masters elect a leader.
    }
    next_check = after(kTakeoverPoll);
    return !current.empty() && current != address;
  };
  return http_.send(address, request);
}

/// Throws REFUSED if a 404 or 405 means that the cluster lacks the route.
void Connection::require_route(const RouteRequest& route, const std::string& address, Time deadline) {
  const auto get = [&](const std::string& name) {
    return http_.send(address, {.method = "GET", .path = "/mesoctl/v2/" + name, .deadline = deadline}).response;
  };
  std::string release = "before 0.3.0";
  if (const auto info = get("info"); info.status != 404) {
    release = parse_or_null(info.body)["release"].string();
    if (release.empty() || release == kVersion) return;
    const auto paths = parse_or_null(get("openapi.json").body)["paths"];
    if (paths.is_null() || paths[route.path].contains(to_lower(route.method))) return;
  }
  fail("REFUSED", "the cluster's release (" + release + ") does not support " + route.name + ". Upgrade the masters");
}

Response Connection::send_to_services(const RouteRequest& route, Duration timeout) {
  if (route.is_change) require_writable(route.name);
  auto request = to_http(route);
  auto deadline = after(timeout);
  // Once the change may have been stored, only a scheduler that has looked up its key can report the outcome.
  bool is_unknown = false;
  for (bool is_first = true;; is_first = false, std::this_thread::sleep_for(kRetryPause)) {
    HttpResult result;
    try {
      const auto address = services_address(is_first, deadline);
      const auto sent = Clock::now();
      request.deadline = deadline + wait_of(route);
      request.response_deadline = sent + wait_of(route) + kServicesResponseTimeout;
      result = try_services(address, request);
      if (is_first) deadline += std::min<Clock::duration>(Clock::now() - sent, wait_of(route));
    } catch (const Error& error) {
      if (is_unknown) fail_unknown(route.name, error.what());
      throw;
    }
    const int status = result.status();
    if (status / 100 == 2) {
      if (route.is_change && result.response.body.empty()) {
        fail("OUTCOME_UNKNOWN", route.name + " took effect, but its response was lost in a failover. Do not repeat it");
      }
      return std::move(result.response);
    }
    is_unknown = is_unknown || (route.is_change && result.is_outcome_unknown());
    if (is_transient(status) && until(deadline) >= 2 * kRetryPause) continue;

    Json error{{"code", result.is_untrusted ? "TLS_UNKNOWN_CA" : "NO_LEADER"},
               {"message", "cannot send " + route.name + " to the services scheduler: " + result.failure}};
    if (status != 0) error = error_of(result.response, route.name);
    const bool is_final =
        !is_transient(status) && status < 500 && result.response.headers.contains("mesoctl-idempotency");
    if (is_unknown && !is_final) fail_unknown(route.name, error["message"].string());
    if (status == 404 || status == 405) require_route(route, result.address, request.deadline);
    fail(error);
  }
}

Response RoutesBase::send(const RouteRequest& route) const { return connection_->send_to_services(route, timeout_); }

}  // namespace mesoctl::detail
