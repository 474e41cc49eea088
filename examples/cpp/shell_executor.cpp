// An executor that runs each task's data as a shell command, and returns its output. See ../README.md.
#include <csignal>
#include <iostream>
#include <mesoctl/executor.hpp>
#include <thread>

void report(const mesoctl::ExecutorTask& task, FILE* child) try {
  task.running();
  std::string output;
  for (int c = 0; (c = getc(child)) != EOF;) output += static_cast<char>(c);
  const int status = pclose(child);
  if (status == 0) return task.finish(output);
  task.fail("exit status " + std::to_string(WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status)));
} catch (const mesoctl::InvalidError& too_large) {
  task.fail(too_large.what());
}

int main() try {
  std::map<mesoctl::ExecutorTask, pid_t> children;
  mesoctl::Executor executor;
  for (const auto& event : executor) {
    std::erase_if(children, [](const auto& entry) { return entry.first.is_terminal(); });
    if (const auto* launch = std::get_if<mesoctl::Launch>(&event)) {
      // The shell prints its pid first, because popen does not return it.
      // NOLINTNEXTLINE(bugprone-command-processor): a task is a shell command.
      FILE* child = popen(("echo $$\n" + launch->task.data()).c_str(), "re");
      // NOLINTNEXTLINE(bugprone-unchecked-string-to-number-conversion): a process ID cannot overflow.
      if (child != nullptr && fscanf(child, "%d%*c", &children[launch->task]) == 1) {
        std::thread(report, launch->task, child).detach();
      } else {
        launch->task.fail("cannot start a shell");
      }
    } else if (const auto* kill = std::get_if<mesoctl::Kill>(&event); kill && children.contains(kill->task)) {
      kill->task.killed();
      ::kill(children[kill->task], SIGKILL);
    } else if (const auto* message = std::get_if<mesoctl::SchedulerMessage>(&event)) {
      executor.message(message->data);
    }
  }
} catch (const std::exception& error) {
  std::cerr << error.what() << '\n';
  return 1;
}
