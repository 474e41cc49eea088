// A framework that runs 100 tasks, and survives a failover of the masters. See clients/cpp/README.md.
#include <iostream>
#include <mesoctl/mesoctl.hpp>
#include <set>

int main() try {
  constexpr std::size_t kTasks = 100;
  std::size_t launched = 0;
  std::size_t finished = 0;
  std::set<std::string> active;
  auto scheduler = mesoctl::connect().scheduler({.name = "run-tasks"});
  for (const auto& event : scheduler) {
    if (const auto* offer = std::get_if<mesoctl::Offer>(&event)) {
      while (finished + active.size() < kTasks) {
        const auto taken = offer->take({.cpus = 0.1, .mem = 32});
        if (!taken) break;
        const auto id = "task-" + std::to_string(++launched);
        offer->launch(mesoctl::command_task(id, "echo hello", *taken));
        active.insert(id);
      }
    } else if (const auto* update = std::get_if<mesoctl::Update>(&event)) {
      // An update can arrive twice. A task that did not finish is replaced at the next offer.
      if (!update->is_terminal() || active.erase(update->task_id.value) == 0) continue;
      std::cout << update->task_id.value << ' ' << update->state << ": " << update->message.value_or("") << '\n';
      if (update->state == mesoctl::mesos::TaskState::kTaskFinished && ++finished == kTasks) scheduler.teardown();
    }
  }
  std::cout << finished << " tasks finished\n";
} catch (const std::exception& error) {
  std::cerr << error.what() << '\n';
  return 1;
}
