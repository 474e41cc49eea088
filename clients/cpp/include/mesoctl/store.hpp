#pragma once

#include "mesoctl/routes_base.hpp"

namespace mesoctl {

namespace detail {
class LeaseRenewer;
}

/// A stored value.
struct StoreEntry {
  std::string key{};          ///< The key within the namespace.
  std::string value{};        ///< Arbitrary bytes.
  std::int64_t revision = 0;  ///< Identifies the write that set the value.
};

/// One change of a Store::write.
struct StoreWrite {
  std::string key{};                          ///< The key to set or delete.
  std::optional<std::string> value{};         ///< Without a value, the key is deleted.
  std::optional<std::int64_t> if_revision{};  ///< The revision that the key must have, or 0 if it must not exist.
};

/// The options of Store::lease.
struct StoreLeaseOptions {
  std::string holder{};  ///< By default it is unique. A restarted process with the same holder does not wait.
  std::string value{};   ///< Other clients can read it.
  std::chrono::milliseconds ttl = std::chrono::seconds(10);  ///< From 2 to 60 seconds.
};

/// A lease that elects one process of several. A thread renews it, and destroying its last copy releases it.
class StoreLease {
 public:
  /// Returns the fencing token, as `NAMESPACE/NAME/TOKEN`.
  [[nodiscard]] const std::string& id() const;
  /// Turns false permanently before the lease can expire.
  [[nodiscard]] bool is_held() const;
  /// Lets another process take the lease at once.
  void release() const;

 private:
  friend class Store;
  explicit StoreLease(std::shared_ptr<detail::LeaseRenewer> renewer) : renewer_(std::move(renewer)) {}

  std::shared_ptr<detail::LeaseRenewer> renewer_;
};

/// One namespace of the masters' key-value store. Thread-safe.
class Store {
 public:
  /// Returns `std::nullopt` if the key does not exist.
  [[nodiscard]] std::optional<StoreEntry> get(const std::string& key) const;
  /// Returns the entries whose keys start with `prefix`, in order.
  [[nodiscard]] std::vector<StoreEntry> entries(const std::string& prefix = "") const;
  /// Applies all writes or none, and returns the new revision.
  /// Throws ConflictError if a revision differs, or another process has taken the lease.
  std::int64_t write(const std::vector<StoreWrite>& writes, const std::optional<StoreLease>& lease = {}) const;
  /// Waits for a lease, or throws TimeoutError.
  [[nodiscard]] StoreLease lease(const std::string& name, std::chrono::milliseconds timeout,
                                 const StoreLeaseOptions& options = {}) const;

 private:
  friend class Client;
  Store(std::shared_ptr<detail::Connection> connection, std::string name)
      : connection_(std::move(connection)), namespace_(std::move(name)) {}
  Json call(const std::string& type, Json body) const;
  std::vector<StoreEntry> read(Json query) const;

  std::shared_ptr<detail::Connection> connection_;
  std::string namespace_;
};

}  // namespace mesoctl
