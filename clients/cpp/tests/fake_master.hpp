#pragma once

#include <gtest/gtest.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include <condition_variable>
#include <list>
#include <mesoctl/mesoctl.hpp>
#include <mutex>
#include <thread>

namespace mesoctl::test {

using namespace std::chrono_literals;

inline constexpr auto kDeadline = 60s;
/// Closes the connection instead of responding.
inline constexpr auto kHangUp = "hang up";
inline constexpr auto kSilence = "";

/// Parses JSON with single quotes.
inline Json json(std::string text) {
  for (auto& c : text) c = c == '\'' ? '"' : c;
  return Json::parse(text);
}

inline std::string reply(int status, const std::string& body = "", const std::string& headers = "") {
  return "HTTP/1.1 " + std::to_string(status) + " X\r\n" + headers + "Content-Length: " + std::to_string(body.size()) +
         "\r\n\r\n" + body;
}

inline std::string ok(const std::string& text) { return reply(200, json(text).dump()); }

inline std::string record(const Json& event) { return std::to_string(event.dump().size()) + "\n" + event.dump(); }

template <class Expected>
Expected receive(auto& source) {
  return std::get<Expected>(source.poll(kDeadline).value());
}

/// Returns the exception that `act` must throw.
template <class Expected>
Expected thrown_by(const std::function<void()>& act) {
  try {
    act();
  } catch (const Expected& error) {
    return error;
  }
  throw std::logic_error("nothing was thrown");
}

/// A master and services scheduler on a loopback port. A request is named by its call type, or else by its path.
class FakeMaster {
 public:
  struct Request {
    std::string target;
    std::string head;
    Json body;

    std::string header(const std::string& key) const {
      const auto rest = head.substr(std::min(head.find(key + ": "), head.size()));
      return rest.empty() ? "" : rest.substr(0, rest.find('\r')).substr(key.size() + 2);
    }
  };

  FakeMaster() {
    sockaddr_in local{AF_INET, 0, {htonl(INADDR_LOOPBACK)}, {}};
    socklen_t size = sizeof local;
    EXPECT_EQ(bind(listener_, reinterpret_cast<sockaddr*>(&local), size), 0);
    listen(listener_, SOMAXCONN);
    getsockname(listener_, reinterpret_cast<sockaddr*>(&local), &size);
    address = "127.0.0.1:" + std::to_string(ntohs(local.sin_port));
    script("LEASE_GET", {lease()});
    acceptor_ = std::thread([this] {
      for (int peer = 0; (peer = accept4(listener_, nullptr, nullptr, SOCK_CLOEXEC)) >= 0;) {
        peers_.emplace_back(peer, std::thread([this, peer] { serve(peer); }));
      }
    });
  }

  ~FakeMaster() {
    stop(listener_, acceptor_);
    for (auto& [peer, thread] : peers_) stop(peer, thread);
  }

  std::string lease() const { return ok("{'lease': {'value': '" + address + "'}}"); }

  /// Sets the next responses. The last one repeats. The default is 202, or an event stream for SUBSCRIBE.
  void script(const std::string& name, std::initializer_list<std::string> responses) {
    const std::lock_guard lock(mutex_);
    scripts_[name] = responses;
  }

  /// Writes to the latest event stream.
  void emit(const std::string& bytes) {
    const std::lock_guard lock(mutex_);
    write(stream_, bytes);
  }

  /// Waits for a request.
  Request request(const std::string& name, std::size_t index = 0) {
    std::unique_lock lock(mutex_);
    received_.wait_for(lock, kDeadline, [&] { return requests_[name].size() > index; });
    return requests_[name].at(index);
  }

  int count(const std::string& name) {
    const std::lock_guard lock(mutex_);
    return static_cast<int>(requests_[name].size());
  }

  std::string address;
  double heartbeat_seconds = 600;

 private:
  static void stop(int socket, std::thread& thread) {
    shutdown(socket, SHUT_RDWR);
    thread.join();
    close(socket);
  }

  static void write(int peer, const std::string& bytes) {
    if (bytes == kHangUp) {
      shutdown(peer, SHUT_RDWR);
    } else {
      send(peer, bytes.data(), bytes.size(), MSG_NOSIGNAL);
    }
  }

  void serve(int peer) {
    for (;;) {
      Request request;
      for (char c = 0; !request.head.ends_with("\r\n\r\n"); request.head += c) {
        if (recv(peer, &c, 1, 0) != 1) return;
      }
      if (std::string body(std::stoul("0" + request.header("Content-Length")), ' '); !body.empty()) {
        if (recv(peer, body.data(), body.size(), MSG_WAITALL) != std::ssize(body)) return;
        request.body = Json::parse(body);
      }
      request.target = request.head.substr(0, request.head.find(" HTTP")).substr(request.head.find('/'));
      auto name = request.body["type"].string();
      if (name.empty()) name = request.target.substr(0, request.target.find('?'));
      if (const std::string prefix = "/mesoctl/v2/"; name.starts_with(prefix)) name.erase(0, prefix.size());
      const std::lock_guard lock(mutex_);
      requests_[name].push_back(request);
      write(peer, respond(peer, name));
      received_.notify_all();
    }
  }

  std::string respond(int peer, const std::string& name) {
    if (auto& script = scripts_[name]; !script.empty()) {
      auto response = script.front();
      if (script.size() > 1) script.erase(script.begin());
      return response;
    }
    if (name != "SUBSCRIBE") return reply(202);
    stream_ = peer;
    auto subscribed = json("{'framework_id': {'value': 'f'}, 'master_info': {'id': '" + address + "'}}");
    subscribed.set("heartbeat_interval_seconds", heartbeat_seconds);
    return "HTTP/1.1 200 OK\r\nMesos-Stream-Id: " + address + "/" + std::to_string(requests_[name].size()) +
           "\r\n\r\n" + record({{"type", "SUBSCRIBED"}, {"subscribed", subscribed}});
  }

  int listener_ = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  int stream_ = -1;
  std::mutex mutex_;
  std::condition_variable received_;
  std::map<std::string, std::vector<std::string>> scripts_;
  std::map<std::string, std::vector<Request>> requests_;
  std::list<std::pair<int, std::thread>> peers_;
  std::thread acceptor_;
};

struct TwoMasters : testing::Test {
  FakeMaster master;
  FakeMaster other;
  Client client = connect({.masters = {master.address, other.address}});
};

}  // namespace mesoctl::test
