// Serves the requests of test/clients/conformance-program.ts: one JSON value per line, on stdin and stdout.
#include <unistd.h>

#include <fstream>
#include <iostream>
#include <mesoctl/mesoctl.hpp>

namespace conformance {

using mesoctl::Json;
namespace mesos = mesoctl::mesos;

constexpr std::chrono::seconds kWait(240);

const mesoctl::Client& client() {
  static const auto instance = mesoctl::connect();
  return instance;
}

void print(const Json& line) { std::cout << line << '\n' << std::flush; }

template <class T>
Json to_array(const std::vector<T>& items) {
  auto array = Json::array();
  for (const auto& item : items) array.push_back(item);
  return array;
}

Json read_events(const Json& request) {
  auto events = Json::array();
  for (const auto& event : client().events({.after = request["after"].string()})) {
    if (event.reset) return {{"events", events}, {"reset", true}};
    if (event.name != request["name"].string()) continue;
    events.push_back(event);
    if (event.deleted) break;
  }
  return {{"events", events}, {"reset", false}};
}

mesoctl::ReservationLabels to_labels(const Json& object) {
  mesoctl::ReservationLabels labels;
  for (const auto& [key, value] : object.members()) labels[key] = value.string();
  return labels;
}

mesoctl::Needs to_needs(const Json& need) {
  mesoctl::Needs needs{need["cpus"].number(), need["mem"].number(), need["disk"].number(), need["gpus"].number()};
  for (const auto& port : need["ports"].items()) needs.ports.push_back(static_cast<int>(port.integer()));
  for (const auto& [name, amount] : need["custom"].members()) needs.custom[name] = amount.number();
  if (need.contains("reservation")) needs.reservation = to_labels(need["reservation"]);
  needs.volume = need["volume"].string();
  return needs;
}

bool apply_step(const mesoctl::Offer& offer, const Json& step) {
  const auto labels = to_labels(step["labels"]);
  const auto& id = step["id"].string();
  if (step["do"] == "reserve") return offer.reserve(labels, to_needs(step["needs"]));
  if (step["do"] == "unreserve") return offer.unreserve(labels);
  if (step["do"] == "take") return offer.take(to_needs(step["needs"])).has_value();
  if (step["do"] == "destroyVolume") return offer.destroy_volume(id);
  return offer.create_volume(id, step["path"].string(), step["size"].number(), labels);
}

Json use_offer(const Json& request) {
  auto results = Json::array();
  auto scheduler = client().scheduler({.name = "offer", .roles = {request["role"].string()}});
  for (const auto& event : scheduler) {
    if (const auto* offer = std::get_if<mesoctl::Offer>(&event)) {
      for (const auto& step : request["steps"].items()) results.push_back(apply_step(*offer, step));
      offer->accept();
      scheduler.teardown();
    }
  }
  return results;
}

void run_standby(const Json& request) {
  const auto store = client().store(request["namespace"].string());
  const auto lease = store.lease("scheduler", kWait, {.ttl = std::chrono::seconds(60)});
  mesos::FrameworkInfo info{.name = "standby", .roles = {request["role"].string()}};
  if (const auto known = store.get("framework")) info.id = mesos::FrameworkID{known->value};
  auto scheduler = client().scheduler(info, {}, lease);
  for (const auto& event : scheduler) {
    if (!std::holds_alternative<mesoctl::Subscribed>(event)) continue;
    store.write({{.key = "framework", .value = scheduler.framework_id()}}, lease);
    const auto claim = scheduler.claim({{"cpus", 1}});
    scheduler.release_claim();
    auto keys = Json::array();
    for (const auto& entry : store.entries()) keys.push_back(entry.key);
    print({{"subscribed", scheduler.framework_id()}, {"lease", lease.id()}, {"keys", keys}, {"claim", claim["state"]}});
  }
}

void kill_when_away(bool is_partition_aware) {
  mesos::FrameworkInfo info{.name = "kill"};
  if (is_partition_aware) info.capabilities.push_back({.type = "PARTITION_AWARE"});
  auto scheduler = client().scheduler(info);
  bool is_launched = false;
  bool is_killed = false;
  for (const auto& event : scheduler) {
    if (const auto* offer = std::get_if<mesoctl::Offer>(&event); offer && !is_launched) {
      const auto taken = offer->take({.cpus = 0.01, .mem = 32});
      if (taken) offer->launch(command_task("t", "exec sleep 1000", *taken));
      is_launched = taken.has_value();
    } else if (const auto* update = std::get_if<mesoctl::Update>(&event)) {
      const bool is_away = update->state == "TASK_UNREACHABLE" || update->state == "TASK_LOST";
      if (is_away && !std::exchange(is_killed, true)) scheduler.kill("t");
      print({{"state", update->state}});
      if (update->state == "TASK_KILLED") scheduler.teardown();
    }
  }
}

Json take(const Json& request) {
  mesoctl::RemainingResources remaining(mesos::Offer::from_json(request).resources);
  auto results = Json::array();
  for (const auto& need : request["needs"].items()) {
    const auto taken = remaining.take(to_needs(need));
    Json result;
    if (taken) result = {{"resources", to_array(taken->resources)}, {"ports", to_array(taken->ports)}};
    results.push_back(std::move(result));
  }
  return results;
}

void run_framework(const Json& request) {
  struct Index {
    int attempts = 0;
    std::string active_id;
    bool is_finished = false;
  };
  std::vector<Index> indexes(request["tasks"].integer());
  std::size_t finished = 0;
  mesos::FrameworkInfo info{
      .user = request["user"].string(), .name = request["name"].string(), .roles = {request["role"].string()}};
  if (request.contains("id")) info.id = mesos::FrameworkID{request["id"].string()};
  auto scheduler = client().scheduler(info);
  for (const auto& event : scheduler) {
    if (std::holds_alternative<mesoctl::Subscribed>(event)) {
      print({{"subscribed", scheduler.framework_id()}});
    } else if (const auto* offer = std::get_if<mesoctl::Offer>(&event)) {
      for (std::size_t i = 0; i < indexes.size() && !info.id; ++i) {
        auto& index = indexes[i];
        if (index.is_finished || !index.active_id.empty()) continue;
        const auto taken = offer->take({.cpus = 0.01, .mem = 32});
        if (!taken) break;
        index.active_id = std::to_string(i) + "-" + std::to_string(index.attempts++);
        offer->launch(command_task(index.active_id, request["cmd"].string() + " " + std::to_string(i), *taken));
      }
    } else if (const auto* update = std::get_if<mesoctl::Update>(&event)) {
      const auto& id = update->task_id.value;
      print({{"update", id}, {"state", update->state}, {"uuid", update->to_json()["uuid"]}});
      auto& index = indexes.at(std::stoul(id));
      if (update->is_terminal() && id == index.active_id) index.active_id.clear();
      if (update->state != mesos::TaskState::kTaskFinished) continue;
      while (request["hang"].boolean()) pause();
      if (!std::exchange(index.is_finished, true) && ++finished == indexes.size()) scheduler.teardown();
    }
  }
}

Json handle(const Json& request) {
  const auto& op = request["op"].string();
  const auto& name = request["name"].string();
  if (op == "app") return client().api().get_app(name);
  if (op == "delete") return client().api().delete_app(name);
  if (op == "events") return read_events(request);
  if (op == "run") return client().run(mesoctl::Job::from_json(request["document"])).id();
  if (op == "call") return client().call(request["call"]);
  if (op == "offer") return use_offer(request);
  if (op == "take") return take(request);
  if (op == "roundTrip" && request["type"] == "Offer") return mesos::Offer::from_json(request["value"]);
  if (op == "roundTrip") return mesoctl::App::from_json(request["value"]);
  if (op == "apply") {
    client().apply(mesoctl::App::from_json(request["document"])).wait(kWait);
  } else if (op == "scale") {
    client().scale(name, request["instances"].integer()).wait(kWait);
  } else if (op == "wait") {
    client().get_run(request["id"].string()).wait(kWait);
  } else if (op == "log") {
    std::ofstream file(request["path"].string(), std::ios::binary);
    for (const auto& chunk : client().log(request["task"].string(), {.follow = true})) file << chunk.data << std::flush;
  } else if (op == "standby") {
    run_standby(request);
  } else if (op == "killWhenAway") {
    kill_when_away(request["partitionAware"].boolean());
  } else if (op == "framework") {
    run_framework(request);
  } else {
    throw std::invalid_argument("unknown op " + op);
  }
  return nullptr;
}

Json respond(const Json& request) try { return {{"result", handle(request)}}; } catch (const mesoctl::Error& error) {
  auto paths = Json::array();
  for (const auto& field : error.fields()) paths.push_back(field.path);
  const auto* failed = dynamic_cast<const mesoctl::VerdictError*>(&error);
  const auto verdict = failed == nullptr ? Json() : Json(failed->verdict().code);
  return {{"error", {{"code", error.code()}, {"message", error.what()}, {"paths", paths}, {"verdict", verdict}}}};
}

}  // namespace conformance

int main() {
  for (std::string line; std::getline(std::cin, line);) {
    conformance::print(conformance::respond(mesoctl::Json::parse(line)));
  }
}
