#include "mesoctl/store.hpp"

#include <ctime>
#include <thread>

#include "connection.hpp"

namespace mesoctl {
namespace detail {

class LeaseRenewer {
 public:
  /// Makes one attempt to take the lease.
  LeaseRenewer(std::shared_ptr<Connection> connection, const Json& request)
      : connection_(std::move(connection)), ttl_(request["ttl_ms"].integer()) {
    const auto token = connection_->call(make_call("LEASE_TAKE", request), after(ttl_ / 2))["lease"]["token"];
    key_ = {{"namespace", request["namespace"]}, {"name", request["name"]}, {"token", token}};
    id_ = key_["namespace"].string() + "/" + key_["name"].string() + "/" + token.dump();
    thread_ = std::thread([this] {
      for (; is_held(); std::this_thread::sleep_for(100ms)) renew_if_due();
    });
  }

  ~LeaseRenewer() {
    release();
    thread_.join();
  }

  const std::string& id() const { return id_; }

  bool is_held() {
    // The margin allows for clock drift.
    if (uptime() - confirmed_.load() >= ttl_ * 4 / 5) is_lost_ = true;
    return !is_lost_;
  }

  void release() try {
    if (!is_lost_.exchange(true)) connection_->call(make_call("LEASE_RELEASE", key_), after(2s));
  } catch (const Error&) {
    // The lease expires instead.
  }

 private:
  /// Unlike the steady clock, it includes a suspend of the machine.
  static std::chrono::nanoseconds uptime() {
    timespec now{};
    clock_gettime(CLOCK_BOOTTIME, &now);
    return 1s * now.tv_sec + 1ns * now.tv_nsec;
  }

  void renew_if_due() try {
    const auto sent_at = uptime();
    if (sent_at - confirmed_.load() < ttl_ / 5) return;
    connection_->call(make_call("LEASE_TAKE", key_), after(ttl_ / 5));
    confirmed_ = sent_at;
  } catch (const Error& error) {
    if (error.code() == "REFUSED") is_lost_ = true;
  }

  const std::shared_ptr<Connection> connection_;
  const Duration ttl_;
  Json key_;
  std::string id_;
  std::atomic<std::chrono::nanoseconds> confirmed_ = uptime();  ///< When the last successful call was sent.
  std::atomic<bool> is_lost_ = false;
  std::thread thread_;
};

}  // namespace detail

const std::string& StoreLease::id() const { return renewer_->id(); }

bool StoreLease::is_held() const { return renewer_->is_held(); }

void StoreLease::release() const { renewer_->release(); }

Store Client::store(std::string name) const { return {connection_, std::move(name)}; }

Json Store::call(const std::string& type, Json body) const {
  body.set("namespace", namespace_);
  return connection_->call(detail::make_call(type, body), detail::after(connection_->timeout()));
}

std::vector<StoreEntry> Store::read(Json query) const {
  for (std::vector<StoreEntry> entries;;) {
    const auto page = call("STORE_READ", query)["store_entries"];
    for (const auto& entry : page["entries"].items()) {
      entries.push_back({entry["key"].string(), Bytes::from_json(entry["value"]).value, entry["revision"].integer()});
      query.set("after", entry["key"]);
    }
    if (!page["more"].boolean()) return entries;
  }
}

std::optional<StoreEntry> Store::get(const std::string& key) const {
  const auto found = read({{"keys", Json::array({key})}});
  return found.empty() ? std::nullopt : std::optional(found.front());
}

std::vector<StoreEntry> Store::entries(const std::string& prefix) const { return read({{"prefix", prefix}}); }

std::int64_t Store::write(const std::vector<StoreWrite>& writes, const std::optional<StoreLease>& lease) const {
  auto changes = Json::array();
  for (const auto& [key, value, if_revision] : writes) {
    Json change{{"key", key}};
    if (value) {
      change.set("value", Bytes{*value});
    } else {
      change.set("delete", true);
    }
    if (if_revision) change.set("if_revision", *if_revision);
    changes.push_back(std::move(change));
  }
  const auto response = call("STORE_WRITE", {{"changes", changes}, {"lease", lease ? lease->id() : Json()}});
  return response["store_written"]["revision"].integer();
}

StoreLease Store::lease(const std::string& name, std::chrono::milliseconds timeout,
                        const StoreLeaseOptions& options) const {
  if (options.ttl.count() < 2000) detail::fail("BAD_INPUT", "cannot take lease " + name + ": use a TTL of 2 to 60 s");
  const auto deadline = detail::after(timeout);
  // A wrong address fails here, instead of being retried for the whole wait.
  call("LEASE_GET", {{"name", name}});
  Json request{{"namespace", namespace_}, {"name", name}, {"value", options.value}, {"ttl_ms", options.ttl.count()}};
  request.set("holder", options.holder.empty() ? detail::random_bytes(12).to_json() : options.holder);
  for (;; std::this_thread::sleep_for(detail::kRetryPause)) {
    try {
      return StoreLease(std::make_shared<detail::LeaseRenewer>(connection_, request));
    } catch (const Error& error) {
      if (!detail::is_one_of(error.code(), {"REFUSED", "NO_MASTER", "NO_LEADER", "OUTCOME_UNKNOWN"})) throw;
      if (!detail::has_passed(deadline)) continue;
      detail::fail("TIMEOUT", "timed out waiting for lease " + name + ": " + error.what());
    }
  }
}

}  // namespace mesoctl
