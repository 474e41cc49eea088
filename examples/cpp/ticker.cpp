// A framework whose task counts until it is killed. See docs/frameworks/complete-framework.md.
#include <condition_variable>
#include <filesystem>
#include <iostream>
#include <mesoctl/mesoctl.hpp>
#include <thread>

namespace ticker {

using namespace std::chrono_literals;

constexpr auto kName = "ticker-cpp";

void tick(const std::stop_token& killed, const mesoctl::ExecutorTask& task, const std::string& word) {
  const std::chrono::seconds interval(std::stoi(task.data()));
  std::mutex mutex;
  std::unique_lock lock(mutex);
  for (int number = 1; !killed.stop_requested(); ++number) {
    task.update({.state = "TASK_RUNNING", .data = word + " " + std::to_string(number)});
    std::condition_variable_any().wait_for(lock, killed, interval, [] { return false; });
  }
  // A real task would save its work here, within the grace period.
  const auto seconds = task.kill_grace_period().value_or(0s) / 1s;
  task.update({.state = "TASK_KILLED", .data = "had " + std::to_string(seconds) + " s to stop"});
}

void execute() {
  mesoctl::Executor executor;
  std::map<mesoctl::ExecutorTask, std::jthread> threads;
  const auto word = executor.subscription().data();
  for (const auto& event : executor) {
    if (const auto* launch = std::get_if<mesoctl::Launch>(&event)) {
      threads[launch->task] = std::jthread(tick, launch->task, word);
    } else if (const auto* kill = std::get_if<mesoctl::Kill>(&event)) {
      threads[kill->task].request_stop();
    } else if (const auto* message = std::get_if<mesoctl::SchedulerMessage>(&event)) {
      executor.message("got " + message->data);
    }
  }
}

mesoctl::mesos::ExecutorInfo describe_executor() {
  auto executor = mesoctl::executor_info("ticker", std::filesystem::read_symlink("/proc/self/exe"));
  executor.command->shell = false;
  executor.command->arguments = {"ticker", "--executor"};
  executor.data = mesoctl::Bytes{"tick"};
  return executor;
}

void schedule(bool is_stopping) {
  const auto client = mesoctl::connect();
  const auto store = client.store(kName);
  mesoctl::mesos::FrameworkInfo framework{.name = kName};
  std::map<std::string, std::string> tasks;  // The agent id of each task, or "", by task id.
  std::string task_id;
  if (const auto stored = store.get("task")) {
    task_id = stored->value;
    framework.id = mesoctl::mesos::FrameworkID{store.get("framework").value().value};
    tasks[task_id] = "";
    std::cout << "taking over " << task_id << '\n';
  } else if (is_stopping) {
    throw std::runtime_error("Nothing to stop.");
  }

  bool has_greeted = false;
  auto scheduler = client.scheduler(framework, tasks);
  for (const auto& event : scheduler) {
    if (std::holds_alternative<mesoctl::Subscribed>(event) && is_stopping) {
      scheduler.kill(task_id, 5s);
    } else if (const auto* offer = std::get_if<mesoctl::Offer>(&event); offer && task_id.empty()) {
      const auto share = offer->take({.cpus = 0.1, .mem = 32}, describe_executor());
      if (!share) continue;
      task_id = "ticker." + scheduler.framework_id();  // This is unique, because the framework has only one task.
      store.write({{.key = "framework", .value = scheduler.framework_id()}, {.key = "task", .value = task_id}});
      offer->launch(mesoctl::executor_task(task_id, "1", *share));
      std::cout << "launched " << task_id << '\n';
    } else if (const auto* update = std::get_if<mesoctl::Update>(&event)) {
      std::cout << update->state << ": " << (update->data ? update->data->value : update->message.value_or("")) << '\n';
      if (update->is_terminal()) {
        store.write({{.key = "framework"}, {.key = "task"}});
        scheduler.teardown();
      } else if (update->state == "TASK_RUNNING" && !(has_greeted || is_stopping)) {
        scheduler.message({.agent_id = *update->agent_id, .executor_id = {"ticker"}, .data = {"hello"}});
        has_greeted = true;
      }
    } else if (const auto* message = std::get_if<mesoctl::Message>(&event)) {
      std::cout << "message: " << message->data.value << '\n';
    }
  }
}

}  // namespace ticker

int main(int argc, char** argv) try {
  std::cout << std::unitbuf;
  const std::string command = argc == 2 ? argv[1] : "";
  if (command == "--executor") {
    ticker::execute();
  } else if (command == "run" || command == "stop") {
    ticker::schedule(command == "stop");
  } else {
    throw std::invalid_argument("Usage: ticker run|stop");
  }
} catch (const std::exception& error) {
  std::cerr << error.what() << '\n';
  return 1;
}
